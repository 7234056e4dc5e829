/**
 * The simulated JMS programs. A producer sends to two queues and a topic. One program moves the messages of the first
 * queue to the second in transactions, and another sends batches there. A requester gets replies in a temporary queue.
 */
import { amqp, amqpTarget, NO_FIELDS, type AmqpSource } from '../../../core/amqp/index.ts';
import { FailoverConnection, type JmsDeps, type JmsSession } from './failover-connection.ts';
import type { JmsMessage } from './jms-log.ts';
import { JmsReceiver } from './receiver.ts';
import { JmsSender } from './sender.ts';
import { TransactedSession } from './transacted-session.ts';

export const [INBOX, WORK, REQUESTS] = ['queue://inbox', 'queue://work', 'queue://requests'];
/** The filter `#` of the MQTT consumers does not match it. */
const EVENTS = 'topic://$jms/events';

const SUBSCRIPTION: Partial<AmqpSource> = {
  address: EVENTS,
  durable: 2,
  expiryPolicy: 'never',
  filters: new Map([
    ['jms-selector', amqp.described('apache.org:selector-filter:string', 'JMSPriority >= 0')],
  ]),
};

/** Maximum time between two bursts, batches or requests, and their largest size. */
const PAUSE_MS_MAX = 1_500;
const MESSAGES_MAX = 5;
const UNSETTLED_MAX = 10;
const REPLY_MS_MAX = 200;
/** Fractions of the messages after which a consumer reports a failure, closes cleanly, or loses its connection. */
const PARTS = { fails: 0.02, leaves: 0.01, drops: 0.01 };
/** The servers keep a temporary queue for 60 s. The client may have heard of it some seconds late. */
export const AWAY_MS_MAX = 50_000;

/** `isFinishing`: returns true when programs must create no more messages. */
export type ProgramDeps = JmsDeps & Readonly<{ isFinishing: () => boolean }>;

/** `isIdle`: returns true if all its messages have their outcomes. */
export type JmsProgram<Connection = FailoverConnection> = Readonly<{
  connection: Connection;
  isIdle: () => boolean;
}>;

/** `pauseMsMax`: for the producer and the sender of batches. */
export function jmsPrograms(
  depsOf: (clientId: string) => ProgramDeps,
  pauseMsMax = PAUSE_MS_MAX,
): readonly JmsProgram[] {
  return [
    producer(depsOf('jms-producer'), pauseMsMax),
    batchSender(depsOf('jms-batches'), pauseMsMax),
    mover(depsOf('jms-mover')),
    consumer(depsOf('jms-worker-1'), { address: WORK }),
    consumer(depsOf('jms-worker-2'), { address: WORK }),
    consumer(depsOf('jms-subscriber'), SUBSCRIPTION),
    requester(depsOf('jms-requester')),
    responder(depsOf('jms-responder')),
  ];
}

/** Sends bursts of new messages for as long as the connection lasts. */
function sendBursts(
  session: JmsSession,
  deps: ProgramDeps,
  sender: JmsSender,
  create: () => JmsMessage,
  pauseMsMax = PAUSE_MS_MAX,
): void {
  session.later(pauseMsMax, () => {
    if (deps.isFinishing()) return;
    for (let n = session.random.below(MESSAGES_MAX); n >= 0 && sender.unsettled < UNSETTLED_MAX; n -= 1)
      sender.send(create());
    sendBursts(session, deps, sender, create, pauseMsMax);
  });
}

function producer(deps: ProgramDeps, pauseMsMax: number): JmsProgram {
  const { log, random } = deps;
  const sender = new JmsSender();
  const create = (): JmsMessage =>
    log.create({ kind: 'plain', to: random.oneOf([INBOX, INBOX, WORK, log.isSubscribed ? EVENTS : WORK]) });
  const connection = new FailoverConnection(deps, (session) => {
    sender.attach(session);
    sendBursts(session, deps, sender, create, pauseMsMax);
  });
  return { connection, isIdle: () => sender.unsettled === 0 };
}

/** Repeats a transaction until it knows that it is committed, as the manual recommends. */
function batchSender(deps: ProgramDeps, pauseMsMax: number): JmsProgram {
  const { log, random } = deps;
  let batch: readonly JmsMessage[] = [];
  const connection = new FailoverConnection(deps, (session) => {
    const transacted = new TransactedSession(session, WORK);
    const send = (): void => {
      if (batch.length === 0 && deps.isFinishing()) return;
      if (batch.length === 0)
        batch = Array.from({ length: 1 + random.below(MESSAGES_MAX) }, () =>
          log.create({ kind: 'plain', to: WORK }),
        );
      for (const message of batch) transacted.send(message, message.id);
      transacted.end((isCommitted) => {
        if (isCommitted) batch = [];
        session.later(pauseMsMax, () => transacted.begin(send));
      });
    };
    transacted.begin(send);
  });
  return { connection, isIdle: () => batch.length === 0 };
}

/** Needs no duplicate IDs, because each transaction also acknowledges what it has moved. */
function mover(deps: ProgramDeps): JmsProgram {
  const { log, random } = deps;
  const connection = new FailoverConnection(deps, (session) => {
    const receiver = new JmsReceiver(session, { address: INBOX });
    const transacted = new TransactedSession(session, WORK);
    const move = (): void =>
      receiver.next((delivery) => {
        transacted.acknowledge(delivery);
        transacted.send(log.movedFrom(delivery.message, WORK), null);
        if (receiver.hasPrefetched && !random.chance(1 / MESSAGES_MAX)) move();
        else transacted.end(() => transacted.begin(move));
      });
    transacted.begin(move);
  });
  return { connection, isIdle: () => true };
}

function consumer(deps: ProgramDeps, source: Partial<AmqpSource>): JmsProgram {
  const { log, random } = deps;
  const connection: FailoverConnection = new FailoverConnection(deps, (session) => {
    const receiver = new JmsReceiver(
      session,
      source,
      () => void (log.isSubscribed ||= source === SUBSCRIPTION),
    );
    const consume = (): void =>
      receiver.next((delivery) => {
        if (random.chance(PARTS.drops)) return connection.drop();
        if (!random.chance(PARTS.fails)) receiver.acknowledge(delivery);
        else
          session.client.settle(delivery.id, {
            type: 'modified',
            isFailed: true,
            isUndeliverableHere: false,
            annotations: NO_FIELDS,
          });
        if (random.chance(PARTS.leaves)) connection.leave();
        else consume();
      });
    consume();
  });
  return { connection, isIdle: () => true };
}

/** After a failover, it asks for its temporary queue by the name of its link, and adopts the address in the answer. */
function requester(deps: ProgramDeps): JmsProgram {
  const { log, clock } = deps;
  const sender = new JmsSender();
  /** The last connection that had the queue. */
  let holder: JmsSession | null = null;
  const adopt = (session: JmsSession, address: string | null): void => {
    if (log.replyAddress !== null && clock.now() - (holder?.heardAt() ?? 0) > AWAY_MS_MAX)
      log.abandoned.add(log.replyAddress);
    log.replyAddress = address;
    holder = session;
    const receiver = new JmsReceiver(session, { address });
    const consume = (): void =>
      receiver.next((delivery) => {
        receiver.acknowledge(delivery);
        consume();
      });
    consume();
    sender.attach(session);
    sendBursts(session, deps, sender, () => log.create({ kind: 'request', to: REQUESTS, replyTo: address }));
  };
  const connection = new FailoverConnection(deps, (session) =>
    session.client.sender(
      null,
      {
        ...session.linkEvents,
        onAttach: ({ target }) => adopt(session, target?.type === 'target' ? target.address : null),
      },
      {
        name: `qpid-jms:temp-queue-creator:${log.replyAddress ?? 'ID:1'}`,
        target: amqpTarget({ isDynamic: true, capabilities: ['temporary-queue'] }),
      },
    ),
  );
  return { connection, isIdle: () => sender.unsettled === 0 };
}

/** Acknowledges a request when its reply is accepted. So a request that is redelivered may get two replies. */
function responder(deps: ProgramDeps): JmsProgram {
  const sender = new JmsSender();
  const connection = new FailoverConnection(deps, (session) => {
    const receiver = new JmsReceiver(session, { address: REQUESTS });
    const respond = (): void =>
      receiver.next((delivery) => {
        const source = delivery.message;
        const reply = (): void =>
          sender.send(deps.log.create({ kind: 'reply', to: source.replyTo ?? '', source }), (result) => {
            if (result === 'full') return session.later(PAUSE_MS_MAX, reply);
            session.later(0, () => {
              receiver.acknowledge(delivery);
              respond();
            });
          });
        session.later(REPLY_MS_MAX, reply);
      });
    sender.attach(session);
    respond();
  });
  return { connection, isIdle: () => sender.unsettled === 0 };
}
