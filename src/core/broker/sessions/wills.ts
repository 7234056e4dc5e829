/**
 * The wills of clients, until they are published or cancelled. The will of a connected client is not due.
 * When the client has disconnected, its will is due at a time that both servers know. Source: MQTT-3.1.2-8,
 * MQTT-3.1.2-10; MQTT 5.0 §3.1.3.2.2.
 */
import { willBytes } from '../checkpoint/state-bytes.ts';
import { ownCopy } from '../../../base/index.ts';
import { stateKey } from '../checkpoint/keys.ts';
import type { CheckpointTracker } from '../checkpoint/checkpoint-tracker.ts';
import type { OpId } from '../operations/message.ts';
import type { Will } from '../operations/op.ts';
import { type StoredWill, willValue } from './stored-session.ts';

export type HeldWill = StoredWill &
  Readonly<{
    opId: OpId;
    /**
     * The entry with which another server took over and found the client disconnected. The client was lost
     * with its server and may come back. Null: it is connected, or disconnected while its server was running.
     * Not replicated.
     */
    lostSince: number | null;
  }>;

/** Restored from the store, which doesn't have the entry. The next `claimed` operation sets it. */
const UNKNOWN = Infinity;

export class Wills {
  readonly #held = new Map<string, HeldWill>();
  /** Wills whose stored form is missing or out of date, and whether there is a stored form. */
  readonly #fresh = new Map<string, boolean>();
  readonly #checkpoints: CheckpointTracker;

  constructor(checkpoints: CheckpointTracker) {
    this.#checkpoints = checkpoints;
  }

  set(opId: OpId, clientId: string, will: Will): void {
    this.take(clientId);
    // A copy, because a will outlives the journal entry it came with.
    const [payload, properties] = [ownCopy(will.payload), ownCopy(will.properties)];
    this.#held.set(clientId, {
      opId,
      clientId,
      will: { ...will, payload, properties },
      dueAt: null,
      lostSince: null,
    });
    this.#fresh.set(clientId, false);
    this.#count(clientId, will, 1);
  }

  restore(opId: OpId, stored: StoredWill): void {
    // A will without a delay of its own waits only if its client was lost with its server.
    const isLost = stored.dueAt !== null && stored.will.delaySeconds === 0;
    this.#held.set(stored.clientId, { opId, ...stored, lostSince: isLost ? UNKNOWN : null });
    this.#count(stored.clientId, stored.will, 1);
  }

  get(clientId: string): HeldWill | null {
    return this.#held.get(clientId) ?? null;
  }

  /**
   * Makes the will due at `dueAt` (pair time) because its client has disconnected. Has no effect if there is
   * no will or it is already due.
   */
  schedule(clientId: string, dueAt: number): void {
    const held = this.#held.get(clientId);
    if (held === undefined || held.dueAt !== null) return;
    this.#held.set(clientId, { ...held, dueAt });
    if (!this.#fresh.has(clientId)) this.#fresh.set(clientId, true);
  }

  /**
   * The same for a client that was lost with its server. `seq`: the entry with which the next server took
   * over.
   */
  scheduleAfterFailover(clientId: string, dueAt: number, seq: number): void {
    const held = this.#held.get(clientId);
    const isLost = held?.dueAt === null || held?.lostSince === UNKNOWN;
    this.schedule(clientId, dueAt);
    const scheduled = this.#held.get(clientId);
    if (isLost && scheduled !== undefined) this.#held.set(clientId, { ...scheduled, lostSince: seq });
  }

  /** Removes and returns the client's will; null if it has none. */
  take(clientId: string): Will | null {
    const held = this.#held.get(clientId);
    if (held === undefined) return null;
    this.#held.delete(clientId);
    this.#count(clientId, held.will, -1);
    const wasStored = this.#fresh.get(clientId) ?? true;
    this.#fresh.delete(clientId);
    if (wasStored) this.#checkpoints.drop(stateKey('will', held.opId));
    return held.will;
  }

  all(): Iterable<HeldWill> {
    return this.#held.values();
  }

  /** Adds the changes since the last checkpoint to the checkpoint tracker. */
  collect(): void {
    for (const clientId of this.#fresh.keys()) {
      const held = this.#held.get(clientId);
      if (held !== undefined) this.#checkpoints.put(stateKey('will', held.opId), willValue(held));
    }
    this.#fresh.clear();
  }

  #count(clientId: string, will: Will, change: 1 | -1): void {
    this.#checkpoints.stateBytes.count('wills', change, willBytes(clientId, will), 2 * will.payload.length);
  }
}
