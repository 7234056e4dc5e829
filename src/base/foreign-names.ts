/** Recognises names in the forms of other brokers, which have no special meaning here. */
import { placeholderIn, typedTextIssue } from './suspicious-character.ts';
import { virtualTopicOf } from './virtual-topics.ts';

/** `why`: the cause and the remedy. `isCertain`: false if programs may well use the name literally. */
export type ForeignName = Readonly<{ why: string; isCertain: boolean }>;

type Form = readonly [pattern: RegExp, why: string];

const FOR_BOTH: readonly Form[] = [
  [/\?[\w./-]+=|;\s*\{/, 'options after ? or ; are read as part of the name. Remove them'],
  [/,/, 'a comma does not separate destinations. Use each on its own, or a topic and queues with `from`'],
  [
    /::/,
    ':: does not separate an address from its queue. Write only the queue, or use a shared subscription',
  ],
  [/^\s|\s$/, 'the spaces around the name are part of it. Remove them'],
  [/^(["']).*\1$/, 'the quotes around the name are part of it. Remove them'],
  [
    /^(?:[a-z-]+:\/\/|\/(?:amq\/queue|queues?|topics?|exchanges?)\/|\$queue\/)/i,
    'its prefix is read as part of the name. Clients write queue://NAME or topic://NAME, and operators only the name',
  ],
];

const FOR_QUEUES: readonly Form[] = [
  ...FOR_BOTH,
  [/(?:^|[./])[*>](?:$|[./])/, 'the name of a queue has no wildcards. Name one queue, or use a topic'],
];

const DOUBTFUL_FOR_QUEUES: readonly Form[] = [
  [/\*/, '* is not a wildcard in the name of a queue'],
  [
    /^(?:\/|(?:jms|java|queue|topic|BURL|ADDR):|jms\.(?:queue|topic)\.|dynamic(?:Queues|Topics)\/)/i,
    'its prefix is read as part of the name. Remove it, unless all clients write it',
  ],
  [
    /^ActiveMQ\.DLQ$|\/\$DeadLetterQueue$/i,
    'the dead letters of a queue are in DLQ.<name>, unless its setting deadLetterQueue names another',
  ],
  [/\/Subscriptions\//i, 'it is not a subscription of a topic. Use a shared durable subscription'],
];

const FOR_TOPICS: readonly Form[] = [
  ...FOR_BOTH,
  [
    /\*|(?:^|[./])>(?:$|[./])/,
    'its * or > is not a wildcard. Set amqp.topicNames for your previous broker, and use whole levels',
  ],
  [/^ActiveMQ[./]Advisory[./]/, 'there are no advisory topics. Use the metrics or the API'],
];

const causeIn = (name: string, forms: readonly Form[]): string | null =>
  forms.find(([pattern]) => pattern.test(name))?.[1] ?? null;

function pastedCause(name: string): string | null {
  if (/^[\w./+#-]*$/.test(name)) return null;
  return placeholderIn(name) === null
    ? typedTextIssue(name)
    : "a variable in it was not replaced. Check the program's configuration";
}

/** Returns null for an ordinary name. */
export function foreignQueueName(name: string): ForeignName | null {
  if (virtualTopicOf(name) !== undefined) return null;
  const certain = causeIn(name, FOR_QUEUES);
  const why = certain ?? causeIn(name, DOUBTFUL_FOR_QUEUES) ?? pastedCause(name);
  return why === null ? null : { why, isCertain: certain !== null };
}

/** `topic`: in MQTT's form. Devices may use any topic, so this is never certain. */
export function foreignTopic(topic: string): ForeignName | null {
  const why = causeIn(topic, FOR_TOPICS) ?? pastedCause(topic);
  return why === null ? null : { why, isCertain: false };
}

/** Returns what to write instead of a pattern for the names of queues that would match none; otherwise null. */
export function queuePatternIssue(pattern: string): string | null {
  if (/^$|[+#]|(?:^|[./])>$/.test(pattern))
    return 'a pattern in which only * stands for any text, such as orders.*';
  return causeIn(pattern, FOR_BOTH) === null
    ? null
    : 'one pattern for plain names, such as orders.*, without a prefix, options, quotes or spaces around it';
}
