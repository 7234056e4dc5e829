/**
 * Checks rules that involve several packets of a connection. CONNACK is sent first and only once, nothing
 * follows a DISCONNECT, and the server respects the limits in the client's CONNECT. Also replaces topic
 * aliases with their topics. Source: MQTT 3.1.1 §3.2; MQTT 5.0 §3.1.2.11, §3.2, §3.3.2.3.4, §3.14.4.
 */
import type { Properties, PropertyName } from './fields.ts';
import { valueIn, type ReceivedPacket } from './packet-checker.ts';
import type { ConnectFields } from './packets.ts';
import { requireRule } from './reader.ts';

/**
 * Packets that may have reason strings and user properties even if the client does not want problem
 * information.
 */
const EXPLAINED: readonly string[] = ['publish', 'connack', 'disconnect'];

export class ConnectionRules {
  readonly #said: Properties;
  readonly #topics = new Map<number, string>();
  #isConnected = false;
  #isStopped = false;

  /** `fields`: the fields of the client's CONNECT. */
  constructor(fields: ConnectFields) {
    this.#said = Buffer.isBuffer(fields.properties) ? [] : (fields.properties ?? []);
  }

  /** Returns the packet, with its topic instead of an alias. */
  check(packet: ReceivedPacket): ReceivedPacket {
    const { type, size } = packet;
    requireRule(!this.#isStopped, 'MQTT5-3.14.4-1', `${type} behind DISCONNECT`);
    this.#checkOrder(packet);
    const sizeMax = this.#number('maximumPacketSize') ?? Infinity;
    requireRule(
      size <= sizeMax,
      'MQTT5-3.1.2-24',
      `${type} of ${size} bytes to a client that takes ${sizeMax}`,
    );
    if (this.#number('requestProblem') === 0 && !EXPLAINED.includes(type))
      requireRule(packet.properties.every(isNoExplanation), 'MQTT5-3.1.2-29', `explanations in ${type}`);
    if (type === 'connack' && this.#number('requestResponse') !== 1)
      requireRule(
        valueIn(packet, 'responseInformation') === null,
        'MQTT5-3.1.2-28',
        'response information unasked',
      );
    return type === 'publish' ? this.#named(packet) : packet;
  }

  #checkOrder({ type, codes }: ReceivedPacket): void {
    const isFirst = !this.#isConnected;
    if (type === 'connack') {
      requireRule(isFirst, 'MQTT5-3.2.0-2', 'a second CONNACK');
      this.#isConnected = true;
    } else if (isFirst) {
      requireRule(type !== 'disconnect', 'MQTT5-3.14.0-1', 'DISCONNECT before CONNACK');
      requireRule(type === 'auth', 'MQTT-3.2.0-1, MQTT5-3.2.0-1', `${type} before CONNACK`);
    }
    this.#isStopped = type === 'disconnect' || (type === 'connack' && (codes[0] ?? 0) > 0);
  }

  #named(packet: ReceivedPacket): ReceivedPacket {
    const alias = valueIn(packet, 'topicAlias');
    if (typeof alias !== 'number') return packet;
    const aliasMax = this.#number('topicAliasMaximum') ?? 0;
    requireRule(
      alias <= aliasMax,
      'MQTT5-3.1.2-26, MQTT5-3.1.2-27',
      `alias ${alias} to a client that takes ${aliasMax}`,
    );
    if (packet.topic !== '') this.#topics.set(alias, packet.topic);
    const topic = this.#topics.get(alias);
    requireRule(topic !== undefined, 'MQTT 5.0 §3.3.2.3.4', `alias ${alias}, which stands for nothing`);
    return { ...packet, topic: topic ?? '' };
  }

  #number(name: PropertyName): number | null {
    const value = this.#said.find(([said]) => said === name)?.[1];
    return typeof value === 'number' ? value : null;
  }
}

const isNoExplanation = ([name]: Properties[number]): boolean =>
  name !== 'reasonString' && name !== 'userProperty';
