/**
 * Bugs in checkpoints and in committed entries, on one server of a simulated pair and on both.
 * Source: PROTOCOL.md §2 Repair, Halt, Cut.
 *
 * @module-tag slow
 */
import { describe, expect, test } from 'vitest';
import { SERVERS, type ServerName } from '../../../src/base/index.ts';
import { whyNotCut } from '../../../src/core/pair/index.ts';
import { pairVerdict } from '../../../src/core/verdict/index.ts';
import { AmqpPair, textMessage } from '../../support/memory/amqp-pair.ts';
import { open } from '../../support/memory/broker-harness.ts';
import { LONG_MS } from '../../support/memory/test-pair.ts';

/** Longer than the time between two checkpoints. */
const REST_MS = 4_000;

const verdictOf = ({ primary, secondary }: AmqpPair) =>
  pairVerdict({
    primary: primary.server?.pair.status() ?? null,
    secondary: secondary.server?.pair.status() ?? null,
  });

async function isProtectedAgain(pair: AmqpPair): Promise<void> {
  await pair.run(REST_MS);
  await pair.until(() => verdictOf(pair).word === 'PROTECTED', LONG_MS);
  await pair.run(REST_MS);
  expect(verdictOf(pair)).toMatchObject({ word: 'PROTECTED' });
  expect(pair.primary.server?.broker.digest()).toBe(pair.secondary.server?.broker.digest());
  expect(pair.ended).toEqual([]);
}

async function bodiesIn(pair: AmqpPair): Promise<string[]> {
  const client = await pair.connect();
  await client.consume('orders');
  await pair.run(REST_MS);
  return client.bodies.map(String);
}

function expectNoDiskIsBlamed(pair: AmqpPair): void {
  const texts = [
    ...pair.lines.filter(({ level }) => level !== 'debug'),
    { text: JSON.stringify(verdictOf(pair)) },
  ];
  expect(texts.filter(({ text }) => /disk|has not finished/.test(text))).toEqual([]);
}

describe('a bug in a checkpoint', () => {
  function failCheckpoint({ server }: AmqpPair['primary']): void {
    server.broker.changes = () => {
      delete server.broker.changes;
      throw new TypeError('planted');
    };
  }

  test.each(SERVERS)('of the %s leads to a copy, which is no repair of a disk', async (name) => {
    const pair = await AmqpPair.start();
    const store = pair.machines[name].disk.current;
    failCheckpoint(pair.machines[name]);
    await pair.fill('orders', 'a');
    await pair.until(() => pair.machines[name].disk.current !== store, LONG_MS);
    await isProtectedAgain(pair);
    expect(pair.codes).toContain(`${name}: LS_STORE_BUG`);
    expect(pair.machines[name].server.replication.replica.integrity.record.repairs).toEqual([]);
    expect(await bodiesIn(pair)).toEqual(['a']);
    expectNoDiskIsBlamed(pair);
  });

  test('of both servers leaves the pair in service, and a restart ends it', async () => {
    const pair = await AmqpPair.start();
    for (const name of SERVERS) failCheckpoint(pair.machines[name]);
    await pair.fill('orders', 'a');
    await pair.run(3 * REST_MS);
    await pair.fill('orders', 'b');
    expect(verdictOf(pair)).toMatchObject({
      word: 'AT RISK',
      why: expect.stringMatching(
        /release \S+ can't store the checkpoint at entry \d+, because of a bug \(planted\)/,
      ),
      todo: expect.stringContaining('Try another release'),
    });
    expectNoDiskIsBlamed(pair);
    for (const name of SERVERS) pair.machines[name].crash();
    for (const name of SERVERS) pair.machines[name].start();
    await isProtectedAgain(pair);
    expect(await bodiesIn(pair)).toEqual(['a', 'b']);
  });
});

describe('an operation that throws', () => {
  const isPoison = (payload: string): boolean => payload.includes('poison');
  const statusOf = (pair: AmqpPair, name: ServerName) => pair.machines[name].server.pair.status();
  const cutOf = (pair: AmqpPair, name: ServerName) => pair.machines[name].server.repair.cut;

  async function finished<T>(pair: AmqpPair, work: Promise<T>): Promise<T> {
    await pair.run(REST_MS);
    return work;
  }

  /** Sends a message on which these servers fail, and waits until the pair has done what it can. */
  async function poisoned(names: readonly ServerName[]): Promise<AmqpPair> {
    const pair = await AmqpPair.start();
    await pair.fill('orders', 'a');
    for (const name of names) pair.machines[name].throwsAt = isPoison;
    const client = await pair.connect({ containerId: 'shop' });
    client.send(await client.sender('orders'), textMessage('poison'));
    await pair.run(3 * REST_MS);
    return pair;
  }

  function restart(machine: AmqpPair['primary'], throwsAt = machine.throwsAt): void {
    machine.crash();
    machine.throwsAt = throwsAt;
    machine.start();
  }

  async function cut(pair: AmqpPair, name: ServerName, isPeerOff = false): Promise<string | null> {
    const request = { entry: statusOf(pair, name).failedEntry, isPeerOff };
    const whyNot = await finished(pair, cutOf(pair, name).run(request));
    if (whyNot === null)
      pair.machines[name].server.pair.emit({ type: 'forceAsked', request: { by: 'a', why: 'b', at: 'c' } });
    return whyNot;
  }

  test.each(SERVERS)('on the %s leads to a copy of the other store', async (name) => {
    const pair = await poisoned([name]);
    await isProtectedAgain(pair);
    expect(pair.codes).toContain(`${name}: LS_STORE_BUG`);
    expect(pair.machines[name].disk.setAside).toEqual([]);
    expect(await bodiesIn(pair)).toEqual(['a', 'poison']);
    expectNoDiskIsBlamed(pair);
  });

  test('again and again on the standby leads to ever fewer copies', async () => {
    const pair = await AmqpPair.start();
    pair.secondary.throwsAt = isPoison;
    const client = await pair.connect();
    const link = await client.sender('orders');
    const stores = new Set<string>();
    for (let n = 0; n < 60; n += 1) {
      client.send(link, textMessage('poison'));
      await pair.run(500);
      stores.add(pair.secondary.disk.current);
    }
    expect([stores.size, pair.lengthOf('orders')]).toEqual([4, 60]);
    pair.secondary.throwsAt = null;
    await isProtectedAgain(pair);
  });

  test('only once is applied by the replay, without a copy', async () => {
    const pair = await AmqpPair.start();
    const stores = SERVERS.map((name) => pair.machines[name].disk.current);
    for (const name of SERVERS) {
      let count = 0;
      pair.machines[name].throwsAt = (payload) => isPoison(payload) && (count += 1) === 1;
    }
    const client = await pair.connect();
    const link = await client.sender('orders');
    for (const text of ['a', 'poison']) client.send(link, textMessage(text));
    await isProtectedAgain(pair);
    expect(SERVERS.map((name) => pair.machines[name].disk.current)).toEqual(stores);
    expect(await bodiesIn(pair)).toEqual(['a', 'poison']);
  });

  test('on both leaves them WAITING, also after a restart, until they have another release', async () => {
    const pair = await poisoned(SERVERS);
    const { epoch } = pair.share.reading().record;
    for (let start = 0; start < 2; start += 1) {
      expect(verdictOf(pair)).toMatchObject({
        word: 'DOWN',
        why: expect.stringMatching(
          /^primary: release \S+ can't apply entry \d+ \(operation submit, client "shop", queue "orders"\), because of a bug \(a planted bug\)\. secondary: release [^:]*$/,
        ),
        todo: 'Try another release: see "A bug stops both servers" in docs/EMERGENCY.md.',
      });
      expect([pair.states, pair.share.reading().record.epoch]).toEqual(['WAITING/WAITING', epoch]);
      expect(pair.primary.server.broker.queues.get('orders').queue.length).toBe(1);
      for (const name of SERVERS) restart(pair.machines[name]);
      await pair.run(3 * REST_MS);
    }
    expectNoDiskIsBlamed(pair);
    for (const name of SERVERS) restart(pair.machines[name], null);
    await isProtectedAgain(pair);
    expect(await bodiesIn(pair)).toEqual(['a', 'poison']);
  });

  test('is named with its MQTT client, which the entry does not contain', async () => {
    const pair = await AmqpPair.start();
    for (const name of SERVERS) pair.machines[name].throwsAt = isPoison;
    (await pair.client('press\n7').connect()).publish('poison');
    await pair.run(3 * REST_MS);
    expect(verdictOf(pair).why).toContain('(operation publish, client "press\\n7", topic "topic")');
  });

  test('is cut on the server that the record names, and both stores are set aside', async () => {
    const pair = await poisoned(SERVERS);
    expect(await cut(pair, 'primary')).toMatch(/the secondary has the newer store/);
    expect(await cut(pair, 'secondary')).toBe(null);
    await isProtectedAgain(pair);
    for (const { disk } of [pair.primary, pair.secondary])
      expect(disk.setAside).toMatchObject([
        { why: expect.stringMatching(/^evidence=acknowledged .*\nfailed=\d+\/\d+$/m) },
      ]);
    expect(await bodiesIn(pair)).toEqual(['a']);
  });

  test('is no longer reported by the server that is cut', async () => {
    const pair = await poisoned(SERVERS);
    const { health } = pair.secondary.server.pair;
    const cutting = cutOf(pair, 'secondary')
      .run({ entry: statusOf(pair, 'secondary').failedEntry, isPeerOff: false })
      .then(() => health.at('integrity')?.isMet);
    expect(await finished(pair, cutting)).toBe(true);
  });

  test('is cut again after an interruption, and nobody is told to force the server that fails', async () => {
    const pair = await poisoned(SERVERS);
    const request = { entry: statusOf(pair, 'secondary').failedEntry, isPeerOff: false };
    expect(await finished(pair, cutOf(pair, 'secondary').run(request))).toBe(null);
    for (const name of SERVERS) restart(pair.machines[name]);
    await pair.run(3 * REST_MS);
    expect(verdictOf(pair).todo).toMatch('A bug stops both servers');
    expect(verdictOf(pair).todo).not.toMatch('force-active');
    expect(await cut(pair, 'primary')).toBe(null);
    await isProtectedAgain(pair);
    expect(await bodiesIn(pair)).toEqual(['a']);
  });

  test('during a clean stop ends the role before the state is discarded', async () => {
    const pair = await AmqpPair.start();
    const client = await pair.connect();
    const link = await client.sender('orders');
    const { broker, replication } = pair.primary.server;
    const [load, leaders] = [broker.load.bind(broker), []];
    broker.load = (reader) => (leaders.push(replication.leader), load(reader));
    pair.primary.throwsAt = isPoison;
    pair.secondary.disk.slow(200);
    client.send(link, textMessage('poison'));
    await pair.run(50);
    pair.primary.stop('a test');
    await pair.waitForStates('-/STANDALONE');
    expect([leaders.filter((leader) => leader !== null).length, pair.codes]).toEqual([
      0,
      expect.arrayContaining(['primary: LS_STORE_BUG']),
    ]);
  });

  test('is not cut on an outdated store while the record names only a damaged one', () => {
    const stamp = { epoch: 1, seq: 10 };
    const own = { storeId: 'a', pairId: 'p', isComplete: false, failedSeq: 10, stamp };
    const peer = { report: { present: 'WAITING' }, store: { storeId: 'b', isComplete: false, stamp } };
    expect(whyNotCut('primary', own, { pairId: 'p', inSync: { secondary: 'b' } }, peer)).toMatch(
      'has the newer store',
    );
    expect(whyNotCut('primary', own, { pairId: 'p', inSync: { primary: 'a' } }, peer)).toBe(null);
  });

  test('in a will is cut with that will', async () => {
    const pair = await AmqpPair.start();
    const will = {
      address: 'state',
      payload: Buffer.from('poison'),
      properties: Buffer.alloc(0),
      qos: 1,
      isRetained: false,
    };
    await pair.commit({
      ...open('device'),
      will: { ...will, expirySeconds: null, delaySeconds: 0, failoverDelayMs: 0 },
    });
    for (const name of SERVERS) pair.machines[name].throwsAt = isPoison;
    await pair.commit({ type: 'fireWill', clientId: 'device', at: 1 });
    await pair.run(3 * REST_MS);
    const { undone } = await finished(pair, cutOf(pair, 'secondary').plan());
    expect(undone.at(-1)).toMatch('The will of client "device" is dropped');
    expect(await cut(pair, 'secondary')).toBe(null);
    await isProtectedAgain(pair);
  });

  test('is cut without the other server only if that is off', async () => {
    const pair = await poisoned(SERVERS);
    pair.primary.crash();
    await pair.run(REST_MS);
    expect(await cut(pair, 'secondary')).toMatch(/the primary is not connected/);
    expect(await cut(pair, 'secondary', true)).toBe(null);
    await pair.waitForStates('-/STANDALONE');
    pair.primary.start();
    await isProtectedAgain(pair);
    expect(await bodiesIn(pair)).toEqual(['a']);
  });

  test('is not cut if the other server gets another release during the copy', async () => {
    const pair = await poisoned(SERVERS);
    const { disk } = pair.secondary;
    const store = disk.current;
    disk.slow(2_000);
    const running = cutOf(pair, 'secondary').run({
      entry: statusOf(pair, 'secondary').failedEntry,
      isPeerOff: false,
    });
    await pair.until(() => disk.stores.size === 2, LONG_MS);
    restart(pair.primary, null);
    await pair.run(LONG_MS);
    expect(await running).toMatch(/the primary has entry \d+, and has not failed at it/);
    expect([...disk.stores.keys()]).toEqual([store]);
  });

  test('is cut with a list of what later entries have acknowledged', async () => {
    const pair = await AmqpPair.start();
    await pair.fill('orders', 'a', 'b');
    const { metadata, replication } = pair.server;
    metadata.write(
      'operators',
      JSON.stringify({ ann: { role: 'run' }, bob: { role: 'run' } }),
      null,
      () => undefined,
    );
    await pair.run(REST_MS);
    for (const name of SERVERS)
      pair.machines[name].server.replication.replica.store.state.checkpoint = () =>
        new Promise(() => undefined);
    await pair.fill('orders', 'poison', 'c');
    const consumer = await pair.connect();
    consumer.onMessage = ({ id }) => consumer.bodies.length <= 2 && consumer.dispose(id);
    await consumer.consume('orders');
    replication.pipeline.propose({ type: 'access', change: { type: 'removeUser', name: 'eve' } }, null);
    replication.pipeline.propose({ type: 'endQueue', name: 'old' }, null);
    metadata.write('operators', JSON.stringify({ ann: { role: 'run' } }), null, () => undefined);
    await pair.run(REST_MS);
    // The next release has the bug.
    for (const name of SERVERS) pair.machines[name].crash();
    for (const name of SERVERS) restart(pair.machines[name], isPoison);
    await pair.run(3 * REST_MS);
    const plans = await finished(pair, Promise.all(SERVERS.map((name) => cutOf(pair, name).plan())));
    expect(plans.find((plan) => typeof plan !== 'string').undone.join('\n')).toMatch(
      /^Messages.*\n +2 {2}queue "orders"\nAck.*\n +2 {2}queue "orders"\nChanges of rights.*\n {2}remove user "eve"\n {2}remove operator "bob"\nChanges of queues.*\n {2}delete queue "old"/,
    );
  });
});
