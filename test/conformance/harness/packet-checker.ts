/**
 * Reads what the server sends. Anything that the specification does not allow is an error with the number of
 * the statement, so every test checks every packet. The independent library mqtt-packet must read the same.
 * Source: MQTT 3.1.1 §2, §3; MQTT 5.0 §2, §3.
 */
import { parser, type Packet as LibraryPacket } from 'mqtt-packet';
import { CODE_STATEMENTS, CODES, FLAGS } from './allowed.ts';
import { TYPES, type PacketType, type Properties, type PropertyName, type PropertyValue } from './fields.ts';
import type { Level } from './packets.ts';
import { SpecViolation, requireRule, Reader } from './reader.ts';

/** Fields that the packet type does not have are null or empty. */
export type ReceivedPacket = Readonly<{
  type: PacketType;
  /** The size of the whole packet in bytes. */
  size: number;
  id: number | null;
  /** Return and reason codes; 0 if an acknowledgement omits them. */
  codes: readonly number[];
  isPresent: boolean;
  topic: string;
  payload: Buffer;
  qos: number;
  isDup: boolean;
  isRetained: boolean;
  properties: Properties;
}>;

/** Returns all packets in `bytes`. The last one must be complete. */
export function checkPackets(level: Level, bytes: Buffer): ReceivedPacket[] {
  const received: ReceivedPacket[] = [];
  for (let at = 0; at < bytes.length;) {
    const reader = new Reader(bytes, at + 1, bytes.length);
    const size = reader.variable();
    const end = reader.at + size;
    requireRule(end <= bytes.length, 'MQTT 2.2.3', 'a packet that is not whole');
    const one = checkPacket(level, bytes.readUInt8(at), new Reader(bytes, reader.at, end), end - at);
    compare(one, secondOpinion(level, bytes.subarray(at, end)));
    received.push(one);
    at = end;
  }
  return received;
}

function checkPacket(level: Level, first: number, reader: Reader, size: number): ReceivedPacket {
  const type = TYPES[first >> 4] ?? 'reserved';
  const blank: ReceivedPacket = {
    type,
    size,
    id: null,
    codes: [],
    isPresent: false,
    topic: '',
    payload: Buffer.alloc(0),
    qos: 0,
    isDup: false,
    isRetained: false,
    properties: [],
  };
  if (type === 'publish') return checkPublish(level, first & 0x0f, reader, blank);
  const flags = FLAGS[type];
  requireRule(
    flags !== undefined && !(level === 4 && (type === 'disconnect' || type === 'auth')),
    'MQTT 2.2.1',
    type,
  );
  requireRule(flags === (first & 0x0f), 'MQTT-2.2.2-1, MQTT5-2.1.3-1', `${type} with flags ${first & 0x0f}`);
  const received = level === 4 ? judge3(reader, blank) : judge5(reader, blank);
  requireRule(reader.left === 0, 'MQTT 2.2.3', `${type} with ${reader.left} bytes too many`);
  const codes = CODES[level][type];
  for (const code of received.codes)
    requireRule(
      codes === undefined || codes.includes(code),
      CODE_STATEMENTS[type] ?? 'MQTT 5.0 §2.4',
      `${type} with code ${code}`,
    );
  if (type === 'connack' && received.codes[0] !== 0)
    requireRule(!received.isPresent, 'MQTT-3.2.2-4, MQTT5-3.2.2-6', 'a refusal with session present');
  return received;
}

function checkPublish(level: Level, flags: number, reader: Reader, blank: ReceivedPacket): ReceivedPacket {
  const qos = (flags >> 1) & 3;
  const isDup = (flags & 8) !== 0;
  requireRule(qos < 3, 'MQTT-3.3.1-4, MQTT5-3.3.1-4', 'QoS 3');
  requireRule(qos > 0 || !isDup, 'MQTT-3.3.1-2, MQTT5-3.3.1-2', 'DUP with QoS 0');
  const topic = reader.text();
  requireRule(!/[+#]/.test(topic), 'MQTT-3.3.2-2, MQTT5-3.3.2-2', 'a topic name with a wildcard');
  const id = qos === 0 ? null : reader.id();
  const properties = level === 5 ? reader.properties('publish') : [];
  const alias = properties.find(([name]) => name === 'topicAlias');
  requireRule(alias?.[1] !== 0, 'MQTT5-3.3.2-8', 'topic alias 0');
  requireRule(topic !== '' || alias !== undefined, 'MQTT-4.7.3-1, MQTT5-4.7.3-1', 'an empty topic name');
  return {
    ...blank,
    topic,
    id,
    qos,
    isDup,
    isRetained: (flags & 1) !== 0,
    properties,
    payload: reader.rest(),
  };
}

function judge3(reader: Reader, blank: ReceivedPacket): ReceivedPacket {
  switch (blank.type) {
    case 'connack':
      return { ...blank, isPresent: reader.connectFlags(), codes: [reader.u8()] };
    case 'suback':
      return { ...blank, id: reader.id(), codes: [...reader.rest()] };
    case 'pingresp':
      return blank;
    default:
      return { ...blank, id: reader.id() };
  }
}

function judge5(reader: Reader, blank: ReceivedPacket): ReceivedPacket {
  const { type } = blank;
  switch (type) {
    case 'connack': {
      const isPresent = reader.connectFlags();
      return { ...blank, isPresent, codes: [reader.u8()], properties: reader.properties(type) };
    }
    case 'suback':
    case 'unsuback': {
      const id = reader.id();
      return { ...blank, id, properties: reader.properties(type), codes: [...reader.rest()] };
    }
    case 'pingresp':
      return blank;
    case 'disconnect':
    case 'auth':
      return { ...blank, ...reader.reason(type) };
    default: {
      const id = reader.id();
      return { ...blank, id, ...reader.reason(type) };
    }
  }
}

function secondOpinion(level: Level, bytes: Buffer): LibraryPacket {
  const found: LibraryPacket[] = [];
  const other = parser({ protocolVersion: level });
  other.on('packet', (one) => found.push(one));
  other.on('error', (error: Error) => {
    throw new SpecViolation(`mqtt-packet can't read ${bytes.toString('hex')}: ${error.message}`);
  });
  other.parse(bytes);
  const [packet] = found;
  if (packet === undefined || found.length > 1)
    throw new SpecViolation(`mqtt-packet reads ${found.length} packets in ${bytes.toString('hex')}`);
  return packet;
}

function compare(received: ReceivedPacket, other: LibraryPacket): void {
  const same =
    other.cmd === received.type &&
    (received.id === null || other.messageId === received.id) &&
    (other.cmd !== 'publish' ||
      (other.topic === received.topic &&
        Buffer.from(other.payload).equals(received.payload) &&
        other.qos === received.qos &&
        other.dup === received.isDup &&
        other.retain === received.isRetained));
  if (!same)
    throw new SpecViolation(`mqtt-packet reads ${received.type} otherwise: ${JSON.stringify(other)}`);
}

/** Returns the first property with this name; null if there is none. */
export const valueIn = ({ properties }: ReceivedPacket, name: PropertyName): PropertyValue | null =>
  properties.find(([found]) => found === name)?.[1] ?? null;

/** Returns all properties with this name, in order. */
export const valuesIn = ({ properties }: ReceivedPacket, name: PropertyName): PropertyValue[] =>
  properties.filter(([found]) => found === name).map(([, value]) => value);

const code = (value: number): string => `0x${value.toString(16).padStart(2, '0')}`;

/**
 * Describes a packet in a few words: `connack 0`, `connack 0 present`, `puback #7`, `suback #1 0,128`, `t=m`,
 * `t=m q1 #2 dup retained`, `pingresp`, `disconnect 0x8e`. The reason code of an MQTT 5 acknowledgement is
 * only included if it is not 0.
 */
export function describePacket(level: Level, received: ReceivedPacket): string {
  const { type, id, codes } = received;
  if (type === 'publish') {
    const marks = [
      received.qos === 0 ? '' : ` q${received.qos} #${id ?? 0}`,
      received.isDup ? ' dup' : '',
      received.isRetained ? ' retained' : '',
    ];
    return `${received.topic}=${received.payload.toString()}${marks.join('')}`;
  }
  const [first = 0] = codes;
  if (type === 'connack')
    return `connack ${level === 5 && first > 0 ? code(first) : first}${received.isPresent ? ' present' : ''}`;
  if (type === 'disconnect' || type === 'auth') return `${type} ${code(first)}`;
  const number = id === null ? '' : ` #${id}`;
  if (type === 'suback' || type === 'unsuback')
    return `${type}${number}${codes.length === 0 ? '' : ` ${codes.map((one) => (one < 0x80 ? one : code(one))).join(',')}`}`;
  return `${type}${number}${first > 0 ? ` ${code(first)}` : ''}`;
}
