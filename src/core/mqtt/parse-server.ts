/**
 * Parses the packets of another server, to which this one is a client. It does not check reason codes, because a
 * forward must also work with servers that use them loosely. Source: MQTT 3.1.1 §3; MQTT 5.0 §3.
 */
import { CLAUSE } from './clauses.ts';
import { unexpected } from './errors.ts';
import { PACKET } from './fields.ts';
import type { Publish } from './packet.ts';
import { parsePublish } from './parse.ts';
import { PROPERTY } from './property-table.ts';
import type { PacketReader } from './reader.ts';

/** What the server said in its CONNACK. Missing properties have the specification's default value. */
export type Connack = Readonly<{
  type: 'connack';
  isPresent: boolean;
  /** A return code in MQTT 3.1.1, a reason in MQTT 5. */
  code: number;
  /** For people, with the server reference; empty if there is none. */
  reasonString: string;
  receiveMax: number;
  packetSizeMax: number;
  qosMax: number;
  isRetainAvailable: boolean;
  /** Null: the client's own. */
  keepAliveSeconds: number | null;
}>;

/** A part of the handshake for a message of either side. */
export type ServerAck = Readonly<{
  type: 'puback' | 'pubrec' | 'pubrel' | 'pubcomp';
  packetId: number;
  reason: number;
  reasonString: string;
}>;

export type ServerPacket =
  | Connack
  | Publish
  | ServerAck
  | Readonly<{ type: 'suback'; packetId: number; reasons: readonly number[] }>
  | Readonly<{ type: 'pingresp' }>
  | Readonly<{ type: 'disconnect'; reason: number; reasonString: string }>;

/** No SUBSCRIBE of this program has more filters. */
const FILTERS_MAX = 0xffff;

const ACKS = {
  [PACKET.puback]: 'puback',
  [PACKET.pubrec]: 'pubrec',
  [PACKET.pubrel]: 'pubrel',
  [PACKET.pubcomp]: 'pubcomp',
} as const;

export function parseServerPacket(head: number, reader: PacketReader): ServerPacket {
  const type = head >> 4;
  switch (type) {
    case PACKET.connack:
      return parseConnack(reader);
    case PACKET.publish:
      return parsePublish(head & 0x0f, reader);
    case PACKET.puback:
    case PACKET.pubrec:
    case PACKET.pubrel:
    case PACKET.pubcomp: {
      const packetId = reader.packetId();
      const { reason, reasonString } = parseReason(reader);
      return { type: ACKS[type], packetId, reason, reasonString };
    }
    case PACKET.suback: {
      const packetId = reader.packetId();
      readTexts(reader);
      return { type: 'suback', packetId, reasons: [...reader.rest().subarray(0, FILTERS_MAX)] };
    }
    case PACKET.pingresp:
      return { type: 'pingresp' };
    case PACKET.disconnect:
      return { type: 'disconnect', ...parseReason(reader) };
    default:
      throw unexpected(
        reader.level,
        CLAUSE.packetTypes[reader.level],
        `packet type ${type}, which servers never send`,
      );
  }
}

function parseConnack(reader: PacketReader): Connack {
  const isPresent = (reader.u8() & 1) === 1;
  const code = reader.u8();
  const numbers = new Map<number, number>();
  const reasonString = readTexts(reader, numbers);
  return {
    type: 'connack',
    isPresent,
    code,
    reasonString,
    receiveMax: numbers.get(PROPERTY.receiveMax) ?? 0xffff,
    packetSizeMax: numbers.get(PROPERTY.packetSizeMax) ?? Infinity,
    qosMax: numbers.get(PROPERTY.qosMax) ?? 2,
    isRetainAvailable: numbers.get(PROPERTY.retainAvailable) !== 0,
    keepAliveSeconds: numbers.get(PROPERTY.serverKeepAlive) ?? null,
  };
}

/** Missing fields mean success. Source: MQTT 5.0 §3.4.2.1 and the equivalent sections. */
function parseReason(reader: PacketReader): Readonly<{ reason: number; reasonString: string }> {
  if (reader.level !== 5 || reader.left === 0) return { reason: 0, reasonString: '' };
  const reason = reader.u8();
  return { reason, reasonString: readTexts(reader) };
}

const SIZES: Readonly<Partial<Record<number, 1 | 2 | 4>>> = {
  [PROPERTY.qosMax]: 1,
  [PROPERTY.retainAvailable]: 1,
  [PROPERTY.wildcardAvailable]: 1,
  [PROPERTY.idAvailable]: 1,
  [PROPERTY.sharedAvailable]: 1,
  [PROPERTY.receiveMax]: 2,
  [PROPERTY.aliasMax]: 2,
  [PROPERTY.serverKeepAlive]: 2,
  [PROPERTY.sessionExpiry]: 4,
  [PROPERTY.packetSizeMax]: 4,
};

/** Reads the properties, if there are any. Adds numbers to `numbers`, and returns the texts for people. */
function readTexts(reader: PacketReader, numbers: Map<number, number> = new Map()): string {
  if (reader.level !== 5 || reader.left === 0) return '';
  const texts = { reason: '', reference: '' };
  reader.openProperties();
  while (reader.left > 0) {
    const id = reader.u8();
    const size = SIZES[id];
    if (size !== undefined)
      numbers.set(id, size === 1 ? reader.u8() : size === 2 ? reader.u16() : reader.u32());
    else if (id === PROPERTY.reasonString) texts.reason = reader.text();
    else if (id === PROPERTY.serverReference) texts.reference = `it refers to ${reader.text()}`;
    else {
      reader.bytes();
      if (id === PROPERTY.userProperty) reader.bytes();
    }
  }
  reader.closeProperties();
  return [texts.reason, texts.reference].filter((text) => text !== '').join(', ');
}
