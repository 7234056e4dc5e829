/**
 * Links to systems that take batches: each message arrives, whatever is lost on the way. It arrives exactly once
 * if the other system stores its position. Source: features/forwards/ports.ts, features/forwards/runtime/forward-link.ts.
 */
import { expect, test } from 'vitest';
import type { Op, OpOutcome } from '../../../../src/core/broker/index.ts';
import {
  comparePositions,
  type ForwardPosition,
  type ForwardFailure,
} from '../../../../src/features/forwards/core/index.ts';
import { httpContentOf } from '../../../../src/features/forwards/io/http-body.ts';
import { PayloadEncoder } from '../../../../src/features/forwards/io/payload-encoder.ts';
import type {
  DestinationPosition,
  BatchDestination,
  OutboundMessage,
} from '../../../../src/features/forwards/ports.ts';
import { batchLinkOpener } from '../../../../src/features/forwards/runtime/batch-link.ts';
import { ForwardMetadata } from '../../../../src/features/forwards/runtime/forward-metadata.ts';
import { MessageRetryPolicy } from '../../../../src/features/forwards/runtime/message-retry-policy.ts';
import type { ForwardLink } from '../../../../src/features/forwards/runtime/forward-link.ts';
import { SimClock } from '../../../../src/verify/simulator/time/sim-clock.ts';
import { SimRandom } from '../../../../src/verify/simulator/time/sim-random.ts';
import { amqpContent, data } from '../../../core/translation/samples.ts';
import { Committer, publish, capacityFor } from '../../../support/memory/broker-harness.ts';
import { targetAt } from '../../../support/samples/forward-options.ts';

const later = (why: string): ForwardFailure => ({ kind: 'later', why, todo: '' });
const START: ForwardPosition = { epoch: 0, seq: 0, index: 0 };

/** What a database keeps. Several connections can use it. */
class FarStore {
  readonly rows: string[] = [];
  readonly messages: OutboundMessage[] = [];
  readonly batches: number[] = [];
  /** Time of each batch. */
  readonly times: number[] = [];
  through: ForwardPosition = START;
  refused: readonly ForwardPosition[] = [];
  isBad: (text: string) => boolean = () => false;
  /** What happens to an answer. */
  fate: () => 'arrives' | 'lost' | 'notStored' = () => 'arrives';
  readonly #clock: SimClock;
  readonly #hasMarks: boolean;

  constructor(clock: SimClock, hasMarks = true) {
    this.#clock = clock;
    this.#hasMarks = hasMarks;
  }

  connect(): BatchDestination {
    const soon = (): Promise<void> => new Promise((settle) => void this.#clock.after(5, settle));
    return {
      open: async (): Promise<DestinationPosition> => {
        await soon();
        const { through, refused } = this;
        return { kind: 'open', through: this.#hasMarks ? through : null, refused };
      },
      put: async (batch, after, refused) => {
        await soon();
        this.batches.push(batch.length);
        this.times.push(this.#clock.now());
        const bad = batch.map(textOf).find((text) => this.isBad(text));
        if (bad !== undefined) return { kind: 'message', why: `${bad} is bad`, todo: '' };
        const fate = this.fate();
        if (fate === 'notStored') return later('no answer');
        if (this.#hasMarks && after !== null && comparePositions(after, this.through) !== 0)
          return { kind: 'moved' };
        this.rows.push(...batch.map(textOf));
        this.messages.push(...batch);
        for (const { position } of batch)
          if (comparePositions(position, this.through) > 0) this.through = position;
        this.refused = refused;
        return fate === 'lost' ? later('no answer') : { kind: 'taken' };
      },
      ...(this.#hasMarks && {
        dryRun: async (message: OutboundMessage) => {
          await soon();
          const text = textOf(message);
          return this.isBad(text) ? { kind: 'message', why: `${text} is bad`, todo: '' } : { kind: 'taken' };
        },
      }),
      test: async () => ({ kind: 'works', warnings: [] }),
      close: async () => undefined,
    };
  }
}

const textOf = ({ payload }: OutboundMessage): string => Buffer.from(payload).toString();

type Settings = Parameters<typeof targetAt>[1] & Readonly<{ hasMarks?: boolean; address?: string }>;

/** A pair with a forward of everything. Proposals are committed after 10 ms. */
function pair({ hasMarks = true, address = 'postgres://db/site', ...forward }: Settings = {}) {
  const clock = new SimClock();
  const random = new SimRandom(1);
  const state = new Committer();
  const far = new FarStore(clock, hasMarks);
  const lines: string[] = [];
  const notes = new Map<string, string>();
  state.commit({
    type: 'declareQueue',
    name: 'forward/f',
    settings: { readers: 'server', filters: ['#'], qos: 1, bounds: capacityFor(1e6), failuresMax: 0 },
  });
  const harness = {
    clock,
    far,
    lines,
    notes,
    troubles: [] as ForwardFailure[],
    refused: [] as string[],
    taken: 0,
    isHoldingBack: false,
    published: 0,
    get waiting(): number {
      return state.broker.queues.get('forward/f')?.queue.length ?? 0;
    },
    get dead(): number {
      return state.broker.queues.get('DLQ.forward/f')?.queue.length ?? 0;
    },
    publish: (...texts: readonly string[]): void => {
      for (const text of texts) state.commit(publish(`plant/${text}`, text));
    },
    commit: (op: Op): void => void state.commit(op),
    /** A server that is active. It connects again when a link has ended. */
    server: () => {
      const reader = state.broker.attachReader('forward/f');
      if (reader === null) throw new Error('no queue');
      const its: { link: ForwardLink | null; isActive: boolean } = { link: null, isActive: true };
      const propose = (op: Op, done: ((outcome: OpOutcome) => void) | null): void => {
        expect(harness.isHoldingBack).toBe(false);
        clock.after(10, () => {
          if (!its.isActive) return;
          const [outcome] = state.commit(op);
          if (outcome !== undefined) done?.(outcome);
        });
      };
      const target = targetAt(address, forward);
      const retries = new MessageRetryPolicy({
        hidesBodies: () => false,
        name: 'f',
        queue: reader.queue,
        now: () => clock.now(),
        mayOvertake: !hasMarks,
      });
      const openLink = batchLinkOpener({
        forward: target.forward,
        forwarding: { batchDestination: () => far.connect() },
        pairId: () => 'pair',
        metadata: {
          read: (name) => notes.get(name) ?? null,
          write: (name, text) => void notes.set(name, text),
        },
      });
      const open = (): void => {
        its.link = openLink({
          target,
          retries,
          metadata: new ForwardMetadata({ read: () => null, write: () => undefined }, 'f'),
          onExpired: (numbers) => propose({ type: 'drop', clientId: reader.clientId, numbers }, null),
          onError: (error) => expect.fail(String(error)),
          pair: 'plant',
          reader,
          clock,
          random,
          now: () => clock.wall(),
          toWall: (at) => at,
          positionOf: ({ opId }) => ({ epoch: 1, ...opId }),
          propose,
          proposeLater: (op, done) => propose(op, () => done?.()),
          isHoldingBack: () => harness.isHoldingBack,
          published: () => harness.published,
          startsClean: false,
          marks: { sender: '', of: () => '', idOf: () => '', resume: () => undefined, judge: () => 'passed' },
          onFetched: () => undefined,
          onBlocked: () => undefined,
          onConnected: () => undefined,
          onSubscribed: () => undefined,
          onMessagesLost: (what) => void lines.push(what),
          onConfirmed: (count) => void (harness.taken += count),
          onRefused: (numbers, why) => {
            harness.refused.push(why);
            const at = clock.wall();
            propose({ type: 'fail', name: 'forward/f', numbers, why, isFinal: true, at }, null);
          },
          onClosed: (trouble) => {
            if (trouble !== null) harness.troubles.push(trouble);
            retries.endRound();
            its.link = null;
            clock.after(1_000, () => {
              if (its.isActive) open();
            });
          },
        });
      };
      open();
      return {
        deliver: () => its.link?.deliver(),
        drain: () => its.link?.drain(),
        /** Kills the server. Its pending proposals are lost. */
        die: () => {
          its.isActive = false;
          its.link?.close();
        },
      };
    },
  };
  return harness;
}

const texts = (count: number, from = 0): string[] => Array.from({ length: count }, (_, n) => `m${from + n}`);

test('messages that wait go in batches of up to a thousand, in order, and leave the queue', async () => {
  const harness = pair({ topic: 'site/{{level.2}}' });
  harness.publish(...texts(2_500));
  const server = harness.server();
  await harness.clock.run(1_000);
  expect(harness.far.batches).toEqual([1_000, 1_000, 500]);
  expect(harness.far.rows).toEqual(texts(2_500));
  expect([harness.waiting, harness.taken]).toEqual([0, 2_500]);
  harness.publish('more');
  server.deliver();
  await harness.clock.run(100);
  expect(harness.far.rows.at(-1)).toBe('more');
});

test('a batch has at most 1 MiB, but a larger message goes alone', async () => {
  const harness = pair();
  const large = 'x'.repeat(400_000);
  for (const text of [large, large, large, 'y'.repeat(2_000_000), 'z']) harness.commit(publish('t', text));
  harness.server();
  await harness.clock.run(1_000);
  expect(harness.far.batches).toEqual([2, 1, 1, 1]);
  expect(harness.waiting).toBe(0);
});

test('answers are lost and servers take over: the other system has each message once and in order', async () => {
  const harness = pair();
  const random = new SimRandom(7);
  harness.far.fate = () =>
    (['arrives', 'arrives', 'lost', 'notStored'] as const)[random.below(4)] ?? 'arrives';
  let server = harness.server();
  for (let round = 0; round < 60; round += 1) {
    harness.publish(...texts(50, round * 50));
    server.deliver();
    await harness.clock.run(random.below(300));
    if (random.below(3) > 0) continue;
    server.die();
    server = harness.server();
  }
  harness.far.fate = () => 'arrives';
  expect(await harness.clock.runUntil(() => harness.waiting === 0, 60_000)).toBe(true);
  expect(harness.far.rows).toEqual(texts(3_000));
  expect(harness.troubles.length).toBeGreaterThan(10);
});

test('two servers send at the same time: each message arrives once', async () => {
  const harness = pair();
  harness.publish(...texts(3_000));
  harness.server();
  harness.server();
  expect(await harness.clock.runUntil(() => harness.waiting === 0, 60_000)).toBe(true);
  expect(harness.far.rows).toEqual(texts(3_000));
});

test('one of a thousand messages is refused: it becomes a dead letter, and the others arrive once', async () => {
  const harness = pair();
  harness.far.isBad = (text) => text === 'm700';
  harness.publish(...texts(1_000));
  harness.server();
  await harness.clock.run(2_000);
  expect(harness.far.rows).toEqual(texts(1_000).filter((text) => text !== 'm700'));
  expect([harness.waiting, harness.dead, harness.refused]).toEqual([0, 1, ['m700 is bad']]);
  expect(harness.far.batches.length).toBeLessThan(30);
});

test('a server dies after others were taken and before the refused message is set aside: the next one does that', async () => {
  const harness = pair();
  harness.far.isBad = (text) => text === 'm1';
  harness.publish(...texts(3));
  const server = harness.server();
  // The operation was proposed just before, and is lost.
  await harness.clock.runUntil(() => harness.far.rows.length === 2, 1_000);
  server.die();
  expect([harness.waiting, harness.dead, harness.far.rows]).toEqual([2, 0, ['m0', 'm2']]);
  harness.server();
  await harness.clock.run(1_000);
  expect([harness.waiting, harness.dead, harness.far.rows]).toEqual([0, 1, ['m0', 'm2']]);
});

test('the next server dies too, after it has stored more: the refused message is still set aside', async () => {
  const harness = pair();
  harness.far.isBad = (text) => text === 'm0';
  harness.publish(...texts(2));
  const first = harness.server();
  await harness.clock.runUntil(() => harness.far.rows.length > 0, 1_000);
  first.die();
  harness.publish('m2');
  const second = harness.server();
  await harness.clock.runUntil(() => harness.far.rows.includes('m2'), 1_000);
  second.die();
  harness.server();
  await harness.clock.run(1_000);
  expect([harness.waiting, harness.dead, harness.far.rows]).toEqual([0, 1, ['m1', 'm2']]);
});

test('everything is refused: nothing is set aside, and it is tried again', async () => {
  const harness = pair();
  harness.far.isBad = () => true;
  harness.publish(...texts(500));
  harness.server();
  await harness.clock.run(3_000);
  expect(harness.troubles[0]).toMatchObject({
    kind: 'setUp',
    why: expect.stringContaining('m127 is bad') as string,
  });
  expect([harness.waiting, harness.dead, harness.refused]).toEqual([500, 0, []]);
  harness.far.isBad = () => false;
  await harness.clock.run(3_000);
  expect([harness.waiting, harness.far.rows.length]).toEqual([0, 500]);
});

test('the table is corrected just after it has refused messages: they are stored, also if the server dies then', async () => {
  const harness = pair();
  harness.far.isBad = () => true;
  harness.publish(...texts(3));
  const server = harness.server();
  await harness.clock.run(1_000);
  harness.far.isBad = (text) => text === 'm1';
  harness.publish('m3');
  server.deliver();
  await harness.clock.runUntil(() => harness.far.rows.length === 3, 1_000);
  server.die();
  harness.server();
  await harness.clock.run(1_000);
  expect([harness.waiting, harness.dead, harness.far.rows]).toEqual([0, 1, ['m0', 'm2', 'm3']]);
});

test('the only message is refused: people learn why after ten seconds, and it is tried again', async () => {
  const harness = pair();
  harness.far.isBad = (text) => text === 'm0';
  harness.publish('m0');
  harness.server();
  await harness.clock.run(9_000);
  expect(harness.troubles).toEqual([]);
  await harness.clock.run(2_000);
  expect(harness.troubles).toMatchObject([
    { kind: 'setUp', why: expect.stringContaining('m0 is bad') as string },
  ]);
  await harness.clock.run(60_000);
  expect([harness.waiting, harness.dead, harness.refused]).toEqual([1, 0, []]);
  harness.far.isBad = () => false;
  await harness.clock.run(11_000);
  expect([harness.waiting, harness.far.rows]).toEqual([0, ['m0']]);
});

test('many messages of one topic are refused: those of others go on', async () => {
  const harness = pair();
  harness.far.isBad = (text) => text.startsWith('bad');
  for (let n = 0; n < 100; n += 1) harness.commit(publish('plant/broken', `bad${n}`));
  harness.publish('good');
  harness.server();
  await harness.clock.run(5_000);
  expect([harness.waiting, harness.dead, harness.far.rows]).toEqual([0, 100, ['good']]);
});

test('rateMax is kept in any second, also when a long queue is sent', async () => {
  const harness = pair({ rateMax: 100 });
  harness.publish(...texts(1_000));
  harness.server();
  expect(await harness.clock.runUntil(() => harness.waiting === 0, 12_000)).toBe(true);
  const { times, batches } = harness.far;
  for (const from of times) {
    const counts = batches.filter((_, n) => (times[n] ?? 0) >= from && (times[n] ?? 0) < from + 1_000);
    expect(counts.reduce((sum, count) => sum + count, 0)).toBeLessThanOrEqual(100);
  }
});

test('expired messages are sent, or dropped if the forward says so', async () => {
  for (const expired of ['auto', 'drop'] as const) {
    const harness = pair({ expired });
    harness.commit(publish('t', 'old', { expiresAt: harness.clock.wall() - 1 }));
    harness.publish('new');
    harness.server();
    await harness.clock.run(1_000);
    expect([harness.waiting, harness.far.rows]).toEqual([0, expired === 'drop' ? ['new'] : ['old', 'new']]);
  }
});

test('while nothing may be proposed, messages are sent, and settled afterwards', async () => {
  const harness = pair();
  harness.isHoldingBack = true;
  harness.publish(...texts(10));
  const server = harness.server();
  await harness.clock.run(1_000);
  expect([harness.far.rows.length, harness.waiting]).toEqual([10, 10]);
  harness.isHoldingBack = false;
  server.deliver();
  await harness.clock.run(100);
  expect([harness.far.rows.length, harness.waiting]).toEqual([10, 0]);
});

test('while clients publish, a backlog shrinks by catchUpRate; afterwards it goes at full speed', async () => {
  const harness = pair({ catchUpRate: 100 });
  harness.publish(...texts(5_000));
  const server = harness.server();
  for (let n = 0; n < 500; n += 1) {
    harness.published += 1;
    harness.publish('new');
    server.deliver();
    await harness.clock.run(10);
  }
  expect(harness.waiting).toBeGreaterThan(4_480);
  expect(harness.waiting).toBeLessThan(4_540);
  expect(harness.far.batches.length).toBeLessThanOrEqual(50);
  await harness.clock.run(2_000);
  expect([harness.waiting, harness.far.rows.length]).toEqual([0, 5_500]);
});

test('before a switchover, the batch in progress is answered and settled, and nothing more is sent', async () => {
  const harness = pair({ hasMarks: false });
  harness.publish(...texts(2_500));
  const server = harness.server();
  await harness.clock.run(7);
  let isDrained = false;
  void server.drain()?.then(() => (isDrained = true));
  await harness.clock.run(2);
  expect(isDrained).toBe(false);
  await harness.clock.run(100);
  expect([isDrained, harness.far.batches, harness.waiting]).toEqual([true, [1_000], 1_500]);
});

test('the body of a request is a single message: they go one by one', async () => {
  const harness = pair({ address: 'http://site.example.com/', hasMarks: false, http: { body: 'single' } });
  harness.publish(...texts(5));
  harness.server();
  await harness.clock.run(1_000);
  expect(harness.far.batches).toEqual([1, 1, 1, 1, 1]);
});

test('a database that was restored from a backup is reported once, and gets the new messages', async () => {
  const harness = pair();
  harness.publish(...texts(10));
  const server = harness.server();
  await harness.clock.run(100);
  harness.far.through = { epoch: 1, seq: 4, index: 0 };
  harness.far.rows.length = 3;
  server.die();
  // Both servers know the position that the database had reached.
  harness.server();
  await harness.clock.run(1_000);
  harness.publish('new');
  harness.server();
  await harness.clock.run(1_000);
  expect(harness.lines).toEqual([expect.stringContaining('no longer has all messages')]);
  expect(harness.far.rows).toEqual(['m0', 'm1', 'm2', 'new']);
});

test('a database, an HTTP service and Kafka get an AMQP message as MQTT clients do', async () => {
  const harness = pair({ sql: { table: 't', columns: { v: 'text', floor: 'property.floor' } } });
  for (const body of [{ a: 1 }, 'text', data(Buffer.of(255))]) {
    const sent = { body, application_properties: { floor: 7, other: 1 } };
    harness.commit(publish('plant/a', '', amqpContent(sent, 'plant/a')));
  }
  harness.server();
  await harness.clock.run(1_000);
  const { messages } = harness.far;
  expect(messages.map(({ payload, properties }) => [Buffer.from(payload), properties])).toEqual(
    ['{"a":1}', 'text', '\xff'].map((text) => [Buffer.from(text, 'latin1'), [['floor', '7']]]),
  );
  const requestOf = async (form: 'batch' | 'kafka'): Promise<unknown> => {
    const { body } = await httpContentOf(messages, form, new PayloadEncoder());
    const parts: Uint8Array[] = [];
    await body.writeTo({ write: (bytes, written) => (parts.push(bytes), written()) });
    return JSON.parse(Buffer.concat(parts).toString());
  };
  const values = [
    { format: 'json', payload: { a: 1 } },
    { format: 'text', payload: 'text' },
    { format: 'base64', payload: '/w==' },
  ];
  expect(await requestOf('batch')).toMatchObject(values);
  expect(await requestOf('kafka')).toMatchObject({ records: values.map((value) => ({ value })) });
});
