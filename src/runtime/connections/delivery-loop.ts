/**
 * The delivery loop: it dispatches the messages of groups, proposes the operations that follow from that, and lets each
 * connection, consumer or reader that has new messages deliver them, a few milliseconds at a time.
 */
import type { Clock } from '../../base/index.ts';
import type { Broker, GroupMember, MayPropose, Op, Session } from '../../core/broker/index.ts';
import type { Connection } from './connection.ts';
import { WorkQueue } from './work-queue.ts';

export type DeliveryLoopDeps = Readonly<{
  broker: Broker;
  clock: Clock;
  mayPropose: MayPropose;
  bySession: ReadonlyMap<GroupMember, Connection>;
  /** Returns the pair time (ms). */
  now: () => number;
  isDraining: () => boolean;
  propose: (op: Op, done: null) => void;
  /** Called at the end of each `deliverReady`. */
  onDelivered: () => void;
  /** Called when deliveries that had to wait are done. */
  onEmpty: () => void;
}>;

export class DeliveryLoop {
  readonly #deps: DeliveryLoopDeps;
  readonly #queue: WorkQueue<GroupMember>;
  /** The declared queues that this server reads. */
  readonly #readers = new Map<Session, () => void>();

  constructor(deps: DeliveryLoopDeps) {
    const { clock, bySession, onEmpty } = deps;
    const readers: ReadonlyMap<GroupMember, () => void> = this.#readers;
    this.#deps = deps;
    this.#queue = new WorkQueue({
      clock,
      budget: 'deliver',
      handle: (member) => {
        const connection = bySession.get(member);
        if (connection !== undefined) connection.deliver();
        else (member.onReady ?? readers.get(member))?.();
      },
      onEmpty: () => {
        this.deliverReady();
        onEmpty();
      },
    });
  }

  /** True if no ready message is waiting for its delivery. */
  get isEmpty(): boolean {
    return this.#queue.isEmpty;
  }

  /** See `ConnectionContext.addReader`. */
  addReader(reader: Session, deliver: () => void): void {
    this.#readers.set(reader, deliver);
  }

  resumeReaders(): void {
    for (const deliver of [...this.#readers.values()]) deliver();
  }

  deliverReady(): void {
    const { broker, isDraining, now, onDelivered } = this.#deps;
    for (;;) {
      // Propose nothing new during a drain.
      if (!isDraining()) {
        broker.groupDispatch.dispatch(now());
        this.proposeOps();
      }
      const ready = broker.takeReady();
      if (ready.length === 0) break;
      this.#queue.submitAll(ready);
    }
    onDelivered();
  }

  proposeOps(): void {
    const { broker, mayPropose, propose } = this.#deps;
    for (const op of broker.groupDispatch.takeOps(mayPropose)) propose(op, null);
  }

  /** Called when this server is no longer active. */
  clear(): void {
    for (const reader of this.#readers.keys()) reader.isAttached = false;
    this.#readers.clear();
    this.#queue.clear();
  }
}
