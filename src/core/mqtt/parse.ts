/**
 * Parses one complete packet, and checks it by the rules of the client's version as far as possible without
 * context. Source: MQTT 3.1.1 §3; MQTT 5.0 §3.
 */
import { NO_PROPERTIES, type RetainHandling, type SharedFilter } from '../broker/index.ts';
import { CLAUSE } from './clauses.ts';
import { malformed, unexpected } from './errors.ts';
import { PACKET, qosOf, REQUIRED_FLAGS } from './fields.ts';
import type { Ack, Auth, Disconnect, ProtocolLevel, Packet, Publish, Subscribe } from './packet.ts';
import { parseConnect } from './parse-connect.ts';
import { readMessageProperties, readProperties } from './property-reader.ts';
import { ALLOWED_PROPERTIES, PROPERTY } from './property-table.ts';
import { PacketReader } from './reader.ts';
import { isClientReason, REASON, type Reason } from './reasons.ts';
import { checkTopicName, sharedFilter } from './topics.ts';

/**
 * `head`: the first byte. The remaining length is skipped, and the rest of the packet is in `bytes` from
 * `start` to `end`. `level`: the client's level. A CONNECT contains its own.
 */
export function parsePacket(
  level: ProtocolLevel,
  head: number,
  bytes: Buffer,
  start: number,
  end: number,
  lastTopic: string,
): Packet {
  const reader = new PacketReader(level, bytes, start, end);
  const type = head >> 4;
  if (type === PACKET.publish) return parsePublish(head & 0x0f, reader, lastTopic);
  const packet = parseOther(type, head & 0x0f, reader);
  if (packet.type !== 'foreignConnect') reader.close();
  return packet;
}

function parseOther(type: number, flags: number, reader: PacketReader): Packet {
  const { level } = reader;
  const required = REQUIRED_FLAGS[type];
  if (required === undefined || (type === PACKET.auth && level !== 5))
    throw unexpected(level, CLAUSE.packetTypes[level], `packet type ${type}, which clients never send`);
  if (flags !== required)
    throw malformed(level, CLAUSE.flags[level], `flags ${flags} in a packet of type ${type}`);
  switch (type) {
    case PACKET.connect:
      return parseConnect(reader);
    case PACKET.puback:
      return parseAck('puback', reader);
    case PACKET.pubrec:
      return parseAck('pubrec', reader);
    case PACKET.pubrel:
      return parseAck('pubrel', reader);
    case PACKET.pubcomp:
      return parseAck('pubcomp', reader);
    case PACKET.subscribe:
      return parseSubscribe(reader);
    case PACKET.unsubscribe:
      return parseUnsubscribe(reader);
    case PACKET.pingreq:
      return { type: 'pingreq' };
    case PACKET.auth:
      return parseAuth(reader);
    default:
      return parseDisconnect(reader);
  }
}

/** `flags`: the lower half of the first byte. `lastTopic`: a valid one. If it repeats, maps find the same string faster than a copy. */
export function parsePublish(flags: number, reader: PacketReader, lastTopic = ''): Publish {
  const { level } = reader;
  const qos = qosOf((flags >> 1) & 3);
  if (qos === null) throw malformed(level, CLAUSE.publishQos[level], 'both QoS bits set');
  const isDup = (flags & 8) !== 0;
  if (qos === 0 && isDup) throw malformed(level, CLAUSE.dup[level], 'DUP set with QoS 0');
  const topic = reader.skipIf(lastTopic) ? lastTopic : readTopic(reader);
  const packetId = qos === 0 ? 0 : reader.packetId();
  const properties = level === 5 ? readMessageProperties(reader, 'publish') : null;
  if (topic === '' && properties?.alias === 0)
    throw unexpected(level, '3.3.2.1', 'neither a topic name nor a topic alias');
  return {
    type: 'publish',
    topic,
    alias: properties === null ? 0 : properties.alias,
    payload: reader.rest(),
    qos,
    isRetained: (flags & 1) === 1,
    isDup,
    packetId,
    properties: properties === null ? NO_PROPERTIES : properties.forwarded,
    expirySeconds: properties === null ? null : properties.expirySeconds,
    isText: properties !== null && properties.isText,
  };
}

function readTopic(reader: PacketReader): string {
  const topic = reader.text();
  if (topic !== '' || reader.level !== 5) checkTopicName(reader.level, topic);
  return topic;
}

/** The clause that lists the allowed reasons. */
const REASON_CLAUSE = {
  puback: 'MQTT-3.4.2-1',
  pubrec: 'MQTT-3.5.2-1',
  pubrel: 'MQTT-3.6.2-1',
  pubcomp: 'MQTT-3.7.2-1',
  disconnect: 'MQTT-3.14.2-1',
  auth: 'MQTT-3.15.2-1',
} as const;

function parseReason(carrier: keyof typeof REASON_CLAUSE, reader: PacketReader): Reason {
  const byte = reader.u8();
  if (isClientReason(carrier, byte)) return byte;
  throw unexpected(
    reader.level,
    REASON_CLAUSE[carrier],
    `reason ${byte} in a ${carrier.toUpperCase()} from a client`,
  );
}

/**
 * The properties may be missing, or both reason and properties. Source: MQTT 5.0 §3.4.2.1 and the equivalent
 * sections.
 */
function parseAck(type: Ack['type'], reader: PacketReader): Ack {
  const packetId = reader.packetId();
  if (reader.level !== 5 || reader.left === 0) return { type, packetId, reason: REASON.success };
  const reason = parseReason(type, reader);
  if (reader.left > 0) readProperties(reader, ALLOWED_PROPERTIES[type]);
  return { type, packetId, reason };
}

function parseSubscribe(reader: PacketReader): Packet {
  const { level } = reader;
  const packetId = reader.packetId();
  const id =
    level === 5
      ? (readProperties(reader, ALLOWED_PROPERTIES.subscribe).number(PROPERTY.subscriptionId) ?? 0)
      : 0;
  const subscriptions: Subscribe['subscriptions'][number][] = [];
  while (reader.left > 0) {
    const { filter, group } = sharedFilter(level, reader.text());
    subscriptions.push({ filter, group, ...parseSubscriptionOptions(reader, group !== null), id });
  }
  if (subscriptions.length === 0)
    throw (level === 5 ? unexpected : malformed)(
      level,
      CLAUSE.subscribeFilters[level],
      'a SUBSCRIBE without a topic filter',
    );
  return { type: 'subscribe', packetId, subscriptions };
}

const HANDLINGS: readonly RetainHandling[] = ['send', 'sendIfNew', 'keepBack'];

/** Parses the options byte after a filter. Source: MQTT-3.8.3-4; MQTT 5.0 §3.8.3.1. */
function parseSubscriptionOptions(
  reader: PacketReader,
  isShared: boolean,
): Omit<Subscribe['subscriptions'][number], 'filter' | 'group' | 'id'> {
  const { level } = reader;
  const bits = reader.u8();
  if (level !== 5) {
    const qos = qosOf(bits);
    if (qos === null) throw malformed(level, CLAUSE.requestedQos[level], `a requested QoS of ${bits}`);
    return { qos, isNoLocal: false, isRetainAsPublished: false, retainHandling: 'send' };
  }
  if ((bits & 0xc0) !== 0)
    throw malformed(level, 'MQTT-3.8.3-5', 'reserved bits set in subscription options');
  const qos = qosOf(bits & 3);
  if (qos === null) throw unexpected(level, CLAUSE.requestedQos[level], 'a requested QoS of 3');
  const retainHandling = HANDLINGS[bits >> 4];
  if (retainHandling === undefined) throw unexpected(level, '3.8.3.1', 'a retain handling of 3');
  const isNoLocal = (bits & 4) !== 0;
  if (isNoLocal && isShared) throw unexpected(level, 'MQTT-3.8.3-4', 'no local with a shared subscription');
  return { qos, isNoLocal, isRetainAsPublished: (bits & 8) !== 0, retainHandling };
}

function parseUnsubscribe(reader: PacketReader): Packet {
  const { level } = reader;
  const packetId = reader.packetId();
  if (level === 5) readProperties(reader, ALLOWED_PROPERTIES.unsubscribe);
  const filters: SharedFilter[] = [];
  while (reader.left > 0) filters.push(sharedFilter(level, reader.text()));
  if (filters.length === 0)
    throw (level === 5 ? unexpected : malformed)(
      level,
      CLAUSE.unsubscribeFilters[level],
      'an UNSUBSCRIBE without a topic filter',
    );
  return { type: 'unsubscribe', packetId, filters };
}

/** The properties may be missing, or both reason and properties. Source: MQTT 5.0 §3.14.2.1. */
function parseDisconnect(reader: PacketReader): Disconnect {
  const isPlain = reader.level !== 5 || reader.left === 0;
  if (isPlain) return { type: 'disconnect', reason: REASON.normalDisconnection, expirySeconds: null };
  const reason = parseReason('disconnect', reader);
  const expirySeconds =
    reader.left === 0
      ? null
      : readProperties(reader, ALLOWED_PROPERTIES.disconnect).number(PROPERTY.sessionExpiry);
  return { type: 'disconnect', reason, expirySeconds };
}

/**
 * An AUTH may omit reason and properties only if the reason is success. Only a server sends that, so here
 * both are required. Source: MQTT 5.0 §3.15.2.
 */
function parseAuth(reader: PacketReader): Auth {
  const reason = parseReason('auth', reader);
  const { authentication } = readProperties(reader, ALLOWED_PROPERTIES.auth);
  if (authentication === null)
    throw unexpected(reader.level, '3.15.2.2.2', 'an AUTH without an authentication method');
  return { type: 'auth', reason, authentication };
}
