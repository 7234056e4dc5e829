/**
 * What both servers store about a `Queue` besides its messages: its declaration or the bounds of its shared subscription, and
 * the failures, priorities and delivery bounds of its messages. Source: PROTOCOL.md §1 (state).
 */
import { ByteReader, ByteWriter } from '../../../base/index.ts';
import { type KeyChange, stateKey, queueValue, type StoredQueue } from '../checkpoint/keys.ts';
import type { CheckpointTracker } from '../checkpoint/checkpoint-tracker.ts';
import type { DeclaredQueue } from '../operations/declared-queue.ts';
import type { QueuedQos } from '../operations/delivery.ts';
import type { Message, OpId } from '../operations/message.ts';
import type { QueueBounds } from '../operations/queue-bounds.ts';
import { DeliveryBounds, type DeliveryTracking } from './delivery-bounds.ts';
import type { DurableQueue } from './durable-queue.ts';
import { DispatchQueue, type StoredFailures } from './dispatch-queue.ts';
import { FailureCounts } from './failure-counts.ts';
import { IdIndex, type IdIndexes } from './id-index.ts';
import type { UnackedDelivery } from './unacked-deliveries.ts';

/** Flag: a full queue refuses messages. */
const REFUSES = 1;

export class QueueRecord implements StoredFailures {
  readonly queue: DurableQueue;
  readonly source: DispatchQueue<UnackedDelivery>;
  /** The failures that `requeue` has counted. Those of `fail` are stored with the declared queue. */
  readonly failures: FailureCounts;
  /** Only a declared queue uses them. */
  readonly deliveryBounds: DeliveryBounds;
  readonly #checkpoints: CheckpointTracker;
  /** The group, or the declared queue. */
  #stored: StoredGroup | StoredQueue;
  /** True if the stored state has the group, in its present form or an older one. */
  #wasStored: boolean;
  /** The same for the priorities of its queue. */
  #hasStoredPriorities = false;

  constructor(
    stored: StoredGroup | StoredQueue,
    queue: DurableQueue,
    deps: Readonly<{
      checkpoints: CheckpointTracker;
      idIndexes: IdIndexes;
      tracking: DeliveryTracking;
      wasStored: boolean;
    }>,
  ) {
    this.#stored = stored;
    this.queue = queue;
    this.failures = new FailureCounts(queue.opId, deps.checkpoints);
    this.deliveryBounds = new DeliveryBounds(
      queue.opId,
      deps.checkpoints,
      'declared' in stored ? deps.tracking : { fromSeq: null },
    );
    const isQueue = 'declared' in stored && stored.declared.terms?.subscription === undefined;
    const index = isQueue ? new IdIndex(queue, deps.idIndexes) : null;
    this.source = new DispatchQueue(queue, 'declared' in stored, this, index);
    this.#checkpoints = deps.checkpoints;
    this.#wasStored = deps.wasStored;
    if (!this.#wasStored) this.#checkpoints.markDirty(this);
  }

  get opId(): OpId {
    return this.queue.opId;
  }

  get bounds(): QueueBounds {
    return 'declared' in this.#stored ? this.#stored.declared.settings.bounds : this.#stored.bounds;
  }

  /** Sets the bounds of the member that joined or returned last, so they follow the servers' options. */
  set bounds(bounds: QueueBounds) {
    if ('declared' in this.#stored) return;
    const { messages, bytes, whenFull } = this.#stored.bounds;
    if (bounds.messages === messages && bounds.bytes === bytes && bounds.whenFull === whenFull) return;
    this.#store({ ...this.#stored, bounds });
  }

  /** Null if the queue belongs to the members. */
  get declared(): DeclaredQueue | null {
    return 'declared' in this.#stored ? this.#stored.declared : null;
  }

  /** Changes the settings of a declared queue. */
  declare(declared: DeclaredQueue): void {
    const longestWait = (queue: DeclaredQueue | null): number => queue?.terms?.redelivery?.delayMaxMs ?? 0;
    if (longestWait(declared) < longestWait(this.declared)) this.source.waiting?.makeAllDue();
    if ('declared' in this.#stored) this.#store({ ...this.#stored, declared });
  }

  add(message: Message, qos: QueuedQos, annotations: Uint8Array | null = null): void {
    if (this.source.add(message, qos)) this.#checkpoints.markDirty(this);
    if (annotations !== null) this.failures.add(this.queue.next - 1, 0, annotations);
  }

  restorePriorities(value: Buffer): void {
    this.source.priorities.restore(value);
    this.#hasStoredPriorities = true;
  }

  annotationsOf(number: number): Uint8Array | null {
    return this.failures.annotationsOf(number);
  }

  onRemoved(number: number): void {
    this.failures.forget(number);
  }

  /** How often readers have failed to process this message. */
  failuresOf(number: number): number {
    const listed = 'declared' in this.#stored ? (this.#stored.failures.get(number) ?? 0) : 0;
    return listed + this.failures.of(number);
  }

  /**
   * Counts a reader that could not process this message, for the operation `fail` and so in store format 3. Returns
   * true if no other reader may get it. Only a declared queue counts.
   */
  recordFailure(number: number): boolean {
    if (!('declared' in this.#stored)) return false;
    const { declared, failures } = this.#stored;
    const { failuresMax } = declared.settings;
    const count = (failures.get(number) ?? 0) + 1;
    if (failuresMax === 0 || count >= failuresMax) return failuresMax > 0;
    const waiting = [...failures].filter(([other]) => this.queue.get(other) !== null);
    this.#store({ declared, failures: new Map(waiting).set(number, count) });
    return false;
  }

  end(): void {
    this.queue.end();
    this.source.index?.clear();
    this.failures.clear();
    this.deliveryBounds.end();
    if (this.#wasStored) this.#checkpoints.drop(this.entry().key);
    if (this.#hasStoredPriorities) this.#checkpoints.drop(stateKey('priorities', this.opId));
    this.#checkpoints.markClean(this);
  }

  /** Returns the key and the value with which it is stored. */
  entry(): KeyChange & Readonly<{ value: Uint8Array }> {
    const stored = this.#stored;
    return 'declared' in stored
      ? { key: stateKey('queue', this.opId), value: queueValue(stored.declared, stored.failures) }
      : { key: stateKey('group', this.opId), value: groupValue(stored) };
  }

  /** Adds the changes since the last checkpoint to the checkpoint tracker. */
  collect(): void {
    this.#checkpoints.push(this.entry());
    this.#wasStored = true;
    const priorities = this.source.priorities.value();
    if (priorities === null) return;
    this.#checkpoints.put(stateKey('priorities', this.opId), priorities);
    this.#hasStoredPriorities = true;
  }

  #store(stored: StoredGroup | StoredQueue): void {
    this.#stored = stored;
    this.#checkpoints.markDirty(this);
  }
}

export type StoredGroup = Readonly<{ group: string; filter: string; bounds: QueueBounds }>;

function groupValue({ group, filter, bounds }: StoredGroup): Buffer {
  return new ByteWriter(64)
    .u8(bounds.whenFull === 'refuse' ? REFUSES : 0)
    .text(group)
    .text(filter)
    .u32(bounds.messages)
    .u64(bounds.bytes)
    .take();
}

export function groupFrom(value: Buffer): StoredGroup {
  const reader = new ByteReader(value);
  const whenFull = (reader.u8() & REFUSES) === 0 ? 'dropOldest' : 'refuse';
  const [group, filter] = [reader.text(), reader.text()];
  return { group, filter, bounds: { messages: reader.u32(), bytes: reader.u64(), whenFull } };
}
