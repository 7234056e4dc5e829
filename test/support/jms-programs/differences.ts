/**
 * How Lockstep differs from ActiveMQ for programs that use OpenWire or STOMP. scripts/docs.ts makes the manual's list from this. A
 * generated program may observe only what a row `explains`. The generator avoids the other rows, or Driver.java sets
 * ActiveMQ up so that it behaves like Lockstep.
 */
import type { Step } from './program.ts';

export type Fields = Readonly<Record<string, string>>;

/** `earlier`: what the program has observed before. `isRest`: it has closed its connections. */
type Observed = Readonly<{
  field: string;
  activeMq: Fields;
  lockstep: Fields;
  earlier: readonly Fields[];
  isRest: boolean;
}>;

export type Difference = Readonly<{
  /** `refused`: the program gets an error. `client`: it is the same with both brokers, and a program should know. */
  kind: 'refused' | 'silent' | 'client';
  what: string;
  /** The reason, and what to do. */
  why: string;
  explains?: (observed: Observed) => boolean;
  /** The headers of a MESSAGE in which a STOMP conversation may differ. */
  stompHeaders?: readonly string[];
  /** Returns true if ActiveMQ may have no message for the last of these steps. The rest of the program is then not compared. */
  stalls?: (steps: readonly Step[]) => boolean;
}>;

const countOf = (fields: Fields): number => Number(fields['JMSXDeliveryCount']);

function hasRolledBackWithSmallPrefetch(steps: readonly Step[]): boolean {
  const parentOf = (step: Step | undefined, verb: string, name = step?.options['on']) =>
    steps.findLast((one) => one.verb === verb && one.name === name);
  const consumer = parentOf(undefined, 'consumer', steps.at(-1)?.name);
  const session = parentOf(consumer, 'session');
  return (
    /prefetchPolicy\.all=(?:1|2|10)&/.test(String(parentOf(session, 'connect')?.options['options'])) &&
    (Number(consumer?.options['fails']) > 0 ||
      steps.some(({ verb, name }) => name === session?.name && (verb === 'rollback' || verb === 'recover')))
  );
}

export const DIFFERENCES: readonly Difference[] = [
  {
    kind: 'refused',
    what: 'a consumer of several destinations (`a,b`), wildcards in the name of a queue',
    why: 'A consumer reads one queue. Use a virtual topic, or a [queue with `from`](../QUEUES.md#collect-messages-from-topics). A producer can send to a list',
  },
  {
    kind: 'refused',
    what: '`AMQ_SCHEDULED_CRON`, `_PERIOD` and `_REPEAT`',
    why: 'A message has one delay, and there are no jobs. Send from a timer. `AMQ_SCHEDULED_DELAY` works',
  },
  {
    kind: 'refused',
    what: "`+` or `#` in a name, or a queue's name that starts with `/` or has more than 900 characters",
    why: 'Each name is also an MQTT topic and a key in the store. Rename it',
  },
  {
    kind: 'refused',
    what: 'a new queue with `::` in its name',
    why: 'A program for Artemis means a subscription by that, and would wait at an empty queue. Create it first with `lockstep queue create`',
  },
  {
    kind: 'refused',
    what: 'more than 256 KiB of properties',
    why: 'That limits the work of selectors. Put large values into the body',
  },
  { kind: 'refused', what: 'blob messages', why: 'The pair has no file server. Send bytes, or a URL' },
  {
    kind: 'refused',
    what: 'selectors with `REGEX`, `XPATH`, `JMSRedelivered`, `JMSXDeliveryCount` or `JMSDestination`',
    why: 'Both servers must get the same result from the stored message, in a limited time. Use `LIKE`, or a property',
  },
  {
    kind: 'refused',
    what: 'advisory topics, the statistics plugin',
    why: 'They would show each client all destinations. Use the [metrics](../operate/monitoring.md) or the [API](../reference/api.md)',
  },
  {
    kind: 'refused',
    what: 'duplex and dynamic network connectors',
    why: 'They need advisory topics. Use [forwards](../features/queue-forwards.md)',
  },
  {
    kind: 'refused',
    what: 'OpenWire 9 and earlier: Java before 5.9, .NET before 1.7, C++ before 3.9',
    why: 'Its messages have other fields. Use a later library',
  },

  {
    kind: 'silent',
    what: 'Dead letters go to `DLQ.<name>`, unless the setting `deadLetterQueue` names `ActiveMQ.DLQ`, as in an imported pair. They also have the properties `dead-letter-queue`, `-reason` and `-time`',
    why: 'Rules and limits apply to each queue, and all protocols have these properties',
    explains: ({ field, activeMq }) => field.startsWith('dead-letter-') && 'originalExpiration' in activeMq,
  },
  {
    kind: 'silent',
    what: '`dlqDeliveryFailureCause` has at most 1,300 characters. Beyond tens of thousands of dead letters, new ones get only the short reason',
    why: 'The servers keep the whole causes in memory, as annotations, and those have 32 MiB in all',
  },
  {
    kind: 'silent',
    what: 'A non-persistent message becomes a dead letter too, and keeps its delivery mode',
    why: 'A queue stores all messages that fail. ActiveMQ drops it, or makes it persistent with `processNonPersistent`',
    explains: ({ field, activeMq, lockstep }) =>
      ['JMSDeliveryMode', 'originalDeliveryMode'].includes(field) &&
      activeMq['originalDeliveryMode'] === 'NON_PERSISTENT' &&
      lockstep['JMSDeliveryMode'] === '1',
  },
  {
    kind: 'silent',
    what: 'A message that fails in two queues becomes a dead letter of both',
    why: 'ActiveMQ takes the second for a duplicate and drops it, unless `enableAudit` is off',
  },
  {
    kind: 'silent',
    what: 'A message that a durable subscriber has only prefetched can return unmarked where ActiveMQ marks it',
    why: 'The brokers number messages differently, and the client names only the highest number when several consumers close',
    explains: ({ field, activeMq, lockstep, earlier }) =>
      field === 'JMSXDeliveryCount' &&
      lockstep['JMSDestination']?.startsWith('topic') === true &&
      countOf(activeMq) === 2 &&
      countOf(lockstep) === 1 &&
      !earlier.some((one) => ['message', 'JMSDestination'].every((key) => one[key] === lockstep[key])),
  },
  {
    kind: 'silent',
    what: 'An expired message is dropped and counted',
    why: 'That is the rule for all protocols. With the [setting](../reference/queues.md) `whenExpired`, it becomes a dead letter as in ActiveMQ',
  },
  {
    kind: 'silent',
    what: 'If consumers close again and again without acknowledging a message, pauses follow from the second failure on. The twentieth makes a dead letter',
    why: 'A queue has [its own delays and limit](../QUEUES.md#redelivery), so that a short outage makes no dead letters. `failuresMax: 0` and `redeliveryDelay: 0` turn them off',
  },
  {
    kind: 'silent',
    what: 'A message that a closing consumer has seen always returns with `JMSRedelivered`, and that delivery counts towards the limit of the client',
    stompHeaders: ['redelivered'],
    why: 'JMS requires that. ActiveMQ misses it if the last message was acknowledged, or was that of another consumer or an earlier attempt',
    explains: ({ field, activeMq, lockstep, earlier }) =>
      field === 'JMSXDeliveryCount' &&
      countOf(lockstep) > countOf(activeMq) &&
      countOf(lockstep) <= 1 + earlier.filter(({ message }) => message === lockstep['message']).length,
  },
  {
    kind: 'silent',
    what: 'If a session or connection closes with several consumers, prefetched messages can return with `JMSRedelivered` and the property `redeliveryDelay`',
    why: 'The client names only one message as seen, so the others are in doubt. No failure is counted. Close each consumer first',
    explains: ({ field, lockstep, isRest }) =>
      isRest &&
      ['JMSXDeliveryCount', 'redeliveryDelay'].includes(field) &&
      'redeliveryDelay' in lockstep &&
      countOf(lockstep) === 2,
  },
  {
    kind: 'silent',
    what: 'A message that returns to its queue takes its old place. So does a delayed one when it is due, ahead of those that were sent later',
    why: 'A queue has one order. In ActiveMQ, that of returned messages depends on `strictOrderDispatch`, and a delayed one goes to the end',
  },
  {
    kind: 'silent',
    what: 'In a transaction, `AMQ_SCHEDULED_DELAY` counts from the send instead of the commit. No message gets a `scheduledJobId`',
    why: 'The time is stored with the message, and there are no jobs to manage',
    explains: ({ field, lockstep }) => field === 'scheduledJobId' && !(field in lockstep),
  },
  {
    kind: 'silent',
    what: 'For a deleted temporary destination, `send` throws `InvalidDestinationException`, and `createProducer` does not throw',
    why: 'A late reply must not end a responder that replays its producer in a failover',
    explains: ({ activeMq, lockstep }) =>
      activeMq['exception'] === 'org.apache.activemq.DestinationDoesNotExistException' &&
      lockstep['exception'] === 'javax.jms.InvalidDestinationException',
  },
  {
    kind: 'silent',
    what: 'An acknowledgement that does not fit the order of delivery gives no error "Unmatched acknowledge"',
    why: 'That happens after a failover and with `messagePrioritySupported`. It counts for the messages that are certainly meant, and the others come again when their consumer ends',
  },
  {
    kind: 'silent',
    what: 'After a rollback, `recover` or an exception in a listener, a consumer with a small prefetch gets further messages',
    why: 'ActiveMQ can stop until the next acknowledgement, because it counts the messages that the client tries again',
    stalls: hasRolledBackWithSmallPrefetch,
  },
  {
    kind: 'silent',
    what: 'Retroactive consumers and consumer priorities have no effect',
    why: 'Consumers take turns. The log warns of both. Use a durable subscription, or an exclusive consumer',
  },
  {
    kind: 'silent',
    what: 'A new message group goes to the next consumer with free prefetch, not to that with the fewest groups. `JMSXGroupSeq` of -1 does not move a group, and consumers with different selectors can share one',
    why: 'Groups work alike in all protocols, and need not be closed to free memory. With a small prefetch, busy consumers get no new groups',
  },
  {
    kind: 'silent',
    what: '`JMSXGroupFirstForConsumer` is set only for the first message of a group that a consumer gets',
    why: 'In ActiveMQ it stays set if the message goes on to another consumer, a browser or the dead letters. The topics in a list of destinations can get it too',
    explains: ({ field, lockstep, earlier }) =>
      field === 'JMSXGroupFirstForConsumer' &&
      (lockstep['consumer'] === 'browser' ||
        (lockstep['JMSDestination']?.startsWith('topic') && lockstep['originalDestination']?.includes(',')) ||
        earlier.some((one) => ['consumer', 'JMSXGroupID'].every((key) => one[key] === lockstep[key]))) &&
      lockstep[field] === 'false',
  },
  {
    kind: 'silent',
    what: 'In a selector, `<>` between a text and a number is false, `<` and `>` between two texts never match, `5 / 2` is 2, and `JMSXGroupSeq` is null unless it was set',
    why: 'Selectors follow JMS, and both servers must give a stored one the same meaning in every release',
  },
  {
    kind: 'silent',
    what: 'With `trackMessages=true`, a repeat is stored again if the first send is more than ten minutes or 2,048 sends ago, or was non-persistent and for a topic',
    why: 'The servers remember IDs only for that long, and only of messages that they store or that are for a queue. Give each message an `_AMQ_DUPL_ID`',
  },
  {
    kind: 'silent',
    what: 'Half a surrogate pair is replaced in a correlation ID, a type or a group ID. A correlation ID that starts with `ID:AMQP_` may arrive in another spelling',
    why: 'These headers are stored as those of AMQP',
  },
  {
    kind: 'silent',
    what: 'A STOMP `NACK` makes the message come again, and a `reply-to` without a prefix arrives with `/queue/`',
    why: 'Programs for RabbitMQ expect the first, and an address is stored with its kind. `requeue:false` makes a dead letter',
  },
  {
    kind: 'silent',
    what: 'A STOMP SEND with `content-length` and a `content-type` for text gives a `TextMessage`. From version 1.1 on, a text with a `content-type` arrives with a `content-length`',
    why: 'Programs for RabbitMQ send text like that. With `stomp.messageTypes: activemq`, it is a `BytesMessage`',
    explains: ({ field, lockstep }) =>
      field === 'content-length' &&
      'content-type' in lockstep &&
      (field in lockstep || /^text\/|\/json$/.test(lockstep['content-type'])),
  },
  {
    kind: 'silent',
    what: 'A property with the name of a STOMP header arrives with the prefix `property-`. A receiver does not get `amq-msg-type`',
    why: 'In ActiveMQ, the property replaces the header, and the message may then fail when it is sent on',
    stompHeaders: ['amq-msg-type'],
  },
  {
    kind: 'silent',
    what: 'Each MESSAGE has the header `lockstep-received`',
    why: 'It tells a message that is [sent back](../clients/jms.md#sending-a-received-message-again) from a duplicate',
    stompHeaders: ['lockstep-received'],
  },
  {
    kind: 'silent',
    what: 'A STOMP heart-beat comes after a silence of 0.9 of the agreed interval',
    why: "ActiveMQ's timer takes no account of when the last frame was sent, so it can be silent for two intervals. Some clients give up before that",
    explains: ({ field, lockstep }) => field === 'heartBeats' && lockstep[field] === 'after a silence',
  },
  {
    kind: 'silent',
    what: 'A repeated [XA](../clients/xa.md) commit succeeds, and so does the rollback of an unknown branch. The prepare of an unknown branch gets `XA_RBCOMMFAIL`',
    why: 'The client repeats a commit after a failover, and redelivers its messages only if the rollback succeeds. ActiveMQ answers with `XAER_NOTA` or `XAER_RMFAIL`',
    explains: ({ field, activeMq, lockstep: { call, branch, answer } }) =>
      field === 'answer' &&
      (call === 'prepare'
        ? branch === 'unknown' && answer === '101'
        : activeMq[field] === '-4' && answer === 'ok' && (call === 'rollback' || branch === 'committed')),
  },
  {
    kind: 'silent',
    what: 'An XA branch that a failover or a lost connection interrupts before its prepare is rolled back. Any connection can prepare a branch',
    why: 'The client does not send its acknowledgements again. ActiveMQ commits the rest, so that a reply is sent and its order comes again',
  },
  {
    kind: 'silent',
    what: 'If an XA branch is rolled back after its connection has ended, its messages return with the property `redeliveryDelay`',
    why: 'No failure is counted, because the program may only have been stopped. ActiveMQ can make them dead letters',
    stalls: (steps) => steps.at(-1)?.options['wasOrphaned'] === true,
    explains: ({ field, lockstep, earlier }) =>
      field === 'redeliveryDelay' &&
      field in lockstep &&
      earlier.some(({ call }) => call === 'prepare') &&
      earlier.some(({ message }) => message === lockstep['message']),
  },
  {
    kind: 'refused',
    what: '`forget` for an XA branch that is prepared',
    why: 'It is only for [a branch that an operator has decided](../clients/xa.md#decide-a-branch). ActiveMQ rolls the branch back',
  },
  {
    kind: 'refused',
    what: 'an unknown value of the STOMP header `ack`',
    why: 'ActiveMQ takes it for `auto`, so a typing error loses messages. Write `client` or `client-individual`',
  },
  {
    kind: 'silent',
    what: 'A connection that a program has not used within a minute of creating it is closed. There is no JMX and no `http://` transport',
    why: 'The client logs in only at its first use, and a socket without a login must not stay. With `failover:`, it reconnects',
  },

  {
    kind: 'client',
    what: 'With `nonBlockingRedelivery`, `messagePrioritySupported` or `transactedIndividualAck`, a transacted consumer can lose a message after a lost connection',
    why: 'If the message comes again during a rollback, the client acknowledges it in the next transaction without showing it. Lockstep makes that rare, because it waits for the rollback. To rule it out, leave these options off',
  },
  {
    kind: 'client',
    what: 'With `nonBlockingRedelivery`, a consumer that acknowledges several messages together can lose some after a lost connection',
    why: 'The client acknowledges messages that it has not shown. Acknowledge each message by itself',
  },
  {
    kind: 'client',
    what: 'With `messagePrioritySupported` and `CLIENT_ACKNOWLEDGE`, `DUPS_OK_ACKNOWLEDGE` or `optimizeAcknowledge`, a prefetched message of a low priority can be lost when its consumer ends',
    why: 'The client names only the first and last message that it acknowledges, although it has changed their order. Leave the option off, and lower the prefetch. The server delivers by priority',
  },
  {
    kind: 'client',
    what: 'If a connection is lost just after a listener has rolled back, prefetched messages can become dead letters unseen',
    why: 'The client rejects them as repeats. Return them with `lockstep queue return` after the program has restarted, or set `jms.checkForDuplicates=false`',
  },
  {
    kind: 'client',
    what: 'If a connection is lost just after a takeover, a consumer can stop getting messages',
    why: 'The client restores it with a prefetch of 0, and may fail to raise that. A server that has known the consumer before raises it after 2 s. The messages stay in the queue. Disconnect the client with `lockstep clients disconnect`',
  },
  {
    kind: 'client',
    what: 'The last asynchronous sends before a crash or a lost connection can be lost',
    why: 'The client does not repeat them. Use `trackMessages=true`, or transactions',
  },
];
