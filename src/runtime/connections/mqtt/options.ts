/** Profile section `mqtt`: the limits for each client. Some of them apply to all protocols. */
import {
  choice,
  count,
  flag,
  milliseconds,
  NO_LIMIT,
  seconds,
  size,
  type Options,
} from '../../../base/index.ts';
import type { QueueBounds } from '../../../core/broker/index.ts';
import type { SessionLimits } from '../../../core/mqtt/index.ts';
import { connectionOptions } from '../options.ts';

const MIB = 1024 * 1024;
/** The encoding of MQTT 5. */
const NEVER_EXPIRES = 0xffff_ffff;

const {
  connectionsMax,
  connectionRateMax,
  connectionRushTime,
  localQueuesSizeMax,
  stallTimeout,
  connectTimeout,
  backlogSizeMax,
  pendingSizeMax,
} = connectionOptions;

export const mqttOptions = {
  connectionsMax,
  connectionRateMax,
  connectionRushTime,
  packetSizeMax: size(
    MIB,
    'Maximum size of a packet from a client, including topic and payload. A client that announces a larger packet is disconnected before the server allocates memory for it.',
    // A journal entry contains whole packets and must fit into a frame of the backchannel, which has at most
    // 64 MiB.
    { min: 64, max: 32 * MIB, relation: 'same' },
  ),
  topicSizeMax: size(
    4096,
    'Maximum length of a topic name, a topic filter or the name of a shared subscription, in bytes of UTF-8. Longer ones are refused in subscriptions and in MQTT 5 messages with QoS 1 or 2. In all other cases, the client is disconnected.',
    { min: 64, max: 65_535, relation: 'same' },
  ),
  topicLevelsMax: count(
    128,
    'Maximum number of levels in a topic name or filter: the number of slashes plus one. Above it, the same happens as when mqtt.topicSizeMax is exceeded.',
    { min: 1, max: 65_536, relation: 'same' },
  ),
  subscriptionsMax: count(
    5_000,
    'Maximum number of subscriptions per client. SUBACK reports an error for further ones. Whenever a subscription of a durable session changes, all subscriptions of that session are stored again.',
    { min: 1, max: 1_000_000, relation: 'same' },
  ),
  retainedMessagesMax: count(
    1_000_000,
    'Maximum number of retained messages. At the limit, a message for a new topic is refused: its publisher gets a quota error (MQTT 5) or is disconnected (MQTT 3.1.1), so that it keeps the message. With QoS 0, the message is delivered but not retained. Messages that are being stored at that moment may exceed the limit.',
    { min: 0, max: 100_000_000, relation: 'same' },
  ),
  retainedSizeMax: size(
    1024 * MIB,
    'Maximum total size of retained messages, including topics, payloads and properties. At the limit, messages are refused as with retainedMessagesMax.',
    { min: 0, max: 1024 * 1024 * MIB, relation: 'same' },
  ),
  retainedPerClientMax: count(
    100_000,
    'Maximum number of retained messages from one client ID. At the limit, messages are refused as with retainedMessagesMax.',
    { min: 0, max: 100_000_000, relation: 'same' },
  ),
  retainAvailable: flag(
    true,
    'Support for new retained messages. With false, MQTT 5 clients are informed of this, and a client that sends a retained message is disconnected. Existing retained messages are kept.',
    { relation: 'same' },
  ),
  qosMax: count(
    2,
    'Maximum QoS for publishing. MQTT 5 clients are informed of it. A client that uses a higher QoS is disconnected.',
    { min: 0, max: 2, relation: 'same' },
  ),
  clientIdRequired: flag(
    false,
    'Requirement for clients to send a client ID. With true, a client without one is refused. With false, the server assigns one.',
    { relation: 'same' },
  ),
  queueMessagesMax: count(
    NO_LIMIT.messages,
    'Maximum number of queued messages per session or subscription. With the default, only its share of the disk limits a durable one. A subscriber without a durable session is disconnected at the limit.',
    { min: 1, max: NO_LIMIT.messages, relation: 'same' },
  ),
  queueSizeMax: size(NO_LIMIT.bytes, 'The same for the size of these messages: payloads and properties.', {
    min: MIB,
    max: NO_LIMIT.bytes,
    relation: 'same',
  }),
  localQueuesSizeMax,
  queueWhenFull: choice(
    'refuse',
    ['refuse', 'dropOldest'],
    'Handling of a new message when the queue of a durable MQTT session or shared subscription is full. refuse: the message is delivered to no one, and its publisher gets a quota error (MQTT 5) or is disconnected (MQTT 3.1.1), so that it keeps the message. dropOldest: the oldest messages in the queue are dropped, except those that may be in flight with QoS 2.',
    { relation: 'same' },
  ),
  whenDenied: choice(
    'disconnect',
    ['disconnect', 'drop'],
    "Handling of a message with QoS 1 or 2 that the rules deny, if its client has MQTT 3.1 or 3.1.1, which can't report that. disconnect: the client is disconnected without an acknowledgement, so that it keeps the message. drop: the message is acknowledged and dropped, as in Mosquitto.",
    { relation: 'same' },
  ),
  untypedPayload: choice(
    'bytes',
    ['bytes', 'text'],
    "What JMS programs get for a message of MQTT 3.1 or 3.1.1, which can't say what its payload is. bytes: a BytesMessage, as in ActiveMQ. text: a TextMessage, if it is UTF-8. MQTT 5 subscribers then see it marked as UTF-8.",
    { relation: 'same' },
  ),
  inFlightMax: count(100, 'Maximum number of unacknowledged QoS 1 and 2 messages to one client.', {
    min: 1,
    max: 65_535,
  }),
  receiveMax: count(
    65_535,
    'Maximum number of unacknowledged QoS 1 and 2 messages from one MQTT 5 client. The client is informed of this limit and is disconnected if it exceeds it.',
    { min: 1, max: 65_535 },
  ),
  topicAliasMax: count(
    32,
    'Maximum number of topic aliases per connection in each direction (MQTT 5). Each alias uses as much memory as its topic.',
    { min: 0, max: 65_535 },
  ),
  sessionExpiryMax: seconds(
    NEVER_EXPIRES,
    'Maximum time for which an MQTT session is kept after its client has disconnected, even if the client requests more. MQTT 5 clients are informed of it. The highest value, which is the default, means no limit. That is what durable sessions of MQTT 3.1.1 request.',
    { min: 0, max: NEVER_EXPIRES, relation: 'same' },
  ),
  messageExpiryMax: seconds(
    0,
    'Maximum lifetime of a message, retained or not, even if its publisher requests more. 0: the publisher decides; MQTT 3.1.1 messages never expire.',
    { min: 0, max: NEVER_EXPIRES, relation: 'same' },
  ),
  keepAliveMax: seconds(
    0,
    'Maximum keep-alive. An MQTT 5 client that requests a longer one, or none, is told to use this value. A client that sends nothing for one and a half times its keep-alive is disconnected. 0: the client decides.',
    { min: 0, max: 65_535 },
  ),
  stallTimeout,
  connectTimeout,
  backlogSizeMax,
  sysInterval: milliseconds(
    10_000,
    'Interval between updates of the $SYS/ topics. Only values that have changed are sent. 0: no $SYS/ topics.',
    { min: 0, max: 3_600_000 },
  ),
  pendingSizeMax,
} as const;

export type MqttOptions = Options<typeof mqttOptions>;

/** Returns the limits that no client is told, so that they can change during a connection. */
export const unannouncedLimitsOf = (
  options: MqttOptions,
): Pick<
  SessionLimits,
  'messageExpirySecondsMax' | 'topic' | 'subscriptionsMax' | 'whenDenied' | 'untypedPayload'
> => ({
  messageExpirySecondsMax: options.messageExpiryMax,
  topic: { bytesMax: options.topicSizeMax, levelsMax: options.topicLevelsMax },
  subscriptionsMax: options.subscriptionsMax,
  whenDenied: options.whenDenied,
  untypedPayload: options.untypedPayload,
});

/** Returns the limits for clients, some of which they are told. */
export const sessionLimitsOf = (options: MqttOptions): SessionLimits => ({
  ...unannouncedLimitsOf(options),
  packetSizeMax: options.packetSizeMax,
  receiveMax: options.receiveMax,
  aliasMax: options.topicAliasMax,
  sessionExpirySecondsMax: options.sessionExpiryMax,
  keepAliveSecondsMax: options.keepAliveMax,
  capabilities: {
    qosMax: options.qosMax === 0 ? 0 : options.qosMax === 1 ? 1 : 2,
    isRetainAvailable: options.retainAvailable,
    assignsClientIds: !options.clientIdRequired,
  },
});

/** Returns the limits for the queue of a client. */
export const boundsOf = ({ queueMessagesMax, queueSizeMax, queueWhenFull }: MqttOptions): QueueBounds => ({
  messages: queueMessagesMax,
  bytes: queueSizeMax,
  whenFull: queueWhenFull,
});

/** The same limits, but they follow changes of the options. */
export const liveBoundsOf = (options: MqttOptions): QueueBounds => ({
  get messages() {
    return options.queueMessagesMax;
  },
  get bytes() {
    return options.queueSizeMax;
  },
  get whenFull() {
    return options.queueWhenFull;
  },
});
