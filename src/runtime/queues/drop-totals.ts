/**
 * How many messages each declared queue has dropped since it was created. Both servers keep this in their replicated
 * metadata. Temporary queues share one total.
 */
import {
  deadLetterQueueOf,
  DROP_REASONS,
  NO_DROPS,
  totalOf,
  type Broker,
  type DeclaredQueueView,
  type Drops,
} from '../../core/broker/index.ts';
import type { BrokerPlugin, ConnectionContext } from '../connections/index.ts';
import type { ReplicatedMetadata } from '../metadata/index.ts';
import { DROP_ACCOUNTS, dropAccountOf } from './client-queues.ts';

/** A server that fails can lose the counts of this time. */
const SAVE_MS = 100;

/** `at`: pair time (ms) of the last drop that no operator ordered; null if there was none. */
export type DropTotal = Drops & Readonly<{ at: number | null }>;

const NONE: DropTotal = { ...NO_DROPS, at: null };

export type DropTotalsDeps = Pick<ConnectionContext, 'clock' | 'pairClock' | 'proposeLater' | 'isDraining'> &
  Readonly<{
    broker: Pick<Broker, 'drops' | 'queues'>;
    metadata: Pick<ReplicatedMetadata, 'read' | 'operation'>;
  }>;

export class DropTotals implements BrokerPlugin {
  readonly inQuarantine = 'runs';
  /** Called before the totals of a client's queue are forgotten, if it has any. */
  onEnded: ((queue: DeclaredQueueView) => void) | null = null;
  readonly #deps: DropTotalsDeps;
  /** The totals that have changed since this server became active, and by how many messages. */
  readonly #changed = new Map<string, Readonly<{ total: DropTotal; added: number }>>();
  readonly #unsaved = new Set<string>();
  #savedAt = -Infinity;
  #cancel: (() => void) | null = null;
  #isActive = false;

  constructor(deps: DropTotalsDeps) {
    this.#deps = deps;
  }

  /** `queue`: the name of a declared queue, which may be that of a forward or of dead letters. */
  of(queue: string): DropTotal {
    this.#collect();
    return this.#totalOf(queue);
  }

  /** The number of messages that the queue has dropped since this server became active, without purges. */
  sinceActive(queue: string): number {
    this.#collect();
    return this.#changed.get(queue)?.added ?? 0;
  }

  /** Counts messages that an operator has deleted, and proposes the new total immediately. */
  countPurged(queue: string, messages: number): void {
    this.#deps.broker.drops.count(queue, 'purged', messages);
    this.#collect();
    this.#save();
  }

  /** Call this when the queue is deleted. */
  forget(queue: string): void {
    this.#collect();
    this.#changed.set(queue, { total: NONE, added: 0 });
    this.#unsaved.add(queue);
    this.#save();
  }

  /** Call this when a queue that a client has created is deleted. Its dead letters go with it, unless they still exist. */
  ended(queue: DeclaredQueueView): void {
    const names = [queue.name, deadLetterQueueOf(queue.name)].filter(
      (name) => this.#deps.broker.queues.get(name) === null && totalOf(this.of(name)) > 0,
    );
    if (names.length > 0) this.onEnded?.(queue);
    for (const name of names) this.forget(name);
  }

  begin(): void {
    this.#isActive = true;
    // The standby counts too, but the server that was active has saved those.
    this.#deps.broker.drops.take();
  }

  delivered(): void {
    this.#collect();
    if (this.#unsaved.size === 0 || this.#cancel !== null) return;
    const { clock, isDraining } = this.#deps;
    if (isDraining()) return this.#save();
    this.#cancel = clock.after(Math.max(0, this.#savedAt + SAVE_MS - clock.now()), () => this.#save());
  }

  async drain(): Promise<void> {
    this.#collect();
    this.#save();
  }

  end(): void {
    this.#isActive = false;
    this.#cancel?.();
    this.#cancel = null;
    this.#changed.clear();
    this.#unsaved.clear();
  }

  #collect(): void {
    if (!this.#isActive) return;
    const { broker, pairClock } = this.#deps;
    for (const [name, drops] of broker.drops.take()) {
      const queue =
        dropAccountOf(name, broker.queues) === DROP_ACCOUNTS.temporary ? DROP_ACCOUNTS.temporary : name;
      const total = { ...this.#totalOf(queue) };
      const dropped = totalOf(drops) - drops.purged - drops.rejected;
      if (dropped > 0) total.at = pairClock.now();
      for (const reason of DROP_REASONS) total[reason] += drops[reason];
      this.#changed.set(queue, { total, added: (this.#changed.get(queue)?.added ?? 0) + dropped });
      this.#unsaved.add(queue);
    }
  }

  #totalOf(queue: string): DropTotal {
    const changed = this.#changed.get(queue);
    if (changed !== undefined) return changed.total;
    const text = this.#deps.metadata.read(metadataKey(queue));
    return text === null ? NONE : { ...NONE, ...(JSON.parse(text) as Partial<DropTotal>) }; // From `#save`.
  }

  #save(): void {
    const { clock, metadata, proposeLater } = this.#deps;
    this.#cancel?.();
    this.#cancel = null;
    this.#savedAt = clock.now();
    for (const queue of this.#unsaved) {
      const total = this.#totalOf(queue);
      const key = metadataKey(queue);
      if (total !== NONE) proposeLater(metadata.operation(key, JSON.stringify(total), null), null);
      else
        proposeLater(metadata.operation(key, '', null), () => {
          if (this.#changed.get(queue)?.total === NONE) this.#changed.delete(queue);
        });
    }
    this.#unsaved.clear();
  }
}

const metadataKey = (queue: string): string => `drops/${queue}`;
