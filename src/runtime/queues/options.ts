/**
 * Profile sections `queues` and `autoQueues`: the queues whose messages clients share, the rules for their names and
 * topics, and the limits of those that clients create.
 */
import {
  choice,
  count,
  filterWarning,
  flag,
  isTopicFilter,
  list,
  named,
  seconds,
  size,
  typedTextIssue,
  type AnyOption,
  type ValuesOf,
} from '../../base/index.ts';
import type { DeclaredQueue, QueueSettings } from '../../core/broker/index.ts';

const GIB = 1024 ** 3;
export const QUEUES_MAX = 1_000;

const queueOptions = {
  from: list(
    'a topic filter',
    'Topics whose messages also go to this queue, for example `plant/+/orders`. Their subscribers get them as usual.',
    { countMax: 100 },
  ),
  messagesMax: count(1_000_000, 'Maximum number of messages in the queue.', {
    min: 1,
    max: 4_000_000_000,
  }),
  sizeMax: size(GIB, 'Maximum size of the messages in the queue: payloads and properties.', {
    min: 1024,
    max: 100_000 * GIB,
  }),
  whenFull: choice(
    'refuse',
    ['refuse', 'dropOldest'] as const,
    'What happens to new messages when the queue is full. refuse: they are refused, and no subscriber gets them either. MQTT 5 clients are told; others are disconnected and keep the message. dropOldest: the oldest messages are dropped.',
  ),
  failuresMax: count(
    20,
    'Number of failures after which a message becomes a dead letter. A failure is a consumer that lost its connection while it had the message, or an AMQP client that reports one or rolls back. 0: never.',
    { min: 0, max: 65_535 },
  ),
} as const;

export const queuesOption = named(
  queueOptions,
  'Queues. Each message in a queue goes to one of the clients that subscribe to `$queue/<name>`, and waits on both servers until a client has acknowledged it. docs/QUEUES.md has examples.',
  { relation: 'same', countMax: QUEUES_MAX, names: 'topic' },
);

export type QueueOptions = ValuesOf<typeof queuesOption>;

const { from: _, ...queueLimits } = queueOptions;

const autoQueueLimits = {
  ...queueLimits,
  whenExpired: choice(
    'drop',
    ['drop', 'deadLetter'] as const,
    'What happens to a message that expires in the queue. drop: it is dropped and counted. deadLetter: it becomes a dead letter.',
  ),
} as const;

const SAME = { relation: 'same' } as const;

export const autoQueueOptions = {
  enabled: flag(
    true,
    'Creates a queue when an AMQP client first uses it, if the rules allow that use. MQTT clients create no queues.',
    SAME,
  ),
  countMax: count(1_000, 'Maximum number of queues that were created on first use.', {
    min: 0,
    max: 100_000,
    ...SAME,
  }),
  deleteAfter: seconds(
    7 * 86_400,
    'Time after which such a queue is deleted if it is empty and unused. 0: never.',
    {
      min: 0,
      max: 3650 * 86_400,
      ...SAME,
    },
  ),
  subscriptionsMax: count(10_000, 'Maximum number of durable subscriptions of AMQP clients.', {
    min: 0,
    max: 100_000,
    ...SAME,
  }),
  temporaryMax: count(10_000, 'Maximum number of temporary queues and topics.', {
    min: 0,
    max: 100_000,
    ...SAME,
  }),
  limits: named(
    autoQueueLimits,
    'Limits of the queues that are created on first use, by a pattern for their names in which * stands for any text, for example `orders.*`. The longest pattern that matches applies.',
    { countMax: 100, names: 'topic', ...SAME },
  ),
} as const;

export type AutoQueueOptions = ValuesOf<typeof autoQueueOptions>;

const defaultsOf = (options: Readonly<Record<string, AnyOption>>): unknown =>
  Object.fromEntries(Object.entries(options).map(([key, option]) => [key, option.default]));

export const AUTO_QUEUE_DEFAULTS = defaultsOf(autoQueueOptions) as AutoQueueOptions; // Made from the same options.
/** For a name that no pattern matches. */
export const AUTO_QUEUE_LIMITS = defaultsOf(autoQueueLimits) as AutoQueueOptions['limits'][string]; // As above.

/**
 * Returns the text as the journal stores it. Otherwise a byte that is not UTF-8 would make a queue look changed for
 * ever.
 */
const asStored = (text: string): string => Buffer.from(text).toString();

export const queuesFrom = (queues: QueueOptions): readonly DeclaredQueue[] =>
  Object.entries(queues).map(([name, { from, messagesMax, sizeMax, whenFull, failuresMax }]) => ({
    name: asStored(name),
    settings: {
      readers: 'clients',
      filters: from.map(asStored),
      // A message with QoS 2 would belong to the first client that gets it, even if that client never comes back.
      qos: 1,
      bounds: { messages: messagesMax, bytes: sizeMax, whenFull },
      failuresMax,
    },
  }));

/** The reverse of `queuesFrom`. */
export const queueOptionsOf = ({ filters, bounds, failuresMax }: QueueSettings): QueueOptions[string] => ({
  from: filters,
  messagesMax: bounds.messages,
  sizeMax: bounds.bytes,
  whenFull: bounds.whenFull === 'dropOldest' ? 'dropOldest' : 'refuse',
  failuresMax,
});

type QueueIssue = Readonly<{ path: readonly string[]; found?: string; wanted: string }>;

/** The queues of forwards have names that start with this. */
const FORWARDS = 'forward/';
/** Topics that start with these are not published by clients, or have a meaning of their own. */
const SPECIAL = /^\$(share|SYS|queue)(\/|$)/;

export function checkQueues(queues: QueueOptions): readonly QueueIssue[] {
  return Object.entries(queues).flatMap(([name, { from }]) => {
    const issues: QueueIssue[] = from
      .filter((filter) => !isTopicFilter(filter) || SPECIAL.test(filter))
      .map((filter) => ({
        path: ['queues', name, 'from'],
        found: filter,
        wanted: 'topic filters such as plant/+/orders or plant/#, without $share, $SYS and $queue',
      }));
    if (name.startsWith(FORWARDS))
      issues.push({
        path: ['queues', name],
        found: name,
        wanted: `a name that does not start with ${FORWARDS}, because forwards use such names`,
      });
    return issues;
  });
}

/** Finds names and filters that a server accepts, but that may not mean what was typed. */
export const queueWarnings = (queues: QueueOptions): readonly QueueIssue[] =>
  Object.entries(queues).flatMap(([name, { from }]) =>
    [
      { path: ['queues', name], found: name, wanted: nameWarning(name) },
      ...from.map((found) => ({ path: ['queues', name, 'from'], found, wanted: filterWarning(found) })),
    ].flatMap(({ wanted, ...rest }) => (wanted === null ? [] : [{ ...rest, wanted }])),
  );

function nameWarning(name: string): string | null {
  if (name.startsWith('DLQ.'))
    return `a name that does not start with DLQ., because this queue also gets the dead letters of a queue ${name.slice('DLQ.'.length)}`;
  if (name.startsWith('$queue/'))
    return `a name without $queue/, because clients would have to use $queue/${name}`;
  if (name !== name.trim()) return 'a name without spaces around it';
  const issue = typedTextIssue(name);
  return issue === null ? null : `a name that clients can type, but ${issue}`;
}
