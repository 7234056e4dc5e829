/**
 * Parses a CONNECT by the rules of the version that it names. The result lasts as long as the connection, so it has no
 * views. Source: MQTT 3.1.1 §3.1; MQTT 5.0 §3.1.
 */
import { ownCopy } from '../../base/index.ts';
import { NEVER_EXPIRES, NO_PROPERTIES } from '../broker/index.ts';
import { CLAUSE } from './clauses.ts';
import { malformed, unexpected } from './errors.ts';
import { LEVEL, qosOf } from './fields.ts';
import type { Connect, UnsupportedConnect, ProtocolLevel } from './packet.ts';
import { PropertySet, readMessageProperties, readProperties } from './property-reader.ts';
import { ALLOWED_PROPERTIES, PROPERTY } from './property-table.ts';
import type { PacketReader } from './reader.ts';
import { checkTopicName } from './topics.ts';

const [CLEAN, WILL, WILL_RETAIN, PASSWORD, USER_NAME] = [0x02, 0x04, 0x20, 0x40, 0x80] as const;
/** Set in the protocol level if the client is a bridge. Source: mosquitto.conf(5), try_private. */
const BRIDGE = 0x80;

export function parseConnect(reader: PacketReader): Connect | UnsupportedConnect {
  const name = reader.text();
  const isMqisdp = name === 'MQIsdp';
  if (name !== 'MQTT' && !isMqisdp)
    throw malformed(reader.level, CLAUSE.protocolName[reader.level], 'a protocol name that is not MQTT');
  const levelByte = reader.u8();
  const level = levelOf(levelByte & ~BRIDGE, isMqisdp);
  if (level === null) return { type: 'foreignConnect', level: levelByte, isMqisdp };
  reader.level = level;
  const dialect = { level, isV31: isMqisdp, isBridge: (levelByte & BRIDGE) !== 0 };
  return { type: 'connect', ...dialect, ...parseFields(dialect, reader) };
}

/** Length of the protocol's name and level, which begin a CONNECT in MQTT 3.1.1 and 5. */
export const VERSION_BYTES = 7;
const NAME = Buffer.from('\0\x04MQTT', 'latin1');

/** Reads only the version of a CONNECT. Anything unknown counts as 3.1.1. */
export function versionIn(bytes: Buffer, at: number): ProtocolLevel {
  const isMqtt = bytes.subarray(at, at + NAME.length).equals(NAME);
  return isMqtt && bytes[at + NAME.length] === LEVEL.v5 ? LEVEL.v5 : LEVEL.v311;
}

/** Returns null if the version is not supported. */
function levelOf(levelByte: number, isMqisdp: boolean): ProtocolLevel | null {
  if (isMqisdp) return levelByte === LEVEL.v31 ? LEVEL.v311 : null;
  return levelByte === LEVEL.v311 || levelByte === LEVEL.v5 ? levelByte : null;
}

type Dialect = Pick<Connect, 'level' | 'isV31' | 'isBridge'>;

function parseFields({ level, isV31 }: Dialect, reader: PacketReader): Omit<Connect, 'type' | keyof Dialect> {
  const flags = isV31 ? withoutIgnoredFlags(reader.u8()) : reader.u8();
  if ((flags & 0x01) !== 0)
    throw malformed(level, CLAUSE.connectFlag[level], 'the reserved flag of CONNECT set');
  const hasName = (flags & USER_NAME) !== 0;
  const hasPassword = (flags & PASSWORD) !== 0;
  if (level === LEVEL.v311 && hasPassword && !hasName)
    throw malformed(level, 'MQTT-3.1.2-22', 'a password without a user name');
  const keepAliveSeconds = reader.u16();
  const properties =
    level === LEVEL.v5 ? readProperties(reader, ALLOWED_PROPERTIES.connect) : new PropertySet();
  const { authentication } = properties;
  if (authentication === null && properties.has(PROPERTY.authenticationData))
    throw unexpected(level, '3.1.2.11.10', 'authentication data without an authentication method');
  const isClean = (flags & CLEAN) !== 0;
  // Older clients may announce a user name and a password but send none. Source: MQTT 3.1 §3.1.
  const isPresent = (): boolean => !isV31 || reader.left > 0;
  // MQTT 3.1.1 MQTT-3.1.2-4, MQTT-3.1.2-6; MQTT 5.0 §3.1.2.11.2
  const expiryDefault = level === LEVEL.v5 || isClean ? 0 : NEVER_EXPIRES;
  return {
    isClean,
    keepAliveSeconds,
    clientId: reader.text(),
    will: parseWill(flags, reader),
    userName: hasName && isPresent() ? reader.text() : null,
    password: hasPassword && isPresent() ? ownCopy(reader.bytes()) : null,
    expirySeconds: properties.number(PROPERTY.sessionExpiry) ?? expiryDefault,
    receiveMax: properties.number(PROPERTY.receiveMax) ?? 0xffff,
    packetSizeMax: properties.number(PROPERTY.packetSizeMax),
    aliasMax: properties.number(PROPERTY.aliasMax) ?? 0,
    wantsResponseInformation: properties.number(PROPERTY.requestResponseInformation) === 1,
    wantsProblemInformation: properties.number(PROPERTY.requestProblemInformation) !== 0,
    authentication: authentication && {
      ...authentication,
      data: authentication.data && ownCopy(authentication.data),
    },
  };
}

/** Removes the flags that MQTT 3.1 ignores. Source: MQTT 3.1 §3.1. */
const withoutIgnoredFlags = (flags: number): number =>
  (flags & WILL) === 0 ? flags & (CLEAN | PASSWORD | USER_NAME) : flags & 0xfe;

function parseWill(flags: number, reader: PacketReader): Connect['will'] {
  const { level } = reader;
  const qos = qosOf((flags >> 3) & 3);
  const isRetained = (flags & WILL_RETAIN) !== 0;
  if ((flags & WILL) === 0) {
    if (qos !== 0) throw malformed(level, CLAUSE.noWillQos[level], 'a will QoS without a will');
    if (isRetained) throw malformed(level, CLAUSE.noWillRetain[level], 'the will retain flag without a will');
    return null;
  }
  if (qos === null) throw malformed(level, CLAUSE.willQos[level], 'a will QoS of 3');
  const properties = level === LEVEL.v5 ? readMessageProperties(reader, 'will') : null;
  const address = reader.text();
  checkTopicName(level, address);
  return {
    address,
    payload: ownCopy(reader.bytes()),
    qos,
    isRetained,
    properties: properties?.forwarded.length ? ownCopy(properties.forwarded) : NO_PROPERTIES,
    expirySeconds: properties?.expirySeconds ?? null,
    delaySeconds: properties?.delaySeconds ?? 0,
  };
}
