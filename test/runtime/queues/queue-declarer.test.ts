/** The queues of the profile are declared before a client is served. */
import { expect, test } from 'vitest';
import { required, type ServerName } from '../../../src/base/index.ts';
import type { DeclaredQueue } from '../../../src/core/broker/index.ts';
import { SIM_QUEUES } from '../../../src/verify/simulator/clients/queue-clients.ts';
import { LONG_MS, TestPair } from '../../support/memory/test-pair.ts';

const declaredAt = ({ primary }: TestPair): string[] =>
  primary.server?.broker.queues.all().map(({ name }) => name) ?? [];

test.each([false, true])(
  'the first message of a new pair reaches its queue (founded alone: %s)',
  async (newPair) => {
    const pair = new TestPair({ queues: SIM_QUEUES });
    pair.primary.start({ newPair });
    if (!newPair) pair.secondary.start();
    const client = await pair.client().connect();
    const packetId = client.publish('first', 'plain/a');
    expect(await pair.until(() => client.acknowledged.has(packetId), LONG_MS)).toBe(true);
    expect(pair.primary.server?.broker.queues.get('filled')?.queue.length).toBe(1);
  },
);

test('the standby of a new pair collects its first message if the active server fails at once', async () => {
  const pair = new TestPair({ queues: SIM_QUEUES });
  pair.primary.start();
  pair.secondary.start();
  await pair.until(() => pair.secondary.server?.pair.state === 'PASSIVE', LONG_MS);
  pair.primary.crash();
  const client = await pair.client().connect();
  const packetId = client.publish('first', 'plain/a');
  expect(await pair.until(() => client.acknowledged.has(packetId), LONG_MS)).toBe(true);
  expect(pair.secondary.server?.broker.queues.get('filled')?.queue.length).toBe(1);
});

/** Resolves when `setQueues` has settled. */
async function setQueues(pair: TestPair, name: ServerName, queues: readonly DeclaredQueue[]): Promise<void> {
  let isSettled = false;
  void pair[name].server?.setQueues(queues).then(() => (isSettled = true));
  expect(await pair.until(() => isSettled, LONG_MS)).toBe(true);
}

test('a queue that is added while the server runs gets the next message, and stays when it is removed', async () => {
  const pair = await TestPair.startProtected();
  const client = await pair.client().connect();
  const connects = pair.primary.server?.connections.stats().connects;
  const send = async (): Promise<number | undefined> => {
    expect(await client.hasAck(client.publish('x', 'plain/a'), LONG_MS)).toBe(true);
    return pair.primary.server?.broker.queues.get('filled')?.queue.length;
  };
  // The second change overtakes the first one.
  void pair.primary.server?.setQueues(SIM_QUEUES.slice(0, 1));
  await setQueues(pair, 'primary', SIM_QUEUES);
  expect(await send()).toBe(1);
  await setQueues(pair, 'primary', []);
  expect(await send()).toBe(2);
  expect(pair.primary.server?.connections.stats().connects).toBe(connects);
});

test('the first queue collects at once while the standby is off', async () => {
  const pair = await TestPair.startProtected();
  pair.secondary.crash();
  await pair.waitForStates('STANDALONE/-');
  await setQueues(pair, 'primary', SIM_QUEUES);
  const client = await pair.client().connect();
  expect(await client.hasAck(client.publish('x', 'plain/a'), LONG_MS)).toBe(true);
  expect(pair.primary.server?.broker.queues.get('filled')?.queue.length).toBe(1);
});

test('a standby remembers new queues for its takeover', async () => {
  const pair = await TestPair.startProtected({ queues: SIM_QUEUES.slice(0, 1) });
  await setQueues(pair, 'secondary', SIM_QUEUES);
  await pair.run(LONG_MS);
  expect(declaredAt(pair)).toEqual(['shared']);
  pair.primary.crash();
  const client = await pair.client().connect();
  expect(await client.hasAck(client.publish('x', 'plain/a'), LONG_MS)).toBe(true);
  expect(pair.secondary.server?.broker.queues.get('filled')?.queue.length).toBe(1);
});

test("the profile takes over an operator's queue, even one whose creation is not committed yet", async () => {
  const pair = await TestPair.startProtected();
  const { replication, broker } = required(pair.primary.server, 'the active server');
  await setQueues(pair, 'primary', SIM_QUEUES);
  await setQueues(pair, 'primary', []);
  for (const queue of SIM_QUEUES)
    replication.pipeline.propose(
      { type: 'defineQueue', origin: 'operator', isAdopting: true, ...queue },
      null,
    );
  await setQueues(pair, 'primary', SIM_QUEUES);
  await pair.run(1_000);
  expect(broker.queues.all().map(({ origin }) => origin)).toEqual(SIM_QUEUES.map(() => 'profile'));
});

test('after an operator has deleted the last queue, a message to it is not acknowledged', async () => {
  const pair = await TestPair.startProtected();
  const { pipeline } = required(pair.primary.server ?? null, 'the active server').replication;
  const client = await pair.client().connect();
  pipeline.propose({ type: 'defineQueue', origin: 'operator', ...required(SIM_QUEUES[0], 'a queue') }, null);
  pipeline.propose({ type: 'endQueue', name: 'shared' }, null);
  await pair.run(1_000);
  expect(await client.hasAck(client.publish('to no queue', '$queue/shared'), 5_000)).toBe(false);
});
