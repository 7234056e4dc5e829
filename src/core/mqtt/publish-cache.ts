/**
 * Caches PUBLISH packets, to encode a message once for all clients. Each client gets a copy with its own
 * packet identifier, or the same buffer with QoS 0. Only short packets of the latest messages are kept. They
 * keep their messages in memory, so call `clear` after each round of deliveries.
 */
import type { Message } from '../broker/index.ts';
import { toMqtt } from '../translation/index.ts';
import { LEVEL } from './fields.ts';
import type { ProtocolLevel } from './packet.ts';
import { DUP, encodePublish, type PublishContent, publishFlags, type PublishHeader } from './publish.ts';
import { varintSize } from './wire.ts';

/** Longer packets are not kept. Copying them takes most of the time, and `DeliveryEncoder` avoids that. */
const PACKET_BYTES_MAX = 4096;

/** Maximum number of packets, addressed by ten bits. They take at most 4 MiB. */
const SLOTS = 1024;

/** Translations are kept until they are as many as the slots, or have this size. */
const TRANSLATED_BYTES_MAX = 32 * 1024 ** 2;

type CacheEntry = Readonly<{
  content: PublishContent;
  level: ProtocolLevel;
  /** The first byte, without DUP. */
  flags: number;
  expirySeconds: number | null;
  packet: Buffer;
}>;

export class PublishCache {
  readonly #slots: (CacheEntry | null)[] = Array.from({ length: SLOTS }, () => null);
  /** Indexes of the slots in use. */
  #usedSlots: number[] = [];
  readonly #translated = new Map<Message, PublishContent>();
  #translatedBytes = 0;

  /** Translates a message of another protocol, once for all clients. */
  translate(message: Message): PublishContent {
    const known = this.#translated.get(message);
    if (known !== undefined) return known;
    if (this.#translated.size >= SLOTS || this.#translatedBytes >= TRANSLATED_BYTES_MAX)
      this.#clearTranslated();
    const content = toMqtt(message);
    this.#translated.set(message, content);
    this.#translatedBytes += content.payload.length + content.properties.length;
    return content;
  }

  /** Only for a client without an alias and subscription identifiers. */
  publish(level: ProtocolLevel, content: PublishContent, header: PublishHeader): Buffer {
    if (content.payload.length > PACKET_BYTES_MAX) return encodePublish(level, content, header, true);
    const flags = publishFlags(header) & ~DUP;
    const expirySeconds = level === LEVEL.v5 ? header.expirySeconds : null;
    const slot = slotOf(content, level, flags);
    const cached = this.#slots[slot] ?? null;
    if (
      cached !== null &&
      cached.content === content &&
      cached.level === level &&
      cached.flags === flags &&
      cached.expirySeconds === expirySeconds
    )
      return header.qos === 0 ? cached.packet : copyOf(cached, header);
    const packet = encodePublish(level, content, header, true);
    if (packet.length > PACKET_BYTES_MAX) return packet;
    if (cached === null) this.#usedSlots.push(slot);
    this.#slots[slot] = { content, level, flags, expirySeconds, packet };
    return packet;
  }

  /** Releases all messages and their packets. */
  clear(): void {
    if (this.#translated.size > 0) this.#clearTranslated();
    if (this.#usedSlots.length === 0) return;
    for (const slot of this.#usedSlots) this.#slots[slot] = null;
    this.#usedSlots = [];
  }

  #clearTranslated(): void {
    this.#translated.clear();
    this.#translatedBytes = 0;
  }
}

/**
 * Returns the slot for a message's packet of this kind. Messages follow one another in received data or in a
 * batch, so the offset of the payload differs between them. If two packets share a slot, the later one
 * replaces the other.
 */
const slotOf = ({ payload }: PublishContent, level: ProtocolLevel, flags: number): number =>
  // Fibonacci hashing: takes the highest ten bits of the product, so that messages at regular distances are spread too.
  Math.imul(payload.byteOffset + level + flags, 0x9e37_79b1) >>> 22;

function copyOf({ packet, flags }: CacheEntry, { packetId, isDup }: PublishHeader): Buffer {
  const bytes = Buffer.allocUnsafe(packet.length);
  bytes.set(packet);
  bytes[0] = flags + (isDup ? DUP : 0);
  const nameAt = 1 + varintSize(packet.length - 2);
  const idAt = nameAt + 2 + bytes.readUInt16BE(nameAt);
  bytes[idAt] = packetId >> 8;
  bytes[idAt + 1] = packetId;
  return bytes;
}
