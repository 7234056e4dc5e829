/** What a server reports about a queue that clients share, and the same in words. */
import {
  virtualTopicOf,
  countText,
  countWithNoun,
  isDeadLetterQueue,
  minuteText,
  shellQuote,
} from '../../base/index.ts';
import type { QueueStall, ForwardReport, DropReport, DropAccount, QueueReport } from '../../reports/index.ts';
import { stallText } from './queue-stall.ts';

/**
 * Judges a queue's `fill`, for the list of problems and for events. It is full before 1, because the next message may not
 * fit. `reported`: the level of the last event, which lasts until the queue is well below it.
 */
export function fillLevelOf(fill = 0, reported = 'well'): 'full' | 'half full' | 'well' {
  if (fill >= (reported === 'full' ? 0.75 : 0.95)) return 'full';
  return fill >= (reported === 'well' ? 0.5 : 0.25) ? 'half full' : 'well';
}

/** `quoted`: the name as it is safe to print. */
export function unknownQueueText(name: string, quoted: string): string {
  const remedy = name.startsWith('$queue/')
    ? 'name it without $queue/, which only its topic has'
    : isDeadLetterQueue(name)
      ? 'for dead letters, name the queue that they came from'
      : '`lockstep queue list` shows all queues that clients share';
  return `there is no queue ${quoted}; ${remedy}`;
}

const DROP_TEXTS = {
  full: 'the queue was full',
  tooLarge: 'too large for the queue',
  expired: 'expired',
  age: 'older than limits.ageMax',
  disk: 'a disk was nearly full',
  abandoned: 'the client did not come back',
  deleted: 'deleted with the queue',
  selectors: 'too much work for the selectors',
} as const;
type DropReason = keyof typeof DROP_TEXTS;
type Drops = Pick<DropReport, DropReason>;

/** What queues and forwards have in common. */
export type QueueFacts = Pick<ForwardReport, 'fill' | 'drops' | 'deadLetterDrops'> &
  Pick<QueueReport, 'burstAt'>;

const ORIGIN_TEXTS = {
  operator: 'created by an operator',
  automatic: 'created on first use',
  subscription: 'a durable subscription',
  client: 'declared by a client',
} as const;

/** Returns null for a queue of the profile. */
export function queueOriginText({ origin, name }: Pick<QueueReport, 'origin' | 'name'>): string | null {
  if (origin === 'profile') return null;
  if (origin !== 'operator') return ORIGIN_TEXTS[origin];
  // Only the server can use # in a name.
  if (name.includes('#')) return 'created by the server';
  return virtualTopicOf(name) === undefined ? ORIGIN_TEXTS.operator : 'the queue of a virtual topic';
}

export const isQueueReportFull = ({ fill }: QueueFacts): boolean => fillLevelOf(fill) === 'full';

/** Nobody may be watching a subscription, and when it is full it stops a whole topic. */
export const isFillingUp = ({ origin, fill, isCapped }: QueueReport): boolean =>
  origin === 'subscription' && isCapped !== true && fillLevelOf(fill) === 'half full';

/** Dropped messages are a problem for this long. */
export const RECENT_MS = 3_600_000;

export const hasRecentDrops = ({ drops, deadLetterDrops }: QueueFacts, now: number): boolean =>
  [drops, deadLetterDrops].some((one) => now - (one?.at ?? -Infinity) < RECENT_MS);

export const lacksConsumer = ({ cause }: QueueStall): boolean =>
  cause === 'noConsumer' || cause === 'selector';

/** For example `12 messages, the oldest since 2026-12-18 02:10; 2 consumers; 1 dead letter`. A standby knows no consumers. */
export function queueText(queue: QueueReport, isServing = true): string {
  if (queue.state === 'waits') return NOT_DECLARED;
  const oldest = queue.oldestAt === null ? '' : `, the oldest since ${minuteText(queue.oldestAt)}`;
  return [
    `${countWithNoun(queue.messages, 'message')}${oldest}`,
    ...(isQueueReportFull(queue) ? ['full'] : []),
    ...(isServing ? [countWithNoun(queue.consumers ?? queue.readers, 'consumer')] : []),
    ...(queue.deadLetters === 0 ? [] : [countWithNoun(queue.deadLetters, 'dead letter')]),
    ...stateNotes(queue),
    ...(queue.stall ? [stallText(queue.stall)] : queue.isPaused === true ? ['paused'] : []),
  ].join('; ');
}

/** What a table says beside the numbers of a queue. `advice`: none if there is a button for it. */
export function queueRemarks(queue: QueueReport, advice: 'command' | 'none' = 'command'): string[] {
  if (queue.state === 'waits') return [NOT_DECLARED];
  const origin = queueOriginText(queue);
  return [
    ...(isQueueReportFull(queue) ? ['full'] : []),
    ...stateNotes(queue, advice),
    ...(origin === null ? [] : [origin]),
  ];
}

const stateNotes = (queue: QueueReport, advice: 'command' | 'none' = 'command'): string[] => [
  ...(isFillingUp(queue) ? [`${Math.floor(queue.fill * 100)} % full`] : []),
  ...(queue.isParked === true ? ['parked: it needs no consumer'] : []),
  ...(queue.deadLetterQueue === queue.name ? ['has the dead letters of other queues'] : []),
  ...queueNotes(queue),
  ...(queue.isSuspended === true ? [SUSPENDED_TEXT] : []),
  ...(queue.state === 'leftOver' ? [leftOverText(queue, advice)] : []),
];

const SUSPENDED_TEXT = 'collects nothing until the rules allow its topic and its client subscribes again';

/** For example `temporary queues: 3 messages dropped (expired), the last at 2026-12-18 02:10`. */
export const dropAccountText = ({ origin, drops }: DropAccount): string =>
  `${origin === 'temporary' ? 'temporary queues' : 'ended or non-durable subscriptions'}: ${droppedText(drops, 'message').join('')}`;

const leftOverText = (
  { name, mayBeInOtherProfile = false }: QueueReport,
  advice: 'command' | 'none' = 'command',
): string =>
  mayBeInOtherProfile
    ? "not in this server's profile, but the servers have different queues; run lockstep apply on either server"
    : `no longer in any profile${advice === 'none' ? '' : `; to remove it: lockstep queue delete ${shellQuote(name)}`}`;

const NOT_DECLARED = 'not declared yet';

/** Describes what a queue has dropped. */
export const queueNotes = ({ drops, deadLetterDrops, burstAt }: QueueFacts): string[] => [
  ...droppedText(drops, 'message'),
  ...removedText(drops, 'message'),
  ...droppedText(deadLetterDrops, 'dead letter'),
  ...removedText(deadLetterDrops, 'dead letter'),
  ...(burstAt === undefined
    ? []
    : [`dead letters came in a burst at ${minuteText(burstAt)}. ${BACKOFF_ADVICE}`]),
];

const BACKOFF_ADVICE =
  'To turn on redelivery with backoff, add queueSettings: { "*": { redeliveryDelay: 1s } } to the profile, and run lockstep apply';

/** What an operator or a consumer has asked for is no problem. */
const removedText = (drops: DropReport | undefined, what: string): string[] => [
  ...(drops?.purged ? [`${countWithNoun(drops.purged, what)} purged`] : []),
  ...(drops?.rejected ? [`${countWithNoun(drops.rejected, what)} rejected by consumers and dropped`] : []),
];

/** For example `3 messages dropped (expired), the last at 2026-12-18 02:10`. Empty if there were none. */
function droppedText(drops: DropReport | undefined, what: string): string[] {
  if (drops === undefined || drops.at === null) return [];
  const count = reasonsIn(drops).reduce((sum, reason) => sum + (drops[reason] ?? 0), 0);
  return [
    `${countWithNoun(count, what)} dropped (${dropReasonsText(drops)}), the last at ${minuteText(drops.at)}`,
  ];
}

/** For example `expired`, or `the queue was full: 1,200, expired: 3`. */
export const dropReasonsText = (drops: Drops): string =>
  reasonsIn(drops)
    .map((reason, _, { length }) =>
      length === 1 ? DROP_TEXTS[reason] : `${DROP_TEXTS[reason]}: ${countText(drops[reason] ?? 0)}`,
    )
    .join(', ');

const LIMIT_ADVICE = "see the server's log for the limit that applies";
export const DROP_ADVICE: Readonly<Record<DropReason, string>> = {
  full: LIMIT_ADVICE,
  tooLarge: LIMIT_ADVICE,
  age: LIMIT_ADVICE,
  expired: 'make sure that consumers read in time, or send with a longer expiry',
  disk: 'free disk space on both servers',
  abandoned: 'make sure that clients come back in time',
  deleted: 'if such messages matter, read them before their queue is deleted',
  selectors: 'shorten the properties that selectors search, or use fewer selectors',
};

export const dropAdvice = (reports: readonly (DropReport | undefined)[]): string =>
  [
    ...new Set(reports.flatMap((one) => (one ? reasonsIn(one) : [])).map((reason) => DROP_ADVICE[reason])),
  ].join('; ') || LIMIT_ADVICE;

const reasonsIn = (drops: Drops): DropReason[] =>
  (Object.keys(DROP_TEXTS) as DropReason[]).filter((reason) => (drops[reason] ?? 0) > 0); // Its own keys.
