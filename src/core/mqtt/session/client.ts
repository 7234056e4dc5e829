/** What `MqttSession` knows of its client after the CONNECT. */
import type { Session } from '../../broker/index.ts';
import { mqttErrors } from '../errors.ts';
import type { PacketWriter } from '../packet-writer.ts';
import type { Connect } from '../packet.ts';
import type { ClientReply } from './effect.ts';

export type SessionClient = Readonly<{
  /** As received, except for an assigned client ID. */
  connect: Connect;
  /** True if this server assigned the client ID. */
  isIdAssigned: boolean;
  writer: PacketWriter;
  /** See `MqttSessionDeps`. */
  topicPrefix: string;
}>;

/** What `MqttSession` uses of the client's session in the broker. */
export type ClientSession = Pick<Session, 'isDurable' | 'qos2' | 'subscriptions'>;

/**
 * Returns null if the packet is longer than the client accepts, because it must not be sent then. Source:
 * MQTT5-3.1.2-24.
 */
export function ifWithinSize({ connect }: SessionClient, bytes: Buffer | null): Buffer | null {
  const { packetSizeMax } = connect;
  return bytes === null || packetSizeMax === null || bytes.length <= packetSizeMax ? bytes : null;
}

/**
 * Sends an answer. If it is too long for the client, closes the connection, because the client can't continue
 * without the answer. Source: MQTT5-3.1.2-24.
 */
export function replyTo(client: SessionClient, bytes: Buffer): ClientReply {
  const { packetSizeMax } = client.connect;
  if (packetSizeMax === null || ifWithinSize(client, bytes) !== null) return { type: 'reply', bytes };
  const text = mqttErrors.LS_MQTT_ANSWER_SIZE(bytes.length, packetSizeMax);
  return { type: 'close', finalBytes: null, code: 'LS_MQTT_ANSWER_SIZE', text };
}
