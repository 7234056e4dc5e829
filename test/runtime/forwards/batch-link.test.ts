/**
 * Links to systems that take batches: each message arrives, whatever is lost on the way. It arrives exactly once
 * if the other system stores its position. Source: ports/forwarding.ts, runtime/forwards/link.ts.
 */
import { expect, test } from 'vitest';
import type { Op, Outcome } from '../../../src/core/broker/index.ts';
import { comparePositions, type Position, type Trouble } from '../../../src/core/forwards/index.ts';
import type { FarPosition, FarSide, Outbound } from '../../../src/ports/index.ts';
import { batchLinks } from '../../../src/runtime/forwards/batch-link.ts';
import { ForwardMemory } from '../../../src/runtime/forwards/memory.ts';
import { Retries } from '../../../src/runtime/forwards/retries.ts';
import type { Link } from '../../../src/runtime/forwards/link.ts';
import { SimClock } from '../../../src/simulator/time/sim-clock.ts';
import { SimRandom } from '../../../src/simulator/time/sim-random.ts';
import { Committer, publish, roomFor } from '../../core/broker/entries.ts';
import { targetAt } from '../../forwards.ts';

const later = (why: string): Trouble => ({ kind: 'later', why, todo: '' });
const START: Position = { epoch: 0, seq: 0, index: 0 };

/** What a database keeps. Several connections can use it. */
class FarStore {
  readonly rows: string[] = [];
  readonly batches: number[] = [];
  /** Time of each batch. */
  readonly times: number[] = [];
  through: Position = START;
  refused: readonly Position[] = [];
  isBad: (text: string) => boolean = () => false;
  /** What happens to an answer. */
  fate: () => 'arrives' | 'lost' | 'notStored' = () => 'arrives';
  readonly #clock: SimClock;
  readonly #hasMarks: boolean;

  constructor(clock: SimClock, hasMarks = true) {
    this.#clock = clock;
    this.#hasMarks = hasMarks;
  }

  connect(): FarSide {
    const soon = (): Promise<void> => new Promise((settle) => void this.#clock.after(5, settle));
    return {
      open: async (): Promise<FarPosition> => {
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
        for (const { position } of batch)
          if (comparePositions(position, this.through) > 0) this.through = position;
        this.refused = refused;
        return fate === 'lost' ? later('no answer') : { kind: 'taken' };
      },
      ...(this.#hasMarks && {
        dryRun: async (message: Outbound) => {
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

const textOf = ({ payload }: Outbound): string => Buffer.from(payload).toString();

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
    terms: { readers: 'server', filters: ['#'], qos: 1, bounds: roomFor(1e6), failuresMax: 0 },
  });
  const it = {
    clock,
    far,
    lines,
    notes,
    troubles: [] as Trouble[],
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
      const its: { link: Link | null; isActive: boolean } = { link: null, isActive: true };
      const propose = (op: Op, done: ((outcome: Outcome) => void) | null): void => {
        expect(it.isHoldingBack).toBe(false);
        clock.after(10, () => {
          if (!its.isActive) return;
          const [outcome] = state.commit(op);
          if (outcome !== undefined) done?.(outcome);
        });
      };
      const target = targetAt(address, forward);
      const retries = new Retries({
        name: 'f',
        queue: reader.queue,
        now: () => clock.now(),
        mayOvertake: !hasMarks,
      });
      const openLink = batchLinks({
        forward: target.forward,
        forwarding: { farSide: () => far.connect() },
        pairId: () => 'pair',
        notes: {
          read: (name) => notes.get(name) ?? null,
          write: (name, text) => void notes.set(name, text),
        },
      });
      const open = (): void => {
        its.link = openLink({
          target,
          retries,
          memory: new ForwardMemory({ read: () => null, write: () => undefined }, 'f'),
          expired: (numbers) => propose({ type: 'drop', clientId: reader.clientId, numbers }, null),
          failed: (error) => expect.fail(String(error)),
          pair: 'plant',
          reader,
          clock,
          random,
          now: () => clock.wall(),
          positionOf: ({ place }) => ({ epoch: 1, ...place }),
          propose,
          proposeLater: (op, done) => propose(op, () => done?.()),
          isHoldingBack: () => it.isHoldingBack,
          published: () => it.published,
          startsClean: false,
          connected: () => undefined,
          subscribed: () => undefined,
          lost: (what) => void lines.push(what),
          took: (count) => void (it.taken += count),
          refused: (numbers, why) => {
            it.refused.push(why);
            const at = clock.wall();
            propose({ type: 'fail', name: 'forward/f', numbers, why, isFinal: true, at }, null);
          },
          over: (trouble) => {
            if (trouble !== null) it.troubles.push(trouble);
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
  return it;
}

const texts = (count: number, from = 0): string[] => Array.from({ length: count }, (_, n) => `m${from + n}`);

test('messages that wait go in batches of up to a thousand, in order, and leave the queue', async () => {
  const it = pair({ topic: 'site/{{level.2}}' });
  it.publish(...texts(2_500));
  const server = it.server();
  await it.clock.run(1_000);
  expect(it.far.batches).toEqual([1_000, 1_000, 500]);
  expect(it.far.rows).toEqual(texts(2_500));
  expect([it.waiting, it.taken]).toEqual([0, 2_500]);
  it.publish('more');
  server.deliver();
  await it.clock.run(100);
  expect(it.far.rows.at(-1)).toBe('more');
});

test('a batch has at most 1 MiB, but a larger message goes alone', async () => {
  const it = pair();
  const large = 'x'.repeat(400_000);
  for (const text of [large, large, large, 'y'.repeat(2_000_000), 'z']) it.commit(publish('t', text));
  it.server();
  await it.clock.run(1_000);
  expect(it.far.batches).toEqual([2, 1, 1, 1]);
  expect(it.waiting).toBe(0);
});

test('answers are lost and servers take over: the other system has each message once and in order', async () => {
  const it = pair();
  const random = new SimRandom(7);
  it.far.fate = () => (['arrives', 'arrives', 'lost', 'notStored'] as const)[random.below(4)] ?? 'arrives';
  let server = it.server();
  for (let round = 0; round < 60; round += 1) {
    it.publish(...texts(50, round * 50));
    server.deliver();
    await it.clock.run(random.below(300));
    if (random.below(3) > 0) continue;
    server.die();
    server = it.server();
  }
  it.far.fate = () => 'arrives';
  expect(await it.clock.runUntil(() => it.waiting === 0, 60_000)).toBe(true);
  expect(it.far.rows).toEqual(texts(3_000));
  expect(it.troubles.length).toBeGreaterThan(10);
});

test('two servers send at the same time: each message arrives once', async () => {
  const it = pair();
  it.publish(...texts(3_000));
  it.server();
  it.server();
  expect(await it.clock.runUntil(() => it.waiting === 0, 60_000)).toBe(true);
  expect(it.far.rows).toEqual(texts(3_000));
});

test('one of a thousand messages is refused: it becomes a dead letter, and the others arrive once', async () => {
  const it = pair();
  it.far.isBad = (text) => text === 'm700';
  it.publish(...texts(1_000));
  it.server();
  await it.clock.run(2_000);
  expect(it.far.rows).toEqual(texts(1_000).filter((text) => text !== 'm700'));
  expect([it.waiting, it.dead, it.refused]).toEqual([0, 1, ['m700 is bad']]);
  expect(it.far.batches.length).toBeLessThan(30);
});

test('a server dies after others were taken and before the refused message is set aside: the next one does that', async () => {
  const it = pair();
  it.far.isBad = (text) => text === 'm1';
  it.publish(...texts(3));
  const server = it.server();
  // The operation was proposed just before, and is lost.
  await it.clock.runUntil(() => it.far.rows.length === 2, 1_000);
  server.die();
  expect([it.waiting, it.dead, it.far.rows]).toEqual([2, 0, ['m0', 'm2']]);
  it.server();
  await it.clock.run(1_000);
  expect([it.waiting, it.dead, it.far.rows]).toEqual([0, 1, ['m0', 'm2']]);
});

test('the next server dies too, after it has stored more: the refused message is still set aside', async () => {
  const it = pair();
  it.far.isBad = (text) => text === 'm0';
  it.publish(...texts(2));
  const first = it.server();
  await it.clock.runUntil(() => it.far.rows.length > 0, 1_000);
  first.die();
  it.publish('m2');
  const second = it.server();
  await it.clock.runUntil(() => it.far.rows.includes('m2'), 1_000);
  second.die();
  it.server();
  await it.clock.run(1_000);
  expect([it.waiting, it.dead, it.far.rows]).toEqual([0, 1, ['m1', 'm2']]);
});

test('everything is refused: nothing is set aside, and it is tried again', async () => {
  const it = pair();
  it.far.isBad = () => true;
  it.publish(...texts(500));
  it.server();
  await it.clock.run(3_000);
  expect(it.troubles[0]).toMatchObject({
    kind: 'setUp',
    why: expect.stringContaining('m127 is bad') as string,
  });
  expect([it.waiting, it.dead, it.refused]).toEqual([500, 0, []]);
  it.far.isBad = () => false;
  await it.clock.run(3_000);
  expect([it.waiting, it.far.rows.length]).toEqual([0, 500]);
});

test('the table is corrected just after it has refused messages: they are stored, also if the server dies then', async () => {
  const it = pair();
  it.far.isBad = () => true;
  it.publish(...texts(3));
  const server = it.server();
  await it.clock.run(1_000);
  it.far.isBad = (text) => text === 'm1';
  it.publish('m3');
  server.deliver();
  await it.clock.runUntil(() => it.far.rows.length === 3, 1_000);
  server.die();
  it.server();
  await it.clock.run(1_000);
  expect([it.waiting, it.dead, it.far.rows]).toEqual([0, 1, ['m0', 'm2', 'm3']]);
});

test('the only message is refused: people learn why after ten seconds, and it is tried again', async () => {
  const it = pair();
  it.far.isBad = (text) => text === 'm0';
  it.publish('m0');
  it.server();
  await it.clock.run(9_000);
  expect(it.troubles).toEqual([]);
  await it.clock.run(2_000);
  expect(it.troubles).toMatchObject([{ kind: 'setUp', why: expect.stringContaining('m0 is bad') as string }]);
  await it.clock.run(60_000);
  expect([it.waiting, it.dead, it.refused]).toEqual([1, 0, []]);
  it.far.isBad = () => false;
  await it.clock.run(11_000);
  expect([it.waiting, it.far.rows]).toEqual([0, ['m0']]);
});

test('many messages of one topic are refused: those of others go on', async () => {
  const it = pair();
  it.far.isBad = (text) => text.startsWith('bad');
  for (let n = 0; n < 100; n += 1) it.commit(publish('plant/broken', `bad${n}`));
  it.publish('good');
  it.server();
  await it.clock.run(5_000);
  expect([it.waiting, it.dead, it.far.rows]).toEqual([0, 100, ['good']]);
});

test('rateMax is kept in any second, also when a long queue is sent', async () => {
  const it = pair({ rateMax: 100 });
  it.publish(...texts(1_000));
  it.server();
  expect(await it.clock.runUntil(() => it.waiting === 0, 12_000)).toBe(true);
  const { times, batches } = it.far;
  for (const from of times) {
    const counts = batches.filter((_, n) => (times[n] ?? 0) >= from && (times[n] ?? 0) < from + 1_000);
    expect(counts.reduce((sum, count) => sum + count, 0)).toBeLessThanOrEqual(100);
  }
});

test('expired messages are sent, or dropped if the forward says so', async () => {
  for (const expired of ['auto', 'drop'] as const) {
    const it = pair({ expired });
    it.commit(publish('t', 'old', { expiresAt: it.clock.wall() - 1 }));
    it.publish('new');
    it.server();
    await it.clock.run(1_000);
    expect([it.waiting, it.far.rows]).toEqual([0, expired === 'drop' ? ['new'] : ['old', 'new']]);
  }
});

test('while nothing may be proposed, messages are sent, and settled afterwards', async () => {
  const it = pair();
  it.isHoldingBack = true;
  it.publish(...texts(10));
  const server = it.server();
  await it.clock.run(1_000);
  expect([it.far.rows.length, it.waiting]).toEqual([10, 10]);
  it.isHoldingBack = false;
  server.deliver();
  await it.clock.run(100);
  expect([it.far.rows.length, it.waiting]).toEqual([10, 0]);
});

test('while clients publish, a backlog shrinks by catchUpRate; afterwards it goes at full speed', async () => {
  const it = pair({ catchUpRate: 100 });
  it.publish(...texts(5_000));
  const server = it.server();
  for (let n = 0; n < 500; n += 1) {
    it.published += 1;
    it.publish('new');
    server.deliver();
    await it.clock.run(10);
  }
  expect(it.waiting).toBeGreaterThan(4_480);
  expect(it.waiting).toBeLessThan(4_540);
  expect(it.far.batches.length).toBeLessThanOrEqual(50);
  await it.clock.run(2_000);
  expect([it.waiting, it.far.rows.length]).toEqual([0, 5_500]);
});

test('before a switchover, the batch in progress is answered and settled, and nothing more is sent', async () => {
  const it = pair({ hasMarks: false });
  it.publish(...texts(2_500));
  const server = it.server();
  await it.clock.run(7);
  let isDrained = false;
  void server.drain()?.then(() => (isDrained = true));
  await it.clock.run(2);
  expect(isDrained).toBe(false);
  await it.clock.run(100);
  expect([isDrained, it.far.batches, it.waiting]).toEqual([true, [1_000], 1_500]);
});

test('the body of a request is a single message: they go one by one', async () => {
  const it = pair({ address: 'http://site.example.com/', hasMarks: false, http: { body: 'single' } });
  it.publish(...texts(5));
  it.server();
  await it.clock.run(1_000);
  expect(it.far.batches).toEqual([1, 1, 1, 1, 1]);
});

test('a database that was restored from a backup is reported once, and gets the new messages', async () => {
  const it = pair();
  it.publish(...texts(10));
  const server = it.server();
  await it.clock.run(100);
  it.far.through = { epoch: 1, seq: 4, index: 0 };
  it.far.rows.length = 3;
  server.die();
  // Both servers know the position that the database had reached.
  it.server();
  await it.clock.run(1_000);
  it.publish('new');
  it.server();
  await it.clock.run(1_000);
  expect(it.lines).toEqual([expect.stringContaining('no longer has all messages')]);
  expect(it.far.rows).toEqual(['m0', 'm1', 'm2', 'new']);
});
