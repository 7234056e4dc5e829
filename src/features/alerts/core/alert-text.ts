/** Builds the text of an alert: the fields that templates can use, which programs get too. */
import { dateText, countWithNoun } from '../../../base/index.ts';
import {
  describeEvent,
  endsCondition,
  subjectText,
  queueFactsText,
  eventSentence,
  type EventFields,
  type PairEvent,
} from '../../../core/events/index.ts';
import { DEAD_LETTER_ADVICE } from '../../../core/verdict/index.ts';
import type { AlertNotice } from './alert-policy.ts';
import { singleLine, type TemplateFields } from './template.ts';

/** `watched`: the fields in the trigger's conditions. */
export type AlertLabels = Readonly<{ pair: string; trigger: string; watched?: readonly string[] }>;

/** Prefixes for the headline, so that a past problem or a test is not mistaken for a current problem. */
const PREFIXES: Readonly<Record<AlertNotice['phase'], string>> = {
  begun: '',
  over: 'over: ',
  past: 'already over: ',
  test: 'only a test: ',
};

export function alertFieldsOf(
  { event: given, phase, count, others }: AlertNotice,
  { pair, trigger, watched = [] }: AlertLabels,
): TemplateFields {
  const event = withAdviceFor(watched, given);
  const fields: Readonly<Record<string, string | number>> = event.fields;
  const time = dateText(event.at);
  const isVerdict = event.type === 'verdict';
  const sentence = `${PREFIXES[phase]}${
    isVerdict
      ? `${event.fields.word} since ${time.slice(11, 16)}`
      : `the ${event.server} ${phase === 'over' ? describeEnd(event, trigger) : describeEvent(event)}`
  }`;
  const title = titleOf(event, phase === 'over', others === undefined ? '' : ` (and ${count - 1} more)`);
  const named =
    others === undefined ? '' : `; also ${others.join(', ')}${count > others.length + 1 ? ' and more' : ''}`;
  const repeats =
    event.type === 'named-queue'
      ? `the deepest of ${count} queues${named}; see lockstep queue list`
      : others === undefined
        ? `${count} times since the last message`
        : `one of ${count}${named}`;
  const times = count > 1 ? ` (${repeats})` : '';
  const details = Object.entries<string | number>({ time, server: event.server, ...fields })
    .filter(([name, value]) => value !== '' && !(name === 'present' && value === 'well'))
    .map(([name, value]) => `${name}: ${singleLine(String(value))}`)
    .join('\n');
  return {
    ...fields,
    pair,
    server: event.server,
    time,
    event: event.type,
    trigger,
    count,
    headline: singleLine(title === null ? sentence : PREFIXES[phase] + title),
    summary: singleLine(`${sentence}${isVerdict ? explainVerdict(event.fields) : ''}${times}`),
    details,
  };
}

/** An alert about dead letters gives the advice for those, whatever holds up the other messages. */
function withAdviceFor(watched: readonly string[], event: PairEvent): PairEvent {
  if (event.type !== 'named-queue' || event.fields.deadLetters === 0) return event;
  const isAboutThem =
    watched.includes('deadLetters') ||
    (event.fields.present === 'well' && watched.every((name) => name === 'queue'));
  return isAboutThem
    ? {
        ...event,
        fields: { ...event.fields, why: 'messages have become dead letters', todo: DEAD_LETTER_ADVICE },
      }
    : event;
}

/** Starts with the subject, because the subject line of an e-mail is cut. Null if the event's own sentence will do. */
function titleOf(event: PairEvent, isOver: boolean, more: string): string | null {
  const { type, fields } = event;
  const subject = subjectText(event) + more;
  if (type === 'problem') return isOver ? subject : `${subject}: ${fields.why}`;
  if (type === 'named-queue') return `${subject} ${queueFactsText(fields)}`;
  if (type === 'queue') return `${subject} has ${countWithNoun(fields.waiting, 'queued message')}`;
  if (more !== '') return `${subject}: ${describeEvent(event)}`;
  return type === 'forward' || type === 'service' || type === 'address' ? eventSentence(event) : null;
}

/** A queue may still have another problem than the one that is over. */
const describeEnd = (event: PairEvent, trigger: string): string =>
  event.type === 'named-queue' && (!endsCondition(event) || event.fields.cause !== '')
    ? `reports that queue ${JSON.stringify(event.fields.queue)} no longer meets the conditions of trigger ${trigger}`
    : describeEvent(event);

/**
 * Explains a verdict, so that the summary alone shows how urgent it is: the reason, the consequences and what to
 * do.
 */
const explainVerdict = ({ word, means, why, todo }: EventFields<'verdict'>): string =>
  word === 'PROTECTED' ? `. ${means}` : `: ${why}. ${means} ${todo}`;
