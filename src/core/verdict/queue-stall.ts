/** Decides why a queue is not moving, and what to do. The status, the web console, the metrics and alerts all show this. */
import {
  bytesText,
  countText,
  countWithNoun,
  durationText,
  shellQuote,
  type StallCause,
} from '../../base/index.ts';
import type { QueueCounts, QueueStall } from '../../reports/index.ts';

/** For a column of a table. */
export const STALL_LABELS: Readonly<Record<StallCause, string>> = {
  noConsumer: 'no consumer',
  notAcknowledging: 'not acknowledged',
  notReceiving: 'not requested',
  slow: 'too slow',
  selector: 'no matching selector',
  delayed: 'delayed',
  failing: 'failing',
  group: 'held by a group',
  tooLarge: 'too large',
  paused: 'paused',
  forward: 'not forwarded',
  exclusive: 'exclusive consumer',
};

export type ConsumerFacts = Readonly<{
  clientId: string;
  user: string | null;
  address: string | null;
  selector: string | null;
  unacknowledged: number;
  /** For how long it has had messages and acknowledged none, and how long its last acknowledgement took. */
  heldMs: number;
  tookMs: number;
  /** It could take a message, but the queue has none for it. */
  isIdle: boolean;
  /** It could take a message. */
  hasCapacity?: boolean;
  /** Messages of its message groups wait until it can take them. */
  holdsGroup: boolean;
  /** Another consumer is exclusive. */
  isPassedOver?: boolean;
  /** See `ConsumerClient`. */
  whyNotRead?: string | null;
  usesXa?: boolean;
  /** See `DeliveryMemory`. */
  isAtShare?: boolean;
  /** Present if it is a forward. `failure`: why it is not sending. */
  forward?: Readonly<{ name: string; failure: Pick<QueueStall, 'why' | 'todo'> | null }> | undefined;
}>;

export type StallFacts = Readonly<{
  name: string;
  isPaused: boolean;
  isFull: boolean;
  isDamaged?: boolean;
  /** True for the delayed messages of topics, which the server consumes itself. */
  isForTopics?: boolean;
  ready: number;
  unacknowledged: number;
  /** Those of them that prepared XA branches have locked. */
  inDoubt?: number;
  /** Messages that wait for their delivery time, and the time until the first is due. */
  delayed: number;
  delayedMs: number;
  /** The same for those that wait for redelivery. */
  retrying: number;
  retryingMs: number;
  /** Size of a message that was too large for the consumers that could take one; 0 if there is none. */
  oversizedBytes: number;
  /** The limit for messages that are passed over, if it is reached. */
  limit?: Readonly<{ name: keyof typeof LIMITS; count: number }> | null;
  /** Why the server has last refused a consumer's work on a message that is still queued. */
  refusal?: string | undefined;
  /** The queue's `prefetchMax`; 0 if it has none. */
  prefetchMax?: number;
  /** Returns what slows down all consumers of this server; null if nothing does. */
  ownObstacle?: () => keyof typeof OWN_OBSTACLES | null;
  /** Age of the oldest message. */
  ageMs: number;
  /** Per second, recently. */
  rates: QueueCounts;
  failuresPerSecond: number;
  /** Null if the queue is not growing. */
  fullInMs: number | null;
  /** Without browsers. */
  consumers: readonly ConsumerFacts[];
}>;

/** A shorter wait is normal. */
const WAIT_MS = 10_000;
/** A consumer may take this many times as long as for its last message, but no longer than `LONG_MS`. */
const SLOWER_MAX = 3;
/** A backlog that shrinks is reported only if it will last longer than this. */
const LONG_MS = 300_000;
const QUOTED_MAX = 80;
const UNPRINTABLE = /[\p{C}\p{Zl}\p{Zp}]/gu;

const OWN_OBSTACLES = {
  commits: {
    why: "the pair's commits have stalled, and the consumers wait for them",
    todo: 'run lockstep to see which disk or line they wait for',
  },
  memory: {
    why: 'the server is nearly out of memory, so each consumer gets one message at a time',
    todo: 'give both servers more memory, unless this was a single burst',
  },
} as const;

/** These say that a program is at fault. */
const CONSUMER_CAUSES: readonly StallCause[] = [
  'notAcknowledging',
  'notReceiving',
  'slow',
  'group',
  'exclusive',
];

/** Returns null if the queue is empty or its messages are moving. */
export function stallOf(facts: StallFacts): QueueStall | null {
  const stall = apparentStall(facts);
  if (stall === null || !CONSUMER_CAUSES.includes(stall.cause)) return stall;
  const own = facts.ownObstacle?.() ?? null;
  return own === null ? stall : { cause: stall.cause, ...OWN_OBSTACLES[own] };
}

function apparentStall(facts: StallFacts): QueueStall | null {
  const { name, ready, unacknowledged, delayed, retrying, consumers } = facts;
  if (facts.isPaused)
    return {
      cause: 'paused',
      why: 'an operator has paused delivery',
      todo: `to continue, run lockstep queue resume ${shellQuote(name)}`,
    };
  if (facts.isDamaged === true)
    return {
      cause: 'failing',
      why: 'delivery stops at a message that is damaged in the store',
      todo: 'run lockstep to see how it is repaired',
    };
  if (ready + unacknowledged + retrying === 0) return delayed === 0 ? null : delayedStall(facts);
  const inDoubt = inDoubtStall(facts);
  if (inDoubt !== null) return inDoubt;
  if (consumers.some(({ isPassedOver }) => isPassedOver)) return exclusiveStall(facts);
  if (consumers.length > 0)
    return (
      forwardStall(facts) ??
      limitStall(facts) ??
      failingStall(facts) ??
      heldStall(facts) ??
      unwantedStall(facts) ??
      withheldStall(facts) ??
      slowStall(facts)
    );
  if (ready + retrying === 0) return null;
  return {
    cause: 'noConsumer',
    why: `no consumer is connected${fullText(facts)}`,
    todo: 'start the consuming program, or check the name that it uses',
  };
}

export const stallText = ({ why, todo }: QueueStall): string => `${why}; ${todo}`;

/** For example `0.3`, `12` or `4,500`. */
export const rateText = (perSecond: number): string =>
  countText(perSecond < 10 ? Number(perSecond.toPrecision(2)) : Math.round(perSecond));

const delayedStall = ({ delayed, delayedMs }: StallFacts): QueueStall => ({
  cause: 'delayed',
  why: `${countWithNoun(delayed, 'message is', 'messages are')} delayed by the producer, and the next is due in ${durationText(delayedMs)}`,
  todo: "wait, or check the producer's delivery delay",
});

/** Nothing else waits, or what waits may be behind the locked messages. */
function inDoubtStall({
  inDoubt = 0,
  ready,
  unacknowledged,
  ageMs,
  rates,
  consumers,
}: StallFacts): QueueStall | null {
  const isAll = ready === 0 && unacknowledged === inDoubt && rates.acknowledged === 0;
  const holdsOthers = ready > 0 && consumers.length > 0 && consumers.every(isIdle);
  if (inDoubt === 0 || ageMs < WAIT_MS || !(isAll || holdsOthers)) return null;
  return {
    cause: 'notAcknowledging',
    why: `${countWithNoun(inDoubt, 'message is', 'messages are')} in doubt, in prepared XA transactions`,
    todo: 'check their transaction manager; lockstep transaction list shows which it is',
  };
}

function exclusiveStall(facts: StallFacts): QueueStall | null {
  const consumers = facts.consumers.filter(({ isPassedOver }) => isPassedOver !== true);
  const [only] = consumers;
  const stall = apparentStall({ ...facts, consumers });
  if (stall === null || only === undefined) return null;
  if (stall.cause === 'failing') return stall;
  return {
    cause: 'exclusive',
    why: `only the exclusive consumer ${consumerText(only)} gets messages, and ${stall.why}`,
    todo: 'check that program, or disconnect it so that the next consumer takes over',
  };
}

/** A forward without messages holds up none while another consumer works. */
function forwardStall(facts: StallFacts): QueueStall | null {
  const { consumers } = facts;
  const stuck = consumers.filter((one) => one.forward && (one.forward.failure !== null || isHung(one)));
  const { forward } = stuck.find((one) => one.unacknowledged > 0 || stuck.length === consumers.length) ?? {};
  if (forward === undefined) return null;
  const { why, todo } = forward.failure ?? {
    why: 'the other system has not confirmed its messages',
    todo: '',
  };
  return {
    cause: 'forward',
    why: `forward ${forward.name} is not sending: ${why}${fullText(facts)}`,
    todo:
      todo.replace(/^./, (first) => first.toLowerCase()) || 'check the other system, and the network to it',
  };
}

const LIMITS = {
  held: {
    cause: 'group',
    what: 'wait for the consumers of their message groups',
    todo: 'make those consumers faster, or disconnect one so that its groups move',
  },
  waiting: {
    cause: 'failing',
    what: 'wait for their redelivery or behind one that does',
    todo: "look for the error in the consumer's log",
  },
  memory: {
    cause: 'failing',
    what: 'wait for their redelivery while the pair is short of memory',
    todo: "look for the error in the consumer's log, or give both servers more memory",
  },
  oversized: {
    cause: 'tooLarge',
    what: 'are too large for the idle consumers',
    todo: 'raise their maximum message or packet size, or move these messages to another queue',
  },
} as const;

function limitStall({ limit, consumers, ageMs }: StallFacts): QueueStall | null {
  if (!limit || !consumers.some(isIdle) || (limit.name === 'held' && ageMs < WAIT_MS)) return null;
  const { cause, what, todo } = LIMITS[limit.name];
  return {
    cause,
    why: `${countText(limit.count)} messages ${what}, which is the limit, so later messages wait too`,
    todo,
  };
}

function failingStall(facts: StallFacts): QueueStall | null {
  const { ready, retrying, retryingMs, rates, failuresPerSecond, consumers } = facts;
  const todo = "look for the error in the consumer's log";
  const isMostlyFailing = failuresPerSecond > rates.acknowledged;
  if (facts.refusal !== undefined && (retrying > 0 || rates.redelivered > rates.acknowledged))
    return {
      cause: 'failing',
      why: `the server refuses what the consumer sends: ${facts.refusal.replaceAll(UNPRINTABLE, ' ')}`,
      todo: 'remove that cause, and the messages are processed',
    };
  // A few failures must not hide what holds up the other messages.
  const isMainCause = isMostlyFailing || retrying >= ready + facts.unacknowledged || consumers.every(isIdle);
  if (retrying > 0 && isMainCause)
    return {
      cause: 'failing',
      why: `${countWithNoun(retrying, 'message has failed and is', 'messages have failed and are')} waiting for redelivery, the next in ${durationText(retryingMs)}`,
      todo,
    };
  return isMostlyFailing
    ? { cause: 'failing', why: 'messages keep failing and are redelivered', todo }
    : null;
}

function heldStall({ isForTopics, consumers, ready, ageMs, prefetchMax = 0 }: StallFacts): QueueStall | null {
  if (isForTopics === true && consumers.some(isHung))
    return {
      cause: 'failing',
      why: 'messages that are due wait for space in a full queue that collects their topic',
      todo: "consume that queue's messages, or raise its limits",
    };
  const unread = consumers.find(({ whyNotRead, unacknowledged }) => whyNotRead && unacknowledged > 0);
  if (unread !== undefined)
    return {
      cause: 'notAcknowledging',
      why: `the acknowledgements of consumer ${consumerText(unread)} are not read, because too many of its own messages wait: ${unread.whyNotRead}`,
      todo: 'give its producers a connection of their own',
    };
  const owner = consumers.find(({ holdsGroup }) => holdsGroup);
  if (owner !== undefined && ageMs >= WAIT_MS && consumers.some(isIdle))
    return {
      cause: 'group',
      why: `messages are held by their message group, whose consumer ${consumerText(owner)} takes no more while others are idle`,
      todo: 'check that program, or disconnect it so that the group moves',
    };
  const hung = consumers.filter(isHung);
  if (hung.length === 0) return null;
  const worst = hung.reduce((a, b) => (b.unacknowledged > a.unacknowledged ? b : a));
  const others = hung.length === 1 ? '' : `, like ${countWithNoun(hung.length - 1, 'other consumer')}`;
  const why = `consumer ${consumerText(worst)} holds ${countWithNoun(worst.unacknowledged, 'message')} and has acknowledged none for ${durationText(worst.heldMs)}${others}`;
  if (worst.isAtShare === true && ready > 0)
    return {
      cause: 'notAcknowledging',
      why: `${why}, and the server has no memory to send it more`,
      todo: 'if it acknowledges in batches, make them smaller or give both servers more memory. Otherwise check that program',
    };
  if (prefetchMax > 0 && worst.unacknowledged >= prefetchMax && ready > 0 && worst.usesXa !== true)
    return {
      cause: 'notAcknowledging',
      why: `${why}, and the queue's prefetchMax of ${countText(prefetchMax)} lets it have no more`,
      todo: 'if it acknowledges in larger batches, raise prefetchMax. Otherwise check that program',
    };
  return {
    cause: 'notAcknowledging',
    why,
    todo: hung.some(({ usesXa }) => usesXa)
      ? 'check that program, and restart it. With XA, a consumer keeps its messages if its manager skips a rollback, as Bitronix does after a failover, rolls back a resumed branch, or suspends one while a message expires: see docs/clients/xa.md#traps-in-the-client'
      : 'check that program, or disconnect it so that they are redelivered',
  };
}

/** Messages are ready, although all consumers could take one. */
function unwantedStall({ ready, oversizedBytes, consumers }: StallFacts): QueueStall | null {
  if (ready === 0 || !consumers.every(isIdle)) return null;
  if (oversizedBytes > 0)
    return {
      cause: 'tooLarge',
      why: `a message of ${bytesText(oversizedBytes)} is too large for the consumers`,
      todo: 'raise their maximum message or packet size, or move the message to another queue',
    };
  const selectors = new Set(consumers.map(({ selector }) => selector));
  if (selectors.has(null)) return null;
  const [first] = selectors;
  const shown = `${quoted(first ?? '')}${selectors.size === 1 ? '' : ` and ${selectors.size - 1} more`}`;
  return {
    cause: 'selector',
    why: `${countWithNoun(ready, 'message matches', 'messages match')} no consumer's selector (${shown})`,
    todo: 'correct the selector, or start a consumer for these messages',
  };
}

/** Messages are ready and a consumer asks for one, but the server has neither given it one nor found that it has none. */
function withheldStall({ ready, ageMs, rates, consumers }: StallFacts): QueueStall | null {
  const asking = consumers.find(({ hasCapacity, isIdle }) => hasCapacity === true && !isIdle);
  if (asking === undefined || ready === 0 || ageMs < WAIT_MS || rates.acknowledged > 0) return null;
  return asking.selector === null
    ? {
        cause: 'failing',
        why: `the server has not yet delivered messages that consumer ${consumerText(asking)} asks for`,
        todo: 'run lockstep to see whether the pair waits for a disk; if it does not and this lasts, run lockstep switchover',
      }
    : {
        cause: 'delayed',
        why: `the server is still searching ${countWithNoun(ready, 'message')} for the selector ${quoted(asking.selector)}`,
        todo: 'wait, or give these messages a queue of their own',
      };
}

function slowStall(facts: StallFacts): QueueStall | null {
  const { ready, unacknowledged, ageMs, rates, fullInMs, isFull, consumers } = facts;
  if (ageMs < WAIT_MS) return null;
  const holdsAny = consumers.some((consumer) => consumer.unacknowledged > 0);
  if (rates.acknowledged === 0 && !holdsAny)
    return ready === 0 || consumers.every(isIdle)
      ? null
      : {
          cause: 'notReceiving',
          why: 'the consumers are connected, but ask for no messages',
          todo: 'check that the program has started its connection and is receiving',
        };
  // A consumer with long jobs may have finished none lately.
  const perSecond =
    rates.acknowledged ||
    consumers.reduce((sum, { tookMs }) => sum + (tookMs > WAIT_MS ? 1_000 / tookMs : 0), 0);
  if (perSecond === 0) return null;
  const backlogMs = ((ready + unacknowledged) / perSecond) * 1_000;
  const isBehind = isFull
    ? rates.received > 0 || backlogMs >= WAIT_MS
    : backlogMs >= (fullInMs === null ? LONG_MS : WAIT_MS);
  if (!isBehind) return null;
  const outlook = fullText(facts) || `, and they need ${durationText(backlogMs)} for the backlog`;
  return {
    cause: 'slow',
    why: `the consumers are too slow: ${rateText(rates.received)} messages arrive per second, ${rateText(perSecond)} are acknowledged${outlook}`,
    todo: consumers.every(({ forward }) => forward)
      ? "check the other system, and the forward's inFlightMax, rateMax and catchUpRate"
      : 'add consumers, or make them faster',
  };
}

function fullText({ isFull, fullInMs }: StallFacts): string {
  if (isFull) return ', and the queue is full';
  return fullInMs === null ? '' : `, and the queue will be full in ${durationText(fullInMs)}`;
}

const isIdle = (consumer: ConsumerFacts): boolean => consumer.isIdle;

const isHung = ({ unacknowledged, heldMs, tookMs }: ConsumerFacts): boolean =>
  unacknowledged > 0 && heldMs >= Math.max(WAIT_MS, Math.min(SLOWER_MAX * tookMs, LONG_MS));

function consumerText({ clientId, user, address }: ConsumerFacts): string {
  const known = [...(user === null ? [] : [`user ${quoted(user)}`]), ...(address === null ? [] : [address])];
  return known.length === 0 ? quoted(clientId) : `${quoted(clientId)} (${known.join(', ')})`;
}

/** Clients choose these texts, so they may be long or contain control characters. */
const quoted = (text: string): string =>
  `"${text.slice(0, QUOTED_MAX).replaceAll(UNPRINTABLE, ' ')}${text.length > QUOTED_MAX ? '…' : ''}"`;
