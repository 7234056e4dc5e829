/**
 * No load causes a takeover of a real pair with the short timeouts. The short forms are `progress.test.ts` and
 * `overload.test.ts` in test/runtime/connections, and the simulator's shapes.
 *
 * @module-tag long
 */
import { once } from 'node:events';
import { connect } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { offerTo, peakOf, PROTOCOLS } from '../../scripts/bench/overload-traffic.ts';
import { memoryMiB } from '../../scripts/bench/processes.ts';
import { quantile } from '../../scripts/bench/statistics.ts';
import { SERVERS } from '../../src/base/index.ts';
import {
  amqp,
  AmqpClient,
  amqpSource,
  AmqpWriter,
  DESCRIPTOR,
  type AmqpOutcome,
} from '../../src/core/amqp/index.ts';
import { freePorts } from '../support/free-ports.ts';
import { shippedTimeouts } from '../support/processes/pair.ts';
import { freshPair } from '../support/processes/traffic.ts';

/** The environment may shorten the run. Each protocol has half of the time. */
const MINUTES = Number(process.env['SOAK_MINUTES'] ?? 20);
const MEMORY_MIB_MAX = 750;
/** Long enough for a checkpoint, and for each monitor and sweep. */
const IDLE_MS = 22_000;
const WAIT_MS = 300_000;
const MB = 1_000_000;

type Timeouts = Parameters<typeof shippedTimeouts>[0];

async function start(timeouts: Timeouts = 'short') {
  const pair = await freshPair([
    ...shippedTimeouts(timeouts),
    'listeners.amqp.enabled=true',
    'mqtt.connectionRateMax=0',
    'mqtt.subscriptionsMax=10000',
    'amqp.linksMax=16384',
  ]);
  const first = await freePorts(SERVERS.length);
  for (const [n, name] of SERVERS.entries())
    pair.serverSettings[name].push(`listeners.amqp.port=${first + n}`);
  const { active } = await pair.startBoth();
  const [amqpPort, api] = [first + SERVERS.indexOf(active), pair.client(active)];
  const servers = SERVERS.map((name) => pair.server(name));
  // Without the pages of the store's file, which the kernel frees as it needs.
  const memory = servers.map((): number[] => []);
  const sampler = setInterval(
    () => servers.forEach(({ pid }, n) => memory[n]?.push(memoryMiB(pid, 'RssAnon'))),
    200,
  );
  onTestFinished(() => clearInterval(sampler));
  await pause(2_000);
  const states = servers.map((server) => server.states());
  const expectNoTakeover = (): void =>
    expect(
      servers.map((server) => server.states()),
      pair.transcript(),
    ).toEqual(states);
  const closeLater = (close: () => Promise<void> | void) => {
    onTestFinished(close);
    return async () => close();
  };
  const subject = { endpoints: [`127.0.0.1:${pair.ports[active].mqtt}`], amqpPort };
  return {
    amqpPort,
    api,
    offer: (protocol: (typeof PROTOCOLS)[number]) => offerTo({ closeLater }, subject, protocol),
    lengthOf: async (queue: string) =>
      (await api.get('/declared-queues')).queues.find(({ name }) => name === queue)?.messages,
    until: (what: string, isSo: () => boolean | Promise<boolean>) =>
      pair.until(
        what,
        async () => {
          expectNoTakeover();
          return (await isSo()) || null;
        },
        WAIT_MS,
      ),
    /** Checks the pair, and returns the samples of each server's memory since the last call. */
    async check(what: string): Promise<number[][]> {
      expectNoTakeover();
      expect((await pair.waitUntilProtected()).active).toBe(active);
      const samples = memory.map((each) => each.splice(0));
      const peaks = samples.map((each) => Math.round(Math.max(0, ...each)));
      console.log(`${what}: up to ${peaks.join(' and ')} MiB`);
      expect.soft(Math.max(...peaks), what).toBeLessThan(MEMORY_MIB_MAX);
      return samples;
    },
  };
}

type Site = Awaited<ReturnType<typeof start>>;

/** `line.bytesPerSecond`: how fast the client reads. */
function dial({ amqpPort }: Site, containerId: string, line = { bytesPerSecond: Infinity }) {
  const socket = connect({ host: '127.0.0.1', port: amqpPort, noDelay: true }).on('error', () => undefined);
  const client: AmqpClient = new AmqpClient({
    containerId,
    write: (bytes) => void socket.write(bytes),
    onOutput: () => queueMicrotask(() => client.flush()),
  });
  const heartbeats = setInterval(() => client.heartbeat(), 2_000);
  socket.on('close', () => clearInterval(heartbeats));
  socket.on('data', (bytes: Buffer) => {
    client.receive(bytes);
    if (line.bytesPerSecond === Infinity) return;
    socket.pause();
    setTimeout(() => socket.resume(), (1000 * bytes.length) / line.bytesPerSecond);
  });
  const close = async (): Promise<void> => {
    clearInterval(heartbeats);
    client.close();
    if (!socket.closed) await once(socket, 'close');
  };
  return { client, close };
}

type Messages = Readonly<{ count: number; bytes: number; ttlMs?: number; isTransacted?: boolean }>;

async function send(
  site: Site,
  address: string,
  { count, bytes, ttlMs, isTransacted = false }: Messages,
): Promise<void> {
  const { client, close } = dial(site, 'producer');
  const writer = new AmqpWriter();
  writer
    .descriptor(DESCRIPTOR.header)
    .value(amqp.list([true, null, ttlMs === undefined ? null : amqp.uint(ttlMs)]));
  const message = writer.descriptor(DESCRIPTOR.data).binary(Buffer.alloc(bytes)).take();
  const declared = isTransacted
    ? await new Promise<AmqpOutcome | null>((done) => client.declare(done))
    : null;
  const id = declared?.type === 'declared' ? declared.transactionId : null;
  const link = client.sender(address);
  let [sent, accepted] = [0, 0];
  const onOutcome = (outcome: AmqpOutcome | null): void => {
    if (outcome?.type === 'accepted') accepted += 1;
    next();
  };
  const next = (): void => {
    if ((sent += 1) <= count) client.send(link, message, onOutcome, id);
  };
  for (let n = 0; n < 500; n += 1) next();
  await site.until(`the outcomes for ${address}`, () => accepted === count);
  if (id !== null) client.discharge(id, false, onOutcome);
  await site.until('the commit', () => accepted === count + Number(isTransacted));
  await close();
}

/** Attaches a consumer that accepts everything, and counts it. With a name, it is a durable subscription. */
async function consume(client: AmqpClient, address: string, name?: string): Promise<{ received: number }> {
  const counter = { received: 0 };
  const onMessage = (_: Buffer, id: number): void => {
    counter.received += 1;
    client.settle(id);
  };
  const fields =
    name === undefined ? {} : { name, source: amqpSource({ address, durable: 1, expiryPolicy: 'never' }) };
  await new Promise((onAttach) =>
    client.flow(client.receiver(address, { onAttach, onMessage }, fields), 1_000),
  );
  return counter;
}

async function absentSubscribers(
  site: Site,
  topic: string,
  length: number,
  messages: Messages,
): Promise<void> {
  const visit = async (expected: number): Promise<void> => {
    const { client, close } = dial(site, topic);
    const all = await Promise.all(
      Array.from({ length }, (_, n) => consume(client, `topic://${topic}`, `s${n}`)),
    );
    await site.until(`the messages of ${topic}`, () => all.every(({ received }) => received === expected));
    await close();
  };
  await visit(0);
  await send(site, `topic://${topic}`, messages);
  await pause(IDLE_MS);
  await site.check('while the subscribers are absent');
  await visit(messages.count);
}

type Inputs = Readonly<Record<string, (site: Site) => Promise<void>>>;

const INPUTS: Inputs = {
  'one message of 10 MB for 200 absent subscribers': (site) =>
    absentSubscribers(site, 'large', 200, { count: 1, bytes: 10 * MB }),

  'one transaction of 1,000 messages for 400 consumers': async (site) => {
    const connections = Array.from({ length: 400 }, (_, n) => dial(site, `consumer-${n}`));
    const all = await Promise.all(connections.map(({ client }) => consume(client, 'topic://prices')));
    await send(site, 'topic://prices', { count: 1_000, bytes: 100, isTransacted: true });
    await site.until('all prices', () => all.every(({ received }) => received === 1_000));
    await Promise.all(connections.map(({ close }) => close()));
  },

  'a backlog of 100 MB with a time to live, for 10 subscribers': (site) =>
    absentSubscribers(site, 'documents', 10, { count: 100, bytes: MB, ttlMs: 86_400_000 }),

  '2,000 devices send 20,000 per second, then 30,000': async (site) => {
    const offer = site.offer('MQTT');
    const [first, second] = [await offer(20_000, 6), await offer(30_000, 6)];
    expect([first.lost, second.lost]).toEqual([0, 0]);
  },

  'a consumer that reads 1 Mbit/s': async (site) => {
    await send(site, 'files', { count: 1_000, bytes: 20_000 });
    const line = { bytesPerSecond: MB / 8 };
    const { client, close } = dial(site, 'remote', line);
    const counter = await consume(client, 'files');
    for (const files of [20, 40, 60]) {
      await site.until(`${files} files`, () => counter.received >= files);
      expect(await site.lengthOf('files')).toBeLessThan(1_000 - files + 10);
    }
    line.bytesPerSecond = Infinity;
    await site.until('all files', () => counter.received === 1_000);
    await close();
  },

  'the limit of a queue with 300,000 messages is lowered to 1,000': async (site) => {
    const settings = { from: ['plant/#'], whenFull: 'dropOldest' };
    for (const name of ['archive', 'display'])
      await site.api.post('/declared-queues', { type: 'create', name, settings });
    await send(site, 'topic://plant/7', { count: 300_000, bytes: 50 });
    await site.api.post('/declared-queues', {
      type: 'set',
      name: 'display',
      settings: { messagesMax: 1_000 },
    });
    await send(site, 'topic://plant/7', { count: 1, bytes: 50 });
    await site.until('the lower limit', async () => (await site.lengthOf('display')) === 1_000);
    expect(await site.lengthOf('archive')).toBe(300_001);
  },
};

async function goThrough(inputs: Inputs, timeouts?: Timeouts): Promise<void> {
  const site = await start(timeouts);
  for (const [name, run] of Object.entries(inputs)) {
    // After a takeover, a client could wait for ever.
    let isDone = false;
    await Promise.all([run(site).finally(() => (isDone = true)), site.until(name, () => isDone)]);
    await site.check(name);
  }
}

test('a pair goes through large inputs without a takeover', () => goThrough(INPUTS));

// The largest inputs get a pair each, because a process keeps freed memory, which would count for the next input.
test('a pair goes through a backlog of 1 GB with a time to live, for 2 subscribers', () =>
  goThrough({
    backlog: (site) => absentSubscribers(site, 'scans', 2, { count: 1_000, bytes: MB, ttlMs: 86_400_000 }),
  }));

// It can be too long for the short timeouts: docs/internals/guarantees.md, "Work that is not split".
test('with the default timeouts, a pair goes through the largest transaction, for 9,700 absent subscribers', () =>
  goThrough(
    {
      transaction: (site) =>
        absentSubscribers(site, 'stock', 9_700, { count: 51, bytes: 100, isTransacted: true }),
    },
    'default',
  ));

test(
  'a pair carries twice its capacity without a takeover',
  { timeout: (MINUTES + 15) * 60_000 },
  async () => {
    const site = await start();
    for (const protocol of PROTOCOLS) {
      const offer = site.offer(protocol);
      const peak = await peakOf(offer, 2);
      // Two seconds can fall between two checkpoints, so the capacity comes from longer runs. The lower rates find it
      // even if overload makes the pair slower.
      const sustained: number[] = [];
      for (const share of [0.7, 0.85, 1, 4])
        sustained.push(Math.round((await offer(share * peak, 30)).delivered));
      const capacity = Math.max(...sustained);
      await site.check(
        `${protocol} per second: a peak of ${Math.round(peak)}, sustained ${sustained.join(', ')}`,
      );
      const carried = await offer(2 * Math.max(peak, capacity), (MINUTES * 60) / PROTOCOLS.length);
      for (const samples of await site.check(`twice that, ${JSON.stringify(carried)}`)) {
        const quarter = (n: number): number =>
          quantile(samples.slice(((n - 1) * samples.length) / 4, (n * samples.length) / 4), 0.5);
        console.log(`MiB in each quarter: ${[1, 2, 3, 4].map((n) => Math.round(quarter(n))).join(', ')}`);
        expect.soft(quarter(4)).toBeLessThan(1.2 * quarter(2) + 30);
      }
      expect(carried.lost).toBe(0);
    }
  },
);
