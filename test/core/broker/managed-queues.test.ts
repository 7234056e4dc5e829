/** The operations and keys of format 4: `defineQueue`, `purgeQueue` and `requeue`. Source: docs/operate/upgrade.md. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { KINDS } from '../../../src/core/broker/checkpoint/keys.ts';
import {
  Broker,
  decodeOps,
  fromDeadLetter,
  storedMessages,
  UnackedDelivery,
  type Op,
  type OpId,
  type QueueOrigin,
  type QueueSettings,
} from '../../../src/core/broker/index.ts';
import type { Entry } from '../../../src/core/replication/index.ts';
import { JournalMessageReader } from '../../../src/rescue/journal-message-reader.ts';
import { forms } from '../../support/forms.ts';
import {
  bodyOf,
  Committer,
  contentOf,
  open,
  publish,
  subscribe,
  TINY_PAGES,
} from '../../support/memory/broker-harness.ts';
import { GroupHarness, textOf } from './group-harness.ts';
import { event, PagedServer, sizes } from './paged-server.ts';
import { endQueues } from './random-ops.ts';

const SETTINGS: QueueSettings = {
  readers: 'clients',
  filters: ['t'],
  qos: 1,
  bounds: { messages: 1e6, bytes: 1e9, whenFull: 'refuse' },
  failuresMax: 3,
};

const declare = (more: Partial<QueueSettings> = {}, name = 'q'): Op => ({
  type: 'declareQueue',
  name,
  settings: { ...SETTINGS, ...more },
});
const define = (
  more: Partial<QueueSettings> = {},
  origin: QueueOrigin = 'operator',
  isAdopting = false,
): Op => ({
  type: 'defineQueue',
  name: 'q',
  settings: { ...SETTINGS, ...more },
  origin,
  isAdopting,
});
const opIdOf = (broker: Broker, name = 'q'): OpId => broker.queues.get(name)?.opId ?? { seq: 0, index: 0 };
const purge = (broker: Broker, name = 'q'): Op => ({ type: 'purgeQueue', queue: opIdOf(broker, name) });
const requeue = (
  queue: OpId,
  numbers: number[],
  more: Partial<Extract<Op, { type: 'requeue' }>> = {},
): Op => ({
  type: 'requeue',
  ...{ queue, numbers, why: 'it failed', isCounted: true, isFinal: false, at: 1 },
  ...more,
});
const fail = (numbers: number[], isFinal = false): Op => ({
  type: 'fail',
  ...{ name: 'q', numbers, why: '', isFinal, at: 1 },
});
const published = (count: number): Op[] => Array.from({ length: count }, (_, n) => publish('t', `m${n}`));
const textsIn = (broker: Broker, name = 'q'): string[] =>
  Array.from(broker.queues.get(name)?.queue.since(0) ?? [], textOf);
const keysOf = ({ store }: PagedServer, kind: number): number =>
  store.entries().filter(({ key }) => key[0] === kind).length;

function connectReader(harness: GroupHarness, clientId: string, name = 'q', qos: 0 | 1 | 2 = 1): void {
  harness.connect(clientId);
  harness.commit(subscribe(clientId, `$queue/${name}`, qos));
}

function withReader(texts: readonly string[], more: Partial<QueueSettings> = {}): GroupHarness {
  const harness = new GroupHarness();
  harness.commit(declare(more));
  connectReader(harness, 'a');
  for (const text of texts) harness.publish(text);
  return harness;
}

test('the bytes of the operations and keys never change', () => {
  const queue = { seq: 1, index: 2 };
  const hex = (op: Op): string => bodyOf(op).toString('hex');
  const paged = new PagedServer(TINY_PAGES);
  paged.commit([define(), ...published(1), requeue({ seq: 1, index: 0 }, [0])]);
  paged.checkpoint();
  const stored = paged.store
    .entries()
    .filter(({ key }) => key[0] === KINDS.terms || key[0] === KINDS.failures)
    .map(({ key, value }) => `${key.toString('hex')} ${value.toString('hex')}`);
  expect(hex(define())).toBe(`1c${hex(declare()).slice(2)}000100`);
  expect([hex({ type: 'purgeQueue', queue }), hex(requeue(queue, [3])), ...stored]).toMatchInlineSnapshot(`
    [
      "1d010000000000000002000000",
      "22010000000000000002000000010000000300000000000000090000006974206661696c656401010000000000000000",
      "0d000000000000000100000000 0100",
      "0e0000000000000001000000000000000000000000 0100000000",
    ]
  `);
});

test('an origin or an optional field of a later release is not misread', () => {
  const body = bodyOf(define());
  const ending = (...bytes: number[]): Op[] => [
    ...decodeOps(Buffer.concat([body.subarray(0, -2), Buffer.from(bytes)])),
  ];
  expect(ending(1, 0)).toEqual([define()]);
  expect(() => ending(6, 0)).toThrow('origin');
  expect(() => ending(1, 200)).toThrow('unknown tag');
});

test('salvage reads on past these operations', () => {
  const queue = { seq: 1, index: 0 };
  const body = bodyOf(
    define(),
    { type: 'purgeQueue', queue },
    requeue(queue, [0, 1], { at: 7 }),
    publish('t', 'm'),
  );
  const reader = new JournalMessageReader();
  expect(reader.read({ kind: 'batch', body, seq: 1 } as Entry)).toMatchObject([
    { content: { address: 't' }, after: 7 },
  ]);
  expect(reader.unreadable).toBe(0);
});

describe('defineQueue', () => {
  test.each(['clients', 'server'] as const)(
    'stores the origin of a queue that %s read, until the profile takes it over',
    (readers) => {
      const paged = new PagedServer(TINY_PAGES);
      paged.commit([define({ readers }), ...published(2), define({ readers, failuresMax: 7 })]);
      paged.checkpoint();
      paged.crash();
      const { broker } = paged.committer;
      expect(broker.queues.get('q')).toMatchObject({ origin: 'operator', settings: { failuresMax: 7 } });
      const digest = broker.digest();
      paged.commit([declare({ readers, failuresMax: 7 })]);
      expect(broker.digest()).not.toBe(digest);
      paged.checkpoint();
      expect([broker.queues.get('q')?.origin, textsIn(broker)]).toEqual(['profile', ['m0', 'm1']]);
      expect(keysOf(paged, KINDS.terms)).toBe(0);
    },
  );

  test("leaves the profile's queue alone, unless it adopts it", () => {
    const committer = new Committer();
    const { broker } = committer;
    committer.commit(declare(), ...published(1));
    const digest = broker.digest();
    expect(committer.commit(define({ readers: 'server' }))).toEqual([{ type: 'refused' }]);
    expect(broker.digest()).toBe(digest);
    expect(committer.commit(define({}, 'operator', true))).toEqual([{ type: 'applied' }]);
    expect([broker.queues.get('q')?.origin, textsIn(broker)]).toEqual(['operator', ['m0']]);
    committer.commit(define({}, 'profile'));
    expect(broker.digest()).toBe(digest);
  });
});

describe('purgeQueue', () => {
  test('counts the messages, keeps the readers, and lets no late answer hit a later message', () => {
    const harness = withReader(['1', '2', '3']);
    const [first, second] = harness.taken('a');
    const old = opIdOf(harness.broker);
    const outcomes: unknown[] = [];
    harness.propose(purge(harness.broker), (outcome) => outcomes.push(outcome));
    harness.propose(publish('t', 'new'));
    // This answer is proposed before the purge is applied, the others after it.
    harness.acknowledge('a', first?.packetId ?? 0);
    harness.commit();
    harness.refuse('a', second?.packetId ?? 0);
    for (const op of [requeue(old, [0, 3], { isFinal: true }), { type: 'purgeQueue', queue: old } as const])
      harness.propose(op, (outcome) => outcomes.push(outcome));
    harness.commit(fail([0, 1, 2], true));
    expect(outcomes).toEqual([{ type: 'purged', messages: 3 }, { type: 'absent' }, { type: 'absent' }]);
    expect(harness.sent('a')).toEqual(['new']);
    harness.lose('a', true);
    harness.commit();
    expect([textsIn(harness.broker), textsIn(harness.broker, 'DLQ.q')]).toEqual([['new'], []]);
    expect(harness.digests[0]).toBe(harness.digests[1]);
  });

  test.each([0, 2] as const)('frees a reader with QoS %i whose message waits for a commit', (qos) => {
    const harness = new GroupHarness();
    harness.commit(declare({ qos: 2 }));
    connectReader(harness, 'a', 'q', qos);
    harness.propose(publish('t', 'old'));
    harness.commitOnce();
    expect(harness.sessionOf('a').groupDeliveries?.pending).toBe(1);
    harness.proposeFirst(purge(harness.broker));
    harness.publish('new');
    expect(harness.sent('a')).toEqual([`new q${qos}`]);
    expect(harness.sessionOf('a').groupDeliveries?.pending).toBe(0);
  });

  test('empties dead letters and a queue without readers, and refuses a queue that the server reads', () => {
    const committer = new Committer();
    const { broker } = committer;
    committer.commit(define(), declare({ readers: 'server' }, 'f'), ...published(3), fail([0], true));
    expect(committer.commit(purge(broker), purge(broker, 'f'))).toEqual([
      { type: 'purged', messages: 2 },
      { type: 'refused' },
    ]);
    expect([textsIn(broker, 'DLQ.q'), textsIn(broker, 'f').length]).toEqual([['m0'], 3]);
    expect(committer.commit(purge(broker, 'DLQ.q'))).toEqual([{ type: 'purged', messages: 1 }]);
    committer.commit(publish('t', 'new'));
    expect([broker.queues.get('q')?.origin, textsIn(broker)]).toEqual(['operator', ['new']]);
  });

  test('reads nothing of a long queue, and its pages are deleted although the server crashes meanwhile', () => {
    const paged = new PagedServer({ ...TINY_PAGES, cleanupCostMax: 800 });
    paged.commit([define(), ...published(3_000)]);
    paged.checkpoint();
    const op = purge(paged.committer.broker);
    expect(paged.committer.broker.costOf(op)).toBeLessThan(600);
    paged.store.takeAsked();
    expect(paged.commit([op, publish('t', 'new')])).toMatchObject([{ messages: 3_000 }, {}]);
    expect(paged.store.takeAsked()).toBe(0);
    for (let round = 0; round < 3; round += 1) {
      paged.crash();
      paged.checkpoint();
      expect(Array.from(storedMessages(paged.store), (message) => textOf({ message }))).toEqual(['new']);
    }
    expect(keysOf(paged, KINDS.page)).toBeGreaterThan(1);
    paged.crash();
    paged.tidy();
    expect([KINDS.page, KINDS.ended, KINDS.terms].map((kind) => keysOf(paged, kind))).toEqual([1, 0, 1]);
  });
});

describe('requeue', () => {
  test('counts each message in a key of its own, even without a limit, and the key goes with the message', () => {
    const paged = new PagedServer(TINY_PAGES);
    paged.commit([declare({ failuresMax: 0 }), ...published(50)]);
    const queue = opIdOf(paged.committer.broker);
    paged.commit([requeue(queue, [...Array(50).keys()]), requeue(queue, [1], { isCounted: false })]);
    paged.checkpoint();
    expect(keysOf(paged, KINDS.failures)).toBe(50);
    paged.crash();
    paged.commit([requeue(queue, [0])]);
    const changes = paged.committer.broker.changes();
    expect(changes.map(({ key }) => key[0])).toEqual([KINDS.failures]);
    paged.crash();
    paged.commit([declare({ failuresMax: 3 }), requeue(queue, [0, 1])]);
    paged.commit([{ type: 'settleShared', group: queue, numbers: [2] }]);
    paged.checkpoint();
    expect([textsIn(paged.committer.broker, 'DLQ.q'), keysOf(paged, KINDS.failures)]).toEqual([['m0'], 48]);
  });

  test('adds to the failures that format 3 has counted, which writes no key of format 4', () => {
    const paged = new PagedServer(TINY_PAGES);
    paged.commit([declare(), ...published(2), fail([0, 1]), fail([0])]);
    paged.checkpoint();
    expect([keysOf(paged, KINDS.failures), keysOf(paged, KINDS.terms)]).toEqual([0, 0]);
    paged.crash();
    const { broker } = paged.committer;
    paged.commit([requeue(opIdOf(broker), [0, 1])]);
    expect([textsIn(broker), textsIn(broker, 'DLQ.q')]).toEqual([['m1'], ['m0']]);
  });

  test('gives each dead letter its reason and an op ID of its own, and never removes one', () => {
    const committer = new Committer();
    const { broker } = committer;
    committer.commit(declare(), ...published(2));
    committer.commit(requeue(opIdOf(broker), [0, 1], { isFinal: true }), publish('t', 'next'));
    committer.commit(requeue(opIdOf(broker, 'DLQ.q'), [0], { isFinal: true }));
    const all = ['DLQ.q', 'q'].flatMap((name) => [...(broker.queues.get(name)?.queue.since(0) ?? [])]);
    expect(
      all.map(({ message }) => [message.opId.index, fromDeadLetter(message.content).letter?.why]),
    ).toEqual([
      [0, 'it failed'],
      [1, 'it failed'],
      [2, undefined],
    ]);
  });

  test('a refusal does not touch a new queue of the same name', () => {
    const harness = withReader(['old']);
    for (const op of [{ type: 'endQueue', name: 'q' } as const, declare(), publish('t', 'new')])
      harness.propose(op);
    harness.refuse('a', harness.taken('a')[0]?.packetId ?? 0);
    expect(harness.proposed.at(-1)?.type).toBe('requeue');
    harness.commit();
    expect(textsIn(harness.broker)).toEqual(['new']);
  });

  test('a lost reader counts even without a limit', () => {
    const harness = withReader(['1'], { failuresMax: 0 });
    harness.lose('a', true);
    expect(harness.proposed.map(({ type }) => type)).toEqual(['requeue']);
  });

  test('a message that a reader gives back keeps its position, and is held back after its last failure', () => {
    const harness = new GroupHarness();
    harness.commit(declare({ failuresMax: 2 }), ...published(2));
    harness.connect('a', { capacity: 1 });
    harness.commit(subscribe('a', '$queue/q'));
    const giveBack = (why: string | null): string => {
      const [packet] = harness.taken('a');
      const unacked = harness.windowOf('a').settle(packet?.packetId ?? 0);
      if (packet === undefined || !(unacked instanceof UnackedDelivery)) return 'nothing';
      unacked.owner.requeue(unacked, why);
      // The window has forgotten the message, so this only lets the harness send the next one.
      harness.acknowledge('a', packet.packetId);
      harness.commit();
      return `${packet.text}${packet.isDup ? ' d' : ''}`;
    };
    expect([null, null, 'no paper', 'no ink'].map(giveBack)).toEqual(['m0', 'm0', 'm0', 'm0 d']);
    expect([harness.sent('a'), textsIn(harness.broker, 'DLQ.q')]).toEqual([['m1'], ['m0']]);
    expect(harness.digests[0]).toBe(harness.digests[1]);
  });
});

test.each([false, true])(
  'only messages from before a takeover are marked as duplicates (loaded from a store: %s)',
  (isLoaded) => {
    const harness = new GroupHarness();
    harness.commit(declare());
    harness.publish('before');
    connectReader(harness, 'a');
    expect(harness.sent('a')).toEqual(['before']);
    if (isLoaded) harness.synchronise();
    harness.failOver();
    harness.publish('after');
    connectReader(harness, 'b');
    expect(harness.sent('b')).toEqual(['before d', 'after']);
  },
);

describe('an operator removes single messages', () => {
  test('and returns dead letters that a reader has, whatever the reader does then', () => {
    const harness = new GroupHarness();
    const { broker } = harness;
    harness.commit(declare(), ...published(4), fail([0, 1, 2, 3], true));
    connectReader(harness, 'a', 'DLQ.q');
    const [first, second] = harness.taken('a');
    harness.commit({ type: 'send', name: 'q', ...contentOf('t', 'm0') });
    harness.commit({ type: 'settleShared', group: opIdOf(broker, 'DLQ.q'), numbers: [0, 1, 2] });
    harness.acknowledge('a', first?.packetId ?? 0);
    harness.refuse('a', second?.packetId ?? 0);
    harness.lose('a', true);
    connectReader(harness, 'b', 'DLQ.q');
    expect([harness.sent('b'), textsIn(broker, 'DLQ.q'), textsIn(broker)]).toEqual([
      ['m3 d'],
      ['m3'],
      ['m0'],
    ]);
    expect(harness.digests[0]).toBe(harness.digests[1]);
  });

  test('also one that is being moved to a session, which does not wait for it', () => {
    const harness = new GroupHarness();
    harness.commit(declare({ qos: 2 }));
    connectReader(harness, 'a', 'q', 2);
    harness.propose(publish('t', 'gone'));
    harness.commitOnce();
    harness.proposeFirst({ type: 'settleShared', group: opIdOf(harness.broker), numbers: [0] });
    harness.commit();
    expect([harness.sent('a'), harness.sessionOf('a').groupDeliveries?.pending]).toEqual([[], 0]);
  });
});

/** An operation for the queues as they were before its entry, so some come late. Offsets count from the oldest message. */
type Command = (broker: Broker) => Op;

const name = fc.constantFrom('q', 'q', 'q', 'DLQ.q');
const offsets = fc.array(fc.nat(5), { maxLength: 4 });
const numbersAt = (broker: Broker, queue: string, all: readonly number[]): number[] =>
  all.map((offset) => (broker.queues.get(queue)?.queue.from(0)?.number ?? 0) + offset);
const settings = fc.record({
  readers: fc.constantFrom('clients', 'clients', 'clients', 'clients', 'server'),
  failuresMax: fc.constantFrom(0, 2, 4),
  bounds: fc.record({
    messages: fc.constantFrom(4, 1000),
    bytes: fc.constant(1e9),
    whenFull: fc.constantFrom('refuse', 'dropOldest'),
  }),
});
const fixed = (op: fc.Arbitrary<Op>): fc.Arbitrary<Command> => op.map((one) => () => one);
const command: fc.Arbitrary<Command> = fc.oneof(
  {
    weight: 12,
    arbitrary: fixed(fc.constantFrom(publish('t', 'm'), publish('t', 'fills a page'.repeat(50)))),
  },
  {
    weight: 2,
    arbitrary: fixed(fc.tuple(settings, fc.boolean()).map(([s, adopts]) => define(s, 'operator', adopts))),
  },
  fixed(settings.map((more) => declare(more))),
  fixed(name.map((queue) => ({ type: 'endQueue', name: queue }))),
  { weight: 2, arbitrary: name.map((queue) => (broker: Broker) => purge(broker, queue)) },
  {
    weight: 6,
    arbitrary: fc.tuple(name, offsets, fc.nat(5)).map(
      ([queue, all, kind]) =>
        (broker: Broker) =>
          requeue(opIdOf(broker, queue), numbersAt(broker, queue, all), {
            isCounted: kind > 0,
            isFinal: kind === 5,
          }),
    ),
  },
  offsets.map((all) => (broker: Broker) => fail(numbersAt(broker, 'q', all))),
  fc.tuple(name, offsets, fc.boolean()).map(([queue, all, isHanded]): Command => (broker) => {
    const at = { group: opIdOf(broker, queue), numbers: numbersAt(broker, queue, all) };
    return isHanded ? { type: 'hand', clientId: 'a', ...at } : { type: 'settleShared', ...at };
  }),
);
const steps = fc.array(fc.oneof(fc.array(command, { minLength: 1, maxLength: 8 }), event), {
  minLength: 10,
  maxLength: 60,
  size: 'max',
});

for (const { count, tags } of forms(50, 200))
  test(
    `random commands give the same state with any checkpoints, crashes and copies, and leave nothing stored, in ${count} runs`,
    { tags },
    async () => {
      await fc.assert(
        fc.property(sizes, steps, (of, all) => {
          const whole = new Committer();
          const paged = new PagedServer(of);
          const commit = (ops: readonly Op[]): void =>
            expect(paged.commit(ops)).toEqual(whole.commit(...ops));
          // The session shares the bodies of the queue's messages.
          commit([define(), open('a'), subscribe('a', 't'), subscribe('a', '$queue/q')]);
          for (const step of all) {
            if (typeof step === 'string') paged.happens(step);
            else commit(step.map((make) => make(whole.broker)));
          }
          expect(paged.committer.broker.digest()).toBe(whole.broker.digest());
          paged.finish();
          paged.checkpoint();
          const copy = new Broker(of);
          copy.load(paged.store);
          expect(copy.digest()).toBe(whole.broker.digest());
          commit([...endQueues(whole.broker), open('a', { isClean: true, expirySeconds: 0 })]);
          paged.checkpoint();
          paged.crash();
          paged.tidy();
          expect(paged.store.entries().filter(({ key }) => key[0] !== KINDS.time)).toEqual([]);
        }),
        { numRuns: count, seed: 4 },
      );
    },
  );
