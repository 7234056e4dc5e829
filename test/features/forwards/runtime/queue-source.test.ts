/** Forwards that take their messages from a queue. */
import { expect, test } from 'vitest';
import { fromDeadLetter, type Op } from '../../../../src/core/broker/index.ts';
import { comparePositions, type ForwardPosition } from '../../../../src/features/forwards/core/index.ts';
import type { BatchDestination } from '../../../../src/features/forwards/ports.ts';
import { flowOf } from '../../../../src/server/queues/queue-flow.ts';
import { forwardHarness, MINUTE_MS } from './forward-harness.ts';
import type { MemoryPairDeps } from './memory-pair.ts';

const FORWARD = { from: ['$queue/ORDERS'], to: ['postgres://far/site'] };
const SMALL_WINDOW = { inFlightMax: 2, isInFlightMaxSet: true };
const SETTINGS = {
  ...{ readers: 'clients', filters: [], qos: 2, failuresMax: 1 },
  bounds: { messages: 1e6, bytes: 1e9, whenFull: 'refuse' },
} as const;
const CREATE: Op = {
  type: 'defineQueue',
  origin: 'operator',
  name: 'ORDERS',
  settings: SETTINGS,
  terms: { keepsExpired: true },
};
const AWAY = { kind: 'later', why: 'far is not responding', todo: '' } as const;

const orders = (count: number, prefix = ''): string[] =>
  Array.from({ length: count }, (_, n) => `${prefix}${n}`);
const textOf = ({ payload }: Readonly<{ payload: Uint8Array }>): string =>
  Buffer.from(payload.subarray(0, 10)).toString();

/** The database refuses payloads that start with `bad`. `losesAnswer`: it stores the next batch, and is then away. */
async function site(options: MemoryPairDeps['forwards'][string] = {}) {
  const far = {
    rows: [] as string[],
    marks: new Map<string, ForwardPosition>(),
    proofs: new Map<string, string>(),
    isAway: false,
    losesAnswer: false,
  };
  const refusal = (texts: readonly string[]) =>
    texts.some((text) => text.startsWith('bad'))
      ? ({ kind: 'message', why: 'no number', todo: '' } as const)
      : null;
  const batchDestination = ({ name }: Readonly<{ name: string }>): BatchDestination => {
    const mark = (): ForwardPosition => far.marks.get(name) ?? { epoch: 0, seq: 0, index: 0 };
    return {
      open: async () =>
        far.isAway ? AWAY : { kind: 'open', through: mark(), refused: [], mark: far.proofs.get(name) },
      dryRun: async (message) => refusal([textOf(message)]) ?? { kind: 'taken' },
      put: async (batch, after, _, proof) => {
        const failure = far.isAway ? AWAY : refusal(batch.map(textOf));
        if (failure !== null) return failure;
        if (comparePositions(after ?? mark(), mark()) !== 0) return { kind: 'moved' };
        far.rows.push(...batch.map(textOf));
        for (const { position } of batch) far.marks.set(name, position);
        far.proofs.set(name, proof);
        [far.isAway, far.losesAnswer] = [far.losesAnswer, false];
        await new Promise<void>((resolve) => clock.after(3, resolve));
        return far.isAway ? AWAY : { kind: 'taken' };
      },
      test: async () => ({ kind: 'works', warnings: [] }),
      close: async () => undefined,
    };
  };
  const { clock, pair, remote } = await forwardHarness({ ...FORWARD, ...options }, undefined, {
    forwarding: { batchDestination },
  });
  const broker = () => pair.forwards.context.broker;
  const run = (ms = 2 * MINUTE_MS) => clock.runUntil(() => false, ms);
  const commit = (op: Op) => {
    pair.serving.proposals.propose(op, null);
    return run(2_000);
  };
  const messages = (name: string) =>
    [...(broker().queues.get(name)?.queue.since(0) ?? [])].map(({ message }) => message);
  await commit(CREATE);
  return {
    ...{ clock, pair, remote, far, broker, run, commit },
    send: (texts: readonly string[], more = {}) =>
      texts.forEach((text) => pair.publish('$queue/ORDERS', text, more)),
    queued: (name = 'ORDERS') => messages(name).map(textOf),
    reasons: () => messages('DLQ.ORDERS').map(({ content }) => fromDeadLetter(content).letter?.why),
    status: () => pair.admin.list()[0],
    stall: () => {
      const [group, { connections }] = [broker().queue('ORDERS'), pair.serving];
      return group && flowOf(group, [], { connections, broker: broker() }, connections.now())?.stall;
    },
    /** Another consumer, which takes up to this many messages and keeps them. */
    consume: (count: number) => {
      const got: string[] = [];
      const consumer = broker().consumers.ofQueue('ORDERS', null, {
        ...{ clientId: 'other', mode: 'acknowledge', credit: () => count - got.length, fits: () => true },
        onReady: () => {
          for (let next = consumer.take(); next !== null; next = consumer.take())
            got.push(textOf(next.message));
        },
      });
      pair.serving.connections.deliverReady();
      return { got, close: () => consumer.close('clean') };
    },
  };
}

/** The database has stored 0 and 1, but the pair does not know that. The forward also holds 2 and 3. */
async function inDoubt() {
  const all = await site(SMALL_WINDOW);
  all.far.losesAnswer = true;
  all.send(orders(6));
  await all.run(5_000);
  expect([all.far.rows, all.queued()]).toEqual([orders(2), orders(6)]);
  const recover = () => {
    all.far.isAway = false;
    return all.run();
  };
  return { ...all, recover };
}

test('messages stay in their queue through an outage and failovers, whatever the limits of the forward', async () => {
  const { far, pair, send, run, queued, status, stall } = await site({
    limits: { messagesMax: 1, ageMax: 1_000 },
  });
  far.isAway = true;
  send(orders(5));
  for (let n = 0; n < 3; n += 1) await run(20_000).then(() => pair.failOver());
  await run(20_000);
  expect(queued()).toEqual(orders(5));
  expect(status()).toMatchObject({ state: 'waits', queue: 'ORDERS', waiting: 5, aside: 0, dropped: 0 });
  expect(stall()).toMatchObject({
    cause: 'forward',
    why: 'forward far is not sending: far is not responding',
  });
  far.isAway = false;
  await run();
  expect([far.rows, queued(), pair.waiting(), status()?.state]).toEqual([orders(5), [], 0, 'runs']);
});

test.each([
  ['a database', {}],
  ['MQTT with QoS 2', { to: ['mqtt://far'], topic: 'o', mqtt: { qos: '2' } }],
] as const)(
  '%s gets each message once and in order, through a failover at any moment',
  async (_, options) => {
    const { far, remote, pair, send, run, queued } = await site({ ...SMALL_WINDOW, ...options });
    const arrived = () => [...far.rows, ...remote.published.map((text) => text.slice('o='.length))];
    send(orders(400));
    for (let n = 4; n < 36; n += 1) await run(n >> 1).then(() => pair.failOver(n % 2 === 0));
    expect(arrived().length).toBeGreaterThan(10);
    expect(queued()).not.toEqual([]);
    await run();
    expect([arrived(), queued(), pair.waiting()]).toEqual([orders(400), [], 0]);
  },
);

test('an older message that another consumer gives back is not taken for stored', async () => {
  const { far, pair, send, run, consume } = await site();
  const other = consume(1);
  far.losesAnswer = true;
  send(orders(4));
  await run(100);
  other.close();
  await pair.failOver();
  far.isAway = false;
  await run();
  expect(other.got).toHaveLength(1);
  expect(far.rows).toEqual([...orders(4).filter((text) => !other.got.includes(text)), ...other.got]);
});

test('no other consumer gets the messages in flight, after a failover or a change of the forward', async () => {
  const { far, pair, consume, recover } = await inDoubt();
  await pair.failOver();
  const other = consume(10);
  void pair.apply({ far: { ...FORWARD, rateMax: 100 } });
  await recover();
  expect([far.rows, other.got]).toEqual([orders(4), ['4', '5']]);
});

test('a paused forward gives its messages back, and those that stay keep their positions', async () => {
  const { far, pair, run, consume, recover, stall } = await inDoubt();
  await Promise.all([pair.admin.pause('far', 'ann', 'new disk'), run(3_000)]);
  expect(stall()?.todo).toContain('lockstep forward resume far');
  expect(consume(1).got).toEqual(['0']);
  await Promise.all([pair.admin.resume('far'), recover()]);
  expect(far.rows).toEqual(orders(6));
});

test.each(['purged', 'created again'])('a queue that was %s sends only its new messages', async (what) => {
  const { far, pair, broker, commit, send, recover, status } = await inDoubt();
  const queue = broker().queues.get('ORDERS')?.opId ?? expect.fail();
  await commit(what === 'purged' ? { type: 'purgeQueue', queue } : { type: 'endQueue', name: 'ORDERS' });
  expect(status()?.why).toBe(what === 'purged' ? AWAY.why : 'there is no queue ORDERS');
  pair.serving.proposals.propose(CREATE, null);
  send(orders(3, 'new'));
  await recover();
  expect([far.rows, pair.waiting()]).toEqual([[...orders(2), ...orders(3, 'new')], 0]);
});

test.each([
  ['more than the forward holds', orders(20, 'bad')],
  ['larger than it holds', ['bad'.padEnd(17 * 1024 ** 2)]],
])('refused messages become dead letters of their queue, and can return: %s', async (_, bad) => {
  const { far, pair, send, run, queued, reasons, status } = await site(SMALL_WINDOW);
  send([...bad, 'good']);
  await run(MINUTE_MS);
  expect([far.rows, queued(), status()?.aside]).toEqual([['good'], [], bad.length]);
  expect(reasons()).toEqual(bad.map(() => 'forward far: no number'));
  await Promise.all([pair.returnDeadLetters('ORDERS'), run(100)]);
  expect([queued().length, reasons()]).toEqual([bad.length, []]);
});

test('messages that the forward holds expire as their queue says, unless they have arrived', async () => {
  const { far, pair, send, run, reasons } = await site({ ...SMALL_WINDOW, expired: 'send' });
  far.losesAnswer = true;
  send(orders(3), { expiresAt: pair.serving.connections.now() + 5_000 });
  await run(10_000);
  far.isAway = false;
  await run();
  expect([far.rows, reasons(), pair.waiting()]).toEqual([orders(2), ['it has expired'], 0]);
});

test('skip leaves the messages of other consumers', async () => {
  const { pair, run, consume, queued } = await inDoubt();
  consume(1);
  await Promise.all([pair.skip('far', { count: 5 }), run(100)]);
  expect([queued(), queued('DLQ.ORDERS'), pair.waiting()]).toEqual([['4'], [...orders(4), '5'], 0]);
});

test('a skip in the middle names the messages of other consumers, and the database gets the rest once', async () => {
  const { far, pair, run, consume, recover } = await inDoubt();
  consume(1);
  const [result] = await Promise.all([pair.skip('far', { numbers: [2, 4] }), run(100)]);
  expect(result).toMatchObject({ messages: 1, heldNumbers: [4] });
  await recover();
  expect(far.rows).toEqual(['0', '1', '3', '5']);
});

test('a paused queue stops the forward, which says so', async () => {
  const { far, commit, send, run, status } = await site();
  await commit({ type: 'pauseQueue', name: 'ORDERS', isPaused: true });
  send(['0']);
  await run(100);
  expect([far.rows, status()?.why]).toEqual([[], 'the queue ORDERS is paused']);
  await commit({ type: 'pauseQueue', name: 'ORDERS', isPaused: false });
  expect([far.rows, status()?.state]).toEqual([['0'], 'runs']);
});

test('a forward that is renamed while it sends repeats nothing, and keeps the order', async () => {
  const { far, pair, send, run } = await site(SMALL_WINDOW);
  send(orders(50));
  await run(10);
  await Promise.all([pair.apply({ near: FORWARD }), run()]);
  expect([far.rows, far.marks.size]).toEqual([orders(50), 2]);
});

test('removing and ending a forward leaves the messages in their queue', async () => {
  const { pair, run, status, consume } = await inDoubt();
  await Promise.all([pair.apply({}), run(100)]);
  expect(status()).toMatchObject({ state: 'leftOver', waiting: 0 });
  await Promise.all([pair.admin.end('far'), run(100)]);
  expect([status(), consume(10).got]).toEqual([undefined, orders(6)]);
});

test('a forward can change between a queue and topics while messages wait', async () => {
  const { far, pair, run, recover } = await inDoubt();
  await Promise.all([pair.apply({ far: { ...FORWARD, from: ['plant/#'] } }), run(100)]);
  pair.publish('plant/a', 'warm');
  await Promise.all([pair.apply({ far: FORWARD }), run(100)]);
  await recover();
  expect(far.rows).toEqual([...orders(2), 'warm', ...orders(6)]);
});

test('the closed port of a standby does not hide why the active server refuses', async () => {
  const refusal = { kind: 'setUp', why: 'b refuses the password', todo: '' } as const;
  const { clock, pair } = await forwardHarness({ to: ['mqtt://a', 'mqtt://b', 'mqtt://c'] }, undefined, {
    dial: async ({ address }) => (address === 'mqtt://b' ? refusal : AWAY),
  });
  await clock.run(500);
  expect(pair.admin.list()).toMatchObject([{ state: 'stopped', why: refusal.why }]);
  expect(await pair.admin.testConnection('far')).toEqual(refusal);
});
