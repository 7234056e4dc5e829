/**
 * Profile sections `queues`, `queueSettings`, `virtualTopics` and `autoQueues`: the queues whose messages clients share, the rules for their names and
 * topics, and the limits of those that clients create.
 */
import {
  LIMITS,
  mqttTopicOf,
  activeMqPatternIssue,
  defaultsOf,
  isDeadLetterQueue,
  sourceQueueOf,
  choice,
  count,
  filterWarning,
  flag,
  foreignQueueName,
  isTopicFilter,
  list,
  named,
  QUEUE_SETTINGS,
  queuePatternIssue,
  routedNameIssue,
  SHORT_TEXT_BYTES,
  unescaped,
  seconds,
  size,
  typedTextIssue,
  virtualTopicOf,
  virtualTopicsFrom,
  type AnyOption,
  type QueueSettingValues,
  type ValuesOf,
  type VirtualTopics,
} from '../../base/index.ts';

const queueOptions = {
  from: list(
    'a topic filter',
    'Topics whose messages also go to this queue, for example `plant/+/orders`. Their subscribers get them as usual.',
    { countMax: 100 },
  ),
  ...QUEUE_SETTINGS,
} as const;

export const queuesOption = named(
  queueOptions,
  'Queues. Each message in a queue goes to one of the clients that subscribe to `$queue/<name>`, and waits on both servers until a client has acknowledged it. docs/QUEUES.md has examples.',
  { relation: 'same', countMax: LIMITS.managedQueues, names: 'topic' },
);

export type QueueOptions = Readonly<
  Record<string, Partial<QueueSettingValues> & Readonly<{ from: readonly string[] }>>
>;

export const queuePatternsOption = named(
  QUEUE_SETTINGS,
  "Settings for all kinds of queues, by a pattern for their names in which * stands for any text. A queue's own settings come first, then the longest matching pattern that has the key.",
  { relation: 'same', countMax: 100, names: 'pattern' },
);

export type QueuePatterns = Readonly<Record<string, Partial<QueueSettingValues>>>;

export const virtualTopicsOption = named(
  {
    prefixes: list(
      'a prefix',
      'Starts of the names of the queues that collect these topics, such as `Consumer.*.`, where * is one segment. Empty: `Consumer.*.`.',
      { countMax: 20 },
    ),
  },
  "Virtual topics, by ActiveMQ's pattern for their names, such as `Events.>`. A queue whose name is a prefix and such a topic collects that topic. Without entries, `VirtualTopic.>` is virtual. Any entry replaces that default.",
  { relation: 'same', countMax: 100, names: 'pattern' },
);

export type QueueSections = Readonly<{
  queues: QueueOptions;
  virtualTopics: ValuesOf<typeof virtualTopicsOption>;
}>;

/** Gives each queue of a virtual topic that topic as its `from`, unless it has one. */
export function withVirtualTopics({ queues, virtualTopics }: QueueSections): QueueOptions {
  const topicOf = virtualTopicsFrom(virtualTopics);
  return Object.fromEntries(
    Object.entries(queues).map(([name, queue]) => {
      const topic = queue.from.length === 0 ? topicOf(name) : undefined;
      const filter = topic === undefined ? null : mqttTopicOf(topic, 'activemq');
      return [name, filter !== null && isTopicFilter(filter) ? { ...queue, from: [filter] } : queue];
    }),
  );
}

export const checkVirtualTopics = (virtualTopics: QueueSections['virtualTopics']): readonly QueueIssue[] =>
  Object.entries(virtualTopics).flatMap(([topics, { prefixes }]) => {
    const [path, wanted] = [['virtualTopics', topics], activeMqPatternIssue(topics)];
    return [
      ...(wanted === null ? [] : [{ path, found: topics, wanted }]),
      ...prefixes
        .filter((prefix) => !/^(?:(?:\*|[^.*>,?+#\s]+)\.)+$/.test(prefix) || isDeadLetterQueue(prefix))
        .map((found) => ({
          path: [...path, 'prefixes'],
          found,
          wanted: 'prefixes that end with a dot, such as Consumer.*., and that do not start with DLQ.',
        })),
    ];
  });

const withDefault = <O extends AnyOption>(option: O) => {
  const { isInherited: _, ...rest } = option;
  return rest;
};

/** Both servers compare this section with its defaults, so a further key would differ from the last release. */
const autoQueueLimits = {
  messagesMax: withDefault(QUEUE_SETTINGS.messagesMax),
  sizeMax: withDefault(QUEUE_SETTINGS.sizeMax),
  whenFull: withDefault(QUEUE_SETTINGS.whenFull),
  failuresMax: withDefault(QUEUE_SETTINGS.failuresMax),
  whenExpired: withDefault(QUEUE_SETTINGS.whenExpired),
} as const;

const SAME = { relation: 'same' } as const;

export const autoQueueOptions = {
  enabled: flag(
    true,
    'Creates a queue when an AMQP client first uses it, if the rules allow that use. MQTT clients create no queues.',
    SAME,
  ),
  countMax: count(
    1_000,
    'Maximum number of queues that were created on first use. At this limit, a new one replaces the empty queue that has been unused for longest, unless `deleteAfter` is 0.',
    {
      min: 0,
      max: 100_000,
      ...SAME,
    },
  ),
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
  temporaryPerUserMax: count(
    0,
    'Maximum number of temporary queues and topics of one user. 0: half of `temporaryMax`, or all in a pair without users.',
    { min: 0, max: 100_000, ...SAME },
  ),
  temporaryPerUserSizeMax: size(
    4 * 1024 ** 3,
    'Size of the messages in all temporary queues of one user, from which they refuse further ones.',
    { min: 1024, max: 100_000 * 1024 ** 3, ...SAME },
  ),
  declaredMax: count(
    10_000,
    'Maximum number of queues that AMQP 0-9-1 clients declare. Exclusive ones count as temporary.',
    {
      min: 0,
      max: 100_000,
      ...SAME,
    },
  ),
  exchangesMax: count(10_000, 'Maximum number of exchanges.', { min: 0, max: 100_000, ...SAME }),
  bindingsMax: count(100_000, 'Maximum number of bindings of all exchanges.', {
    min: 0,
    max: 200_000,
    ...SAME,
  }),
  limits: named(
    autoQueueLimits,
    'Limits of the queues that are created on first use, by a pattern for their names in which * stands for any text, for example `orders.*`. Only the longest pattern that matches applies.',
    { countMax: 100, names: 'topic', ...SAME },
  ),
} as const;

export type AutoQueueOptions = ValuesOf<typeof autoQueueOptions>;

export const durableSubscriptionOptions = {
  whenFull: choice(
    'refuse',
    ['refuse', 'dropOldest'] as const,
    'Handling of a new message when a durable subscription is full, unless `queueSettings` has one. refuse: the message is refused, and no subscriber gets it. dropOldest: its oldest messages are dropped.',
    SAME,
  ),
  deleteAfter: seconds(
    0,
    'Time after which a durable subscription that no client uses is deleted, with its messages. 0: never.',
    { min: 0, max: 3650 * 86_400, ...SAME },
  ),
} as const;

export type DurableSubscriptionOptions = ValuesOf<typeof durableSubscriptionOptions>;

export const AUTO_QUEUE_DEFAULTS = defaultsOf(autoQueueOptions) as AutoQueueOptions; // Made from the same options.

export type QueueIssue = Readonly<{ path: readonly string[]; found?: string; wanted: string }>;

/** The queues of forwards have names that start with this. */
const FORWARDS = 'forward/';
/** Topics that start with these are not published by clients, or have a meaning of their own. */
const SPECIAL = /^\$(share|SYS|queue)(\/|$)/;

const DEAD_LETTER_QUEUE = new RegExp(
  `^(?!\\*$|(?:DLQ\\.)?(?:forward|temp)/|\\$queue/|queue://|.*\\*.*\\*)[^+#>,\\p{Cc}]{1,${LIMITS.queueNameLength}}$`,
  'u',
);

const checkSettings = (path: readonly string[], settings: QueuePatterns[string]): QueueIssue[] => [
  ...checkDeadLetterQueue(path, settings),
  ...checkDeadLetterExchange(path, settings),
];

function checkDeadLetterExchange(
  path: readonly string[],
  { deadLetterExchange: name = '', deadLetterRoutingKey: key = '' }: QueuePatterns[string],
): QueueIssue[] {
  const wanted = name === '' ? null : routedNameIssue(name);
  if (wanted !== null) return [{ path: [...path, 'deadLetterExchange'], found: name, wanted }];
  return Buffer.byteLength(unescaped(key)) > SHORT_TEXT_BYTES
    ? [{ path: [...path, 'deadLetterRoutingKey'], found: key, wanted: `at most ${SHORT_TEXT_BYTES} bytes` }]
    : [];
}

function checkDeadLetterQueue(
  path: readonly string[],
  { deadLetterQueue: found }: QueuePatterns[string],
): QueueIssue[] {
  if (found === undefined || (DEAD_LETTER_QUEUE.test(found) && found === found.trim())) return [];
  const wanted = `the plain name of one queue, such as ActiveMQ.DLQ, or a name with one * for the queue's own, such as ActiveMQ.DLQ.Queue.*`;
  return [{ path: [...path, 'deadLetterQueue'], found, wanted }];
}

export const checkPatterns = (patterns: QueuePatterns): readonly QueueIssue[] =>
  Object.entries(patterns).flatMap(([pattern, settings]) =>
    checkSettings(['queueSettings', pattern], settings),
  );

export function checkQueues(queues: QueueOptions): readonly QueueIssue[] {
  return Object.entries(queues).flatMap(([name, { from, ...settings }]) => {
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
    return [...issues, ...checkSettings(['queues', name], settings)];
  });
}

/** Finds names and filters that a server accepts, but that may not mean what was typed. `getsDeadLetters`: a setting names this queue. */
export const queueWarnings = (
  queues: QueueOptions,
  topicNames?: string,
  topicOf = virtualTopicOf,
  getsDeadLetters: (name: string) => boolean = () => false,
): readonly QueueIssue[] =>
  Object.entries(queues).flatMap(([name, { from }]) =>
    [
      {
        path: ['queues', name],
        found: name,
        wanted: nameWarning(name) ?? (getsDeadLetters(name) ? null : foreignWarning(name, from, topicOf)),
      },
      ...from.map((found) => ({
        path: ['queues', name, 'from'],
        found,
        wanted: filterWarning(found, topicNames),
      })),
    ].flatMap(({ wanted, ...rest }) => (wanted === null ? [] : [{ ...rest, wanted }])),
  );

/** Returns true if a setting of the profile sends dead letters to this queue. */
export const namesDeadLetterQueue = (
  { queues, queueSettings }: Readonly<{ queues: QueueOptions; queueSettings: QueuePatterns }>,
  name: string,
): boolean =>
  [...Object.values(queues), ...Object.values(queueSettings)].some(
    ({ deadLetterQueue }) => deadLetterQueue === name,
  );

function foreignWarning(name: string, from: readonly string[], topicOf: VirtualTopics): string | null {
  if (topicOf(name) !== undefined)
    return from.length > 0
      ? null
      : 'a plain name, because it does not collect its virtual topic. Give the queue the topic as its `from`';
  const foreign = foreignQueueName(name);
  return foreign && `a plain name, because ${foreign.why}`;
}

function nameWarning(name: string): string | null {
  if (isDeadLetterQueue(name))
    return `a name that does not start with DLQ., because this queue also gets the dead letters of a queue ${sourceQueueOf(name)}`;
  if (name.startsWith('$queue/'))
    return `a name without $queue/, because clients would have to use $queue/${name}`;
  if (name !== name.trim()) return 'a name without spaces around it';
  const issue = typedTextIssue(name);
  return issue === null ? null : `a name that clients can type, but ${issue}`;
}

/** The only settings that patterns give to a dead-letter queue. */
export const DEAD_LETTER_KEYS: readonly string[] = ['messagesMax', 'sizeMax', 'whenFull'];

/** Finds patterns that may not mean what was typed. */
export const patternWarnings = (patterns: QueuePatterns): readonly QueueIssue[] =>
  Object.entries(patterns).flatMap(([found, settings]) => {
    const wanted = patternWarning(found, Object.keys(settings));
    return wanted === null ? [] : [{ path: ['queueSettings', found], found, wanted }];
  });

/** The same for `autoQueues.limits`. */
export const limitWarnings = ({ limits }: AutoQueueOptions): readonly QueueIssue[] =>
  Object.keys(limits).flatMap((found) => {
    const wanted = patternWarning(found, []);
    return wanted === null ? [] : [{ path: ['autoQueues', 'limits', found], found, wanted }];
  });

function patternWarning(pattern: string, keys: readonly string[]): string | null {
  if (/\+|(^|[./])[#>]$|^\^|^\.\*/.test(pattern)) return 'a pattern with *, which is the only wildcard here';
  if (/^(\$queue\/|queue:\/\/)/.test(pattern))
    return "a pattern for the queue's name, without the prefix of its address";
  if (sourceQueueOf(pattern).startsWith(FORWARDS))
    return 'another pattern, because the section forwards has the limits of forwards';
  if (!isDeadLetterQueue(pattern))
    return nameWarning(pattern) ?? queuePatternIssue(pattern.replace(/^subscription#.*/, '*'));
  return keys.every((key) => DEAD_LETTER_KEYS.includes(key))
    ? null
    : `only ${DEAD_LETTER_KEYS.join(', ')} below it, because dead letters have no other settings`;
}
