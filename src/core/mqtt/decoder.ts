/**
 * Decodes a stream of bytes into packets, using the version in the client's CONNECT. It checks a packet's
 * announced length before keeping any of it. Source: MQTT 3.1.1 §2.2.3; MQTT 5.0 §2.1.4.
 */
import { ReceiveBuffer } from '../../base/index.ts';
import { CLAUSE } from './clauses.ts';
import { malformed, mqttErrors, MqttViolation } from './errors.ts';
import { LEVEL, PACKET } from './fields.ts';
import type { ProtocolLevel, Packet } from './packet.ts';
import { parsePacket } from './parse.ts';
import { parseServerPacket, type ServerPacket } from './parse-server.ts';
import { PacketReader } from './reader.ts';
import { VERSION_BYTES, versionIn } from './parse-connect.ts';
import { REASON } from './reasons.ts';

/** First bytes of a TLS connection. No CONNECT starts with them. Source: RFC 8446 §5.1. */
const [TLS_HANDSHAKE, TLS_VERSION] = [0x16, 0x03] as const;

/** Each connection keeps its last topic, unless it has more characters. */
const KEPT_TOPIC_MAX = 256;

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
  readonly #input = new ReceiveBuffer();
  /** Number of bytes that the next packet needs, as far as known. */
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
    return this.#input.length;
  }

  /** Returns the kind of the next packet, even of an incomplete one. `control`: a subscriber's answer, or a ping. */
  peek(): 'message' | 'control' | 'other' {
    const input = this.#input;
    switch (input.has(1) ? (input.bytes[input.at] ?? 0) >> 4 : 0) {
      case PACKET.publish:
        return 'message';
      case PACKET.puback:
      case PACKET.pubrec:
      case PACKET.pubcomp:
      case PACKET.pingreq:
        return 'control';
      default:
        return 'other';
    }
  }

  /** Keeps a view or a copy of `bytes`. */
  push(bytes: Buffer): void {
    this.#input.push(bytes);
  }

  /**
   * Returns the next complete packet; null if more bytes are needed. Throws `MqttViolation`. Don't call it
   * again after that.
   */
  next(): P | null {
    if (!this.#input.has(this.#needed)) return null;
    const { bytes, at: start } = this.#input;
    const head = bytes[start] ?? 0;
    if (this.#isFresh && head === TLS_HANDSHAKE && bytes[start + 1] === TLS_VERSION)
      throw new MqttViolation('LS_MQTT_TLS', REASON.malformedPacket, mqttErrors.LS_MQTT_TLS());
    let size = 0;
    let at = start + 1;
    let isOverlong = false;
    for (let shift = 0; ; shift += 7) {
      if (shift > 21) throw this.#overlong();
      if (at >= bytes.length) return this.#wait(at - start + 1);
      const byte = bytes[at] ?? 0;
      at += 1;
      size += (byte & 0x7f) << shift;
      if (byte >= 0x80) continue;
      isOverlong = byte === 0 && shift > 0;
      break;
    }
    const end = at + size;
    const packetSize = end - start;
    if (packetSize > this.#packetSizeMax) {
      // The first bytes of a CONNECT show whether the client's version allows an answer.
      const isConnect = this.#isFresh && head >> 4 === PACKET.connect && size >= VERSION_BYTES;
      if (isConnect && at + VERSION_BYTES > bytes.length) return this.#wait(at - start + VERSION_BYTES);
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
    this.#needed = 2;
    this.#input.consume(packetSize);
    return packet;
  }

  /** Waits for more bytes, unless a later chunk already contains them. */
  #wait(needed: number): P | null {
    this.#needed = needed;
    return this.bufferedBytes < needed ? null : this.next();
  }

  #overlong(): MqttViolation {
    const text = 'a remaining length of more than four bytes';
    return malformed(this.level, CLAUSE.lengthBytes[this.level], text);
  }
}

/** Reads the packets of clients. */
export class Decoder extends PacketFramer<Packet> {
  #isV31 = false;
  #lastTopic = '';

  /** True after a CONNECT of MQTT 3.1, whose level counts as that of 3.1.1. */
  get isV31(): boolean {
    return this.#isV31;
  }

  constructor(packetSizeMax: number) {
    // Before the CONNECT, only the start of a packet is read, which is the same in both versions.
    super(packetSizeMax, LEVEL.v311);
  }

  protected override parse(head: number, bytes: Buffer, start: number, end: number): Packet {
    const packet = parsePacket(
      this.level,
      this.#isV31 ? withoutDup(head) : head,
      bytes,
      start,
      end,
      this.#lastTopic,
    );
    if (packet.type === 'publish') this.#lastTopic = packet.topic.length > KEPT_TOPIC_MAX ? '' : packet.topic;
    else if (packet.type === 'connect') {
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
