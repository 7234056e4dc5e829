/**
 * The PUBLISH packets in flight, which the other broker has not fully acknowledged, by packet identifier and in order.
 * A Map would keep every message alive until a major garbage collection: see `IntMap`.
 */
import { IntMap } from '../../../../base/index.ts';
import type { QueuedMessage } from '../../../../core/broker/index.ts';

/** `queued`: null if the broker has the message, and only the handshake is not complete. */
export type InflightPublish = Readonly<{ queued: QueuedMessage | null; at: number; bytes: number }>;

/** `sent`: null once it is answered. */
type Slot = { sent: InflightPublish | null };

export class InflightPublishes {
  readonly #byPacketId = new IntMap<Slot>();
  /** Oldest first. The first slot is never empty. */
  readonly #slots: Slot[] = [];
  #bytes = 0;

  get size(): number {
    return this.#byPacketId.size;
  }

  /** Size of all packets. */
  get bytes(): number {
    return this.#bytes;
  }

  get oldest(): InflightPublish | undefined {
    return this.#slots[0]?.sent ?? undefined;
  }

  /** The messages that the broker has not confirmed, oldest first. */
  messages(): QueuedMessage[] {
    return this.#slots.flatMap(({ sent }) => sent?.queued ?? []);
  }

  get(packetId: number): InflightPublish | undefined {
    return this.#byPacketId.get(packetId)?.sent ?? undefined;
  }

  /** A packet identifier that is already there keeps its slot. */
  set(packetId: number, sent: InflightPublish): void {
    const slot = this.#byPacketId.get(packetId) ?? { sent: null };
    if (slot.sent === null) this.#slots.push(slot);
    this.#bytes += sent.bytes - (slot.sent?.bytes ?? 0);
    slot.sent = sent;
    this.#byPacketId.set(packetId, slot);
  }

  /** Returns true if it was the oldest. */
  delete(packetId: number): boolean {
    const slot = this.#byPacketId.get(packetId);
    if (slot === undefined) return false;
    const wasOldest = slot === this.#slots[0];
    this.#bytes -= slot.sent?.bytes ?? 0;
    slot.sent = null;
    this.#byPacketId.delete(packetId);
    while (this.#slots[0]?.sent === null) this.#slots.shift();
    return wasOldest;
  }
}
