/** Reports what the entries do to the durable queues, for a program that applies them outside a server. A server has no observer. */
import type { QueuedMessage } from './delivery.ts';
import type { Message, OpId } from './message.ts';
import type { Op, OpOutcome } from './op.ts';
import type { Actor, EntryTrail, Origin } from './trail-notes.ts';
import { readTrail } from './trail-codec.ts';

/** A purge gives a queue another op ID. `name`: as in `Backlog`. */
export type ObservedQueue = Readonly<{
  opId: OpId;
  owner: Readonly<{ kind: 'declared' | 'shared' | 'topic' | 'forward' | 'session'; name: string }>;
}>;

/** The operation that is being applied. `at`: the time of its entry. Both that and `actor` are null unless the trail has them. */
export type Cause = Readonly<{ op: Op; opId: OpId; at: number | null; actor: Actor | null }>;

/** It must not change the state. Messages are valid only during the call. */
export interface QueueObserver {
  /** Called before the first operation of each entry. */
  entry?(seq: number, trail: EntryTrail | null): void;
  applying?(cause: Cause): void;
  applied?(cause: Cause, outcome: OpOutcome): void;
  /** `origin`: a move or a copy has one only if the trail has notes. */
  added?(queue: ObservedQueue, queued: QueuedMessage, origin: Origin | null, cause: Cause): void;
  removed?(queue: ObservedQueue, queued: QueuedMessage, cause: Cause): void;
  /** The queue is full, and does not take this message. */
  missed?(queue: ObservedQueue, message: Message, origin: Origin | null, cause: Cause): void;
  /** The next `removed` makes space in a full queue. */
  pushingOut?(): void;
  /** The queue is about to be purged or deleted, and is not empty. No `removed` follows. */
  cleared?(queue: ObservedQueue, messages: Iterable<QueuedMessage>, cause: Cause): void;
}

/** Adds the cause to what the queues report. Reports between two operations are left out. */
export class Observation {
  /** That of the messages that are being added. */
  origin: Origin | null = null;
  readonly #observer: QueueObserver;
  #trail: EntryTrail | null = null;
  #cause: Cause | null = null;
  #cleared: ObservedQueue | null = null;

  constructor(observer: QueueObserver) {
    this.#observer = observer;
  }

  /** Returns the operations of the entry. */
  begin(seq: number, all: Iterable<Op>): readonly Op[] {
    const ops = [...all];
    this.#trail = readTrail(ops.at(-1));
    this.#observer.entry?.(seq, this.#trail);
    return ops;
  }

  /** `position`: that of the operation in its entry. */
  apply(
    op: Op,
    opId: OpId,
    position: number,
    applier: Readonly<{ apply(op: Op, opId: OpId): OpOutcome }>,
  ): OpOutcome {
    const note = this.#trail?.ops[position];
    const cause = (this.#cause = { op, opId, at: this.#trail?.at ?? null, actor: note?.actor ?? null });
    this.origin = note?.origin ?? null;
    this.#observer.applying?.(cause);
    const outcome = applier.apply(op, opId);
    this.#cause = this.#cleared = null;
    this.#observer.applied?.(cause, outcome);
    return outcome;
  }

  added(queue: ObservedQueue, queued: QueuedMessage): void {
    if (this.#cause !== null) this.#observer.added?.(queue, queued, this.origin, this.#cause);
  }

  removed(queue: ObservedQueue, queued: QueuedMessage): void {
    if (this.#cause !== null && queue !== this.#cleared) this.#observer.removed?.(queue, queued, this.#cause);
  }

  overflowed(queue: ObservedQueue, message: Message, isAdded: boolean): void {
    if (this.#cause === null) return;
    if (isAdded) this.#observer.pushingOut?.();
    else this.#observer.missed?.(queue, message, this.origin, this.#cause);
  }

  cleared(queue: ObservedQueue, messages: Iterable<QueuedMessage>): void {
    this.#cleared = queue;
    if (this.#cause !== null) this.#observer.cleared?.(queue, messages, this.#cause);
  }
}
