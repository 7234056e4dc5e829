/**
 * Log texts for errors of MQTT clients. Each error closes only that connection. The texts contain no topic,
 * payload or password.
 */
import { topicLimitErrors } from '../broker/index.ts';
import type { ProtocolLevel } from './packet.ts';
import { REASON, type Reason } from './reasons.ts';

export const mqttErrors = {
  ...topicLimitErrors,
  LS_MQTT_MALFORMED: (level: ProtocolLevel, clause: string, what: string) =>
    `sent a packet that is not valid ${versionOf(level)}: ${what} [${clause}]`,
  LS_MQTT_UNEXPECTED: (level: ProtocolLevel, clause: string, what: string) =>
    `violated ${versionOf(level)}: ${what} [${clause}]`,
  LS_MQTT_TLS: () =>
    'uses TLS, but this port does not. Connect the client to the port of listeners.mqtts, or turn off TLS in the client',
  LS_MQTT_PACKET_SIZE: (bytes: number, max: number) =>
    `announced a packet of ${bytes} bytes, but mqtt.packetSizeMax is ${max}. Send smaller messages, or raise the limit`,
  LS_MQTT_PROPERTIES: (max: number) =>
    `sent a message with more than ${max} user properties. Put their values into the payload`,
  LS_MQTT_SUBSCRIPTIONS: (max: number) =>
    `could not add another subscription, because it already has ${max} (mqtt.subscriptionsMax). Use wildcards, or raise the limit`,
  LS_MQTT_MEMORY: (limit: string) =>
    `could not add another subscription, because the memory for clients is used up: ${limit}. \`lockstep status\` names who holds it. Try again later, or give the server more memory for it`,
  LS_MQTT_STATE_FULL: (what: string, why: string) => `was refused ${what}, because ${why}`,
  LS_MQTT_NOT_OFFERED: (what: string, why: string) =>
    `sent ${what}, which this server does not support: ${why}`,
  LS_MQTT_RETAINED: (limit: string) =>
    `sent a message to retain, but ${limit}. The message was refused; with QoS 0, it was delivered but not retained`,
  LS_MQTT_VERSION: (version: string) =>
    `uses ${version}, which this server does not support. Use MQTT 5, 3.1.1 or 3.1`,
  LS_MQTT_CLIENT_ID: (assignsClientIds: boolean) =>
    assignsClientIds
      ? 'requested a durable session but sent no client ID. Set a client ID, or use a clean session'
      : 'sent no client ID, but mqtt.clientIdRequired is true. Set a client ID',
  LS_MQTT_AUTH_METHOD: () =>
    'uses an authentication method that this server does not support. Use a user name and password, or SCRAM-SHA-256',
  LS_MQTT_ANSWER_SIZE: (bytes: number, max: number) =>
    `accepts packets of up to ${max} bytes, but the response has ${bytes}. Raise the client's maximum packet size`,
  LS_MQTT_REFUSED: () =>
    'published a message, but a session, subscription, queue or forward that would get it is full. The client was disconnected without an acknowledgement, so that it keeps the message. `lockstep problems` shows what is full, and what helps',
  LS_MQTT_DENIED: () =>
    'published a message that the rules deny. The client was disconnected without an acknowledgement, so that it keeps the message. Allow the topic with `lockstep rule add`, or correct the client',
  LS_MQTT_NO_QUEUE: () =>
    'published to $queue/ with a name that no queue has and no client has subscribed to. The message was refused. Compare the name with `lockstep queue list`',
  LS_MQTT_QUEUE_SIZE: () =>
    'published a message that is larger than the sizeMax of a queue that would get it. The message was refused. Send smaller messages, or raise the limit',
  LS_MQTT_TEMPORARY: () =>
    'published to a temporary queue whose user has reached autoQueues.temporaryPerUserSizeMax. Check why that user does not read its replies',
  LS_MQTT_SELECTORS: () =>
    'published a message whose properties are too long for the selectors of its subscribers. Shorten the properties that they search with LIKE',
} as const;

export type MqttErrorCode = keyof typeof mqttErrors;

const versionOf = (level: ProtocolLevel): string => (level === 5 ? 'MQTT 5' : 'MQTT 3.1.1');

/** A client broke the protocol; its connection is closed. Source: MQTT 3.1.1 MQTT-4.8.0-1; MQTT 5.0 §4.13. */
export class MqttViolation extends Error {
  override name = 'MqttViolation';
  readonly code: MqttErrorCode;
  /** The reason code that an MQTT 5 client gets in the CONNACK or DISCONNECT. */
  readonly reason: Reason;
  /**
   * The version whose rules the client broke. A refused CONNECT is answered in that version's format. Null: not
   * specific to a version.
   */
  readonly level: ProtocolLevel | null;

  constructor(code: MqttErrorCode, reason: Reason, text: string, level: ProtocolLevel | null = null) {
    super(text);
    this.code = code;
    this.reason = reason;
    this.level = level;
  }
}

/** The packet does not have the format that the specification requires. `clause`: in the client's version. */
export const malformed = (level: ProtocolLevel, clause: string, what: string): MqttViolation =>
  new MqttViolation(
    'LS_MQTT_MALFORMED',
    REASON.malformedPacket,
    mqttErrors.LS_MQTT_MALFORMED(level, clause, what),
    level,
  );

/** The packet is readable, but the client may not send it, at least not at this point. */
export const unexpected = (
  level: ProtocolLevel,
  clause: string,
  what: string,
  reason: Reason = REASON.protocolError,
): MqttViolation =>
  new MqttViolation('LS_MQTT_UNEXPECTED', reason, mqttErrors.LS_MQTT_UNEXPECTED(level, clause, what), level);
