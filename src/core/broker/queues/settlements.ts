/**
 * Settles the messages that a dispatcher has given out, or that no member will get: removes them, requeues them or makes
 * them dead letters. Changes to the durable queue are collected as operations. Only the active server does this.
 */
import { required } from '../../../base/index.ts';
import { DEAD_BECAUSE } from '../operations/dead-letters.ts';
import type { OpId } from '../operations/message.ts';
import type { Op } from '../operations/op.ts';
import { DROPPED_BECAUSE, type Actor, type NoteKind } from '../operations/trail-notes.ts';
import type { Trail } from '../operations/trail.ts';
import type { ClientDrops } from './client-drops.ts';
import type { DispatchedQueue, Source } from './dispatched-queue.ts';
import type { DropCounter } from './drops.ts';
import { DurableQueue } from './durable-queue.ts';
import { FailureReports, hasFailedTooOften } from './failure-reports.ts';
import { backoffMs, suspectedPoisonMessage } from './redelivery.ts';
import {
  NO_NUMBER,
  type Fault,
  type LostConsumer,
  type RejectionKind,
  type RequeuedDelivery,
  type UnackedDelivery,
} from './unacked-deliveries.ts';

/** Maximum number of messages that expire or are pushed out with one proposal. The next ones follow when it is committed. */
export const REMOVED_MAX = 1024;

/** A subscription that is not durable has no dead letters. It drops a message that has failed this often. */
const LOCAL_FAILURES_MAX = 20;

/** A message whose work is refused for lack of space or of a right never becomes a dead letter. It waits, so that others can pass it. */
const REFUSED = { immediate: 3, delayMs: 2_000 } as const;

/**
 * A program may die of a message from another queue. So messages get this many attempts after their last, and those of
 * later consumers wait ever longer, to be tried apart from the first.
 */
const EXTRA_ATTEMPTS: Readonly<Record<LostConsumer, number>> = { only: 0, first: 1, later: 5 };
const EXTRA_DELAY_MS = 2_000;

/** See `ConsumerOptions.expectsOrder`. Other messages pass one that waits for longer. */
const ORDERED_WAIT_MS_MAX = 60_000;

/** How a message has come back: a consumer has reported a failure or has rejected it, or the consumer is lost. */
type Return = 'failed' | 'rejected' | 'lost';

export interface DropContext {
  /** See `GroupDispatch`. */
  isCommitAwaited: boolean;
  /** See `GroupDispatch.limitFailed`. */
  failedMax: number;
  /** See `Broker.trail`. */
  trail: Trail | null;
  readonly drops: DropCounter;
  /** For a queue that is not declared. */
  readonly clientDrops: ClientDrops;
}

export class Settlements {
  readonly #group: DispatchedQueue;
  readonly #context: DropContext;
  /** Numbers in the durable queue to settle with the next proposal. */
  #settled: number[] = [];
  /** Messages of members that have left, with the next to requeue last. */
  #returning: RequeuedDelivery[] = [];
  readonly #failures = new FailureReports(
    () => this.#group.declared?.terms?.deadLetterExchange !== undefined,
  );

  constructor(group: DispatchedQueue, context: DropContext) {
    this.#group = group;
    this.#context = context;
  }

  /** Number of messages in the next proposal. */
  get size(): number {
    return this.#settled.length + this.#failures.size;
  }

  /** True if messages of members that have left wait for `requeueNext`. */
  get isRequeuing(): boolean {
    return this.#returning.length > 0;
  }

  get isDeadLetterQueue(): boolean {
    return this.#group.stored?.hasDeadLetters === true;
  }

  /** Removes a message that a member has, or that is marked as leaving. */
  remove(source: Source, number: number, isAwaited = true): void {
    if (source !== this.#group.stored) return void source.remove(number);
    this.#settled.push(number);
    this.#context.isCommitAwaited ||= isAwaited;
  }

  /** The same for a message that no member can get. */
  drop(source: Source, number: number, why: string): void {
    this.#note('dropped', source, number, null, why);
    this.remove(source, number);
  }

  /** See `DeliveryOwner.note`. */
  note(kind: NoteKind, unacked: UnackedDelivery, why?: string): void {
    if (this.#context.trail === null) return;
    this.#note(kind, unacked.source, unacked.number, unacked.member.consumer?.identity?.actor ?? null, why);
  }

  /** A source that was purged still has its op ID. */
  #note(kind: NoteKind, { queue }: Source, number: number, actor: Actor | null, why?: string): void {
    if (queue instanceof DurableQueue && number !== NO_NUMBER)
      this.#context.trail?.note(kind, queue.opId, number, actor, why);
  }

  /** Removes a message that has expired. A declared queue counts it, or keeps it as a dead letter. */
  removeExpired(source: Source, number: number): void {
    const { declared } = this.#group;
    this.#note('expired', source, number, null);
    if (this.#group.policy.whenExpired === 'deadLetter' || declared?.terms?.deadLetterExchange !== undefined)
      return this.#failures.add(number, { why: DEAD_BECAUSE.expired, isCounted: false, isFinal: true });
    if (declared === null) this.#context.clientDrops.count('expired', 1);
    else this.#context.drops.count(declared.name, 'expired', 1);
    this.remove(source, number);
  }

  /** Removes a message of a declared queue that has too many ready ones. */
  removeExcess(source: Source, number: number): void {
    const { name, terms } = required(
      this.#group.declared,
      'the settings of a queue with too many ready messages',
    );
    if (terms?.deadLetterExchange !== undefined)
      return this.#failures.add(number, { why: DEAD_BECAUSE.tooMany, isCounted: false, isFinal: true });
    this.#context.drops.count(name, 'full', 1);
    this.drop(source, number, DROPPED_BECAUSE.full);
  }

  /** See `DeliveryOwner.settle`. */
  settle(
    unacked: UnackedDelivery,
    outcome: 'acknowledged' | 'rejected' = 'acknowledged',
    why?: string,
  ): void {
    if (!unacked.isHeld) return;
    unacked.advance('leaving');
    unacked.counters?.onAcknowledged();
    if (unacked.unstored === null) this.#removeSettled(unacked, outcome, why);
    else unacked.whenStored(() => this.#removeSettled(unacked, outcome, why));
  }

  /** See `DeliveryOwner.refuse`. */
  refuse(
    unacked: UnackedDelivery,
    why: string,
    annotations?: Uint8Array,
    kind: RejectionKind = 'final',
  ): void {
    if (!this.#isDeclared(unacked)) {
      if (unacked.isHeld) this.#context.clientDrops.count('failed', 1);
      return this.settle(unacked, 'rejected', why);
    }
    if (kind === 'discard') return this.settle(unacked, 'rejected', why);
    if (this.isDeadLetterQueue) {
      this.note('rejected', unacked, why);
      return this.#annotate(unacked, annotations);
    }
    this.#takeBack(unacked, () => {
      this.note('rejected', unacked, why);
      this.#annotate(unacked, annotations);
      const { source, number } = unacked;
      if (kind === 'final' || source.failuresOf(number) >= this.#group.policy.rejectedRetries)
        this.#failures.add(number, { why, isCounted: true, isFinal: true });
      else if (!this.#reportFailure(unacked, why, 'rejected')) return unacked.requeue(true);
      unacked.advance('leaving');
    });
  }

  /** See `DeliveryOwner.expire`. */
  expire(unacked: UnackedDelivery): void {
    if (this.isDeadLetterQueue) return;
    this.#takeBack(unacked, () => {
      unacked.advance('leaving');
      this.removeExpired(unacked.source, unacked.number);
    });
  }

  /** See `DeliveryOwner.requeue`. */
  requeue(
    unacked: UnackedDelivery,
    why: string | null,
    annotations?: Uint8Array,
    fault: Fault = 'own',
  ): void {
    this.#takeBack(unacked, () => {
      if (unacked.wasSent) this.note('released', unacked, why ?? undefined);
      this.#annotate(unacked, annotations);
      if (why !== null && this.#onFailure(unacked, why, fault)) unacked.advance('leaving');
      else unacked.requeue(why !== null);
    });
  }

  /** See `DeliveryOwner.requeueUnacked` and redelivery.ts. There may be very many, so `requeueNext` does the rest. */
  requeueUnacked(deliveries: readonly RequeuedDelivery[], isLost: boolean, which: LostConsumer): void {
    let lastUnstored: UnackedDelivery | null = null;
    for (const { unacked } of deliveries) {
      unacked.advance('returning');
      if (unacked.unstored !== null && unacked.order > (lastUnstored?.order ?? 0)) lastUnstored = unacked;
    }
    if (lastUnstored === null) this.#requeueStored(deliveries, isLost, which);
    else lastUnstored.whenStored(() => this.#requeueStored(deliveries, isLost, which));
  }

  #requeueStored(deliveries: readonly RequeuedDelivery[], isLost: boolean, which: LostConsumer): void {
    if (this.#context.trail !== null)
      for (const { unacked } of deliveries)
        if (unacked.wasSent)
          this.note('released', unacked, isLost ? 'its connection was lost' : 'its consumer has ended');
    const failed = isLost ? suspectedPoisonMessage(deliveries, this.#group.stored ?? undefined) : [];
    const last = failed.filter(
      (unacked) =>
        !this.#grantExtraAttempt(unacked, which) &&
        this.#reportFailure(unacked, 'the connections of its readers were lost', 'lost'),
    );
    // The program may have died of a later message, before its acknowledgements were sent.
    for (const unacked of failed)
      if (deliveries.length > 1 && unacked.source.failuresOf(unacked.number) > 1) this.#suspect(unacked);
    for (const delivery of deliveries.toReversed())
      if (last.includes(delivery.unacked)) delivery.unacked.advance('leaving');
      else this.#returning.push(delivery);
  }

  /** Returns false if no message waits to be requeued. Until then none may be dispatched, so that they keep their order. */
  requeueNext(): boolean {
    const next = this.#returning.pop();
    next?.unacked.requeue(next.wasSent);
    return next !== undefined;
  }

  /** Adds the operations to propose to `ops`. `queue`: the op ID of the durable queue. `at`: pair time (ms). */
  takeOps(queue: OpId, at: number, ops: Op[]): void {
    if (this.#settled.length > 0) ops.push({ type: 'settleShared', group: queue, numbers: this.#settled });
    if (this.#settled.length > 0) this.#settled = [];
    if (this.#group.declared !== null) for (const op of this.#failures.takeOps(queue, at)) ops.push(op);
  }

  clear(): void {
    this.#settled = [];
    this.#failures.clear();
    this.#returning = this.#returning.filter(({ unacked }) => unacked.isQueued);
  }

  #removeSettled(unacked: UnackedDelivery, outcome: NoteKind, why?: string): void {
    const { source, number, isQueued } = unacked;
    this.note(outcome, unacked, why);
    if (isQueued) this.remove(source, number, this.#isSpaceScarce(source));
  }

  /** Takes the message from its member. `decide` gives it its next stage once it is stored, unless it is gone. */
  #takeBack(unacked: UnackedDelivery, decide: () => void): void {
    if (!unacked.isHeld) return;
    unacked.advance('returning');
    unacked.whenStored(() => (unacked.isQueued ? decide() : unacked.advance('done')));
  }

  /** Returns true if a producer may be waiting for space. */
  #isSpaceScarce({ queue }: Source): boolean {
    const bounds = this.#group.declared?.settings.bounds;
    return bounds !== undefined && (queue.length >= bounds.messages || 2 * queue.bytes >= bounds.bytes);
  }

  #isDeclared({ source }: UnackedDelivery): boolean {
    return this.#group.declared !== null && source === this.#group.stored;
  }

  #annotate(unacked: UnackedDelivery, annotations: Uint8Array | undefined): void {
    if (annotations === undefined || !unacked.isQueued) return;
    unacked.source.annotate(unacked.number, annotations);
    if (this.#isDeclared(unacked))
      this.#failures.add(unacked.number, { why: '', isCounted: false, isFinal: false, annotations });
  }

  /** Returns true if the message's next failure is its last. */
  #hasOneAttemptLeft({ source, number }: UnackedDelivery): boolean {
    const { declared } = this.#group;
    const failures = source.failuresOf(number) + 1;
    if (declared === null) return failures >= LOCAL_FAILURES_MAX;
    return !this.isDeadLetterQueue && hasFailedTooOften(declared, failures);
  }

  /** Tries the message alone from now on, if its next failure is its last or makes it wait. Returns false if nothing changes. */
  #suspect(unacked: UnackedDelivery): boolean {
    const { source, number } = unacked;
    if (!unacked.isQueued || source.isSuspect(number)) return false;
    const wouldWait = backoffMs(this.#group.policy, source.failuresOf(number) + 1) !== undefined;
    if (!wouldWait && !this.#hasOneAttemptLeft(unacked)) return false;
    source.markSuspect(number);
    return true;
  }

  /** Returns false if the message needs none, or has had them all. */
  #grantExtraAttempt(unacked: UnackedDelivery, which: LostConsumer): boolean {
    const { source, number } = unacked;
    if (!unacked.isQueued || !this.#isDeclared(unacked) || !this.#hasOneAttemptLeft(unacked)) return false;
    const attempt = source.countExtraAttempt(number);
    if (attempt > EXTRA_ATTEMPTS[which]) return false;
    if (which === 'later') source.postpone(number, EXTRA_DELAY_MS * 2 ** (attempt - 1));
    return true;
  }

  /** Returns the same as `#reportFailure`. */
  #onFailure(unacked: UnackedDelivery, why: string, fault: Fault): boolean {
    const { source, number } = unacked;
    if (fault === 'own' || fault === 'shared') source.markSeen(number);
    if (fault === 'own') return this.#reportFailure(unacked, why, 'failed');
    if (fault === 'none' || fault === 'refused') {
      if (fault === 'refused') source.refusal = { number, why };
      if (source.countRefusal(number) > REFUSED.immediate) source.postpone(number, REFUSED.delayMs);
      return false;
    }
    if (this.#suspect(unacked)) return false;
    if (this.#reportFailure(unacked, why, 'failed')) return true;
    // A single rollback does not split up a batch.
    if (source.failuresOf(number) > 1 || this.#hasOneAttemptLeft(unacked)) this.#suspect(unacked);
    return false;
  }

  /** Returns true if the message has failed for the last time. It then stays unacked until it is a dead letter. */
  #reportFailure(unacked: UnackedDelivery, why: string, how: Return): boolean {
    const { source, number } = unacked;
    if (!unacked.isQueued || !source.isScheduled) return false;
    const isFinal = this.#hasOneAttemptLeft(unacked);
    const { declared, policy } = this.#group;
    // A client that gives up has made its own immediate retries.
    const immediate = how === 'rejected' ? 0 : policy.redeliveryImmediate;
    const delayMs = isFinal ? undefined : backoffMs(policy, source.failuresOf(number) + 1, immediate);
    // Such a message stops no queue. It keeps its position, and gets a count when earlier ones have left.
    if (!isFinal && delayMs === undefined && source.skipFailure(number, this.#context.failedMax))
      return false;
    source.countFailure(number);
    if (declared !== null) {
      if (delayMs !== undefined) source.postpone(number, delayMs);
      if (how === 'failed' && unacked.member.expectsOrder && (delayMs ?? Infinity) <= ORDERED_WAIT_MS_MAX)
        source.waiting?.retries.add(number);
      this.#failures.add(number, { why, isCounted: true, isFinal, delayMs });
      return isFinal;
    }
    if (!isFinal) return false;
    source.remove(number);
    this.#context.clientDrops.count('failed', 1);
    return true;
  }
}
