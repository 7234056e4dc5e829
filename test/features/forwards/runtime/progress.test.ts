/**
 * If the destination accepts any of the queued messages, those arrive. A message becomes a dead letter only if it is
 * at fault. Source: docs/features/forwards.md.
 *
 * @module-tag slow
 */
import { describe, expect, test } from 'vitest';
import type { ForwardFailure } from '../../../../src/features/forwards/core/index.ts';
import { REASON } from '../../../../src/core/mqtt/index.ts';
import type {
  BatchDestination,
  OutboundMessage,
  PutResult,
} from '../../../../src/features/forwards/ports.ts';
import { SimRandom } from '../../../../src/verify/simulator/time/sim-random.ts';
import { forwardHarness, MINUTE_MS, numbered, publishAll } from './forward-harness.ts';
import type { MemoryPairDeps } from './memory-pair.ts';

type Failure = Exclude<PutResult, { kind: 'taken' | 'moved' }>;

const textOf = ({ topic, payload }: OutboundMessage): string => `${topic}=${Buffer.from(payload).toString()}`;
const failure = (kind: ForwardFailure['kind']): ForwardFailure => ({
  kind,
  why: `it says ${kind}`,
  todo: '',
});
const isBad = (text: string): boolean => text.startsWith('plant/bad');

/** A pair that forwards to a web service. `judge` returns how a request fails; null if it doesn't. */
async function toService(options: MemoryPairDeps['forwards'][string] = {}) {
  const service = {
    heard: [] as string[],
    requests: [] as number[],
    requestMs: 20,
    messageMs: 0,
    judge: (_: readonly string[]): Failure | null => null,
  };
  const side: BatchDestination = {
    open: async () => ({ kind: 'open', through: null, refused: [] }),
    put: async (batch) => {
      const texts = batch.map(textOf);
      const ms = service.requestMs + texts.length * service.messageMs;
      const trouble: Failure | null = ms > 30_000 ? failure('timeout') : service.judge(texts);
      service.requests.push(texts.length);
      await new Promise<void>((resolve) =>
        harness.clock.after(trouble?.kind === 'timeout' ? 30_000 : ms, resolve),
      );
      const stored = trouble?.stored ?? [];
      service.heard.push(...texts.filter((_, n) => trouble === null || stored.includes(n)));
      return trouble ?? { kind: 'taken' };
    },
    test: async () => ({ kind: 'works', warnings: [] }),
    close: async () => undefined,
  };
  const harness = await forwardHarness({ to: ['http://far/'], ...options }, undefined, {
    forwarding: { batchDestination: () => side },
  });
  return { ...harness, service, state: () => harness.pair.admin.list()[0]?.state };
}

/** The ways in which a destination can fail at the messages that `fails` chooses. */
const WAYS = {
  'HTTP 400': (fails: (text: string) => boolean) => byService('message', fails),
  'HTTP 500': (fails: (text: string) => boolean) => byService('unclear', fails),
  'MQTT refusal': (fails: (text: string) => boolean) => byBroker(REASON.notAuthorized, '1', fails),
  'MQTT refusal, QoS 2': (fails: (text: string) => boolean) => byBroker(REASON.notAuthorized, '2', fails),
  'MQTT unspecified error': (fails: (text: string) => boolean) =>
    byBroker(REASON.unspecifiedError, '1', fails),
  'MQTT close': (fails: (text: string) => boolean) => byBroker('close', '1', fails),
  'MQTT close, QoS 2': (fails: (text: string) => boolean) => byBroker('close', '2', fails),
};

async function byService(kind: ForwardFailure['kind'], fails: (text: string) => boolean) {
  const { clock, pair, service } = await toService();
  service.judge = (texts) => (texts.some(fails) ? failure(kind) : null);
  return { clock, pair, heard: service.heard };
}

async function byBroker(
  how: 'close' | 'silence' | (typeof REASON)[keyof typeof REASON],
  qos: '1' | '2',
  fails: (text: string) => boolean,
) {
  const { clock, pair, remote } = await forwardHarness({ mqtt: { qos } });
  remote.onPublish = ({ topic, payload }) => (fails(`${topic}=${payload.toString()}`) ? how : REASON.success);
  return { clock, pair, heard: remote.published };
}

const distinct = (texts: readonly string[]): string[] => [...new Set(texts)];

describe.each(Object.entries(WAYS))('%s', (way, failing) => {
  // The longer cases have their short form with the first way.
  const tags = way === Object.keys(WAYS)[0] ? [] : ['long'];

  test('a hundred bad messages in a row hold up the good ones for less than a minute', async () => {
    const { clock, pair, heard } = await failing(isBad);
    const bad = Array.from({ length: 100 }, (_, n) => `plant/bad${n}=x`);
    publishAll(pair, [...numbered(10), ...bad, ...numbered(50, 10)]);
    await clock.run(MINUTE_MS);
    expect([distinct(heard), pair.aside(), pair.waiting()]).toEqual([numbered(60), bad, 0]);
  });

  test('so do a hundred that have been failing for an hour', { tags }, async () => {
    const { clock, pair, heard } = await failing(isBad);
    publishAll(pair, numbered(100, 0, 'plant/bad'));
    await clock.run(20 * MINUTE_MS);
    expect([pair.aside(), pair.admin.list()[0]?.state === 'runs']).toEqual([[], false]);
    publishAll(pair, numbered(5));
    await clock.run(MINUTE_MS);
    expect([distinct(heard), pair.aside().length]).toEqual([numbered(5), 100]);
  });

  test('a longer run ends too', { tags }, async () => {
    const { clock, pair, heard } = await failing(isBad);
    publishAll(pair, [...numbered(400, 0, 'plant/bad'), ...numbered(50)]);
    await clock.run(10 * MINUTE_MS);
    expect(distinct(heard)).toEqual(numbered(50));
    expect(pair.aside().length + pair.waiting()).toBe(400);
    for (let n = 0; n < 3; n += 1) {
      publishAll(pair, numbered(1, 50 + n));
      await clock.run(2 * MINUTE_MS);
    }
    expect([pair.aside().length, pair.waiting()]).toEqual([400, 0]);
  });

  test('a time in which everything fails costs no message', { tags }, async () => {
    let isBroken = true;
    const { clock, pair, heard } = await failing(() => isBroken);
    for (let n = 0; n < 10; n += 1) {
      publishAll(pair, numbered(50, n * 50));
      await clock.run(MINUTE_MS);
      expect(pair.admin.list()[0]?.state).not.toBe('runs');
    }
    isBroken = false;
    await clock.run(2 * MINUTE_MS);
    expect([distinct(heard).sort(), pair.aside()]).toEqual([numbered(500).sort(), []]);
    expect(pair.admin.list()[0]?.state).toBe('runs');
  });
});

test.each([0.2, 0.5])(
  'a service that fails %d of all requests by chance gets every message',
  async (part) => {
    const { clock, pair, service } = await toService();
    const random = new SimRandom(3);
    service.judge = () => (random.unit() < part ? failure('unclear') : null);
    for (let n = 0; n < 400; n += 1) {
      publishAll(pair, numbered(5, n * 5));
      await clock.run(500);
    }
    await clock.run(10 * MINUTE_MS);
    expect([[...service.heard].sort(), pair.aside()]).toEqual([numbered(2_000).sort(), []]);
  },
);

test('a short series of 500 keeps the order', async () => {
  const { clock, pair, service } = await toService();
  service.judge = () => (clock.now() < 3_000 ? failure('unclear') : null);
  for (const message of numbered(5)) {
    publishAll(pair, [message]);
    await clock.run(1_600);
  }
  expect(service.heard).toEqual(numbered(5));
});

test.each(['timeout', 'unavailable'] as const)(
  'one topic always gets %s: the others pass it, and it keeps its messages and their order',
  async (kind) => {
    const { clock, pair, service } = await toService();
    service.judge = (texts) => (texts.some(isBad) ? failure(kind) : null);
    publishAll(pair, [...numbered(3, 0, 'plant/bad'), ...numbered(20)]);
    await clock.run(10 * MINUTE_MS);
    expect([service.heard, pair.aside(), pair.waiting()]).toEqual([numbered(20), [], 3]);
    service.judge = () => null;
    await clock.run(2 * MINUTE_MS);
    expect(service.heard.slice(20)).toEqual(numbered(3, 0, 'plant/bad'));
  },
);

test.each(['silence', REASON.quotaExceeded] as const)('so it is with a broker (%s)', async (how) => {
  const { clock, pair, heard } = await byBroker(how, '1', isBad);
  publishAll(pair, [...numbered(3, 0, 'plant/bad'), ...numbered(20)]);
  await clock.run(10 * MINUTE_MS);
  expect([heard, pair.aside(), pair.waiting()]).toEqual([numbered(20), [], 3]);
});

test('a batch shrinks for a slow service, and grows again when it is fast', async () => {
  const { clock, pair, service, state } = await toService();
  service.messageMs = 40;
  publishAll(pair, numbered(1_000));
  await clock.run(25_000);
  expect(state()).toBe('waits');
  await clock.run(MINUTE_MS);
  expect([service.heard, state()]).toEqual([numbered(1_000), 'runs']);
  service.messageMs = 0;
  service.requests = [];
  publishAll(pair, numbered(5_000));
  await clock.run(MINUTE_MS);
  expect(Math.max(...service.requests)).toBe(1_000);
});

test('inFlightMax limits a batch if the profile sets it, even to its default', async () => {
  const { clock, pair, service } = await toService({ isInFlightMaxSet: true });
  publishAll(pair, numbered(250));
  await clock.run(1_000);
  expect(service.requests).toEqual([100, 100, 50]);
});

test('messages that were stored beside a bad one are not sent again', async () => {
  const { clock, pair, service } = await toService();
  service.judge = (texts) =>
    texts.some(isBad)
      ? { ...failure('unclear'), stored: texts.flatMap((text, n) => (isBad(text) ? [] : n)) }
      : null;
  publishAll(pair, [...numbered(5), 'plant/bad=x', ...numbered(5, 5)]);
  await clock.run(3_000);
  publishAll(pair, numbered(1, 10));
  await clock.run(3_000);
  expect([service.heard, pair.aside()]).toEqual([numbered(11), ['plant/bad=x']]);
});

test('while slow failures are repeated, newer messages get their turn', async () => {
  const { clock, pair, service } = await toService();
  service.requestMs = 300;
  service.judge = (texts) => (texts.some(isBad) ? failure('unclear') : null);
  publishAll(pair, [...numbered(100, 0, 'plant/bad'), ...numbered(50)]);
  await clock.run(MINUTE_MS);
  expect(service.heard).toEqual(numbered(50));
});

test('an unexpected error stops only its forward, and its text reaches neither the status nor the log', async () => {
  const { clock, pair, service, state } = await toService();
  service.judge = () => {
    throw new TypeError('Invalid URL: http://far/?code=SECRET');
  };
  publishAll(pair, numbered(3));
  await clock.run(MINUTE_MS);
  expect([state(), pair.log]).toEqual(['stopped', ['LS_FORWARD_ERROR', 'LS_FORWARD_WAITS']]);
  expect(JSON.stringify([pair.lines, pair.admin.list()])).not.toContain('SECRET');
  service.judge = () => null;
  await clock.run(2 * MINUTE_MS);
  expect([service.heard, state()]).toEqual([numbered(3), 'runs']);
});

test('a forward that stops after it has set messages aside does not deny that', async () => {
  const { clock, pair } = await byService('message', isBad);
  publishAll(pair, ['plant/bad=0', ...numbered(1), 'plant/bad=1']);
  await clock.run(MINUTE_MS);
  expect(pair.admin.list()).toMatchObject([
    { state: 'stopped', aside: 1, todo: expect.stringMatching(/The queued messages are kept$/) as string },
  ]);
});

test.each<[ForwardFailure, boolean]>([
  [failure('unavailable'), true],
  [failure('unclear'), true],
  [{ ...failure('later'), isPause: true }, true],
  [failure('later'), false],
])('between two attempts after %j, the forward counts as connected: %s', async (trouble, isConnected) => {
  const { clock, pair, service } = await toService();
  service.judge = () => trouble;
  publishAll(pair, numbered(1));
  await clock.run(MINUTE_MS);
  for (let second = 0; second < 20; second += 1) {
    await clock.run(1_001);
    expect(pair.admin.list()).toMatchObject([{ state: 'waits', isConnected }]);
  }
});

test('a hundred topics always get 503: the others pass them in the end', async () => {
  const { clock, pair, service } = await toService();
  service.judge = (texts) => (texts.some(isBad) ? failure('unavailable') : null);
  publishAll(pair, [...Array.from({ length: 100 }, (_, n) => `plant/bad/${n}=x`), ...numbered(5)]);
  await clock.run(6 * MINUTE_MS);
  expect([service.heard, pair.aside(), pair.waiting()]).toEqual([numbered(5), [], 100]);
});

test('after a good message has failed too, a long run of bad ones that nothing may pass costs few more attempts', async () => {
  let [glitches, attempts] = [1, 0];
  const { clock, pair, heard } = await byBroker('close', '2', (text) => {
    if (isBad(text)) attempts += 1;
    return isBad(text) || glitches-- > 0;
  });
  publishAll(pair, numbered(1));
  await clock.run(MINUTE_MS);
  publishAll(pair, [...numbered(100, 0, 'plant/bad'), ...numbered(5, 1)]);
  await clock.run(5 * MINUTE_MS);
  expect([distinct(heard), pair.aside().length]).toEqual([numbered(6), 100]);
  expect(attempts).toBeLessThan(1_000);
});
