/** Queues of sessions and groups that are not durable. They are only in memory, and have a common limit. */
import { runToCompletion } from '../../../src/base/turns.ts';
import { expect, test } from 'vitest';
import { Broker, PAGING, plainSubscription, type Session } from '../../../src/core/broker/index.ts';
import { LocalQueues } from '../../../src/core/broker/queues/local-queues.ts';
import { Message } from '../../../src/core/broker/operations/message.ts';
import { contentOf, Committer, publish, queueOf, capacityFor } from '../../support/memory/broker-harness.ts';

const KIB = 1024;
const message = (bytes: number): Message =>
  new Message({ seq: 1, index: 0 }, { ...contentOf('x', 'm'.repeat(bytes)), qos: 1 });
const marks = { qos: 1, isRetained: false, ids: [] } as const;

/** Returns a client that reads nothing, and whose session ends with its connection. */
function subscribed(broker: Broker, clientId: string, filter: string): Session {
  const session = broker.openLocal(clientId, capacityFor(1_000_000));
  broker.subscribeLocal(session, [plainSubscription(filter, 1)]);
  return session;
}

test('at the common limit, the longest queue overflows and gets nothing more, and the others lose nothing', () => {
  const committer = new Committer(new Broker(PAGING, 100 * KIB));
  const slow = subscribed(committer.broker, 'slow', 'busy');
  const other = subscribed(committer.broker, 'other', 'quiet');
  committer.commit(publish('quiet', 'precious'));
  for (let n = 0; n < 1_000; n += 1) committer.commit(publish('busy', `${n}`.padEnd(KIB)));
  expect([slow.hasOverflowed, slow.queue.length]).toEqual([true, 0]);
  expect([other.hasOverflowed, queueOf(other)]).toEqual([false, ['0:precious']]);
  expect(committer.broker.clientDrops.of('slow')).toEqual({ messages: 72, lastClient: 'slow' });
});

test('a lower limit applies with the next message', () => {
  const committer = new Committer();
  const session = subscribed(committer.broker, 'c', 'x');
  committer.commit(publish('x', 'm'.repeat(KIB)));
  committer.broker.setLocalBytesMax(100);
  committer.commit(publish('other', 'm'));
  expect(session.hasOverflowed).toBe(false);
  committer.commit(publish('x', 'm'));
  expect(session.hasOverflowed).toBe(true);
});

test('a message that waits for many is in memory once, and counts so', () => {
  const all = new LocalQueues(1_000 * KIB);
  const queues = Array.from({ length: 100 }, () => {
    const queue = all.create(() => queue.end());
    return queue;
  });
  const one = message(64 * KIB);
  for (const queue of queues) queue.add(one, marks);
  expect(all.bytes).toBeLessThan(64 * KIB + 100 * 200);
  all.trim();
  expect(all.totals.messages).toBe(100);
  for (const queue of queues) queue.remove(0);
  expect(all.bytes).toBe(0);
});

test('what is settled, and what waited for a client that goes, counts no more', () => {
  const committer = new Committer(new Broker(PAGING, 100 * KIB));
  for (let round = 0; round < 50; round += 1) {
    const session = subscribed(committer.broker, 'c', 'x');
    for (let n = 0; n < 10; n += 1) committer.commit(publish('x', 'm'.repeat(5 * KIB)));
    committer.broker.settleLocal(session, 0);
    committer.broker.detach(session);
  }
  expect(committer.broker.droppedMessages).toBe(0);
});

test('a group that only such clients have is bounded with them, and its members overflow', () => {
  const committer = new Committer(new Broker(PAGING, 100 * KIB));
  const session = committer.broker.openLocal('member', capacityFor(1_000_000));
  committer.broker.subscribeLocal(session, [{ ...plainSubscription('x', 1), group: 'g' }]);
  for (let n = 0; n < 500; n += 1) committer.commit(publish('x', 'm'.repeat(KIB)));
  expect(committer.broker.stats().queuedMessages).toBeLessThan(100);
  expect(session.hasOverflowed).toBe(true);
});

test('what is retained and comes to who subscribes is bounded with the rest, though nobody publishes anything', () => {
  const committer = new Committer(new Broker(PAGING, 100 * KIB));
  const { broker } = committer;
  for (let n = 0; n < 100; n += 1) committer.commit(publish(`r/${n}`, 'm', { isRetained: true }));
  const through = broker.appliedSeq;
  for (const filter of ['r/#', 'r/7']) {
    const sessions = Array.from({ length: 100 }, (_, n) => broker.openLocal(`c${n}`, capacityFor(1_000_000)));
    for (const session of sessions) {
      // The same again several times.
      for (let round = 0; round < 20; round += 1) {
        broker.replayRetained(
          session,
          broker.subscribeLocal(session, [plainSubscription(filter, 1)]),
          through,
        );
        const [recall] = session.replays.all();
        if (recall !== undefined)
          broker.replayLocal(session, {
            ...recall,
            addresses: runToCompletion(broker.retainedAddresses(recall, 1)),
            after: null,
          });
      }
    }
    // Each place in a queue counts as a hundred bytes.
    expect(broker.stats().queuedMessages).toBeLessThan(1_024);
    for (const session of sessions) broker.detach(session);
    expect(broker.stats().queuedMessages).toBe(0);
  }
});

test('retained messages that no checkpoint has seen count as what it has to take', () => {
  const committer = new Committer();
  const before = committer.broker.freshBytes;
  committer.commit(publish('a', 'm'.repeat(KIB), { isRetained: true }));
  expect(committer.broker.freshBytes).toBeGreaterThan(before + KIB);
  committer.commit(publish('a', '', { isRetained: true }));
  expect(committer.broker.freshBytes).toBe(before);
  committer.commit(publish('a', 'm'.repeat(KIB), { isRetained: true }));
  committer.broker.changes();
  expect(committer.broker.freshBytes).toBe(before);
});
