/** Builds the text of an alert: the fields that templates can use, which programs get too. */
import { dateText, countWithNoun } from '../../../base/index.ts';
import {
  describeEvent,
  endsCondition,
  eventTypes,
  subjectOf,
  subjectText,
  queueFactsText,
  eventSentence,
  type EventFields,
  type PairEvent,
} from '../../../core/events/index.ts';
import { DEAD_LETTER_ADVICE, parseCause } from '../../../core/verdict/index.ts';
import type { AlertLine, PendingAlert } from './pending-alert.ts';
import type { AlertNotice } from './subject-state.ts';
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

/** The line of an alert in a combined one is cut after this many characters. */
const LINE_LENGTH_MAX = 400;

const prefixOf = ({ phase, isPartlyOver }: AlertNotice): string =>
  isPartlyOver === true ? 'partly over: ' : PREFIXES[phase];

export function alertFieldsOf(
  alert: AlertNotice & Pick<PendingAlert, 'others' | 'lines'>,
  { pair, trigger, watched = [] }: AlertLabels,
): TemplateFields {
  const { phase, count, others = [], lines = [] } = alert;
  const event = withAdviceFor(watched, alert.event);
  const fields: Readonly<Record<string, string | number>> = event.fields;
  const time = dateText(event.at);
  const isVerdict = event.type === 'verdict';
  const sentence = `${prefixOf(alert)}${
    isVerdict
      ? `${event.fields.word} since ${time.slice(11, 16)}`
      : `the ${event.server} ${phase === 'over' ? describeEnd(event, trigger) : describeEvent(event)}`
  }`;
  const more = others.length === 0 ? '' : ` (and ${count - 1} more)`;
  const title = isVerdict ? null : titleOf(event, phase === 'over', more);
  const named = `also ${others.join(', ')}${count > others.length + 1 ? ' and more' : ''}`;
  const repeats =
    others.length === 0
      ? `${count} times since the last message`
      : event.type === 'named-queue' && phase === 'begun'
        ? `the deepest of ${count} queues; ${named}; see lockstep queue list`
        : `one of ${count}; ${named}`;
  const times = count > 1 ? ` (${repeats})` : '';
  const details = [
    ...Object.entries<string | number>({ time, server: event.server, ...fields })
      .filter(([name, value]) => value !== '' && !(name === 'present' && value === 'well'))
      .map(([name, value]) => `${name}: ${singleLine(String(value))}`),
    ...(lines.length === 0 ? [] : ['', 'All alerts in this message:', ...lines.map(({ text }) => text)]),
  ].join('\n');
  return {
    ...fields,
    pair,
    server: event.server,
    time,
    event: event.type,
    trigger,
    count,
    headline: singleLine(title === null ? sentence + (isVerdict ? more : '') : prefixOf(alert) + title),
    summary: singleLine(
      `${sentence}${isVerdict ? explainVerdict(event.fields) : ''}${endedText(alert)}${times}`,
    ),
    details,
  };
}

export function alertLineOf(notice: AlertNotice): AlertLine {
  const { event, phase, ended = [] } = notice;
  const [subject, prefix] = [subjectOf(event), prefixOf(notice)];
  const what =
    event.type === 'verdict'
      ? describeEvent(event)
      : (titleOf(event, phase === 'over', '') ?? eventSentence(event));
  const fields: Readonly<Record<string, string | number>> = event.fields;
  const state = [fields['word'], fields['present'], fields['cause'], ...ended];
  return {
    subject,
    key: [subject, prefix, eventTypes[event.type].isLasting ? state.join() : `${event.at} ${what}`].join(' '),
    label: prefix + (event.type === 'verdict' ? event.fields.word : subjectText(event)),
    text: singleLine(`${dateText(event.at)} ${prefix}${what.slice(0, LINE_LENGTH_MAX)}${endedText(notice)}`),
  };
}

/** Names the causes of a problem that have ended. */
function endedText({ ended = [] }: AlertNotice): string {
  const labels = ended
    .flatMap((key) => parseCause(key) ?? [])
    .map(({ label, details }) => (details.length === 0 ? label : `${label} (${details.join(', ')})`));
  return labels.length === 0 ? '' : ` (no longer: ${labels.join('; ')})`;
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
