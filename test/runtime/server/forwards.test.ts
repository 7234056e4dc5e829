/**
 * The wiring of queues and forwards, on two whole simulated servers. `test/features/forwards/runtime/` tests the forwards
 * themselves. Source: src/runtime/server/.
 */
import { expect, test } from 'vitest';
import type { Forwarding, OutboundMessage } from '../../../src/features/forwards/ports.ts';
import type { StreamEvents } from '../../../src/ports/index.ts';
import { NO_FORWARDING } from '../../../src/verify/simulator/pair/no-forwarding.ts';
import type { SimPairOptions } from '../../../src/verify/simulator/pair/sim-pair.ts';
import { forwardWith } from '../../support/samples/forward-options.ts';
import { SimRemoteBroker } from '../../../src/verify/simulator/forwards/sim-remote-broker.ts';
import { MemoryStream } from '../../../src/verify/simulator/forwards/memory-stream.ts';
import { LONG_MS, TestPair } from '../../support/memory/test-pair.ts';

const ANONYMOUS: Forwarding = {
  ...NO_FORWARDING,
  credentials: async () => ({ user: null, password: null, expiresAt: null }),
};

/** Connects to the client port of the primary. */
const dialled = (pair: TestPair, events: StreamEvents): MemoryStream =>
  MemoryStream.connect(pair.clock, events, (far) => {
    const socket = pair.primary.port.connect({ data: (bytes) => far.write(bytes), closed: () => far.end() });
    const closed = (): void => socket.close();
    return { data: (bytes) => socket.send(bytes), drained: () => undefined, ended: closed, closed };
  });

/** A pair that forwards everything to an HTTP service. */
async function withService(more: Partial<SimPairOptions> = {}) {
  const far = { taken: [] as OutboundMessage[], isAway: false };
  const away = { kind: 'later', why: 'far does not answer', todo: '' } as const;
  const pair = await TestPair.startProtected({
    forwards: { far: forwardWith({ from: ['#'], to: ['http://far'] }) },
    forwarding: (process) => {
      const soon = (): Promise<void> => new Promise((settle) => void process.after(5, settle));
      return {
        ...ANONYMOUS,
        batchDestination: () => ({
          open: () => soon().then(() => (far.isAway ? away : { kind: 'open', through: null, refused: [] })),
          put: async (batch) => {
            await soon();
            if (far.isAway) return away;
            far.taken.push(...batch);
            return { kind: 'taken' };
          },
          test: async () => ({ kind: 'works', warnings: [] }),
          close: soon,
        }),
      };
    },
    ...more,
  });
  return { pair, far };
}

const forwardOf = ({ server, forwards }: TestPair['primary']) =>
  server === null ? undefined : forwards?.admin.list()[0];

/** Waits until the forward runs, and until both servers remember that. */
async function runs(pair: TestPair, machine = pair.primary): Promise<void> {
  expect(await pair.until(() => forwardOf(machine)?.state === 'runs', LONG_MS)).toBe(true);
  await pair.run(1_000);
}

const recordOf = (pair: TestPair) => {
  const reading = pair.share.reading();
  if (reading.kind !== 'record') throw new Error('the share has no record');
  return reading.record;
};

test('a message that waited through a takeover keeps the epoch in which it arrived, and its ID names the pair', async () => {
  const { pair, far } = await withService();
  await runs(pair);
  far.isAway = true;
  const client = await pair.client().connect();
  await client.hasAck(client.publish('before'), LONG_MS);
  expect(await pair.until(() => pair.codes.includes('primary: LS_FORWARD_WAITS'), LONG_MS)).toBe(true);
  const first = recordOf(pair).epoch;
  pair.primary.crash();
  await pair.waitForStates('-/STANDALONE');
  far.isAway = false;
  await client.connect();
  client.publish('after');
  await pair.until(() => far.taken.length === 2, LONG_MS);

  const { pairId, epoch } = recordOf(pair);
  expect(far.taken.map(({ id, payload }) => `${id.split('.')[0]} ${String(payload)}`)).toEqual([
    `${pairId}/${first} before`,
    `${pairId}/${epoch} after`,
  ]);
});

test('a forward that was paused is still paused after a takeover', async () => {
  const { pair } = await withService();
  await runs(pair);
  void pair.primary.forwards?.admin.pause('far', 'operator', 'repairs');
  await pair.run(1_000);
  pair.primary.crash();
  await pair.waitForStates('-/STANDALONE');
  await pair.run(1_000);
  expect(forwardOf(pair.secondary)?.state).toBe('paused');
});

test('the standby reports the free space of its disk', async () => {
  const { pair } = await withService();
  pair.secondary.disk.limitSpace(5_000_000);
  await pair.run(5_000);
  expect(pair.secondary.forwards?.admin.standbyReport({}).disk?.total).toBe(pair.secondary.disk.space.total);
});

test('a forward keeps its MQTT session through a restart, and drops it once after force-active', async () => {
  const pair: TestPair = new TestPair({
    forwards: { far: forwardWith({ from: ['#'], to: ['mqtt://far'] }) },
    forwarding: () => ({ ...ANONYMOUS, dial: far.dial }),
  });
  const far = new SimRemoteBroker(pair.clock);
  const restarts = async (): Promise<void> => {
    pair.primary.stop('a restart');
    await pair.until(() => !pair.primary.isRunning, LONG_MS);
    pair.primary.start();
  };
  pair.primary.start();
  pair.secondary.start();
  await runs(pair);
  await restarts();
  await runs(pair, pair.secondary);
  await pair.waitForStates('PASSIVE/ACTIVE');

  pair.primary.crash();
  await pair.waitForStates('-/STANDALONE');
  pair.secondary.stop('it is scrapped');
  pair.primary.start();
  await pair.waitForStates('WAITING/-');
  const request = { by: 'operator', why: 'the secondary is scrapped', at: '2030-01-01T00:00:00Z' };
  pair.primary.server?.pair.emit({ type: 'forceAsked', request });
  await runs(pair);
  await restarts();
  await runs(pair);

  // A clean connection only drops the session. The next one starts a session that lasts.
  const connects = far.connects.map(({ isClean }) => (isClean ? 'drops' : 'keeps'));
  expect(connects).toEqual(['drops', 'keeps', 'keeps', 'drops', 'keeps', 'keeps']);
  expect(far.connects[0]?.clientId).toContain(`simulated-${recordOf(pair).pairId.slice(0, 8)}`);
});

test('a forward that leads back to its own pair publishes nothing twice', async () => {
  const pair: TestPair = new TestPair({
    forwards: { far: forwardWith({ from: ['plant/#'], to: ['mqtt://itself'] }) },
    forwarding: () => ({ ...ANONYMOUS, dial: async (_, events) => dialled(pair, events) }),
  });
  pair.primary.start();
  pair.secondary.start();
  await runs(pair);
  const client = await pair.client().connect();
  await client.subscribe('plant/#');
  client.publish('once', 'plant/a');
  await pair.run(1_000);
  expect(forwardOf(pair.primary)?.sent).toBe(1);
  expect(client.payloads).toEqual(['once']);
});
