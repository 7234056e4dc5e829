/** Knows which links use which queue, and tells them when it is deleted. */
import type { DeclaredQueueView } from '../../core/broker/index.ts';
import type {
  ConnectionContext,
  DestinationRefusal,
  OpenCallbacks,
  QueueHandle,
} from '../connections/index.ts';
import { destinationRefusals as refusals } from './errors.ts';
import type { QueueChanges } from './queue-changes.ts';

/** `keeps`: the queue does not expire meanwhile. `isExclusive`: no other link may use it. */
export type Use = Readonly<{ keeps: boolean; isExclusive: boolean; onDeleted: () => void }>;

export type QueueUsesDeps = Readonly<{
  changes: QueueChanges;
  isFull: (name: string) => boolean;
  /** Called when a link no longer keeps the queue. */
  onReleased: (queue: DeclaredQueueView) => void;
}>;

export class QueueUses {
  readonly #deps: QueueUsesDeps;
  readonly #context: ConnectionContext;
  /** By the name of the queue. */
  readonly #uses = new Map<string, Set<Use>>();
  /** The queues that the last entries have deleted, with the links that must be told. */
  #deleted: Readonly<{ queue: DeclaredQueueView; uses: Iterable<Use> }>[] = [];

  constructor(deps: QueueUsesDeps, context: ConnectionContext) {
    this.#deps = deps;
    this.#context = context;
  }

  of(name: string): readonly Use[] {
    return [...(this.#uses.get(name) ?? [])];
  }

  /** Returns true if a link or an XA branch keeps the queue. */
  isHeld(name: string): boolean {
    return this.of(name).some(({ keeps }) => keeps) || this.whyPrepared(name) !== null;
  }

  /** Call this while the entry that deletes the queue is applied. */
  onEnded(queue: DeclaredQueueView): void {
    this.#deleted.push({ queue, uses: this.#uses.get(queue.name) ?? [] });
    this.#uses.delete(queue.name);
  }

  /** Tells the links of the queues that were deleted, and then calls `then` for each queue. */
  reportDeleted(then: (queue: DeclaredQueueView) => void): void {
    if (this.#deleted.length === 0) return;
    for (const { queue, uses } of this.#deleted.splice(0)) {
      for (const { onDeleted } of uses) onDeleted();
      then(queue);
    }
  }

  /** Call this when this server is no longer active. */
  clear(): void {
    this.#uses.clear();
    this.#deleted = [];
  }

  /** The use counts from now on, so that other links and the expiry see it while the queue is being changed. */
  open(name: string, kind: Omit<Use, 'onDeleted'>, { done, onDeleted }: OpenCallbacks): void {
    const waiting = this.#addUse(name, { ...kind, onDeleted: () => undefined });
    this.#deps.changes.whenSettled(name, () => {
      waiting();
      if (this.#context.broker.queues.get(name) === null) done(refusals.deleted());
      else done(this.#handleOf(name, { ...kind, onDeleted }));
    });
  }

  /** Returns the function that ends the use. */
  #addUse(name: string, use: Use): () => void {
    this.#uses.set(name, (this.#uses.get(name) ?? new Set<Use>()).add(use));
    return () => {
      const uses = this.#uses.get(name);
      if (uses?.delete(use) !== true) return;
      if (uses.size === 0) this.#uses.delete(name);
      const found = this.#context.broker.queues.get(name);
      if (found !== null && use.keeps) this.#deps.onReleased(found);
    };
  }

  #handleOf(name: string, use: Use): QueueHandle {
    const isFull = (): boolean => this.#deps.isFull(name);
    return {
      name,
      get isFull() {
        return isFull();
      },
      consume: (options, selector) =>
        this.#context.broker.consumers.ofQueue(name, selector, { ...options, isExclusive: use.isExclusive }),
      release: this.#addUse(name, use),
    };
  }

  /** Returns null unless a prepared XA branch needs the queue. */
  whyPrepared(name: string): DestinationRefusal | null {
    const found = this.#context.broker.queues.get(name);
    const branch = found && this.#context.broker.branches.using(found);
    return branch && refusals.prepared();
  }
}
