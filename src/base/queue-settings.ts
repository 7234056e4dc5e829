/**
 * The settings of a queue. The profile's keys, the API's schemas, the flags of `queue create` and `set`, and the web
 * console's form all derive from this table. Each reaches the broker in the queue's policy: see core/broker/queues/queue-policy.ts.
 */
import { OWN_DEAD_LETTER_QUEUE } from './dead-letter-queue.ts';
import { countText, profileSizeText, profileTimeText } from './format.ts';
import { NO_LIMIT } from './limits.ts';
import { choice, count, flag, milliseconds, size, text, type AnyOption, type ValuesOf } from './option.ts';

const GIB = 1024 ** 3;

/** `label`: for forms and help. `words`: for its choices. */
const setting = <O extends AnyOption>(
  label: string,
  option: O,
  words: Readonly<Record<string, string>> = {},
) => ({ ...option, label, words, isInherited: true as const });

const delay = (value: number, meaning: string, min: number) => ({
  ...milliseconds(value, meaning, { min, max: 7 * 86_400_000 }),
  needsUnit: true,
});

/** The value of `deadLetterRoutingKey` with which a dead letter keeps its key. */
export const OWN_ROUTING_KEY = '*';

export const QUEUE_SETTINGS = {
  messagesMax: setting(
    'Maximum messages',
    count(1_000_000, 'Maximum number of messages in the queue.', { min: 1, max: NO_LIMIT.messages }),
  ),
  sizeMax: setting(
    'Maximum size',
    size(GIB, 'Maximum size of the messages in the queue: payloads and properties.', {
      min: 1024,
      max: NO_LIMIT.bytes,
    }),
  ),
  whenFull: setting(
    'When it is full',
    choice(
      'refuse',
      ['refuse', 'dropOldest'] as const,
      'What happens to new messages when the queue is full. refuse: they are refused, and no subscriber gets them either. MQTT 5 clients are told; others are disconnected and keep the message. dropOldest: the oldest messages are dropped.',
    ),
    { refuse: 'refuse new messages', dropOldest: 'drop the oldest messages' },
  ),
  readyMax: setting(
    'Maximum ready messages (0: no limit)',
    count(
      0,
      'If more messages than this wait for a consumer, the oldest are dropped, or go to the deadLetterExchange. 0: no limit.',
      { min: 0, max: NO_LIMIT.messages },
    ),
  ),
  readySizeMax: setting(
    'Maximum size of ready messages (0: no limit)',
    size(0, 'The same as readyMax, for the size of these messages.', { min: 0, max: NO_LIMIT.bytes }),
  ),
  messageTtl: setting('Longest time in the queue (0: none)', {
    ...milliseconds(
      0,
      'Each message expires this long after it has arrived in this queue, unless it expires earlier. 0: none.',
      { min: 0, max: 3650 * 86_400_000 },
    ),
    needsUnit: true,
  }),
  timeToLive: setting('Default time to live (0: none)', {
    ...milliseconds(
      0,
      'A new message without an expiry expires after this time. Dead letters and moved messages get none. 0: none.',
      { min: 0, max: 3650 * 86_400_000 },
    ),
    needsUnit: true,
  }),
  whenExpired: setting(
    'When a message expires',
    choice(
      'drop',
      ['drop', 'deadLetter'] as const,
      'What happens to a message that expires in the queue. drop: it is dropped and counted. deadLetter: it becomes a dead letter.',
    ),
    { drop: 'drop it', deadLetter: 'make it a dead letter' },
  ),
  failuresMax: setting(
    'Failures until dead letter (0: never)',
    count(
      20,
      'Number of its own failures after which a message becomes a dead letter. docs/reference/queues.md says what counts as one. 0: never.',
      { min: 0, max: 65_535 },
    ),
  ),
  rejectedRetries: setting(
    'Retries of a rejected message',
    count(
      0,
      'A message that a client rejects or gives up on is delivered again, with backoff, unless it has already failed this often. 0: it becomes a dead letter at once.',
      { min: 0, max: 65_535 },
    ),
  ),
  deadLetterQueue: setting(
    'Queue for its dead letters',
    text(
      OWN_DEAD_LETTER_QUEUE,
      "Queue that gets the dead letters, such as ActiveMQ.DLQ for all. A * stands for the queue's own name.",
    ),
  ),
  deadLetterExchange: setting(
    'Exchange for its dead letters',
    text(
      '',
      'Exchange that gets the dead letters and the expired messages. amq.default is the default exchange. What it routes to no queue goes to the deadLetterQueue.',
      { isEmptyAllowed: true },
    ),
  ),
  deadLetterRoutingKey: setting(
    'Routing key for its dead letters',
    text(
      OWN_ROUTING_KEY,
      "With deadLetterExchange: the routing key of dead letters. * keeps the message's own.",
      {
        isEmptyAllowed: true,
      },
    ),
  ),
  redeliveryDelay: setting(
    'First redelivery delay (0: no backoff)',
    delay(
      1_000,
      'Time that a failed message first waits, once its immediate retries are used up. 0: no backoff, so every retry is immediate.',
      0,
    ),
  ),
  redeliveryImmediate: setting(
    'Retries before the first delay',
    count(1, 'With redeliveryDelay: number of retries that do not wait. A rejected message always waits.', {
      min: 0,
      max: 65_535,
    }),
  ),
  redeliveryMultiplier: setting('Factor for each further delay', {
    ...count(2, 'With redeliveryDelay: each further delay is this many times as long.', { min: 1, max: 100 }),
    hasDecimals: true,
  }),
  redeliveryDelayMax: setting(
    'Longest redelivery delay',
    delay(60_000, 'With redeliveryDelay: the delays grow up to this time.', 1),
  ),
  keepOrder: setting(
    'Keep the order during a delay',
    flag(
      false,
      'With redeliveryDelay: no message passes one that waits. Otherwise, only those of its message group wait with it.',
    ),
    { false: 'no, other messages pass', true: 'yes, the whole queue waits' },
  ),
  prioritizedMessages: setting(
    'Deliver by priority',
    flag(
      true,
      'Messages with a higher priority are delivered first. false: messages keep their order, as by default in ActiveMQ. A change applies once all consumers of the queue have left.',
    ),
    { false: 'no, in the order of arrival', true: 'yes, higher priorities first' },
  ),
  prefetchMax: setting(
    'Highest prefetch (0: no limit)',
    count(0, 'Maximum number of messages that a consumer gets ahead, whatever it asks for. 0: no limit.', {
      min: 0,
      max: 100_000,
    }),
  ),
  directDelivery: setting(
    'Deliver non-persistent messages directly',
    flag(
      true,
      'A non-persistent message goes to a waiting consumer without being stored first, so a takeover can lose it. docs/reference/queues.md has the conditions.',
    ),
    { false: 'no, store each message first', true: 'yes, if a consumer is waiting' },
  ),
  parked: setting(
    'Expect messages to stay',
    flag(
      false,
      'Messages are meant to stay in this queue, so a missing consumer is no problem. Delivery is not affected.',
    ),
    { false: 'no, it needs a consumer', true: 'yes, they are parked' },
  ),
} as const;

export type QueueSettingKey = keyof typeof QUEUE_SETTINGS;
export type QueueSettingValues = { readonly [K in QueueSettingKey]: ValuesOf<(typeof QUEUE_SETTINGS)[K]> };

export const QUEUE_SETTING_KEYS = Object.keys(QUEUE_SETTINGS) as readonly QueueSettingKey[]; // Its own keys.

export const mapQueueSettings = <T>(valueOf: (key: QueueSettingKey) => T): Record<QueueSettingKey, T> =>
  Object.fromEntries(QUEUE_SETTING_KEYS.map((key) => [key, valueOf(key)])) as Record<QueueSettingKey, T>; // All keys.

export const QUEUE_DEFAULTS = mapQueueSettings((key) => QUEUE_SETTINGS[key].default) as QueueSettingValues; // Each has its own type.

/** A pair stores these only once it has format 8. */
export const FORMAT_8_KEYS: readonly QueueSettingKey[] = [
  'readyMax',
  'readySizeMax',
  'messageTtl',
  'deadLetterExchange',
  'deadLetterRoutingKey',
];

/** These have no effect while `redeliveryDelay` is 0. */
export const BACKOFF_KEYS: readonly QueueSettingKey[] = [
  'redeliveryImmediate',
  'redeliveryMultiplier',
  'redeliveryDelayMax',
  'keepOrder',
];

/** Returns the value as it can be typed. */
export function queueSettingText(key: QueueSettingKey, value: string | number | boolean): string {
  const option = QUEUE_SETTINGS[key];
  if (option.kind !== 'number' || typeof value !== 'number') return String(value);
  return (option.unit === 'bytes' ? profileSizeText : option.unit === 'ms' ? profileTimeText : countText)(
    value,
  );
}
