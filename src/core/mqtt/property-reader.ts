/**
 * Reads and checks the properties of MQTT 5. Each must be allowed in its packet, have a valid value, and
 * occur only once unless it may be repeated. Source: MQTT 5.0 §2.2.2.
 */
import { LIMITS } from '../../base/index.ts';
import { NO_PROPERTIES } from '../broker/index.ts';
import type { Clause } from './clauses.ts';
import { malformed, mqttErrors, MqttViolation, unexpected } from './errors.ts';
import type { Authentication } from './packet.ts';
import {
  ALLOWED_PROPERTIES,
  FORMS,
  PROPERTY,
  type AllowedProperties,
  type PropertyForm,
} from './property-table.ts';
import type { PacketReader } from './reader.ts';
import { REASON } from './reasons.ts';
import { checkTopicName } from './topics.ts';

/** The properties of one packet. User properties and reason strings are checked but not kept. */
export class PropertySet {
  readonly #numbers = new Map<number, number>();
  readonly #texts = new Map<number, string>();
  readonly #bytes = new Map<number, Buffer>();

  number(id: number): number | null {
    return this.#numbers.get(id) ?? null;
  }

  /** Null if no method was sent. There is no data then either. */
  get authentication(): Authentication | null {
    const method = this.#texts.get(PROPERTY.authenticationMethod);
    if (method === undefined) return null;
    return { method, data: this.#bytes.get(PROPERTY.authenticationData) ?? null };
  }

  has(id: number): boolean {
    return this.#numbers.has(id) || this.#texts.has(id) || this.#bytes.has(id);
  }

  /** Reads the value of the next property. */
  take(id: number, form: PropertyForm, reader: PacketReader, section: string): void {
    switch (form) {
      case 'flag':
        return this.#take(id, atMostOne(reader.u8(), reader, section));
      case 'u16':
        return this.#take(id, reader.u16());
      case 'u32':
        return this.#take(id, reader.u32());
      case 'someU16':
        return this.#take(id, notZero(reader.u16(), reader, section));
      case 'someU32':
        return this.#take(id, notZero(reader.u32(), reader, section));
      case 'someVarint':
        return this.#take(id, notZero(reader.varint(), reader, section));
      case 'text':
        this.#texts.set(id, reader.text());
        return;
      case 'bytes':
        this.#bytes.set(id, reader.bytes());
        return;
      case 'pair':
        reader.skipText();
        return reader.skipText();
    }
  }

  #take(id: number, value: number): void {
    this.#numbers.set(id, value);
  }
}

/** Reads the properties of a packet that contains no message. */
export function readProperties(reader: PacketReader, allowed: AllowedProperties): PropertySet {
  const set = new PropertySet();
  reader.openProperties();
  while (reader.left > 0) {
    const id = reader.u8();
    const form = FORMS[id];
    const section = allowed[id];
    if (form === undefined || section === undefined) throw misplaced(id, reader);
    if (form !== 'pair' && set.has(id)) throw repeated(id, reader, section);
    set.take(id, form, reader, section);
  }
  reader.closeProperties();
  return set;
}

/** The properties of a message. */
export type MessageProperties = {
  /**
   * The properties that are passed on unchanged: a view if they are contiguous, otherwise a copy.
   * `NO_PROPERTIES` if there are none.
   */
  forwarded: Uint8Array;
  expirySeconds: number | null;
  isText: boolean;
  /** 0: none. */
  alias: number;
  delaySeconds: number;
};

/** A wildcard in the response topic violates a clause of its own. */
const RESPONSE_TOPIC: Clause = { 4: 'MQTT-3.3.2-14', 5: 'MQTT-3.3.2-14' };

/** Reads the properties of a PUBLISH or of a will. */
export function readMessageProperties(reader: PacketReader, carrier: 'publish' | 'will'): MessageProperties {
  const found: MessageProperties = {
    forwarded: NO_PROPERTIES,
    expirySeconds: null,
    isText: false,
    alias: 0,
    delaySeconds: 0,
  };
  reader.openProperties();
  if (reader.left > 0) readEach(reader, ALLOWED_PROPERTIES[carrier], found);
  reader.closeProperties();
  return found;
}

function readEach(reader: PacketReader, allowed: AllowedProperties, found: MessageProperties): void {
  /** Identifiers read so far, one bit each. */
  let seen = 0;
  let userProperties = 0;
  /** Start of the current run of properties that are passed on. */
  let from = reader.at;
  const runs: Buffer[] = [];
  while (reader.left > 0) {
    const start = reader.at;
    const id = reader.u8();
    const section = allowed[id];
    if (section === undefined)
      throw id === PROPERTY.subscriptionId && allowed === ALLOWED_PROPERTIES.publish
        ? unexpected(reader.level, 'MQTT-3.3.4-6', 'a subscription identifier in a PUBLISH from a client')
        : misplaced(id, reader);
    if (id !== PROPERTY.userProperty) {
      // The identifiers of a message are 1, 2, 3, 8, 9 and 24. The alias, 35, would share the bit of 3, so it
      // gets another.
      const bit = id === PROPERTY.alias ? 1 << 4 : 1 << id;
      if ((seen & bit) !== 0) throw repeated(id, reader, section);
      seen |= bit;
    } else if ((userProperties += 1) > LIMITS.userPropertiesPerMessage) throw tooMany(reader);
    if (readOne(id, reader, section, found)) continue;
    if (start > from) runs.push(reader.between(from, start));
    from = reader.at;
  }
  if (reader.at > from) runs.push(reader.since(from));
  const [only] = runs;
  if (only !== undefined) found.forwarded = runs.length === 1 ? only : Buffer.concat(runs);
}

/** Returns true if the property is passed on. */
function readOne(id: number, reader: PacketReader, section: string, found: MessageProperties): boolean {
  switch (id) {
    case PROPERTY.messageExpiry:
      found.expirySeconds = reader.u32();
      return false;
    case PROPERTY.willDelay:
      found.delaySeconds = reader.u32();
      return false;
    case PROPERTY.alias:
      found.alias = reader.u16();
      if (found.alias === 0)
        throw unexpected(reader.level, 'MQTT-3.3.2-8', 'topic alias 0', REASON.topicAliasInvalid);
      return false;
    case PROPERTY.payloadFormat:
      found.isText = atMostOne(reader.u8(), reader, section) === 1;
      return true;
    case PROPERTY.responseTopic:
      checkTopicName(reader.level, reader.text(), RESPONSE_TOPIC);
      return true;
    case PROPERTY.correlationData:
      reader.bytes();
      return true;
    case PROPERTY.contentType:
      reader.skipText();
      return true;
    default:
      // User properties.
      reader.skipText();
      reader.skipText();
      return true;
  }
}

/**
 * Returns true if a message's properties mark its payload as UTF-8. `properties`: in the form of `Content`.
 */
export function isMarkedUtf8(properties: Uint8Array): boolean {
  const size = (at: number): number => 2 + ((properties[at] ?? 0) << 8) + (properties[at + 1] ?? 0);
  for (let at = 0; at < properties.length;) {
    const id = properties[at];
    if (id === PROPERTY.payloadFormat) return properties[at + 1] === 1;
    const next = at + 1 + size(at + 1);
    at = id === PROPERTY.userProperty ? next + size(next) : next;
  }
  return false;
}

function notZero(value: number, { level }: PacketReader, section: string): number {
  if (value === 0) throw unexpected(level, section, 'a property with the value 0, which is not allowed');
  return value;
}

function atMostOne(value: number, { level }: PacketReader, section: string): number {
  if (value > 1) throw unexpected(level, section, `a property with the value ${value} that must be 0 or 1`);
  return value;
}

const hex = (id: number): string => `0x${id.toString(16).padStart(2, '0')}`;

const misplaced = (id: number, { level }: PacketReader) =>
  malformed(level, '2.2.2.2', `property ${hex(id)} in a packet that does not allow it`);

const tooMany = ({ level }: PacketReader) =>
  new MqttViolation(
    'LS_MQTT_PROPERTIES',
    REASON.packetTooLarge,
    mqttErrors.LS_MQTT_PROPERTIES(LIMITS.userPropertiesPerMessage),
    level,
  );

const repeated = (id: number, { level }: PacketReader, section: string) =>
  unexpected(level, section, `property ${hex(id)} twice`);
