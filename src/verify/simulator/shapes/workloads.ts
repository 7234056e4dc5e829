/** The kinds of heavy work. Each takes its sizes from the shape of its run, and checks that the work gets done. */
import { deadLetterQueueOf, type Op, type QueueBounds } from '../../../core/broker/index.ts';
import { defaultMqtt } from '../pair/sim-pair.ts';
import type { ShapeClient } from './shape-clients.ts';
import type { ShapeRun } from './shape-run.ts';

const TOPIC = 'plant';
const BOUNDS: QueueBounds = { messages: 1_000_000, bytes: 2 ** 30, whenFull: 'dropOldest' };

const define = (name: string, bounds: Partial<QueueBounds> = {}): Op => ({
  type: 'defineQueue',
  origin: 'operator',
  name,
  settings: {
    readers: 'clients',
    filters: [TOPIC],
    qos: 1,
    failuresMax: 0,
    bounds: { ...BOUNDS, ...bounds },
  },
});

async function publishAll(run: ShapeRun): Promise<ReturnType<ShapeRun['mqtt']>> {
  await run.answered();
  const publisher = run.mqtt('publisher').send(TOPIC, run.shape.messages, run.shape.messageBytes);
  await run.answered();
  return publisher;
}

/** Gives each recipient a queue with all messages. */
async function fillQueues(run: ShapeRun): ReturnType<typeof publishAll> {
  await run.commit(run.each((name) => define(name)));
  return publishAll(run);
}

/** Gives each recipient a session with all messages, whose client is away. */
async function fillSessions(run: ShapeRun): ReturnType<typeof publishAll> {
  await leave(
    run,
    run.each((name) => run.mqtt(name).subscribe(TOPIC)),
  );
  return publishAll(run);
}

async function leave(run: ShapeRun, clients: readonly ShapeClient[]): Promise<void> {
  await run.answered();
  const others = run.active.connections.stats().connections - clients.length;
  for (const { socket } of clients) socket.close();
  await run.until('the clients are gone', () => run.active.connections.stats().connections === others);
}

/** Returns one client that has the messages of all queues, and has acknowledged none. */
async function takeAll(run: ShapeRun): Promise<ReturnType<ShapeRun['amqp']>> {
  await fillQueues(run);
  const client = run.amqp('worker');
  client.isAcknowledging = false;
  run.each((name) => client.consume(name));
  await run.until('the worker has all messages', () => client.received.length === copiesOf(run));
  return client;
}

const copiesOf = ({ shape }: ShapeRun): number => shape.recipients * shape.messages;
const readQueues = (run: ShapeRun): ShapeClient[] => run.each((name) => run.amqp(name).consume(name));
const emptied = (run: ShapeRun): Promise<void> =>
  run.until('all queues are empty', () => run.active.broker.stats().queuedMessages === 0);

export const WORKLOADS = {
  async 'fan-out'(run) {
    const consumers = run.each((name) => run.mqtt(name, { isClean: true }).subscribe(TOPIC));
    await publishAll(run);
    await run.received(consumers);
  },
  async expiry(run) {
    const { pair, shape } = run;
    await run.commit(run.each((name) => define(name)));
    const message: Op = {
      ...{
        type: 'publish',
        from: null,
        address: TOPIC,
        qos: 1,
        isRetained: false,
        properties: Buffer.alloc(0),
      },
      ...{ payload: Buffer.alloc(shape.messageBytes), expiresAt: run.active.connections.now() + 10_000 },
    };
    await run.commit(Array.from({ length: shape.messages }, () => message));
    await run.wait(3_000);
    pair.secondary.crash();
    pair.secondary.start();
    await emptied(run);
  },
  async commit(run) {
    const consumers = run.each((name) => run.amqp(name).consume(`topic://${TOPIC}`));
    await run.answered();
    run.transactionSteps = copiesOf(run);
    run.amqp('producer').commit(`topic://${TOPIC}`, run.shape.messages, run.shape.messageBytes);
    await run.received(consumers);
  },
  async 'sessions-return'(run) {
    await fillSessions(run);
    await run.received(run.each((name) => run.mqtt(name)));
    await emptied(run);
  },
  async 'consumer-leaves'(run) {
    const worker = await takeAll(run);
    const consumers = readQueues(run);
    await leave(run, [worker]);
    await run.received(consumers);
    await emptied(run);
  },
  async 'full-backlog'(run) {
    const worker = await takeAll(run);
    const { port } = run.pair.primary;
    run.active.setMqtt({ ...defaultMqtt, backlogSizeMax: 20_000 }, 0);
    port.block(['toClient']);
    run.isOutputBlocked = true;
    run.mqtt('sender').send(TOPIC, 1, 20_000);
    await run.until('the backlog is full', () =>
      [...run.active.connections.connected()].some(({ isBacklogged }) => isBacklogged),
    );
    worker.settleAll({ type: 'accepted' });
    await run.until(
      'only the last message is left',
      () => run.active.broker.stats().queuedMessages === run.shape.recipients,
    );
    worker.isAcknowledging = true;
    port.unblock();
    run.isOutputBlocked = false;
    await emptied(run);
  },
  async 'silent-clients'(run) {
    const devices = run.each((name) => run.mqtt(name, { keepAliveSeconds: 1 }));
    const publisher = run.mqtt('publisher', { keepAliveSeconds: 1 });
    await run.answered();
    // Each message causes backpressure.
    run.active.setMqtt({ ...defaultMqtt, pendingSizeMax: run.shape.messageBytes }, 0);
    while (devices.some(({ closedAt }) => closedAt === null)) {
      publisher.send(TOPIC, Math.min(run.shape.messages, 50), run.shape.messageBytes);
      await run.answered();
    }
  },
  async 'presettled-overflow'(run) {
    await run.commit(run.each((name) => define(name, { messages: 3 })));
    const client = run.amqp('display');
    client.settings = { credit: 1, senderSettleMode: 'settled' };
    run.each((name) => client.consume(name));
    await publishAll(run);
    await emptied(run);
  },
  async 'dead-letters'(run) {
    (await takeAll(run)).settleAll({ type: 'rejected', error: null });
    await run.received(run.each((name) => run.amqp(name).consume(deadLetterQueueOf(name))));
  },
  async 'lower-limit'(run) {
    const publisher = await fillQueues(run);
    await run.commit(run.each((name) => define(name, { messages: 2 })));
    publisher.send(TOPIC, 1, 10);
    await run.answered();
    await run.received(readQueues(run), 2, run.shape.messages - 1);
  },
  async 'lower-session-limit'(run) {
    const publisher = await fillSessions(run);
    run.active.setMqtt({ ...defaultMqtt, queueMessagesMax: 2, queueWhenFull: 'dropOldest' }, 0);
    await run.wait(1_000);
    publisher.send(TOPIC, 1, 10);
    await run.answered();
    await run.received(
      run.each((name) => run.mqtt(name)),
      2,
      run.shape.messages - 1,
    );
  },
  async overflow(run) {
    const { messages, messageBytes } = run.shape;
    const publisher = await fillQueues(run);
    await run.commit(run.each((name) => define(name, { bytes: messages * messageBytes })));
    const replaced = Math.min(messages - 1, 60);
    publisher.send(TOPIC, 1, replaced * messageBytes);
    await run.answered();
    await run.received(readQueues(run), messages + 1 - replaced, replaced);
  },
  async 'mass-disconnect'(run) {
    const watchers = run.each((name) => run.mqtt(name).subscribe(TOPIC));
    const will = { topic: TOPIC, payload: '<0>' };
    const devices = Array.from({ length: run.shape.messages }, (_, n) =>
      run.mqtt(`device${n}`, { keepAliveSeconds: 1, will }),
    );
    await run.answered();
    // Half of them close, the others fall silent, and the server learns of all at the same moment.
    run.pair.primary.longTurn(1_600);
    for (const [n, { socket }] of devices.entries()) if (n % 2 === 0) socket.close();
    await run.until('all wills arrive', () =>
      watchers.every(({ received }) => received.length === devices.length),
    );
  },
  async deletion(run) {
    await fillQueues(run);
    await run.commit(run.each((name) => ({ type: 'endQueue', name })));
    await emptied(run);
  },
} as const satisfies Record<string, (run: ShapeRun) => Promise<void>>;

export type WorkloadName = keyof typeof WORKLOADS;
