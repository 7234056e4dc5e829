/** What `MqttSession` knows of its client after the CONNECT. */
import type { Session } from '../../broker/index.ts';
import { mqttFaults } from '../faults.ts';
import type { PacketWriter } from '../packet-writer.ts';
import type { Connect } from '../packet.ts';
import type { Answer } from './effect.ts';

export type Client = Readonly<{
  /** As received, except for an assigned client ID. */
  connect: Connect;
  /** True if this server assigned the client ID. */
  isNamedHere: boolean;
  writer: PacketWriter;
  /** See `SessionParts`. */
  topicPrefix: string;
}>;

/** What `MqttSession` uses of the client's session in the broker. */
export type ClientSession = Pick<Session, 'isDurable' | 'handshakes' | 'subscriptions'>;

/**
 * Returns null if the packet is longer than the client accepts, because it must not be sent then. Source:
 * MQTT5-3.1.2-24.
 */
export function fitting({ connect }: Client, bytes: Buffer | null): Buffer | null {
  const { packetSizeMax } = connect;
  return bytes === null || packetSizeMax === null || bytes.length <= packetSizeMax ? bytes : null;
}

/**
 * Sends an answer. If it is too long for the client, closes the connection, because the client can't continue
 * without the answer. Source: MQTT5-3.1.2-24.
 */
export function answerTo(client: Client, bytes: Buffer): Answer {
  const { packetSizeMax } = client.connect;
  if (packetSizeMax === null || fitting(client, bytes) !== null) return { type: 'reply', bytes };
  const text = mqttFaults.LS_MQTT_ANSWER_SIZE(bytes.length, packetSizeMax);
  return { type: 'close', lastWord: null, code: 'LS_MQTT_ANSWER_SIZE', text };
}
