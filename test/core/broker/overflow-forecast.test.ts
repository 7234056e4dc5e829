/** Dropping messages in advance changes no result. Source: src/core/broker/overflow-forecast.ts. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Op } from '../../../src/core/broker/index.ts';
import {
  capacityFor,
  Committer,
  contentOf,
  open,
  publish,
  subscribe,
} from '../../support/memory/broker-harness.ts';
import { op } from './random-ops.ts';

const declare = (name: string, messages: number, whenFull: 'dropOldest' | 'refuse' = 'dropOldest') =>
  ({
    type: 'declareQueue',
    name,
    settings: {
      readers: name === 'f' ? 'server' : 'clients',
      filters: ['x'],
      qos: 1,
      failuresMax: 0,
      bounds: { messages, bytes: 1e9, whenFull },
    },
  }) as const;

const limits = (messages: number): Op[] => [
  open('a', { queue: capacityFor(messages) }),
  declare('q', messages),
  declare('f', messages),
];

/** A session and two queues with 20 messages each, and a limit of 3. */
function overfull(): Committer {
  const committer = new Committer();
  committer.commit(
    ...limits(100),
    subscribe('a', 'x', 2),
    ...Array.from({ length: 20 }, () => publish('x', 'm')),
    ...limits(3),
  );
  return committer;
}

const dropped = ({ broker }: Committer, next: Op): number =>
  [...broker.overflow.dropOps(next, 4)].reduce((sum, { size }) => sum + size, 0);

/** A queue with the terms of the last release drops a prepared message, which the forecast never does. */
const mayDropPrepared = ({ broker }: Committer): boolean =>
  broker.queues
    .all()
    .some(({ name, terms }) => terms?.keepsPrepared !== true && broker.queue(name)?.source.locked > 0);

test('the state, the outcomes and the counts of drops are the same as without it', async () => {
  let inAdvance = 0;
  await fc.assert(
    fc.property(fc.array(op, { minLength: 10, maxLength: 30 }), (ops) => {
      const [plain, gated] = [overfull(), overfull()];
      for (const next of ops) {
        if (mayDropPrepared(plain)) return;
        for (const drop of gated.broker.overflow.dropOps(next, 4)) {
          gated.commit(drop.op);
          drop.committed();
          plain.commit({ type: 'barrier' });
          inAdvance += drop.size;
        }
        const [expected, actual] = [plain, gated].map((one) => [
          one.commit(next),
          one.broker.stats().queuedMessages,
          one.broker.droppedMessages,
          one.broker.drops.take(),
        ]);
        expect(actual).toEqual(expected);
      }
      expect(gated.broker.digest()).toBe(plain.broker.digest());
    }),
  );
  expect(inAdvance).toBeGreaterThan(100);
});

test('nothing is dropped for a duplicate, or for a message or transaction that is refused', () => {
  const committer = overfull();
  const from = { sender: { container: 'c', connection: 1, window: 10 }, at: 0 };
  const send = { content: contentOf('x', 'm'), duplicateId: { kind: 'explicit', text: 'once' } } as const;
  const transact = (address: string): Op => ({
    type: 'transact',
    ...from,
    sends: [send, { content: contentOf(address, 'm'), duplicateId: null }],
    settles: [],
    rejects: [],
  });
  const submit: Op = { type: 'submit', ...from, ...send };
  expect([submit, transact('x'), transact('$queue/unknown')].map((one) => dropped(committer, one))).toEqual([
    3 * 18,
    3 * 19,
    0,
  ]);
  committer.commit(submit);
  expect([dropped(committer, submit), dropped(committer, publish('x', 'm'))]).toEqual([0, 3]);
  committer.commit(declare('q', 1, 'refuse'));
  expect(dropped(committer, publish('x', 'm'))).toBe(0);
});
