/** Queues on disk behave like queues in memory. Source: PROTOCOL.md §1 (state). */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { ACCESS_KINDS } from '../../../src/core/access/stored.ts';
import { Broker, type Op, type PagingSizes, type Session } from '../../../src/core/broker/index.ts';
import { KINDS } from '../../../src/core/broker/checkpoint/keys.ts';
import { forms } from '../../support/forms.ts';
import {
  Committer,
  MemoryStore,
  open,
  openLocally,
  pagedBroker,
  publish,
  queueOf,
  capacityFor,
  subscribe,
  TINY_PAGES,
} from '../../support/memory/broker-harness.ts';
import { event, PagedServer, sizes } from './paged-server.ts';
import { endQueues, op } from './random-ops.ts';
import { sharedSubscription, textOf } from './group-harness.ts';

const CLIENTS = ['a', 'b', 'c', 'ü'.repeat(300)];

/** Returns every subscription to a group that `op` can create. */
const GROUPS = ['x', 'x/#', '+/y', '#', '$s', '$queue/q'].flatMap((filter) =>
  ['g', 'h'].map((group) => ({ filter, group })),
);

const settle = (clientId: string, ...numbers: number[]): Op => ({ type: 'settle', clientId, numbers });
/** Returns everything that is queued for it. */
const settledWhole = ({ clientId, queue }: Session): Op =>
  settle(clientId, ...Array.from(queue.since(0), ({ number }) => number));
const published = (count: number, from = 0): Op[] =>
  Array.from({ length: count }, (_, n) => publish('x', `m${from + n}`));
const numbersOf = (committer: Committer, clientId: string): string[] => {
  const session = committer.broker.sessionOf(clientId);
  return session === null ? [] : queueOf(session);
};

/** Returns a session `a` that subscribes to everything and is read from the store. */
function reader(sizes: PagingSizes = TINY_PAGES): Readonly<{ committer: Committer; store: MemoryStore }> {
  const { broker, store } = pagedBroker(sizes);
  const committer = new Committer(broker);
  committer.commit(open('a', { queue: capacityFor(1e6) }), subscribe('a', '#', 2));
  store.checkpoint(broker);
  return { committer, store };
}

/** Mostly few sessions that keep their messages, so that queues grow. */
const busy: fc.Arbitrary<Op> = fc.oneof(
  { weight: 3, arbitrary: fc.constantFrom(publish('x', 'm'), publish('x/y', 'a longer one', { qos: 2 })) },
  { weight: 1, arbitrary: fc.constant(publish('x/y', 'fills a page'.repeat(50))) },
  {
    weight: 1,
    arbitrary: fc.record({
      type: fc.constant('settle' as const),
      clientId: fc.constantFrom('a', 'b'),
      numbers: fc.array(fc.nat(40), { maxLength: 9 }),
    }),
  },
  {
    weight: 1,
    arbitrary: fc.nat(30).map((n) => settle('a', ...Array.from({ length: 10 }, (_, i) => n + i))),
  },
  { weight: 2, arbitrary: op },
);
const steps = fc.array(
  fc.oneof(
    { weight: 5, arbitrary: fc.array(busy, { minLength: 1, maxLength: 8 }) },
    { weight: 3, arbitrary: event },
  ),
  { minLength: 10, maxLength: 60, size: 'max' },
);

for (const { count, tags } of forms(30, 100))
  test(
    `a broker that pages is the broker that does not, whenever its checkpoints begin and end and whenever it starts anew, in ${count} runs (PROTOCOL.md §1)`,
    { tags },
    async () => {
      await fc.assert(
        fc.property(sizes, steps, fc.boolean(), (of, all, hasBacklog) => {
          const whole = new Committer();
          const paged = new PagedServer(of);
          const opened = [
            open('a'),
            open('b', { queue: capacityFor(20) }),
            subscribe('a', '#', 2),
            subscribe('b', 'x'),
          ];
          const backlog = published(hasBacklog ? 64 * of.pageMessages : 0);
          for (const step of [[...opened, ...backlog], ...all]) {
            if (typeof step === 'string') paged.happens(step);
            else expect(paged.commit(step)).toEqual(whole.commit(...step));
          }
          expect(paged.committer.broker.digest()).toBe(whole.broker.digest());
          for (const clientId of CLIENTS)
            expect(numbersOf(paged.committer, clientId)).toEqual(numbersOf(whole, clientId));
          paged.finish();
          paged.checkpoint();
          paged.crash();
          expect(paged.committer.broker.digest()).toBe(whole.broker.digest());
        }),
        { numRuns: count },
      );
    },
  );

test(
  'nothing stays stored when everything is settled, cleared and ended, however it was paged',
  { tags: ['slow'] },
  async () => {
    await fc.assert(
      fc.property(sizes, steps, fc.boolean(), (of, all, endsAtOnce) => {
        const paged = new PagedServer(of);
        paged.commit([
          open('a'),
          open('b', { queue: capacityFor(20) }),
          subscribe('a', '#', 2),
          subscribe('b', 'x'),
        ]);
        for (const step of all) {
          if (typeof step === 'string') paged.happens(step);
          else paged.commit(step);
        }
        const addresses = ['x', 'x/y', 'z', '$s', '$queue/q'];
        paged.commit(addresses.map((address) => publish(address, '', { qos: 0, isRetained: true })));
        if (!endsAtOnce) {
          paged.commit(CLIENTS.map((clientId) => ({ type: 'unsubscribe', clientId, filters: GROUPS })));
          paged.commit([...paged.committer.broker.sessions()].map(settledWhole));
          paged.commit(endQueues(paged.committer.broker));
          // Keys of removed groups.
          paged.commit([{ type: 'claimed', at: 0 }]);
          paged.finish();
          paged.checkpoint();
          paged.tidy();
          const { bodies, pages } = { bodies: [1, 10], pages: 4 };
          for (const { key } of paged.store.entries()) expect([...bodies, pages]).not.toContain(key[0]);
          expect(paged.committer.broker.stats()).toMatchObject({ queuedMessages: 0, queuedMemoryBytes: 0 });
        }
        paged.commit(CLIENTS.map((clientId) => openLocally(clientId)));
        paged.commit([{ type: 'claimed', at: 0 }]);
        paged.commit(CLIENTS.map((clientId) => ({ type: 'dropWill', clientId })));
        paged.commit(endQueues(paged.committer.broker));
        paged.finish();
        paged.checkpoint();
        paged.tidy();
        // Duplicate IDs and XA branches outlive their messages, and exchanges their queues.
        const kept: number[] = [
          KINDS.time,
          KINDS.duplicateId,
          KINDS.branch,
          KINDS.exchange,
          KINDS.binding,
          ...Object.values(ACCESS_KINDS),
        ];
        expect(paged.store.entries().filter(({ key }) => !kept.includes(key[0] ?? 0))).toEqual([]);
        expect(paged.committer.broker.stats().queuedMemoryBytes).toBe(0);
      }),
      { numRuns: 100 },
    );
  },
);

/** Kinds of keys (see checkpoint/keys.ts). */
const [MESSAGE, PAGE, HOLDERS] = [1, 4, 10] as const;

test('a server that starts looks at nothing that is queued, and at one page when a client comes (PROTOCOL.md §1)', () => {
  const { committer, store } = reader();
  committer.commit(...published(300));
  committer.commit(settle('a', 0, 1, 2, 3));
  store.checkpoint(committer.broker);
  store.takeReads(PAGE);

  const broker = new Broker(TINY_PAGES);
  broker.load(store);
  expect(broker.stats()).toMatchObject({ queuedMessages: 296, queuedMemoryBytes: 0 });
  expect([store.takeReads(PAGE), store.takeReads(MESSAGE)]).toEqual([0, 0]);
  const session = broker.attach('a');
  expect(session.queue.bytes).toBe(6 * 2 + 90 * 3 + 200 * 4);
  expect(session.queue.from(0)?.number).toBe(4);
  expect(store.takeReads(PAGE)).toBe(1);
});

test('messages stay in memory until the checkpoint that has them is durable, and are let go then', () => {
  const { committer, store } = reader();
  const { broker } = committer;
  committer.commit(...published(60));
  const fresh = broker.stats().queuedMemoryBytes;
  expect(broker.freshBytes).toBe(fresh);
  const changes = broker.changes();
  expect(broker.freshBytes).toBe(0);
  expect(numbersOf(committer, 'a')).toHaveLength(60);
  store.take(changes);
  expect(numbersOf(committer, 'a')).toHaveLength(60);
  expect(store.takeReads(PAGE)).toBe(0);
  broker.markStored();
  expect(broker.stats().queuedMemoryBytes).toBeLessThan(fresh / 10);
  // One page of three stays in memory, whichever is read last.
  for (let walk = 0; walk < 2; walk += 1) {
    expect(numbersOf(committer, 'a')).toHaveLength(60);
    expect(store.takeReads(PAGE)).toBeGreaterThanOrEqual(19);
  }
});

test.each([
  { count: 12, reads: 0 },
  // Of twenty pages, the first three and the last stay.
  { count: 60, reads: 16 },
])('the cache keeps a short queue and the start of a long one: $count messages', ({ count, reads }) => {
  const { committer, store } = reader({ ...TINY_PAGES, memoryBytes: 1e6 });
  committer.commit(...published(count));
  store.checkpoint(committer.broker);
  expect(numbersOf(committer, 'a')).toHaveLength(count);
  committer.commit(settle('a', ...Array.from({ length: count }, (_, n) => n)));
  expect(store.takeReads(PAGE)).toBe(reads);
});

test('packed pages of a long queue count as unsaved until they are settled, and are then never written', () => {
  const { committer, store } = reader();
  const { broker } = committer;
  committer.commit(...published(10));
  const each = broker.freshBytes / 10;
  committer.commit(...published(50, 10));
  // Fifty of the payloads have one more digit.
  expect(broker.freshBytes).toBe(60 * each + 50);
  committer.commit(settle('a', ...Array.from({ length: 30 }, (_, n) => n)));
  expect(broker.freshBytes).toBe(30 * each + 30);
  expect(numbersOf(committer, 'a')).toEqual(Array.from({ length: 30 }, (_, n) => `${30 + n}:m${30 + n}`));
  committer.commit(settle('a', ...Array.from({ length: 30 }, (_, n) => 30 + n)));
  expect(broker.freshBytes).toBe(0);
  store.checkpoint(broker);
  expect(store.entries().filter(({ key }) => key[0] === PAGE)).toEqual([]);
});

test('the end of a backlog asks for an early checkpoint, and leaves memory with it, also if its messages are shared', () => {
  const { committer, store } = reader({ ...TINY_PAGES, memoryBytes: 1e6 });
  const { broker } = committer;
  committer.commit(open('b', { queue: capacityFor(1e6) }), subscribe('b', '#', 2), ...published(190));
  expect(broker.isMostlyBacklog).toBe(false);
  committer.commit(...published(10, 190));
  store.checkpoint(broker);
  const before = broker.stats().queuedMemoryBytes;
  committer.commit(...published(3, 200));
  expect(broker.isMostlyBacklog).toBe(false);
  committer.commit(...published(297, 203));
  expect(broker.isMostlyBacklog).toBe(true);
  store.checkpoint(broker);
  expect(broker.isMostlyBacklog).toBe(false);
  expect(broker.stats().queuedMemoryBytes - before).toBeLessThan(5_000);
  for (const name of ['a', 'b'])
    expect(numbersOf(committer, name)).toEqual(published(500).map((_, n) => `${n}:m${n}`));
});

test('pages that a checkpoint has closed neither ask for the next one nor stay in memory', () => {
  const { committer, store } = reader({ ...TINY_PAGES, memoryBytes: 1e6 });
  const { broker } = committer;
  const others = Array.from({ length: 10 }, (_, n) => `other ${n}`);
  committer.commit(...others.flatMap((name) => [open(name), subscribe(name, '#')]), ...published(201));
  store.checkpoint(broker);
  const before = broker.stats().queuedMemoryBytes;
  for (let n = 201; n < 220; n += 1) {
    committer.commit(...published(1, n));
    expect(broker.isMostlyBacklog).toBe(false);
    store.checkpoint(broker);
  }
  expect(broker.stats().queuedMemoryBytes).toBe(before);
});

test('a backlog asks for no early checkpoint if more queues than pages would be written', () => {
  const { committer, store } = reader();
  const others = Array.from({ length: 20 }, (_, n) => `other ${n}`);
  committer.commit(...others.flatMap((name) => [open(name), subscribe(name, 'all')]), ...published(200));
  store.checkpoint(committer.broker);
  committer.commit(publish('all', 'm'), ...published(45, 200));
  expect(committer.broker.isMostlyBacklog).toBe(false);
  committer.commit(...published(45, 245));
  expect(committer.broker.isMostlyBacklog).toBe(true);
});

test('a small page does not grow over a later one that has left memory', () => {
  const { committer, store } = reader({ ...TINY_PAGES, pageMessages: 8, pageBytes: 800, memoryBytes: 1e6 });
  const [small, large] = [publish('x', 's'), publish('x', 'l'.repeat(900))];
  committer.commit(...Array.from({ length: 30 }, () => large), small, large, large);
  committer.commit(settle('a', 32));
  store.checkpoint(committer.broker);
  committer.commit(small);
  const { queue } = committer.broker.attach('a');
  expect(Array.from(queue.since(30), ({ number }) => number)).toEqual([30, 31, 33]);
});

test('two long queues store the messages that they share once', () => {
  const { committer, store } = reader();
  committer.commit(open('b', { queue: capacityFor(1e6) }), subscribe('b', '#', 2));
  committer.commit(...published(60));
  store.checkpoint(committer.broker);
  expect(store.entries().filter(({ key }) => key[0] === KINDS.message)).toHaveLength(60);
});

test.each(['the server that delivers', 'the other one, which only hears what is settled'])(
  'a backlog that is drained in its order is read once: %s',
  (who) => {
    const { committer, store } = reader();
    committer.commit(...published(300));
    store.checkpoint(committer.broker);
    committer.commit(settle('a', 299));
    store.checkpoint(committer.broker);
    store.takeReads(PAGE);
    const session = committer.broker.attach('a');
    for (let number = 0; number < 299; number += 1) {
      if (who === 'the server that delivers') expect(session.queue.from(number)?.number).toBe(number);
      committer.commit(settle('a', number));
      if (number % 50 === 0) store.checkpoint(committer.broker);
    }
    expect(store.takeReads(PAGE)).toBeLessThan(100 + 10);
    store.checkpoint(committer.broker);
    expect(store.entries().filter(({ key }) => key[0] === PAGE)).toEqual([]);
  },
);

test('where nothing is left, nothing is looked for again and again', () => {
  const { committer, store } = reader({ ...TINY_PAGES, memoryBytes: 5000 });
  committer.commit(...published(300));
  store.checkpoint(committer.broker);
  committer.commit(settle('a', ...Array.from({ length: 290 }, (_, n) => n + 5)));
  store.checkpoint(committer.broker);
  const session = committer.broker.attach('a');
  expect(session.queue.from(6)?.number).toBe(295);
  store.takeAsked();
  for (let n = 0; n < 50; n += 1) expect(session.queue.from(6)?.number).toBe(295);
  expect(store.takeAsked()).toBe(0);
});

test('settling what is not in memory fetches no body that several share', () => {
  const { committer, store } = reader();
  committer.commit(open('b', { queue: capacityFor(1e6) }), subscribe('b', '#'));
  committer.commit(...published(30));
  store.checkpoint(committer.broker);
  const count = (kind: number) => store.entries().filter(({ key }) => key[0] === kind).length;
  expect([count(MESSAGE), count(HOLDERS)]).toEqual([30, 30]);
  committer.commit(settle('a', ...Array.from({ length: 30 }, (_, n) => n)));
  expect(store.takeReads(MESSAGE)).toBe(0);
  store.checkpoint(committer.broker);
  expect(count(MESSAGE)).toBe(30);
  committer.commit(settle('b', ...Array.from({ length: 30 }, (_, n) => n)));
  store.checkpoint(committer.broker);
  expect([count(MESSAGE), count(HOLDERS), count(PAGE)]).toEqual([0, 0, 0]);
});

test('a session with a long queue ends at once, and what is stored of it goes in bounded pieces, also after a restart', () => {
  const { committer, store } = reader();
  committer.commit(open('b', { queue: capacityFor(1e6) }), subscribe('b', 'x'));
  committer.commit(...published(1000));
  store.checkpoint(committer.broker);
  committer.commit(openLocally('a'), open('a'));
  expect(numbersOf(committer, 'a')).toEqual([]);
  store.checkpoint(committer.broker);
  let { broker } = committer;
  let rounds = 0;
  for (; broker.hasOrphanedPages; rounds += 1) {
    if (rounds === 5) {
      broker = new Broker(TINY_PAGES);
      broker.load(store);
    }
    const changes = broker.changes();
    expect(changes.length).toBeLessThan(30);
    store.take(changes);
    broker.markStored();
  }
  expect(rounds).toBeGreaterThan(50);
  expect(broker.stats().queuedMessages).toBe(1000);
  const b = broker.attach('b');
  expect(queueOf(b)).toEqual(published(1000).map((_, n) => `${n}:m${n}`));
});

test('a queue that ends while another one is being deleted leaves nothing stored after a crash', () => {
  const paged = new PagedServer({ pageMessages: 1, pageBytes: 1, memoryBytes: 0, cleanupCostMax: 1 });
  paged.commit(['a', 'b'].flatMap((clientId) => [open(clientId), subscribe(clientId, '#')]));
  paged.commit(published(10));
  paged.checkpoint();
  for (const clientId of ['a', 'b']) {
    paged.commit([{ type: 'closeSession', clientId, at: 0, expirySeconds: 0 }]);
    paged.checkpoint();
  }
  paged.crash();
  paged.tidy();
  expect(paged.store.entries().filter(({ key }) => key[0] !== KINDS.time)).toEqual([]);
});

test('what a group had for its last durable member stays stored, and is read page by page as others take it', () => {
  const { broker, store } = pagedBroker({ ...TINY_PAGES, memoryBytes: 5000 });
  const committer = new Committer(broker);
  const subscriptions = [sharedSubscription('g', 'x')];
  const joining: Op = { type: 'subscribe', clientId: 'a', subscriptions };
  committer.commit(open('a', { queue: capacityFor(1e6) }), joining);
  const local = broker.openLocal('local', capacityFor(10));
  broker.subscribeLocal(local, subscriptions);
  const hasCapacity = (): boolean => (local.groupDeliveries?.waiting ?? 0) < 3;
  broker.groupDispatch.consume(local, { hasCapacity, fits: () => true });
  committer.commit(...published(300));
  store.checkpoint(broker);
  const { queuedMemoryBytes } = broker.stats();
  store.takeReads(PAGE);
  committer.commit(openLocally('a'));
  expect([store.takeReads(PAGE), broker.stats().queuedMemoryBytes]).toEqual([0, queuedMemoryBytes]);
  for (let taken = 0; taken < 30; taken += 1) {
    broker.groupDispatch.offer(local);
    broker.groupDispatch.dispatch(0);
    const lent = local.groupDeliveries?.take();
    if (lent === undefined || lent === null) return expect.unreachable(`${taken} were given`);
    expect(textOf(lent.delivery)).toBe(`m${taken}`);
    broker.groupDispatch.settle(lent);
    committer.commit(...broker.groupDispatch.takeOps());
  }
  // A page has three messages, and three are given out at a time.
  expect(store.takeReads(PAGE)).toBeLessThanOrEqual(30 / 3 + 1);
  committer.commit(...published(10, 300));
  // The active server keeps new messages in memory.
  expect(broker.stats().queuedMessages).toBe(300 - 30 + 10);
});

test('a full queue lets its oldest messages go, wherever they are', () => {
  const { broker, store } = pagedBroker();
  const committer = new Committer(broker);
  committer.commit(open('a', { queue: capacityFor(50) }), subscribe('a', '#'));
  committer.commit(...published(50));
  store.checkpoint(broker);
  committer.commit(...published(20, 50));
  expect(numbersOf(committer, 'a')).toEqual(published(50, 20).map((_, n) => `${n + 20}:m${n + 20}`));
  expect(broker.droppedMessages).toBe(20);
});
