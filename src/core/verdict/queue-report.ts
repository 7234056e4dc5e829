/** What a server reports about a queue that clients share, and the same in words. */
import {
  virtualTopicOf,
  countText,
  countWithNoun,
  isDeadLetterQueue,
  minuteText,
  PROBLEM_CAUSES,
  shellQuote,
  type StallCause,
} from '../../base/index.ts';
import { stallText, type QueueCounts, type QueueStall } from './queue-stall.ts';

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
type AccountReason = 'abandoned' | 'deleted' | 'selectors';
/** Only accounts and subscriptions have the last three reasons. */
type Drops = Readonly<
  Record<Exclude<DropReason, AccountReason>, number> & { [Reason in AccountReason]?: number | undefined }
>;
/**
 * Since the queue was created. `purged`: deleted by operators, which needs no attention. `at`: pair time (ms) of the
 * last other drop; null if there was none.
 */
export type DropReport = Drops & Readonly<{ purged: number; at: number | null }>;

/** The drops of all temporary queues, or those of subscriptions that have ended or are not durable. */
export type DropAccount = Readonly<{ name: string; origin: 'subscription' | 'temporary'; drops: DropReport }>;

/** What queues and forwards have in common. */
export type QueueFacts = Readonly<{
  /** From 0 to 1. */
  fill?: number | undefined;
  drops?: DropReport | undefined;
  deadLetterDrops?: DropReport | undefined;
  /** When dead letters last came in a burst, if the queue has some and no backoff. */
  burstAt?: number | undefined;
}>;

/** How the messages of a queue are moving. Only the active server knows this. */
export type QueueFlow = Readonly<{
  /** These three add up to the queue's messages. */
  ready: number;
  unacknowledged: number;
  delayed: number;
  /** The unacknowledged messages that prepared XA branches have locked. */
  inDoubt: number;
  /** The delayed messages that wait for redelivery. */
  retrying: number;
  /** As `oldestAt`, but a message counts only from its delivery time. Null if none is due. */
  waitingSince: number | null;
  consumers: number;
  /** Since the server became active, and recently per second. */
  totals: QueueCounts;
  rates: QueueCounts;
  fullInMs: number | null;
  stall: QueueStall | null;
}>;

/** A queue that clients share. */
export type QueueReport = QueueFacts & {
  readonly [Key in keyof QueueFlow]?: QueueFlow[Key] | undefined;
} & Readonly<{
    name: string;
    state: 'ready' | 'waits' | 'leftOver';
    origin: 'profile' | 'operator' | 'automatic' | 'subscription';
    /** Only with `leftOver`: the servers have different `queues`. */
    mayBeInOtherProfile?: boolean | undefined;
    /** A durable subscription that collects nothing, because the rules did not allow its topic. */
    isSuspended?: boolean | undefined;
    isPaused?: boolean | undefined;
    /** Its messages are meant to stay, so it needs no consumer. */
    isParked?: boolean | undefined;
    messages: number;
    bytes: number;
    fill: number;
    oldestAt: number | null;
    readers: number;
    deadLetters: number;
    /** The shared queue that gets its dead letters. Such a queue has its own name here. */
    deadLetterQueue?: string | undefined;
  }>;

const ORIGIN_TEXTS = {
  operator: 'created by an operator',
  automatic: 'created on first use',
  subscription: 'a durable subscription',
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

/** Nobody may be watching a subscription, and when it is full it drops messages or stops a whole topic. */
const isFillingUp = ({ origin, fill }: QueueReport): boolean =>
  origin === 'subscription' && fillLevelOf(fill) === 'half full';

/** The queues that a status leaves out, and how many of them need attention if the server is active. */
export type MoreQueues = Readonly<{ count: number; problems: number }>;

/** Dropped messages are a problem for this long. */
const RECENT_MS = 3_600_000;

export const hasRecentDrops = ({ drops, deadLetterDrops }: QueueFacts, now: number): boolean =>
  [drops, deadLetterDrops].some((one) => now - (one?.at ?? -Infinity) < RECENT_MS);

export type QueueCause =
  | Exclude<StallCause, 'delayed'>
  | 'full'
  | 'fillingUp'
  | 'suspended'
  | 'deadLetters'
  | 'inOtherProfile'
  | 'leftOver'
  | 'dropped';

/** Returns the causes of the queue's problems. `now`: pair time (ms). */
export function queueCauses(queue: QueueReport, now: number): QueueCause[] {
  const { state, stall, deadLetters, isSuspended, mayBeInOtherProfile } = queue;
  const causes: QueueCause[] = [];
  if (stall && stall.cause !== 'delayed' && isStuck(queue, now)) causes.push(stall.cause);
  if (isQueueReportFull(queue)) causes.push('full');
  if (isFillingUp(queue)) causes.push('fillingUp');
  if (isSuspended === true) causes.push('suspended');
  if (deadLetters > 0) causes.push('deadLetters');
  if (state === 'leftOver') causes.push(mayBeInOtherProfile === true ? 'inOtherProfile' : 'leftOver');
  if (hasRecentDrops(queue, now)) causes.push('dropped');
  return causes;
}

/** 2: a monitor should warn. 1: the queue needs attention. `now`: pair time (ms). */
export function queueSeverity(queue: QueueReport, now: number): 0 | 1 | 2 {
  const causes = queueCauses(queue, now);
  return causes.length === 0 ? 0 : causes.every((cause) => PROBLEM_CAUSES[cause].level === 'minor') ? 1 : 2;
}

/** A queue may wait for a consumer until it has this many messages, or one of this age. */
const [WAITING_MAX, WAITING_MS_MAX] = [10_000, 300_000] as const;

export const lacksConsumer = ({ cause }: QueueStall): boolean =>
  cause === 'noConsumer' || cause === 'selector';

function isStuck(
  { stall, messages, oldestAt, waitingSince = oldestAt, origin }: QueueReport,
  now: number,
): boolean {
  if (!stall) return false;
  if (!lacksConsumer(stall) || messages >= WAITING_MAX) return true;
  // A durable subscription exists to wait for its client.
  return origin !== 'subscription' && now - (waitingSince ?? now) >= WAITING_MS_MAX;
}

/**
 * Higher for a worse queue. Those of which a monitor warns come first, then those with a recent burst of dead letters.
 * The others are ranked by their depth, which counts 10 times if they are not moving,
 * and 100 times if they need attention.
 */
export function queueRank(queue: QueueReport, now: number): number {
  const { stall, messages, deadLetters, delayed = 0, retrying = 0, fill } = queue;
  const severity = queueSeverity(queue, now);
  const depth = Math.log10(1 + messages - delayed + retrying + deadLetters);
  const isStalled = (stall?.cause ?? 'delayed') !== 'delayed';
  const hasAdvice = now - (queue.burstAt ?? -Infinity) < RECENT_MS;
  return (severity === 2 ? 100 : hasAdvice ? 50 : 2 * severity) + Number(isStalled) + depth + fill;
}

/** Returns the list as it is if it has up to `max` queues, and otherwise that many, the worst first. */
export const worstQueues = <Q extends QueueReport>(
  queues: readonly Q[],
  max: number,
  now: number,
): readonly Q[] =>
  queues.length <= max
    ? queues
    : queues.toSorted((a, b) => queueRank(b, now) - queueRank(a, now)).slice(0, max);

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
  ...(queue.isParked === true ? ['parked: its messages are meant to stay'] : []),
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
  ...purgedText(drops, 'message'),
  ...droppedText(deadLetterDrops, 'dead letter'),
  ...purgedText(deadLetterDrops, 'dead letter'),
  ...(burstAt === undefined
    ? []
    : [`dead letters came in a burst at ${minuteText(burstAt)}. ${BACKOFF_ADVICE}`]),
];

const BACKOFF_ADVICE =
  'To turn on redelivery with backoff, add queueSettings: { "*": { redeliveryDelay: 1s } } to the profile, and run lockstep apply';

const purgedText = (drops: DropReport | undefined, what: string): string[] =>
  drops?.purged ? [`${countWithNoun(drops.purged, what)} purged`] : [];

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
