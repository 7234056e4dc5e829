/** The queues of the profile are declared once both servers know such queues. Source: PROTOCOL.md §2 Formats. */
import { expect, test } from 'vitest';
import { required, type ServerName } from '../../../src/base/index.ts';
import type { DeclaredQueue } from '../../../src/core/broker/index.ts';
import { formatsOf } from '../../../src/core/pair/index.ts';
import { SIM_QUEUES } from '../../../src/verify/simulator/clients/queue-clients.ts';
import { secondRelease, CURRENT_RELEASE } from '../../../src/verify/simulator/pair/sim-release.ts';
import { LONG_MS, TestPair } from '../../support/memory/test-pair.ts';

const declaredAt = ({ primary }: TestPair): string[] =>
  primary.server?.broker.queues.all().map(({ name }) => name) ?? [];

test('with an older server no queue is declared, and the console says why once; after its upgrade they all are (Formats)', async () => {
  const releases = { primary: CURRENT_RELEASE, secondary: secondRelease() };
  const pair = await TestPair.startProtected({ releases, queues: SIM_QUEUES });
  await pair.run(LONG_MS);
  const waits = pair.lines.filter(({ code }) => code === 'LS_QUEUES_WAIT').map(({ text }) => text);
  expect(waits.at(-1)).toMatch(/shared, filled: .*does not support this\. Upgrade it/);
  expect(new Set(waits).size).toBe(waits.length);
  expect(pair.primary.server?.declarations.whyNot).toContain('does not support this');
  expect(declaredAt(pair)).toEqual([]);
  pair.secondary.crash();
  pair.secondary.install(CURRENT_RELEASE);
  pair.secondary.start();
  expect(await pair.until(() => declaredAt(pair).length === SIM_QUEUES.length, LONG_MS)).toBe(true);
  expect(pair.primary.server?.declarations.whyNot).toBe(null);
});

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
    expect(pair.codes).not.toContain('primary: LS_QUEUES_WAIT');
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

test('a new pair has the format of queues before it writes its first record', async () => {
  const pair = new TestPair({ queues: SIM_QUEUES });
  pair.primary.start({ newPair: true });
  await pair.until(() => pair.primary.server?.pair.step === 'WAITING.writing', LONG_MS);
  expect(pair.primary.server?.replication.replica.store.uses).toEqual(formatsOf('declaredQueues'));
});

test('an older store without the other server serves clients, and says that nothing is collected', async () => {
  const releases = { primary: secondRelease(), secondary: secondRelease() };
  const pair = await TestPair.startProtected({ releases, queues: SIM_QUEUES });
  pair.secondary.crash();
  await pair.until(() => pair.inSync === 'primary', LONG_MS);
  pair.primary.crash();
  pair.primary.install(CURRENT_RELEASE);
  pair.primary.start();
  const client = await pair.client().connect();
  const packetId = client.publish('first', 'plain/a');
  expect(await pair.until(() => client.acknowledged.has(packetId), LONG_MS)).toBe(true);
  expect(pair.primary.server?.declarations.whyNot).toContain('not connected');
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

test('a new queue that must wait for the other server has its reason until it is removed, and clients are served', async () => {
  const pair = await TestPair.startProtected({
    releases: { primary: CURRENT_RELEASE, secondary: secondRelease() },
  });
  const client = await pair.client().connect();
  for (const [queues, whyNot] of [
    [SIM_QUEUES, expect.stringContaining('Upgrade it')],
    [[], null],
  ] as const) {
    await setQueues(pair, 'primary', queues);
    expect(pair.primary.server?.declarations.whyNot).toEqual(whyNot);
    expect(await client.hasAck(client.publish('x', 'plain/a'), LONG_MS)).toBe(true);
  }
});

test("the profile takes over an operator's queue, even one whose creation is not committed yet", async () => {
  const pair = await TestPair.startProtected();
  const { replication, broker } = required(pair.primary.server, 'the active server');
  void replication.formats.raise('managedQueues');
  await pair.until(() => replication.formats.mayPropose('defineQueue'), LONG_MS);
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
  const { formats, pipeline } = required(pair.primary.server ?? null, 'the active server').replication;
  const client = await pair.client().connect();
  expect(await client.hasAck(client.publish('to a topic', '$queue/shared'), LONG_MS)).toBe(true);
  void formats.raise('managedQueues');
  await pair.until(() => formats.mayPropose('defineQueue'), LONG_MS);
  pipeline.propose({ type: 'defineQueue', origin: 'operator', ...required(SIM_QUEUES[0], 'a queue') }, null);
  pipeline.propose({ type: 'endQueue', name: 'shared' }, null);
  await pair.run(1_000);
  expect(await client.hasAck(client.publish('to no queue', '$queue/shared'), 5_000)).toBe(false);
});
