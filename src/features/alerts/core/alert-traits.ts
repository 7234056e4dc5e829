/** What the alert policy needs to know about an event, whatever its type. */
import type { EventType, PairEvent } from '../../../core/events/index.ts';
import { parseCause } from '../../../core/verdict/index.ts';
import { causesIn, isCauseMeant, watchesQueues } from './conditions.ts';
import type { Trigger } from './trigger-options.ts';

const VERDICTS: readonly string[] = ['PROTECTED', 'CATCHING UP', 'AT RISK', 'ALONE', 'DOWN'];
const OF_THE_PAIR: readonly EventType[] = [
  'verdict',
  'state',
  'peer',
  'takeover',
  'lock',
  'need',
  'salvage',
  'store',
];

/** Alerts about the pair and its stores go before all others. */
export const isAboutPair = ({ type, fields }: PairEvent): boolean =>
  type === 'problem' ? fields.area === 'pair' || fields.area === 'store' : OF_THE_PAIR.includes(type);

export const isCritical = ({ type, fields }: PairEvent): boolean =>
  type === 'problem' && fields.severity === 'critical';

export const isCriticalCause = (cause: string): boolean => parseCause(cause)?.level === 'critical';

/** Compares events of one type: a higher rank is worse. The history stores these ranks. */
export const rankOf = (event: PairEvent): number =>
  event.type === 'verdict'
    ? VERDICTS.indexOf(event.fields.word)
    : event.type === 'problem'
      ? 2 * Number(event.fields.area === 'pair') + Number(isCritical(event))
      : 0;

/** A monitor repeats such an event for other triggers, or after a takeover. So only other causes make it news. */
export const isPolled = (type: EventType): boolean => type === 'problem' || type === 'named-queue';

/** Returns what a lasting event says about its subject, as far as it concerns this trigger. */
export function causesOf(trigger: Trigger, { type, fields }: PairEvent): readonly string[] {
  switch (type) {
    case 'problem': {
      const condition = trigger.when['cause'];
      return causesIn(fields.cause).filter(
        (cause) => condition === undefined || isCauseMeant(condition, cause),
      );
    }
    case 'named-queue':
      if (watchesQueues(trigger)) return ['matches'];
      return [
        ...(fields.present === 'well' ? [] : [fields.present]),
        ...(fields.deadLetters > 0 ? ['dead'] : []),
      ];
    case 'verdict':
      return [fields.word];
    default:
      return ['present' in fields ? fields.present : type];
  }
}
