/** The statistics of a broker match its contents after any operations. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Broker, plainSubscription } from '../../../src/core/broker/index.ts';
import { Committer, MemoryStore, openLocally, capacityFor } from '../../support/memory/broker-harness.ts';
import { endQueues, op } from './random-ops.ts';

const batches = fc.array(fc.array(op, { minLength: 1, maxLength: 6 }), { maxLength: 25 });

test('counts are those of a walk through all sessions, and of a server that loads the same state', async () => {
  await fc.assert(
    fc.property(batches, fc.array(fc.boolean()), (all, moments) => {
      const committer = new Committer();
      const store = new MemoryStore();
      all.forEach((ops, n) => {
        committer.commit(...ops);
        if (moments[n] === true) store.take(committer.broker.changes());
      });
      store.take(committer.broker.changes());
      const stats = committer.broker.stats();
      const sessions = [...committer.broker.sessions()];
      expect(stats).toMatchObject({
        durableSessions: sessions.length,
        detachedSessions: sessions.filter(({ detachedAt }) => detachedAt !== null).length,
        subscriptions: sessions.reduce((sum, { subscriptions }) => sum + subscriptions.size, 0),
      });
      const loaded = new Broker();
      loaded.load(store);
      expect(loaded.stats()).toEqual({ ...stats, queuedMemoryBytes: loaded.stats().queuedMemoryBytes });
    }),
    { numRuns: 300 },
  );
});

test('nothing is counted any more when everybody has gone', async () => {
  await fc.assert(
    fc.property(batches, batches, (stored, all) => {
      const before = new Committer();
      const store = new MemoryStore();
      for (const ops of stored) before.commit(...ops);
      store.take(before.broker.changes());
      // Queued messages are in the store, and ending the queue does not read them.
      const committer = new Committer(new Broker(), before.seq);
      committer.broker.load(store);
      const local = committer.broker.openLocal('local', capacityFor(3));
      const plain = plainSubscription('#', 1);
      committer.broker.subscribeLocal(local, [plain, { ...plain, group: 'g' }]);
      for (const ops of all) committer.commit(...ops);
      const names = [...committer.broker.sessions()].map(({ clientId }) => clientId);
      committer.commit({ type: 'claimed', at: 0 }, ...names.map(openLocally), { type: 'claimed', at: 0 });
      committer.commit(...endQueues(committer.broker));
      committer.broker.detach(local);
      committer.broker.groupDispatch.reset();
      const none = {
        durableSessions: 0,
        detachedSessions: 0,
        queuedMessages: 0,
        queuedBytes: 0,
        subscriptions: 0,
      };
      expect(committer.broker.stats()).toMatchObject(none);
    }),
    { numRuns: 300 },
  );
});
