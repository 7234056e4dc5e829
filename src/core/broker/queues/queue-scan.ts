/** Finds the next message that a selection may get (see cursor.ts), and passes over those that have expired or must wait. */
import { cachedFieldsOf } from '../operations/selector-fields.ts';
import type { BoundsKeeper } from './bounds-keeper.ts';
import type { ConnectedMembers } from './connected-members.ts';
import type { CursorReader } from './cursor.ts';
import type { AvailableMessage } from './dispatch-queue.ts';
import type { Source } from './dispatched-queue.ts';
import type { Assigner, AssignerDeps } from './assigner.ts';
import type { OversizedMessages } from './oversized-messages.ts';
import { hasReadyLimits, ReadyLimits } from './ready-limits.ts';
import type { Selection } from './selection.ts';
import type { Selections } from './selections.ts';
import { REMOVED_MAX } from './settlements.ts';
import type { UnackedDelivery } from './unacked-deliveries.ts';

/** A message may have to be read from the store. This many bytes count as a step. */
const READ_STEP_BYTES = 8 * 1024;
/** For each message that a cursor skips. */
const SKIP_STEPS = 0.25;

export type QueueScanDeps = Omit<AssignerDeps, 'counters'> &
  Readonly<{
    members: ConnectedMembers;
    selections: Selections;
    assigner: Assigner;
    bounds: BoundsKeeper;
    oversized: OversizedMessages;
  }>;

export class QueueScan {
  readonly #deps: QueueScanDeps;
  /** Null until the queue has needed them. */
  #limits: ReadyLimits | null = null;

  constructor(deps: QueueScanDeps) {
    this.#deps = deps;
  }

  /** Gives out or drops the next message of the selection. Returns false if it has none, or nobody can take it now. */
  serve(selection: Selection, now: number, isStoringDirect: boolean): boolean {
    const { candidates } = selection;
    selection.search = 'open';
    if (candidates.size === 0 && this.#canWaitUnread(now)) return false;
    // A browser also shows the messages that were delivered directly before it came.
    if (selection.isBrowser ? isStoringDirect : this.isStopped) {
      if (!selection.isBrowser) selection.search = 'exhausted';
      return false;
    }
    for (
      let available = this.#peek(selection, now);
      available !== null;
      available = this.#peek(selection, now)
    ) {
      const { source, cursor, queued } = available;
      if (queued.message.bytes >= READ_STEP_BYTES)
        this.#deps.context.count(queued.message.bytes / READ_STEP_BYTES);
      const hasExpired = this.#readyLimits()?.hasExpired(queued, now) ?? queued.message.hasExpired(now);
      if (hasExpired && !this.#deps.queue.source.hasDeadLetters) {
        if (this.#deps.settlements.size >= REMOVED_MAX) return false;
        cursor.shift(queued.number);
        this.dropExpired(source, queued.number);
        return true;
      }
      if (!selection.isBrowser && source.waiting?.holds(queued.number, queued.message.groupId) === true) {
        cursor.shift(queued.number);
        return true;
      }
      if (!selection.isBrowser && candidates.size > 0 && !this.#deps.bounds.admits(available)) return false;
      const owner = cursor.ownerOf(queued.message);
      const assignment = this.#deps.turns.next(
        selection,
        queued,
        owner,
        source.isSuspect(queued.number),
        now,
      );
      if (assignment !== null) {
        cursor.shift(queued.number);
        this.#deps.turns.take(selection, assignment);
        this.#deps.assigner.assign(available, assignment, now);
        return true;
      }
      if (candidates.size === 0) return false;
      // The cursor now holds the message back for its owner.
      if (owner !== null && !selection.hasCandidate(owner)) continue;
      // The message is too long for its owner, so its group moves.
      if (owner !== null && cursor.freeGroupOf(queued.message)) continue;
      if (selection.isBrowser) cursor.shift(queued.number);
      else if (!this.#deps.oversized.add(available)) break;
    }
    this.#onNothingAvailable(selection);
    return false;
  }

  /** Applies the `ReadyLimits`. Returns the pair time (ms) at which to call it again. */
  limitReady(now: number): number {
    const limits = this.#readyLimits();
    // A consumer would take the next message once its bounds are committed.
    if (limits === null || !this.#deps.context.limitsReady || this.#deps.bounds.isAwaited) return Infinity;
    const removed = limits.apply(now);
    this.#deps.context.count(removed);
    if (removed > 0) this.#deps.context.hasOps(this.#deps.owner);
    return limits.dueAt;
  }

  #readyLimits(): ReadyLimits | null {
    const { queue, settlements } = this.#deps;
    return hasReadyLimits(queue.declared?.terms)
      ? (this.#limits ??= new ReadyLimits(queue, settlements))
      : null;
  }

  /** Reads one message for the idle selections. Returns false if there is none. */
  wakeIdle(now: number): boolean {
    const reader = this.#deps.selections.idleReader;
    if (reader === null) return false;
    reader.search = 'open';
    const available = this.#peek(reader, now);
    if (available === null) {
      this.#onNothingAvailable(reader);
      return false;
    }
    const { source, cursor, queued } = available;
    this.#deps.context.count(queued.message.bytes / READ_STEP_BYTES);
    this.#deps.selections.wakeFor(cachedFieldsOf(queued.message, source.index?.headers));
    cursor.shift(queued.number);
    return true;
  }

  /** True if only browsers get messages: the queue is paused, or none may pass those that wait for their redelivery. */
  get isStopped(): boolean {
    const terms = this.#deps.queue.declared?.terms;
    const { waiting } = this.#deps.queue.source;
    if (terms?.isPaused === true || waiting === null) return terms?.isPaused === true;
    return (
      this.#deps.queue.policy.keepOrder ||
      (waiting.retries.size > 0 && this.#deps.members.all.size <= 1) ||
      this.#deps.queue.source.hasTooManyWaiting(this.#deps.context.failedMax)
    );
  }

  /** See `DispatchQueue.restoreWait`. Returns false if none is left. */
  restoreWait(now: number): boolean {
    const bytes = this.#deps.queue.source.restoreWait(now, this.#deps.queue);
    if (bytes !== null) this.#deps.context.count(bytes / READ_STEP_BYTES);
    return bytes !== null;
  }

  /** True if no body needs to be read until a member has capacity. The expiry sweep checks declared queues. */
  #canWaitUnread(now: number): boolean {
    const { declared, source } = this.#deps.queue;
    return declared !== null && source.delays.dueAt > now;
  }

  #onNothingAvailable(selection: CursorReader): void {
    if (selection.search === 'open') selection.search = 'exhausted';
    const needsBudget = selection === this.#deps.selections.plain && selection.budget.skipsLeft <= 0;
    if (selection.search === 'paused' || needsBudget) this.#deps.context.paused(this.#deps.owner);
  }

  dropExpired(source: Source, number: number): void {
    if (!source.markLeaving(number)) return;
    this.#deps.settlements.removeExpired(source, number);
    this.#deps.context.hasOps(this.#deps.owner);
  }

  /** Returns the selection's next message. Those of a retired queue come first. */
  #peek(selection: CursorReader, now: number): AvailableMessage<UnackedDelivery> | null {
    const { stored, isRetired, local } = this.#deps.queue;
    const { skipsLeft } = selection.budget;
    const available =
      stored?.peek(selection, now) ?? (stored === null || isRetired ? local.peek(selection, now) : null);
    const skipped = skipsLeft - selection.budget.skipsLeft;
    if (skipped > 0) this.#deps.context.count(skipped * SKIP_STEPS);
    return available;
  }
}
