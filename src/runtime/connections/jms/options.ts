/** Profile section `amqp`: addresses, logins and limits for AMQP clients. The limits apply to the whole JMS layer. */
import { TOPIC_STYLES, choice, count, list, milliseconds, size, type Options } from '../../../base/index.ts';

const MIB = 1024 * 1024;

export const amqpOptions = {
  virtualHosts: list(
    'names',
    'Virtual hosts for AMQP 0-9-1 clients, besides /. The queues and exchanges of billing have names that start with billing/.',
    { countMax: 1_000, relation: 'same' },
  ),
  plainAddress: choice(
    'queue',
    ['queue', 'topic'] as const,
    'Meaning of an address without queue:// or topic://, if the client does not say which it wants. JMS programs always do.',
    { relation: 'same' },
  ),
  topicNames: choice(
    'mqtt',
    TOPIC_STYLES,
    'Style of the topic names of AMQP clients. mqtt: plant/+/temp and plant/#, as in IBM MQ. activemq: plant.*.temp and plant.>. fiorano: plant.#.temp and plant.*. With the last two, the topic plant.7.temp is plant/7/temp for MQTT clients and in rules.',
    { relation: 'same' },
  ),
  saslMechanisms: choice(
    'all',
    ['all', 'PLAIN', 'SCRAM-SHA-256'] as const,
    'Mechanisms for logins with a password. With all, Qpid JMS chooses SCRAM-SHA-256, which takes only ASCII and costs the client up to half a second for each connection. It is offered only while every user can use it, so not with passwords from Mosquitto. Clients with Cyrus SASL need PLAIN for typed passwords.',
    { relation: 'same' },
  ),
  plainWithoutTls: choice(
    'allow',
    ['allow', 'deny'] as const,
    'The mechanism PLAIN on listeners without TLS. It sends the password unencrypted.',
    { relation: 'same' },
  ),
  idleTimeout: milliseconds(
    10_000,
    'Idle time-out that clients are told. A client that sends nothing for twice as long is disconnected, unless amqp.workTimeout applies.',
    { min: 500, max: 3_600_000 },
  ),
  workTimeout: milliseconds(
    0,
    'Time for which a client may be silent while it works on a message. JMS and NMS clients need none. 0: 90 s, or none if amqp.idleTimeout is below its default.',
    { min: 0, max: 86_400_000 },
  ),
  credit: count(500, 'Maximum number of messages that one producer can send before they are stored.', {
    min: 1,
    max: 10_000,
    relation: 'same',
  }),
  frameSizeMax: size(MIB, 'Maximum size of a frame. Clients split larger messages.', {
    min: 512,
    max: 16 * MIB,
  }),
  // A journal entry contains whole messages and transactions, and must fit into a frame of the backchannel.
  messageSizeMax: size(16 * MIB, 'Maximum size of a message, with all its headers and properties.', {
    min: 1024,
    max: 32 * MIB,
    relation: 'same',
  }),
  sessionsMax: count(
    1_024,
    'Maximum number of sessions with links on one connection, and of the channels of AMQP 0-9-1.',
    {
      min: 1,
      max: 65_536,
    },
  ),
  linksMax: count(16_384, 'Maximum number of links, which are producers and consumers, in one session.', {
    min: 1,
    max: 65_536,
  }),
  transactionMessagesMax: count(10_000, 'Maximum number of sends and acknowledgements in one transaction.', {
    min: 1,
    max: 100_000,
    relation: 'same',
  }),
  transactionSizeMax: size(
    32 * MIB,
    'Maximum size of the messages in the open transactions of one connection. For OpenWire, that of one transaction: its connections may each have half of amqp.unfinishedSizeMax.',
    { min: 1024, max: 32 * MIB, relation: 'same' },
  ),
  transactionTimeout: milliseconds(
    300_000,
    'Time after its last send or acknowledgement at which an open transaction is rolled back. An empty one stays open. Also the longest wait for space of a commit, and of messages whose client is not read or has left.',
    { min: 1_000, max: 86_400_000, relation: 'same' },
  ),
  xaRecoveryUsers: list(
    'user names',
    'Users who may recover, commit and roll back the XA branches of all users. Others have only their own.',
    { countMax: 100, relation: 'same' },
  ),
  unfinishedSizeMax: size(
    256 * MIB,
    'Memory for the open transactions and the partly received and waiting messages of all connections together, including those of MQTT. Unless you set it, it is an eighth of the memory.',
    { min: MIB, max: 1024 * 1024 * MIB },
  ),
} as const;

export type AmqpOptions = Options<typeof amqpOptions>;

/** An operator who has shortened the idle time-out wants dead clients to be found quickly. */
export const workTimeoutOf = ({ workTimeout, idleTimeout }: AmqpOptions): number =>
  workTimeout > 0 || idleTimeout < amqpOptions.idleTimeout.default ? workTimeout : 90_000;
