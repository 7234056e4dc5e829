/**
 * A real pair sends to RabbitMQ and fetches from it, with its defaults and the addresses of the manual.
 *
 * @module-tag long
 */
import { writeFile, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { scratchDirectory } from '../support/scratch-directory.ts';
import {
  RABBIT_LOGIN,
  rabbitAddress,
  RabbitMq,
  hasRabbitMq,
  IS_VERSION_4,
} from '../support/servers/rabbitmq.ts';
import {
  FORWARD,
  ONCE_IN_ORDER,
  startOrderPair,
  waitForLength,
  type OrderPair,
} from './forwarding/branch-and-office.ts';
import { failOver, until, waitForStatus } from './forwarding/operations.ts';
import { OrderReader, sendOrders, type QueueAt } from './forwarding/orders.ts';

const WITH_RABBITMQ = { skip: !hasRabbitMq };
const WITH_VERSION_4 = { skip: !hasRabbitMq || !IS_VERSION_4 };

let rabbit: RabbitMq;

beforeAll(async () => {
  if (!hasRabbitMq) return;
  const quorum = { 'x-queue-type': 'quorum' };
  const small = { 'x-max-length': 300, 'x-overflow': 'reject-publish' };
  rabbit = await RabbitMq.create(
    {
      plain: {},
      quorum,
      small,
      old: quorum,
      backlog: {},
      orders: quorum,
      invoices: quorum,
      pumps: quorum,
      stream: { 'x-queue-type': 'stream' },
    },
    [
      ['plant', 'plant/Pumpe ä 5%', 'pumps'],
      ['amq.topic', 'hall.*', 'pumps'],
    ],
  );
  await rabbit.run('start');
  return () => rabbit.remove();
});

const atRabbit = (queue: string): QueueAt => ({ ports: [rabbit.port], address: rabbitAddress(queue) });

async function startBranch(forward: object, queue: object = {}): Promise<OrderPair> {
  const passwordFile = join(await scratchDirectory('rabbit-login'), 'password');
  await writeFile(passwordFile, `${RABBIT_LOGIN.password}\n`, { mode: 0o600 });
  const login = { user: RABBIT_LOGIN.username, passwordFile };
  return startOrderPair({ to: `amqp://127.0.0.1:${rabbit.port}`, ...login, ...forward }, {}, queue);
}

const sendingTo = (queue: string): object => ({
  from: '$queue/ORDERS',
  amqp: { address: rabbitAddress(queue) },
});
const fetching = (queue: string): object => ({ fetch: { from: rabbitAddress(queue), queue: 'ORDERS' } });

async function expectOrders(
  branch: OrderPair,
  queue: QueueAt,
  count: number,
  expected: object = { changed: [] },
): Promise<void> {
  const reader = new OrderReader(queue);
  await until(branch.pair, `${count} orders`, () => reader.count === count);
  await waitForLength(branch, (length) => length === 0);
  const found = await reader.close();
  console.info(`${count} orders in ${queue.address}; repeated: ${found.repeated}`);
  expect(found).toMatchObject(expected);
  expect(await waitForStatus(branch.pair, FORWARD, ({ state }) => state === 'runs')).toMatchObject({
    aside: 0,
    dropped: 0,
  });
}

const waitForTrouble = ({ pair }: OrderPair, reason = /./) =>
  waitForStatus(pair, FORWARD, ({ state, why }) => state !== 'runs' && reason.test(why));

test('without a fault, RabbitMQ gets each order once, in order and unchanged', WITH_RABBITMQ, async () => {
  const branch = await startBranch(sendingTo('plain'));
  await sendOrders(branch, 0, 3_000);
  await expectOrders(branch, atRabbit('plain'), 3_000, ONCE_IN_ORDER);
});

test('RabbitMQ gets every order although it is killed and the pair fails over', WITH_RABBITMQ, async () => {
  const branch = await startBranch(sendingTo('quorum'));
  await sendOrders(branch, 0, 4_000);
  await Promise.all([sendOrders(branch, 4_000, 8_000), failOver(branch.pair)]);
  await sendOrders(branch, 8_000, 9_000);
  await Promise.all([sendOrders(branch, 9_000, 10_000), rabbit.run('kill')]);
  await waitForTrouble(branch);
  await rabbit.run('start');
  await expectOrders(branch, atRabbit('quorum'), 10_000);
});

test("orders wait while RabbitMQ's queue is full", WITH_RABBITMQ, async () => {
  const branch = await startBranch(sendingTo('small'));
  await waitForStatus(branch.pair, FORWARD, ({ state }) => state === 'runs');
  await sendOrders(branch, 0, 1_000);
  expect((await waitForTrouble(branch)).waiting).toBeGreaterThanOrEqual(700);
  await expectOrders(branch, atRabbit('small'), 1_000);
});

test(
  'orders wait if RabbitMQ has no such queue, although version 3 would accept and drop them',
  WITH_RABBITMQ,
  async () => {
    const branch = await startBranch(sendingTo('mistyped'));
    await sendOrders(branch, 0, 100);
    await failOver(branch.pair);
    expect(await waitForTrouble(branch, /mistyped/)).toMatchObject({ waiting: 100, sent: 0, aside: 0 });
  },
);

test('a pair with a small queue fetches each order once, in order and unchanged', WITH_RABBITMQ, async () => {
  await sendOrders(atRabbit('backlog'), 0, 12_000);
  const branch = await startBranch(fetching('backlog'), { messagesMax: 500 });
  await waitForLength(branch, (length) => length === 500);
  await waitForTrouble(branch, /full/);
  await expectOrders(branch, branch, 12_000, ONCE_IN_ORDER);
});

test('a pair fetches every order although it fails over and RabbitMQ is stopped', WITH_RABBITMQ, async () => {
  const branch = await startBranch(fetching('old'), { messagesMax: 8_000 });
  const sending = sendOrders(atRabbit('old'), 0, 10_000);
  await waitForLength(branch, (length) => length > 0);
  await Promise.all([sending, failOver(branch.pair)]);
  await rabbit.run('stop');
  await waitForTrouble(branch);
  await rabbit.run('start');
  await expectOrders(branch, branch, 10_000);
});

test(
  "the manual's addresses work, and pauses at a full queue use up no delivery limit",
  WITH_VERSION_4,
  async () => {
    const manual = await readFile('docs/features/queue-forwards.md', 'utf8');
    for (const queue of ['orders', 'invoices']) expect(manual).toContain(`: ${rabbitAddress(queue)}`);
    // Order 1,001 has 200 kB, and does not fit behind the small ones.
    await sendOrders(atRabbit('invoices'), 800, 1_100);
    const branch = await startBranch(fetching('invoices'), { sizeMax: 210_000 });
    const client = await activeClient(branch);
    await waitForTrouble(branch, /full/);
    for (let n = 0; n < 23; n += 1) {
      for (const type of ['pause', 'resume'] as const)
        await client.post('/forwards', { type, name: FORWARD, why: 'a test' });
      await waitForStatus(branch.pair, FORWARD, ({ isConnected }) => isConnected === true);
    }
    await expectOrders(branch, branch, 300);
    const sender = await startBranch(sendingTo('orders'));
    await sendOrders(sender, 0, 300);
    await expectOrders(sender, atRabbit('orders'), 300, ONCE_IN_ORDER);
  },
);

test.for([
  ['/exchanges/plant/{{topic}}', 'plant/Pumpe ä 5%', '/exchanges/plant/a%2Fb'],
  ['{{topic}}', 'hall/pump', '/exchanges/amq.topic/a.b'],
] as const)(
  'with %s, topics reach their bindings, and one without a binding is set aside',
  WITH_VERSION_4,
  async ([template, bound, tried]) => {
    const branch = await startBranch({ from: '#', topic: template });
    const client = await activeClient(branch);
    expect(JSON.stringify(await client.post('/forwards', { type: 'try', name: FORWARD }))).toContain(
      `would go to ${tried}`,
    );
    await waitForStatus(branch.pair, FORWARD, ({ state }) => state === 'runs');
    for (const topic of ['plant/valve', bound, bound]) await client.post('/publish', { topic, text: 'x' });
    expect(
      await waitForStatus(branch.pair, FORWARD, ({ waiting, sent }) => waiting === 0 && sent >= 2),
    ).toMatchObject({ sent: 2, aside: 1 });
  },
);

test('a stream is refused', WITH_VERSION_4, async () => {
  const branch = await startBranch(fetching('stream'));
  await waitForTrouble(branch, /is a stream/);
  expect(await (await activeClient(branch)).post('/forwards', { type: 'try', name: FORWARD })).toMatchObject({
    trouble: { why: expect.stringContaining('is a stream') },
  });
});

async function activeClient({ pair }: OrderPair) {
  const { isServing } = await pair.client('primary').get('/forwards');
  return pair.client(isServing ? 'primary' : 'secondary');
}
