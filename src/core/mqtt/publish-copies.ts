/**
 * Caches PUBLISH packets, to encode a message once for all clients. Each client gets a copy with its own
 * packet identifier, or the same buffer with QoS 0. Only short packets of the latest messages are kept. They
 * keep their messages in memory, so call `clear` after each round of deliveries.
 */
import { LEVEL } from './fields.ts';
import type { Level } from './packet.ts';
import { DUP, encodePublish, type PublishContent, publishFlags, type PublishMarks } from './publish.ts';
import { varintSize } from './wire.ts';

/** Longer packets are not kept. Copying them takes most of the time, and `Outgoing` avoids that. */
const PACKET_BYTES_MAX = 4096;

/** Maximum number of packets, addressed by ten bits. They take at most 4 MiB. */
const PLACES = 1024;

type Kept = Readonly<{
  content: PublishContent;
  level: Level;
  /** The first byte, without DUP. */
  flags: number;
  expirySeconds: number | null;
  packet: Buffer;
}>;

export class PublishCopies {
  readonly #places: (Kept | null)[] = Array.from({ length: PLACES }, () => null);
  /** Indexes of the slots in use. */
  #taken: number[] = [];

  /** Only for a client without an alias and subscription identifiers. */
  publish(level: Level, content: PublishContent, marks: PublishMarks): Buffer {
    if (content.payload.length > PACKET_BYTES_MAX) return encodePublish(level, content, marks, true);
    const flags = publishFlags(marks) & ~DUP;
    const expirySeconds = level === LEVEL.v5 ? marks.expirySeconds : null;
    const place = placeOf(content, level, flags);
    const kept = this.#places[place] ?? null;
    if (
      kept !== null &&
      kept.content === content &&
      kept.level === level &&
      kept.flags === flags &&
      kept.expirySeconds === expirySeconds
    )
      return marks.qos === 0 ? kept.packet : copyOf(kept, marks);
    const packet = encodePublish(level, content, marks, true);
    if (packet.length > PACKET_BYTES_MAX) return packet;
    if (kept === null) this.#taken.push(place);
    this.#places[place] = { content, level, flags, expirySeconds, packet };
    return packet;
  }

  /** Releases all messages and their packets. */
  clear(): void {
    if (this.#taken.length === 0) return;
    for (const place of this.#taken) this.#places[place] = null;
    this.#taken = [];
  }
}

/**
 * Returns the slot for a message's packet of this kind. Messages follow one another in received data or in a
 * batch, so the offset of the payload differs between them. If two packets share a slot, the later one
 * replaces the other.
 */
const placeOf = ({ payload }: PublishContent, level: Level, flags: number): number =>
  // Fibonacci hashing: takes the highest ten bits of the product, so that messages at regular distances are spread too.
  Math.imul(payload.byteOffset + level + flags, 0x9e37_79b1) >>> 22;

function copyOf({ packet, flags }: Kept, { packetId, isDup }: PublishMarks): Buffer {
  const bytes = Buffer.allocUnsafe(packet.length);
  bytes.set(packet);
  bytes[0] = flags + (isDup ? DUP : 0);
  const nameAt = 1 + varintSize(packet.length - 2);
  const idAt = nameAt + 2 + bytes.readUInt16BE(nameAt);
  bytes[idAt] = packetId >> 8;
  bytes[idAt + 1] = packetId;
  return bytes;
}
