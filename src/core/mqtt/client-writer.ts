/**
 * Encodes the packets that only a client sends. This server is one when it forwards messages to another broker, and
 * so are `lockstep pub` and `sub`.
 * Acknowledgements are the same from both sides: see `packetWriter`. Source: MQTT 3.1.1 §3; MQTT 5.0 §3.
 */
import { textSize } from '../../base/index.ts';
import { PACKET } from './fields.ts';
import type { ProtocolLevel } from './packet.ts';
import { PROPERTY } from './property-table.ts';
import { PropertyWriter } from './property-writer.ts';
import { varintSize, writeText, writeVarint } from './wire.ts';

/**
 * Added to the protocol level by a client that is a broker itself. Mosquitto and Lockstep then don't send its own
 * messages back to it.
 */
const BRIDGE = 0x80;

const [CLEAN, WILL, WILL_QOS_1, WILL_RETAINED, PASSWORD, USER] = [2, 4, 8, 32, 64, 128] as const;

export type ConnectPacketFields = Readonly<{
  level: ProtocolLevel;
  clientId: string;
  isClean: boolean;
  isBridge: boolean;
  keepAliveSeconds: number;
  user: string | null;
  password: Uint8Array | null;
  /** A retained message with QoS 1. */
  will: Readonly<{ topic: string; payload: string }> | null;
  /** The longest packet that this client accepts, and how many unacknowledged messages. */
  packetSizeMax: number;
  receiveMax: number;
  /** MQTT 5 only. By default, the session stays as long as the server allows. */
  expirySeconds?: number;
}>;

export function connectPacket(settings: ConnectPacketFields): Buffer {
  const { level, clientId, isClean, isBridge, keepAliveSeconds, user, password, will } = settings;
  const flags =
    (isClean ? CLEAN : 0) +
    (will === null ? 0 : WILL + WILL_QOS_1 + WILL_RETAINED) +
    (password === null ? 0 : PASSWORD) +
    (user === null ? 0 : USER);
  const own = new PropertyWriter()
    .u32('sessionExpiry', settings.expirySeconds ?? 0xffff_ffff)
    .u16('receiveMax', settings.receiveMax)
    .u32('packetSizeMax', settings.packetSizeMax);
  const none = new PropertyWriter();
  const properties = (writer: PropertyWriter): Buffer[] => {
    if (level !== 5) return [];
    const bytes = Buffer.allocUnsafe(writer.size);
    writer.writeTo(bytes, 0);
    return [bytes];
  };
  return packet(PACKET.connect << 4, [
    text('MQTT'),
    Buffer.from([level + (isBridge && level !== 5 ? BRIDGE : 0), flags]),
    u16(keepAliveSeconds),
    ...properties(own),
    text(clientId),
    ...(will === null ? [] : [...properties(none), text(will.topic), text(will.payload)]),
    ...(user === null ? [] : [text(user)]),
    ...(password === null ? [] : [u16(password.length), password]),
  ]);
}

const [NO_LOCAL, AS_PUBLISHED, SEND_IF_NEW] = [4, 8, 16] as const;

/** In MQTT 5, a bridge gets none of its own messages, and retained ones only for a new subscription. */
export const subscribePacket = (
  level: ProtocolLevel,
  packetId: number,
  filters: readonly string[],
  qos: 0 | 1 | 2,
  isBridge = true,
): Buffer =>
  packet((PACKET.subscribe << 4) + 2, [
    u16(packetId),
    ...(level === 5 ? [Buffer.from([0])] : []),
    ...filters.flatMap((filter) => [
      text(filter),
      Buffer.from([qos + (level === 5 && isBridge ? NO_LOCAL + AS_PUBLISHED + SEND_IF_NEW : 0)]),
    ]),
  ]);

export const PINGREQ = Buffer.from([PACKET.pingreq << 4, 0]);
export const DISCONNECT = Buffer.from([PACKET.disconnect << 4, 0]);

/** MQTT 5 only: also removes the session, by setting its expiry to 0. Source: MQTT 5.0 §3.14.2.2.2. */
export const DISCONNECT_AND_END = Buffer.from([
  PACKET.disconnect << 4,
  7,
  0,
  5,
  PROPERTY.sessionExpiry,
  0,
  0,
  0,
  0,
]);

function packet(head: number, parts: readonly Uint8Array[]): Buffer {
  const size = parts.reduce((sum, { length }) => sum + length, 0);
  const start = Buffer.allocUnsafe(1 + varintSize(size));
  start[0] = head;
  writeVarint(start, size, 1);
  return Buffer.concat([start, ...parts]);
}

const u16 = (value: number): Buffer => Buffer.from([value >> 8, value & 0xff]);

function text(value: string): Buffer {
  const size = textSize(value);
  const bytes = Buffer.allocUnsafe(2 + size);
  writeText(bytes, value, size, 0);
  return bytes;
}
