/** The options of forwards: which messages go to which other system, and how. */
import {
  choice,
  count,
  flag,
  list,
  milliseconds,
  named,
  path,
  size,
  text,
  type ValuesOf,
  NO_LIMIT,
} from '../../../base/index.ts';

const DAY_MS = 86_400_000;
const optional = { isEmptyAllowed: true };

const forwardOption = {
  enabled: flag(
    true,
    'Run this forward. false: it is treated as if it were removed, but `lockstep forward try` can test it.',
  ),
  from: list(
    'a topic filter',
    'Topics whose messages are forwarded, for example `plant/#`. Or one queue, for example `$queue/ORDERS`: its messages leave it when the other system has accepted them.',
    {
      countMax: 100,
    },
  ),
  to: list(
    'an address',
    'Address of the other system: mqtt:// or mqtts://, amqp:// or amqps://, postgres://, http:// or https://. If there are several, the next one is tried when the current one fails.',
    { countMax: 8 },
  ),
  topic: text(
    '{{topic}}',
    'Topic at the other system. {{topic}} is the topic here, {{level.2}} its second level, {{rest.3}} everything from the third level on.',
  ),
  user: text('', 'User name for the other system. Empty: none.', optional),
  passwordFile: path(
    '',
    "File with the password, or with the key for `mqtt.login`, readable only by this server's user.",
    optional,
  ),
  passwordWithoutTls: flag(
    false,
    'Send a password, a token or the headers of `http.headersFile` to an mqtt://, amqp:// or http:// address on another machine, where others can read them. false: the forward keeps its messages and reports this. For PostgreSQL, write `sslmode=disable` in `to`.',
  ),
  certificateFile: path('', 'Certificate that this server presents (PEM). Empty: none.', optional),
  keyFile: path('', 'Private key of that certificate (PEM).', optional),
  caFile: path(
    '',
    "Certificates of the authorities that may sign the other system's certificate (PEM). Empty: those that this system trusts.",
    optional,
  ),
  retained: choice(
    'new',
    ['new', 'all', 'none'] as const,
    'Retained messages. new: they are forwarded as published. all: also those that exist when the forward is first used. none: they arrive without the retain flag.',
  ),
  expired: choice(
    'auto',
    ['auto', 'drop', 'send'] as const,
    'Messages that expire in the queue. drop: they are not sent, so that no old command arrives. send: they are sent, because old readings are still useful. auto: drop for MQTT and AMQP, otherwise send. Those of a `$queue/` are never sent.',
  ),
  inFlightMax: count(
    100,
    'Maximum number of messages that the other system has not confirmed yet. If the profile does not set it, AMQP has 1,000, HTTP and PostgreSQL get batches of up to 1,000, and MQTT 3.1.1 with QoS 2 has one message in flight. If it is set, MQTT 3.1.1 with QoS 2 has at most 20, because Mosquitto silently drops QoS 2 messages above its `max_inflight_messages`.',
    {
      min: 1,
      max: 10_000,
    },
  ),
  ackTimeout: milliseconds(
    30_000,
    'Time after which the connection counts as lost if the other system does not confirm a message.',
    { min: 1_000, max: 3_600_000 },
  ),
  catchUpRate: count(
    2_000,
    'Messages per second by which a backlog may shrink while clients publish. A higher rate delays their acknowledgements. 0: no limit.',
    { min: 0, max: 1_000_000 },
  ),
  rateMax: count(0, 'Maximum number of messages per second. 0: no limit.', { min: 0, max: 1_000_000 }),
  limits: {
    messagesMax: count(0, 'Maximum number of queued messages. 0: no limit.', { min: 0, max: 4_000_000_000 }),
    sizeMax: size(
      NO_LIMIT.bytes,
      'Maximum size of all queued messages. With the default, only its share of the disk limits the forward.',
      { min: 1024 ** 2, max: NO_LIMIT.bytes },
    ),
    ageMax: milliseconds(0, 'Time after which a queued message is dropped. 0: never.', {
      min: 0,
      max: 3650 * DAY_MS,
    }),
    full: choice(
      'refuse',
      ['refuse', 'dropOldest', 'dropNewest'] as const,
      'What happens at a limit. refuse: publishers to its topics wait or are refused. With the others, messages are dropped instead.',
    ),
  },
  mqtt: {
    version: choice(
      '5',
      ['5', '3.1.1'] as const,
      'MQTT version. If the other broker refuses 5, 3.1.1 is used.',
    ),
    qos: choice(
      '1',
      ['1', '2'] as const,
      'QoS of all forwarded messages. 1: after a failure, some arrive twice. 2: each arrives once.',
    ),
    clientId: text(
      '',
      'Client ID at the other broker, the same for both servers. Empty: made from the names of the pair and the forward.',
      optional,
    ),
    keepAlive: milliseconds(60_000, 'Longest time without a packet to the other broker.', {
      min: 1_000,
      max: 65_535_000,
    }),
    login: choice(
      'password',
      ['password', 'sas', 'jwt'] as const,
      'Password for the other broker. password: the content of `passwordFile`. sas, jwt: a token that is made from the key in `passwordFile` and renewed in time: sas for Azure IoT Hub, jwt for a JSON Web Token.',
    ),
    alpn: text('', 'Protocol name for TLS (ALPN), for example x-amzn-mqtt-ca. Empty: none.', optional),
    dialect: choice(
      'plain',
      ['plain', 'aws-iot', 'azure-iot-hub', 'azure-event-grid'] as const,
      'Cloud service whose limits the forward respects. plain: only the limits that the other broker announces.',
    ),
    status: text(
      '',
      'Topic at the other broker with the retained payload 1 while this forward is connected, otherwise 0. Empty: none.',
      optional,
    ),
  },
  back: {
    from: list('a topic filter', 'Topics of the other broker whose messages are published here.', {
      countMax: 100,
    }),
    topic: text('{{topic}}', 'Topic here for these messages, with the same fields as `topic`.'),
    qos: choice('1', ['1', '2'] as const, 'QoS with which they are requested.'),
  },
  amqp: {
    address: text(
      '',
      'Queue or other address at the other broker, for example `/queues/orders` at RabbitMQ. Empty: the name of the queue in `from`, or for topics, `topic`.',
      optional,
    ),
    virtualHost: text('', 'Virtual host of RabbitMQ. Empty: its default one.', optional),
  },
  fetch: {
    from: text('', 'Queue at the other AMQP broker whose messages are moved here. Empty: none.', optional),
    queue: text('', 'Queue here for these messages. Empty: the one with the name in `fetch.from`.', optional),
  },
  sql: {
    table: text('', 'Table that gets a row for each message, for example `readings`.', optional),
    columns: named(
      text(
        '',
        'Value of the column: time, id, topic, level.3, payload, text, json, json.a.b or property.name.',
      ),
      'Columns of the table, each with its value.',
      { countMax: 100 },
    ),
    marks: flag(
      true,
      'Keep the position in a small table of its own, `lockstep_marks`, so that each message is stored once. false: after a failure, some are stored twice.',
    ),
  },
  http: {
    body: choice(
      'batch',
      ['batch', 'single', 'kafka'] as const,
      'Content of a request. batch: a JSON list of messages. single: the payload of one message. kafka: records for a REST bridge of Kafka.',
    ),
    headersFile: path('', 'File with additional headers, one `Name: value` per line.', optional),
  },
} as const;

export const forwardsOption = named(
  forwardOption,
  'Forwards of messages to other MQTT or AMQP brokers, PostgreSQL or HTTP services. Messages wait on both servers while the other system is not available. docs/features/forwards.md has examples.',
  { relation: 'same', countMax: 32, hasOwnFiles: true },
);

/** `isInFlightMaxSet`: true if the profile names that key. It is no part of the profile's values. */
export type Forward = ValuesOf<typeof forwardOption> & Readonly<{ isInFlightMaxSet?: boolean }>;
export type Forwards = Readonly<Record<string, Forward>>;

export const enabledForwards = (forwards: Forwards): Forwards =>
  Object.fromEntries(Object.entries(forwards).filter(([, { enabled }]) => enabled));
