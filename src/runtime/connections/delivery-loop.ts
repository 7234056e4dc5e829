/**
 * The delivery loop: it dispatches the messages of groups, proposes the operations that follow from that, and lets each
 * connection, consumer or reader that has new messages deliver them, as far as the budget of a turn allows.
 * The broker schedules it whenever it has work, so no caller needs to.
 */
import { turnsOf, type Clock, type TurnBudget } from '../../base/index.ts';
import type { Broker, GroupMember, Op, ForwardQueue } from '../../core/broker/index.ts';
import type { Connection } from './connection.ts';
import { WorkQueue } from './work-queue.ts';

export type DeliveryLoopDeps = Readonly<{
  broker: Broker;
  clock: Clock;
  bySession: ReadonlyMap<GroupMember, Connection>;
  /** Returns the pair time (ms). */
  now: () => number;
  isDraining: () => boolean;
  propose: (op: Op, done: null) => void;
  proposeLater: (op: Op, done: null) => void;
  flushPending: () => void;
  /** Called at the end of each `deliverReady`. */
  onDelivered: () => void;
  /** Called when deliveries that had to wait are done. */
  onEmpty: () => void;
}>;

export class DeliveryLoop {
  readonly #deps: DeliveryLoopDeps;
  readonly #queue: WorkQueue<GroupMember | Connection>;
  readonly #budget: TurnBudget;
  /** The dispatch has used up a turn, and continues in a later one. */
  #isDispatchPaused = false;
  /** `done`: it has run since it was scheduled, and the broker has had no work since. */
  #run: 'unscheduled' | 'due' | 'done' = 'unscheduled';
  /** The declared queues that this server reads. */
  readonly #readers = new Map<ForwardQueue, () => void>();

  constructor(deps: DeliveryLoopDeps) {
    const { clock, bySession } = deps;
    const readers: ReadonlyMap<GroupMember, () => void> = this.#readers;
    this.#deps = deps;
    this.#budget = turnsOf(clock).deliver;
    this.#queue = new WorkQueue({
      clock,
      budget: 'deliver',
      handle: (member) => {
        if ('deliver' in member) return member.deliver();
        const connection = bySession.get(member);
        if (connection !== undefined) connection.deliver();
        else (member.onReady ?? readers.get(member))?.();
      },
      onEmpty: () => this.#proceed(),
    });
  }

  /** True if no ready message is waiting for its delivery. */
  get isEmpty(): boolean {
    return this.#queue.isEmpty && !this.#isDispatchPaused;
  }

  /** See `ConnectionContext.addReader`. */
  addReader(reader: ForwardQueue, deliver: () => void): void {
    this.#readers.set(reader, deliver);
  }

  resumeReaders(): void {
    for (const deliver of [...this.#readers.values()]) deliver();
  }

  deliverLater(connection: Connection): void {
    this.#queue.defer(connection);
  }

  /** Makes sure that the loop runs by the end of this turn. */
  schedule(): void {
    if (this.#run === 'unscheduled') this.#deps.clock.soon(this.#runIfDue);
    this.#run = 'due';
  }

  deliverReady(): void {
    const { broker, isDraining, onDelivered, now } = this.#deps;
    broker.groupDispatch.acknowledgementTimes.set(now);
    for (;;) {
      // Propose nothing new during a drain.
      if (!isDraining()) {
        if (!this.#isDispatchPaused && broker.groupDispatch.hasWork) this.#budget.charge(this.#dispatch);
        this.proposeOps();
      }
      const ready = broker.takeReady();
      if (ready.length === 0) break;
      this.#queue.submitAll(ready);
    }
    if (this.#run === 'due') this.#run = 'done';
    onDelivered();
  }

  /** See `ConnectionContext.flushAcknowledgements`. */
  flushAcknowledgements(): void {
    if (!this.#deps.isDraining()) this.proposeOps();
  }

  proposeOps(): void {
    const {
      broker: { groupDispatch },
      now,
      propose,
      proposeLater,
      flushPending,
    } = this.#deps;
    for (const op of groupDispatch.takeOps(now))
      (op.type === 'settleShared' || op.type === 'boundDeliveries' || op.type === 'rememberSend'
        ? proposeLater
        : propose)(op, null);
    if (groupDispatch.isCommitAwaited) flushPending();
    groupDispatch.isCommitAwaited = false;
  }

  /** Called when this server is no longer active. */
  clear(): void {
    for (const reader of this.#readers.keys()) reader.isAttached = false;
    this.#readers.clear();
    this.#queue.clear();
    this.#isDispatchPaused = false;
    if (this.#run === 'due') this.#run = 'done';
  }

  readonly #runIfDue = (): void => {
    if (this.#run === 'due') this.#proceed();
    const isDueAgain = this.#run === 'due';
    this.#run = 'unscheduled';
    if (isDueAgain) this.schedule();
  };

  readonly #dispatch = (): void => {
    const { broker, now } = this.#deps;
    broker.groupDispatch.dispatch(now(), this.#budget);
    this.#isDispatchPaused = broker.groupDispatch.isUnfinished;
    if (this.#isDispatchPaused) this.#budget.later(this.#resumeDispatch);
  };

  readonly #resumeDispatch = (): void => {
    if (!this.#isDispatchPaused) return;
    this.#isDispatchPaused = false;
    this.#proceed();
  };

  #proceed(): void {
    this.deliverReady();
    this.#deps.onEmpty();
  }
}
