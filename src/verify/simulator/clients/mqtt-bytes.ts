/**
 * The client side of MQTT 3.1.1 and 5.0 as bytes, as far as the simulation needs it. It shares no code with
 * the server, so that the two can't share a bug.
 */
import { SimPropertyReader, encodeSimProperties, SIM_PROPERTY } from './mqtt5-properties.ts';

export type SimQos = 0 | 1 | 2;

/** 4 is MQTT 3.1.1. */
export type SimLevel = 4 | 5;

export type SimServerPacket = Readonly<
  | { type: 'connack'; code: number; isPresent: boolean; aliasMax: number }
  | {
      type: 'publish';
      topic: string;
      payload: string;
      qos: SimQos;
      /** 0 with QoS 0. */
      packetId: number;
      isDup: boolean;
      isRetained: boolean;
    }
  | { type: 'puback' | 'pubrec' | 'pubrel' | 'pubcomp'; packetId: number; reason: number }
  | { type: 'suback'; packetId: number }
  | { type: 'pingresp' }
  | { type: 'disconnect'; reason: number }
>;

const text = (value: string): Buffer => {
  const bytes = Buffer.from(value);
  return Buffer.concat([u16(bytes.length), bytes]);
};

const NOTHING = Buffer.alloc(0);

const u16 = (value: number): Buffer => Buffer.from([value >> 8, value & 0xff]);

function packet(first: number, ...pieces: readonly Buffer[]): Buffer {
  const body = Buffer.concat(pieces);
  const length: number[] = [];
  for (let left = body.length; ;) {
    const digit = left % 128;
    left = Math.floor(left / 128);
    length.push(left > 0 ? digit + 128 : digit);
    if (left === 0) break;
  }
  return Buffer.concat([Buffer.from([first, ...length]), body]);
}

/** Published with QoS 1 if the client leaves without a DISCONNECT. */
export type SimWill = Readonly<{ topic: string; payload: string }>;

/** Settings of an MQTT 5 client. Its session is kept permanently or ends with the connection. */
export type Mqtt5Settings = Readonly<{
  /** Maximum number of QoS 1 and 2 messages that it accepts at the same time. */
  receiveMax: number;
  /** How long the server keeps its session. */
  expirySeconds: number;
}>;

/** Maximum number of topic aliases for an MQTT 5 client. */
const ALIASES = 3;

/** `mqtt5`: null for MQTT 3.1.1. */
export function connect(
  clientId: string,
  isClean: boolean,
  keepAliveSeconds: number,
  will: SimWill | null = null,
  mqtt5: Mqtt5Settings | null = null,
): Buffer {
  const connectProperties = (): Buffer =>
    encodeSimProperties(
      [SIM_PROPERTY.sessionExpiry, isClean ? 0 : (mqtt5?.expirySeconds ?? 0)],
      [SIM_PROPERTY.receiveMax, mqtt5?.receiveMax ?? 0],
      [SIM_PROPERTY.aliasMax, ALIASES],
    );
  return packet(
    0x10,
    text('MQTT'),
    Buffer.from([mqtt5 === null ? 4 : 5, (isClean ? 2 : 0) | (will === null ? 0 : 4 | 8)]),
    u16(keepAliveSeconds),
    mqtt5 === null ? NOTHING : connectProperties(),
    text(clientId),
    ...(will === null
      ? []
      : [mqtt5 === null ? NOTHING : encodeSimProperties(), text(will.topic), text(will.payload)]),
  );
}

export type SimPublish = Readonly<{
  topic: string;
  payload: string;
  qos: SimQos;
  /** Not sent with QoS 0. */
  packetId: number;
  isRetained: boolean;
  isDup: boolean;
  /** Only with MQTT 5. */
  expirySeconds?: number | undefined;
}>;

/**
 * `alias`: replaces the topic; null without an alias. `isAliasKnown`: the server already knows the alias, so
 * the topic is omitted.
 */
export type SimTopicAlias = Readonly<{ alias: number; isAliasKnown: boolean }>;

export const publish = (
  { topic, payload, qos, packetId, isRetained, isDup, expirySeconds }: SimPublish,
  level: SimLevel = 4,
  alias: SimTopicAlias | null = null,
): Buffer =>
  packet(
    0x30 | (isDup ? 8 : 0) | (qos << 1) | (isRetained ? 1 : 0),
    text(alias?.isAliasKnown === true ? '' : topic),
    qos === 0 ? NOTHING : u16(packetId),
    level === 4
      ? NOTHING
      : encodeSimProperties(
          ...(alias === null ? [] : ([[SIM_PROPERTY.alias, alias.alias]] as const)),
          ...(expirySeconds === undefined ? [] : ([[SIM_PROPERTY.messageExpiry, expirySeconds]] as const)),
        ),
    Buffer.from(payload),
  );

/** `reason`: only with MQTT 5. */
export const puback = (packetId: number, reason = 0): Buffer =>
  packet(0x40, u16(packetId), reason === 0 ? NOTHING : Buffer.from([reason]));
export const pubrec = (packetId: number): Buffer => packet(0x50, u16(packetId));
export const pubrel = (packetId: number): Buffer => packet(0x62, u16(packetId));
export const pubcomp = (packetId: number): Buffer => packet(0x70, u16(packetId));
export const subscribe = (packetId: number, filter: string, qos: SimQos, level: SimLevel = 4): Buffer =>
  packet(
    0x82,
    u16(packetId),
    level === 4 ? NOTHING : encodeSimProperties(),
    text(filter),
    Buffer.from([qos]),
  );
export const pingreq = (): Buffer => packet(0xc0);
export const disconnect = (): Buffer => packet(0xe0);

/** Decodes the packets of a server from a stream of bytes. Throws on anything that a server must not send. */
export class ServerPacketDecoder {
  readonly #level: SimLevel;
  /** MQTT 5: topics by the aliases that the server has set on this connection. */
  readonly #topics = new Map<number, string>();
  #bytes: Buffer = Buffer.alloc(0);

  constructor(level: SimLevel = 4) {
    this.#level = level;
  }

  push(bytes: Buffer): SimServerPacket[] {
    this.#bytes = this.#bytes.length === 0 ? bytes : Buffer.concat([this.#bytes, bytes]);
    const packets: SimServerPacket[] = [];
    for (let next = this.#next(); next !== null; next = this.#next()) packets.push(next);
    return packets;
  }

  #next(): SimServerPacket | null {
    let size = 0;
    for (let at = 1; at < this.#bytes.length; at += 1) {
      const digit = this.#bytes.readUInt8(at);
      size += (digit & 127) * 128 ** (at - 1);
      if (digit >= 128) continue;
      const end = at + 1 + size;
      if (end > this.#bytes.length) return null;
      const [first, body] = [this.#bytes.readUInt8(0), this.#bytes.subarray(at + 1, end)];
      this.#bytes = this.#bytes.subarray(end);
      return this.#read(first, body);
    }
    return null;
  }

  #read(first: number, body: Buffer): SimServerPacket {
    switch (first >> 4) {
      case 2: {
        const aliasMax =
          this.#level === 4 ? 0 : (new SimPropertyReader(body, 2).number(SIM_PROPERTY.aliasMax) ?? 0);
        return {
          type: 'connack',
          isPresent: (body.readUInt8(0) & 1) === 1,
          code: body.readUInt8(1),
          aliasMax,
        };
      }
      case 3:
        return this.#publish(first, body);
      case 4:
        return { type: 'puback', ...readAck(body) };
      case 5:
        return { type: 'pubrec', ...readAck(body) };
      case 6:
        if (first !== 0x62) throw new Error('the flags of a PUBREL must be 0010');
        return { type: 'pubrel', ...readAck(body) };
      case 7:
        return { type: 'pubcomp', ...readAck(body) };
      case 9:
        return { type: 'suback', packetId: body.readUInt16BE(0) };
      case 13:
        return { type: 'pingresp' };
      case 14:
        if (this.#level === 4) throw new Error('a server must not send DISCONNECT in MQTT 3.1.1');
        return { type: 'disconnect', reason: body.length === 0 ? 0 : body.readUInt8(0) };
      default:
        throw new Error(`a server must not send packet type ${first >> 4}`);
    }
  }

  #publish(first: number, body: Buffer): SimServerPacket {
    const topicEnd = 2 + body.readUInt16BE(0);
    const qos = qosOf((first >> 1) & 3);
    const idEnd = topicEnd + (qos === 0 ? 0 : 2);
    const props = this.#level === 4 ? null : new SimPropertyReader(body, idEnd);
    return {
      type: 'publish',
      topic: this.#topic(body.toString('utf8', 2, topicEnd), props?.number(SIM_PROPERTY.alias) ?? null),
      qos,
      packetId: qos === 0 ? 0 : body.readUInt16BE(topicEnd),
      payload: body.toString('utf8', props?.end ?? idEnd),
      isDup: (first & 8) !== 0,
      isRetained: (first & 1) !== 0,
    };
  }

  #topic(sentTopic: string, alias: number | null): string {
    if (alias === null) return sentTopic;
    if (alias < 1 || alias > ALIASES) throw new Error(`alias ${alias}, where ${ALIASES} are taken`);
    const topic = sentTopic === '' ? this.#topics.get(alias) : sentTopic;
    if (topic === undefined) throw new Error(`alias ${alias} is not assigned to a topic`);
    this.#topics.set(alias, topic);
    return topic;
  }
}

/** The reason code is omitted if it is success. */
const readAck = (body: Buffer): { packetId: number; reason: number } => ({
  packetId: body.readUInt16BE(0),
  reason: body.length > 2 ? body.readUInt8(2) : 0,
});

function qosOf(bits: number): SimQos {
  if (bits === 0 || bits === 1 || bits === 2) return bits;
  throw new Error('a server must not set both QoS bits');
}
