/**
 * The retry policy for single messages: what a forward sends after one has failed, and when it becomes a dead letter.
 * A failure proves nothing about a message until the destination accepts a later one: a changed table must not turn a
 * whole night into dead letters. So:
 *
 * 1. The message is skipped, and later ones are tried one at a time.
 * 2. If none is accepted, the forward backs off. The next round starts with the oldest message again, and if that
 *    fails, continues where the last round ended.
 * 3. If one is accepted, the skipped ones are sent again. A refusal now makes a dead letter. An unclear failure must
 *    repeat several times, after each of two acceptances.
 *
 * A timeout or `unavailable` never makes a dead letter. If it repeats, messages of other topics may pass.
 */
import type { MessageQueue, QueuedMessage } from '../../../core/broker/index.ts';
import { withoutWordsOf, type ForwardFailure } from '../core/index.ts';

/** Failures in a row that end a round. If it continues an earlier one, it depends on what a failure costs. */
const FAILURES_MAX = { start: 128, message: 1_024, unclear: 32 } as const;
/** A round also ends after this time if there is nothing else to try. */
const ROUND_MS = 10_000;
/** The shortest pause before the oldest message is sent again in the same round. */
const RETRY_MS = 500;
/** Attempts in a row after an unclear failure: normally, and for a while after a good message has failed too. */
const [ATTEMPTS, UNRELIABLE_ATTEMPTS, UNRELIABLE_MS] = [3, 12, 600_000] as const;
/** If nothing may pass them, more suspects than this get the normal number of attempts: good messages are waiting. */
const UNRELIABLE_SUSPECTS_MAX = 10;
/** Acceptances after which an unclear failure must have repeated. */
const ACCEPTANCES = 2;
/** For this time after a dead letter, more are likely, and messages are repeated without a pause. */
const BAD_MESSAGES_MS = 60_000;
/** Skipped messages and newer ones take turns of this length. */
const TURN_MS = 10_000;
/** Rounds in which the same message gets no answer or `unavailable`, before other topics may pass it. */
const STALLS_MAX = 3;
/** Topics to try in a round if none of them is accepted, and the time until those that were passed are tried again. */
const TOPICS_MAX = { timeout: 2, unavailable: 16 } as const;
const DELAY_MS = 30_000;
/** Topics to try after such a round has found none while the same message is the oldest. A timeout takes too long. */
const MORE_TOPICS_MAX = { timeout: 2, unavailable: 256 } as const;

/** `from`: the number in the queue at which to continue. `isAlone`: send one message, and wait for its answer. */
export type RetryPlan = Readonly<
  | { type: 'send'; from: number; isAlone: boolean }
  | { type: 'wait'; ms: number }
  | { type: 'stop'; failure: ForwardFailure }
>;

/** `acceptance`: the last one after which all attempts have failed. `proofs`: how many of those there were. */
type Suspect = { attempts: number; acceptance: number; proofs: number };

/** Everything that is forgotten when the forward backs off. */
class Round {
  /** Where to continue; null: after the last message that was sent. */
  next: number | null = null;
  notBefore = 0;
  /** True if a message before the next one has failed and is still in the queue. */
  hasSkipped = false;
  isAlone = false;
  /** Messages up to this number are sent alone. */
  aloneThrough = -1;
  /** The last message that was accepted. If it had been skipped, the failures of later ones prove nothing either. */
  acceptedThrough = -1;
  /** The time from which the skipped messages are sent again; null if nothing was accepted since they failed. */
  retryAt: number | null = null;
  retryEndsAt = Infinity;
  /** Since the last acceptance: the first failure, the last one, how many messages have failed, and how often. */
  failures: { since: number; last: ForwardFailure; messages: number; count: number } | null = null;
  /** Attempts with the first of them. */
  attempts = 0;
  /** Null unless all messages were tried. */
  idleUntil: number | null = null;
  readonly delayedTopics = new Set<string>();
  /** `until`: null if nothing has passed them. */
  delay: { failure: ForwardFailure; until: number | null } | null = null;
  stop: ForwardFailure | null = null;
}

export type MessageRetryPolicyDeps = Readonly<{
  /** The name of the forward. */
  name: string;
  queue: Pick<MessageQueue, 'from' | 'get'>;
  now: () => number;
  /** False if the destination must not get more than single messages ahead of older ones. */
  mayOvertake: boolean;
  /** Returns true if the status must show no part of a body. */
  hidesBodies: () => boolean;
}>;

export class MessageRetryPolicy {
  readonly #deps: MessageRetryPolicyDeps;
  #round = new Round();
  /** By number in the queue. */
  readonly #suspects = new Map<number, Suspect>();
  #acceptances = 0;
  #unreliableUntil = -Infinity;
  /** How the last round has ended: with all messages tried, or before that. Null if one was accepted since. */
  #lastRound: 'complete' | 'partial' | null = null;
  /** Where the search for an accepted message continues after the oldest one has failed. */
  #searchFrom = 0;
  #stalls = { number: -1, count: 0, hasSearched: false };
  #deadLetterAt = -Infinity;

  constructor(deps: MessageRetryPolicyDeps) {
    this.#deps = deps;
  }

  /** False if messages are simply sent in order, so that `plan` is not needed. */
  get isActive(): boolean {
    const { next, isAlone, aloneThrough, hasSkipped, retryAt, delay, stop } = this.#round;
    return isAlone || hasSkipped || aloneThrough >= 0 || (next ?? retryAt ?? delay ?? stop) !== null;
  }

  /** True if the next message is sent ahead of one that has failed. */
  get hasSkipped(): boolean {
    return this.#round.hasSkipped;
  }

  /** True if messages of some topics wait, and others pass them. */
  get isPassingTopics(): boolean {
    return this.#round.delay !== null;
  }

  /** The last failure; null if a message was accepted since. */
  get lastFailure(): ForwardFailure | null {
    return this.#round.failures?.last ?? null;
  }

  /** True if messages have failed for a whole round. A new one may be accepted at any time. */
  get isSearching(): boolean {
    return this.#lastRound !== null;
  }

  /** Why the forward must back off; null if it continues. */
  get stop(): ForwardFailure | null {
    return this.#round.stop;
  }

  /** True if the message must wait, because an older one of its topic does. */
  isDelayed({ message }: QueuedMessage): boolean {
    const { delayedTopics } = this.#round;
    return delayedTopics.size > 0 && delayedTopics.has(message.address);
  }

  /** Call this when the forward backs off or is paused. */
  endRound(): void {
    this.#round = new Round();
    for (const number of this.#suspects.keys())
      if (this.#deps.queue.get(number) === null) this.#suspects.delete(number);
  }

  /**
   * Call this when nothing is in flight. `cursor`: the number after the last message that was sent. If the plan goes
   * back, messages that were accepted or set aside must leave the queue first.
   */
  plan(cursor: number): RetryPlan {
    const round = this.#round;
    const now = this.#deps.now();
    if (round.stop !== null) return { type: 'stop', failure: round.stop };
    if (now < round.notBefore) return { type: 'wait', ms: round.notBefore - now };
    let from = this.#turnFrom(round.next ?? cursor, now);
    const isAtEnd = this.#deps.queue.from(from) === null;
    round.next = from;
    if (round.hasSkipped && round.failures !== null && (isAtEnd || round.idleUntil !== null)) {
      const waitedMs = now - round.failures.since;
      round.idleUntil ??= now + Math.max(RETRY_MS, Math.min(waitedMs, ROUND_MS - waitedMs));
      if (isAtEnd && now < round.idleUntil) return { type: 'wait', ms: round.idleUntil - now };
      if (isAtEnd && waitedMs >= ROUND_MS && this.#deps.queue.from(0) !== null)
        return { type: 'stop', failure: this.#giveUp(round.failures, 0) };
      // The destination may have recovered, and then the oldest message must be the first to arrive.
      this.#searchFrom = from;
      from = this.#rewind();
    } else if (isAtEnd && round.delay !== null) {
      const { until, failure } = round.delay;
      return until !== null && now < until ? { type: 'wait', ms: until - now } : { type: 'stop', failure };
    }
    round.next = null;
    if (from > round.aloneThrough) round.aloneThrough = -1;
    return { type: 'send', from, isAlone: round.isAlone || round.aloneThrough >= 0 };
  }

  /** The destination has accepted messages up to this one. */
  onAccepted(number: number): void {
    const round = this.#round;
    this.#acceptances += 1;
    round.acceptedThrough = number;
    if (round.hasSkipped) round.retryAt ??= 0;
    if (round.delay !== null) round.delay.until ??= this.#deps.now() + DELAY_MS;
    const suspect = this.#suspects.size === 0 ? undefined : this.#suspects.get(number);
    if (suspect !== undefined) {
      this.#unreliableUntil = this.#deps.now() + UNRELIABLE_MS;
      this.#suspects.delete(number);
    }
    round.isAlone = false;
    round.failures = null;
    round.attempts = 0;
    this.#lastRound = null;
    this.#searchFrom = 0;
  }

  /** These messages have failed while others were in flight. They are sent again one at a time. */
  isolate(first: number, last: number): void {
    this.#round.next = first;
    this.#round.aloneThrough = last;
  }

  /** This message has failed while others that were sent with it were accepted. That counts as an acceptance. */
  failedAmongOthers(number: number): void {
    const suspect = this.#suspect(number);
    if (suspect.proofs === 0) Object.assign(suspect, { proofs: 1, attempts: -ATTEMPTS });
  }

  /** Returns the failure for the status. The destination's answer may quote the message. */
  reportable({ message }: QueuedMessage, failure: ForwardFailure): ForwardFailure {
    return this.#deps.hidesBodies()
      ? { ...failure, why: withoutWordsOf(message.payload, failure.why) }
      : failure;
  }

  /** This message has failed on its own. Returns true if it is a dead letter now. */
  onFailed(queued: QueuedMessage, cause: ForwardFailure): boolean {
    const failure = this.reportable(queued, cause);
    const round = this.#round;
    const { number } = queued;
    const { kind } = failure;
    // With several messages in flight, an earlier one may still be waiting for its next attempt.
    if (round.next !== null && round.next < number) round.hasSkipped = true;
    round.isAlone = true;
    round.next = number + 1;
    if (kind === 'later' || kind === 'setUp') round.stop = failure;
    else if (kind === 'timeout' || kind === 'unavailable') this.#stalled(queued, failure, kind);
    else if (number < round.acceptedThrough && this.#suspects.get(number)?.acceptance !== this.#acceptances)
      return this.#failedAgain(number, failure);
    else this.#failedWithoutProof(number, failure);
    return false;
  }

  /** Returns where to continue. Skipped messages and newer ones take turns, so that neither wait for long. */
  #turnFrom(from: number, now: number): number {
    const round = this.#round;
    const { queue, mayOvertake } = this.#deps;
    if (round.retryAt !== null && (now >= round.retryAt || queue.from(from) === null)) {
      round.retryAt = null;
      round.retryEndsAt = now + TURN_MS;
      return this.#rewind();
    }
    const newer = round.acceptedThrough + 1;
    const isOverdue = mayOvertake && round.isAlone && from < newer && now >= round.retryEndsAt;
    if (!isOverdue || round.retryAt !== null || queue.from(newer) === null) return from;
    round.retryAt = now + TURN_MS;
    return newer;
  }

  #rewind(): number {
    const round = this.#round;
    round.hasSkipped = false;
    round.isAlone = true;
    round.idleUntil = null;
    return 0;
  }

  /** A later message was accepted. Returns true if this one is a dead letter now. */
  #failedAgain(number: number, failure: ForwardFailure): boolean {
    if (failure.kind === 'unclear') {
      const suspect = this.#suspect(number);
      suspect.attempts += 1;
      if (suspect.attempts < this.#attemptsMax()) {
        this.#round.next = number;
        return false;
      }
      suspect.attempts = 0;
      suspect.acceptance = this.#acceptances;
      suspect.proofs += 1;
      if (suspect.proofs < ACCEPTANCES) {
        this.#skip(failure);
        return false;
      }
    }
    this.#suspects.delete(number);
    this.#deadLetterAt = this.#deps.now();
    return true;
  }

  #attemptsMax(): number {
    const { now, mayOvertake } = this.#deps;
    const isHoldingUp = !mayOvertake && this.#suspects.size > UNRELIABLE_SUSPECTS_MAX;
    return now() < this.#unreliableUntil && !isHoldingUp ? UNRELIABLE_ATTEMPTS : ATTEMPTS;
  }

  #failedWithoutProof(number: number, failure: ForwardFailure): void {
    const round = this.#round;
    const now = this.#deps.now();
    const isUnclear = failure.kind === 'unclear';
    round.attempts += 1;
    // Most unclear failures pass, and then the messages keep their order.
    if (isUnclear && this.#lastRound === null && !round.hasSkipped && round.attempts < ATTEMPTS) {
      this.#suspect(number);
      round.next = number;
      if (now - this.#deadLetterAt >= BAD_MESSAGES_MS) round.notBefore = now + RETRY_MS;
      return;
    }
    // After an idle wait, the same messages fail again.
    const isNew = round.failures === null || number >= this.#searchFrom;
    const failures = this.#skip(failure, isNew);
    failures.count += 1;
    round.next = Math.max(number + 1, this.#searchFrom);
    const limit = this.#lastRound !== 'partial' ? 'start' : isUnclear ? 'unclear' : 'message';
    if (failures.count >= FAILURES_MAX[limit]) round.stop = this.#giveUp(failures, round.next);
  }

  #suspect(number: number): Suspect {
    const suspect = this.#suspects.get(number) ?? { attempts: 0, acceptance: -1, proofs: 0 };
    this.#suspects.set(number, suspect);
    return suspect;
  }

  #skip(last: ForwardFailure, isNew = true): NonNullable<Round['failures']> {
    const round = this.#round;
    round.hasSkipped = true;
    round.failures ??= { since: this.#deps.now(), last, messages: 0, count: 0 };
    round.failures.last = last;
    if (isNew) round.failures.messages += 1;
    return round.failures;
  }

  #stalled({ number, message }: QueuedMessage, failure: ForwardFailure, kind: keyof typeof TOPICS_MAX): void {
    const round = this.#round;
    if (round.delay === null) {
      if (this.#stalls.number !== number) this.#stalls = { number, count: 0, hasSearched: false };
      this.#stalls.count += 1;
    }
    const topicsMax = (this.#stalls.hasSearched ? MORE_TOPICS_MAX : TOPICS_MAX)[kind];
    round.delayedTopics.add(message.address);
    const isHopeless = round.delay?.until === null && round.delayedTopics.size >= topicsMax;
    if (isHopeless) this.#stalls = { ...this.#stalls, count: 0, hasSearched: true };
    if (this.#deps.mayOvertake && this.#stalls.count >= STALLS_MAX) round.delay ??= { failure, until: null };
    else round.stop = failure;
  }

  /** Returns why the round ends. `searchFrom`: where the next one continues. */
  #giveUp({ last, messages }: NonNullable<Round['failures']>, searchFrom: number): ForwardFailure {
    this.#lastRound = searchFrom === 0 ? 'complete' : 'partial';
    this.#searchFrom = searchFrom;
    const skip = `\`lockstep forward skip ${this.#deps.name} --count 1\` sets the oldest one aside`;
    if (last.kind === 'unclear')
      return { ...last, todo: `Check the log of the other system. If only some messages fail, ${skip}` };
    const what = messages === 1 ? 'a message' : `${messages} messages in a row, the last one`;
    return {
      kind: 'setUp',
      why: `the other system refused ${what} because: ${last.why}`,
      todo: `${last.todo || 'Compare this forward with what the other system accepts'}. The queued messages are kept`,
    };
  }
}
