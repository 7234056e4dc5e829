/**
 * The PUBLISH packets in flight, which the other broker has not fully acknowledged, by packet identifier and in order.
 * A Map would keep every message alive until a major garbage collection: see `NumberTable`.
 */
import { NumberTable } from '../../../base/index.ts';
import type { Queued } from '../../../core/broker/index.ts';

/** `queued`: null if the broker has the message, and only the handshake is not complete. */
export type Sent = Readonly<{ queued: Queued | null; at: number; bytes: number }>;

/** `sent`: null once it is answered. */
type Place = { sent: Sent | null };

export class Unanswered {
  readonly #byPacketId = new NumberTable<Place>();
  /** Oldest first. The first slot is never empty. */
  readonly #order: Place[] = [];
  #bytes = 0;

  get size(): number {
    return this.#byPacketId.size;
  }

  /** Size of all packets. */
  get bytes(): number {
    return this.#bytes;
  }

  get oldest(): Sent | undefined {
    return this.#order[0]?.sent ?? undefined;
  }

  /** The messages that the broker has not confirmed, oldest first. */
  messages(): Queued[] {
    return this.#order.flatMap(({ sent }) => sent?.queued ?? []);
  }

  get(packetId: number): Sent | undefined {
    return this.#byPacketId.get(packetId)?.sent ?? undefined;
  }

  /** A packet identifier that is already there keeps its slot. */
  set(packetId: number, sent: Sent): void {
    const place = this.#byPacketId.get(packetId) ?? { sent: null };
    if (place.sent === null) this.#order.push(place);
    this.#bytes += sent.bytes - (place.sent?.bytes ?? 0);
    place.sent = sent;
    this.#byPacketId.set(packetId, place);
  }

  /** Returns true if it was the oldest. */
  delete(packetId: number): boolean {
    const place = this.#byPacketId.get(packetId);
    if (place === undefined) return false;
    const wasOldest = place === this.#order[0];
    this.#bytes -= place.sent?.bytes ?? 0;
    place.sent = null;
    this.#byPacketId.delete(packetId);
    while (this.#order[0]?.sent === null) this.#order.shift();
    return wasOldest;
  }
}
