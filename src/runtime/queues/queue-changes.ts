/**
 * Proposes to create, change and delete the queues of clients, and knows which of these changes are not committed yet.
 * A decision about a queue waits for them, so that it is made on the state that its own operation will meet.
 */
import type { Op, QueueOrigin } from '../../core/broker/index.ts';
import type { ConnectionContext } from '../connections/index.ts';
import type { ClientQueue } from './client-queues.ts';

/** `isDefined`: the last of the operations leaves the queue in place. */
type Pending = { operations: number; isDefined: boolean; readonly waiting: (() => void)[] };

const userKey = (user: string | null): string => `user ${user ?? ''}`;

export class QueueChanges {
  readonly #context: Pick<ConnectionContext, 'broker' | 'propose'>;
  readonly #pending = new Map<string, Pending>();
  /** Number of queues that are being created, less the idle ones that are being deleted: by origin, and temporary ones also by user. */
  readonly #creating = new Map<string, number>();
  readonly #onDefined: () => void;

  constructor(context: Pick<ConnectionContext, 'broker' | 'propose'>, onDefined: () => void) {
    this.#onDefined = onDefined;
    this.#context = context;
  }

  get isEmpty(): boolean {
    return this.#pending.size === 0;
  }

  isPending(name: string): boolean {
    return this.#pending.has(name);
  }

  /** Returns true if the queue exists for an operation that is proposed now. */
  willExist(name: string): boolean {
    return this.#pending.get(name)?.isDefined ?? this.#context.broker.queues.get(name) !== null;
  }

  /** Number of queues with this origin, once the pending changes are committed. */
  countOf(origin: QueueOrigin): number {
    return this.#context.broker.queues.countOf(origin) + (this.#creating.get(origin) ?? 0);
  }

  /** The same for the temporary queues of one user. */
  temporaryCountOf(user: string | null): number {
    return (
      this.#context.broker.queues.owners.temporariesOf(user).size + (this.#creating.get(userKey(user)) ?? 0)
    );
  }

  /** Calls `then` as soon as no change of the queue is pending. */
  whenSettled(name: string, then: () => void): void {
    const pending = this.#pending.get(name);
    if (pending === undefined) then();
    else pending.waiting.push(then);
  }

  /** `isAdopting`: the queue exists with another origin. */
  define(queue: ClientQueue, isAdopting = false): void {
    const { name, origin } = queue;
    const added = this.#context.broker.queues.get(name) === null || isAdopting ? 1 : 0;
    const keys = origin === 'temporary' ? [origin, userKey(queue.terms?.owner?.user ?? null)] : [origin];
    this.#count(keys, added);
    this.#propose(name, { type: 'defineQueue', ...queue, ...(isAdopting && { isAdopting }) }, () =>
      this.#count(keys, -added),
    );
    this.#onDefined();
  }

  /** `op`: deletes the queue of this name, or may do so. */
  end(name: string, op: Extract<Op, { type: 'endQueue' | 'endIdleQueue' }>): void {
    const keys =
      op.type === 'endIdleQueue' && this.#context.broker.queues.get(name)?.origin === 'automatic'
        ? ['automatic']
        : [];
    this.#count(keys, -1);
    this.#propose(name, op, () => this.#count(keys, 1));
  }

  /** Call this when this server is no longer active. */
  clear(): void {
    this.#pending.clear();
    this.#creating.clear();
  }

  #count(keys: readonly string[], by: number): void {
    for (const key of keys) this.#creating.set(key, (this.#creating.get(key) ?? 0) + by);
  }

  #propose(name: string, op: Op, committed: () => void): void {
    const { broker, propose } = this.#context;
    // Acknowledgements come first, so that their messages don't count as deleted with the queue. A pair with the queues of
    // clients knows all operations for that.
    for (const earlier of broker.groupDispatch.takeOps()) propose(earlier, null);
    const pending = this.#pending.get(name) ?? { operations: 0, isDefined: false, waiting: [] };
    this.#pending.set(name, pending);
    pending.operations += 1;
    pending.isDefined = op.type === 'defineQueue';
    propose(op, () => {
      committed();
      pending.operations -= 1;
      if (pending.operations > 0) return;
      this.#pending.delete(name);
      for (const then of pending.waiting) this.whenSettled(name, then);
    });
  }
}
