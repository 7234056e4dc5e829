/**
 * Decodes a stream of bytes into packets, using the version in the client's CONNECT. It checks a packet's
 * announced length before keeping any of it. The chunks of a packet are joined once, when it is complete, so
 * a large packet costs one copy. After the first few, small chunks are collected in shared buffers. Otherwise a
 * packet that arrives in single bytes would take a hundred times its length in memory. Source: MQTT 3.1.1 §2.2.3;
 * MQTT 5.0 §2.1.4.
 */
import { CLAUSE } from './clauses.ts';
import { malformed, mqttErrors, MqttViolation } from './errors.ts';
import { LEVEL, PACKET } from './fields.ts';
import type { ProtocolLevel, Packet } from './packet.ts';
import { parsePacket } from './parse.ts';
import { parseServerPacket, type ServerPacket } from './parse-server.ts';
import { PacketReader } from './reader.ts';
import { VERSION_BYTES, versionIn } from './parse-connect.ts';
import { REASON } from './reasons.ts';

const EMPTY = Buffer.alloc(0);

/** Shorter chunks are copied, because a view of one would take as much memory. */
const SMALL_BYTES = 1024;
/** First bytes of a TLS connection. No CONNECT starts with them. Source: RFC 8446 §5.1. */
const [TLS_HANDSHAKE, TLS_VERSION] = [0x16, 0x03] as const;

/** This many small chunks may wait as they are. A server that is behind has a few from each client. */
const LOOSE_MAX = 4;
/** Size of the buffers for small chunks. */
const GATHERED_BYTES = 4096;

/**
 * Clears the DUP flag, except in a PUBLISH. MQTT 3.1 also sets it in a repeated PUBREL, SUBSCRIBE or
 * UNSUBSCRIBE, where it has no meaning. Source: MQTT 3.1 §2.1.
 */
const withoutDup = (head: number): number => (head >> 4 === PACKET.publish ? head : head & 0xf7);

abstract class PacketFramer<P> {
  readonly #packetSizeMax: number;
  protected level: ProtocolLevel;
  /** True until the first packet has been read. */
  #isFresh = true;
  /** The bytes that `next` reads. The packet at `#at` may be incomplete. */
  #bytes: Buffer = EMPTY;
  #at = 0;
  /** Chunks that arrived after `#bytes`. */
  #later: Buffer[] = [];
  #laterBytes = 0;
  /** The buffer at the end of `#later` that takes more small chunks, and its used length. */
  #gathered: Buffer = EMPTY;
  #gatheredBytes = 0;
  /** Number of bytes that the packet at `#at` needs, as far as known. */
  #needed = 2;

  /** `packetSizeMax`: the longest accepted packet, in bytes. */
  constructor(packetSizeMax: number, level: ProtocolLevel) {
    this.#packetSizeMax = packetSizeMax;
    this.level = level;
  }

  /** Parses the packet in `bytes` from `start` to `end`, without its length. */
  protected abstract parse(head: number, bytes: Buffer, start: number, end: number): P;

  /** Number of bytes received but not returned in packets yet. */
  get bufferedBytes(): number {
    return this.#bytes.length - this.#at + this.#laterBytes;
  }

  /** Keeps a view or a copy of `bytes`. */
  push(bytes: Buffer): void {
    if (bytes.length === 0) return;
    if (this.#at === this.#bytes.length && this.#later.length === 0) {
      this.#bytes = bytes;
      this.#at = 0;
      return;
    }
    this.#laterBytes += bytes.length;
    if (this.#gather(bytes)) return;
    this.#later.push(bytes);
    this.#gathered = EMPTY;
  }

  /**
   * Returns the next complete packet; null if more bytes are needed. Throws `MqttViolation`. Don't call it
   * again after that.
   */
  next(): P | null {
    if (this.bufferedBytes < this.#needed) return null;
    if (this.#bytes.length - this.#at < this.#needed) this.#join();
    const bytes = this.#bytes;
    const head = bytes[this.#at] ?? 0;
    if (this.#isFresh && head === TLS_HANDSHAKE && bytes[this.#at + 1] === TLS_VERSION)
      throw new MqttViolation('LS_MQTT_TLS', REASON.malformedPacket, mqttErrors.LS_MQTT_TLS());
    let size = 0;
    let at = this.#at + 1;
    let isOverlong = false;
    for (let shift = 0; ; shift += 7) {
      if (shift > 21) throw this.#overlong();
      if (at >= bytes.length) return this.#wait(at - this.#at + 1);
      const byte = bytes[at] ?? 0;
      at += 1;
      size += (byte & 0x7f) << shift;
      if (byte >= 0x80) continue;
      isOverlong = byte === 0 && shift > 0;
      break;
    }
    const end = at + size;
    const packetSize = end - this.#at;
    if (packetSize > this.#packetSizeMax) {
      // The first bytes of a CONNECT show whether the client's version allows an answer.
      const isConnect = this.#isFresh && head >> 4 === PACKET.connect && size >= VERSION_BYTES;
      if (isConnect && at + VERSION_BYTES > bytes.length) return this.#wait(at - this.#at + VERSION_BYTES);
      const level = isConnect ? versionIn(bytes, at) : this.level;
      const text = mqttErrors.LS_MQTT_PACKET_SIZE(packetSize, this.#packetSizeMax);
      throw new MqttViolation('LS_MQTT_PACKET_SIZE', REASON.packetTooLarge, text, level);
    }
    if (end > bytes.length) return this.#wait(packetSize);
    const packet = this.parse(head, bytes, at, end);
    // MQTT 3.1.1 does not require the shortest form. For a CONNECT, the version is known only after parsing.
    if (isOverlong && this.level === LEVEL.v5)
      throw malformed(this.level, 'MQTT-1.5.5-1', 'a remaining length with a byte too many');
    this.#isFresh = false;
    this.#consume(end);
    return packet;
  }

  /** Releases the bytes of the packet that was read. */
  #consume(end: number): void {
    this.#needed = 2;
    if (end < this.#bytes.length) this.#at = end;
    else {
      this.#bytes = EMPTY;
      this.#at = 0;
    }
  }

  /** Waits for more bytes, unless a later chunk already contains them. */
  #wait(needed: number): P | null {
    this.#needed = needed;
    return this.bufferedBytes < needed ? null : this.next();
  }

  /** Returns true if `bytes` was added to a buffer for small chunks. */
  #gather(bytes: Buffer): boolean {
    if (bytes.length > this.#gathered.length - this.#gatheredBytes) {
      if (bytes.length >= SMALL_BYTES || this.#later.length < LOOSE_MAX) return false;
      this.#gathered = Buffer.allocUnsafeSlow(GATHERED_BYTES);
      this.#gatheredBytes = 0;
      this.#later.push(EMPTY);
    }
    this.#gathered.set(bytes, this.#gatheredBytes);
    this.#gatheredBytes += bytes.length;
    this.#later[this.#later.length - 1] = this.#gathered.subarray(0, this.#gatheredBytes);
    return true;
  }

  #join(): void {
    this.#bytes = Buffer.concat([this.#bytes.subarray(this.#at), ...this.#later]);
    this.#at = 0;
    this.#later = [];
    this.#laterBytes = 0;
    this.#gathered = EMPTY;
  }

  #overlong(): MqttViolation {
    const text = 'a remaining length of more than four bytes';
    return malformed(this.level, CLAUSE.lengthBytes[this.level], text);
  }
}

/** Reads the packets of clients. */
export class Decoder extends PacketFramer<Packet> {
  #isV31 = false;

  constructor(packetSizeMax: number) {
    // Before the CONNECT, only the start of a packet is read, which is the same in both versions.
    super(packetSizeMax, LEVEL.v311);
  }

  protected override parse(head: number, bytes: Buffer, start: number, end: number): Packet {
    const packet = parsePacket(this.level, this.#isV31 ? withoutDup(head) : head, bytes, start, end);
    if (packet.type === 'connect') {
      this.level = packet.level;
      this.#isV31 = packet.isV31;
    }
    return packet;
  }
}

/** Reads the packets of another server, to which this one is a client. */
export class ServerDecoder extends PacketFramer<ServerPacket> {
  protected override parse(head: number, bytes: Buffer, start: number, end: number): ServerPacket {
    return parseServerPacket(head, new PacketReader(this.level, bytes, start, end));
  }
}
