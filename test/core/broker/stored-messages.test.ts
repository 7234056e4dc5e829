/** Reading the messages in a store that no server uses any more. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { storedMessages, type Op } from '../../../src/core/broker/index.ts';
import {
  Committer,
  MemoryStore,
  open,
  openLocally,
  pagedBroker,
  publish,
  queueOf,
  subscribe,
} from '../../support/memory/broker-harness.ts';
import { op } from './random-ops.ts';

const textsIn = (store: MemoryStore): string[] =>
  [...storedMessages(store)].map(({ payload }) => Buffer.from(payload).toString());
const settle = (clientId: string, ...numbers: number[]): Op => ({ type: 'settle', clientId, numbers });

test('a stored page still names messages that were settled and are gone; only those that wait are found', () => {
  const { broker, store } = pagedBroker();
  const committer = new Committer(broker);
  for (const clientId of ['a', 'b', 'gone']) committer.commit(open(clientId), subscribe(clientId, 'x'));
  committer.commit(...['m0', 'm1', 'm2'].map((text) => publish('x', text)));
  store.checkpoint(broker);
  committer.commit(settle('a', 0), settle('a', 1), settle('b', 0), settle('b', 1), settle('b', 2));
  committer.commit(openLocally('gone'));
  for (let n = 0; n < 3; n += 1) store.checkpoint(broker);
  expect(textsIn(store)).toEqual(['m2']);
});

test('whatever has happened, everything that waits in a queue is found in the store', async () => {
  await fc.assert(
    fc.property(fc.array(fc.tuple(fc.array(op, { minLength: 1, maxLength: 6 }), fc.boolean())), (steps) => {
      const { broker, store } = pagedBroker();
      const committer = new Committer(broker);
      for (const [ops, isStored] of steps) {
        committer.commit(...ops);
        if (isStored) store.checkpoint(broker);
      }
      store.checkpoint(broker);
      const found = new Set(textsIn(store));
      for (const clientId of ['a', 'b', 'c']) {
        const session = broker.sessionOf(clientId);
        const waiting = session === null ? [] : queueOf(session);
        for (const text of waiting) expect(found).toContain(text.replace(/^\d+:|:r$/g, ''));
      }
    }),
    { numRuns: 300 },
  );
});
