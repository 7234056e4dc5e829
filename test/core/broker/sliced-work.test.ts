/** The broker's long work pauses often, and its state may change at each pause. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { required } from '../../../src/base/index.ts';
import { TopicTree } from '../../../src/core/broker/topics/topic-tree.ts';
import {
  Committer,
  contentOf,
  open,
  publish,
  queueOf,
  subscribe,
} from '../../support/memory/broker-harness.ts';
import { address, filter, isMatch } from './addresses.ts';

test('a search visits each topic that stays exactly once, whatever comes and goes meanwhile', async () => {
  const addresses = fc.array(address, { minLength: 20, maxLength: 60 });
  await fc.assert(
    fc.property(addresses, addresses, fc.oneof(filter, fc.constant('#')), (staying, changing, wanted) => {
      const tree = new TopicTree<string>();
      const others = changing.filter((one) => !staying.includes(one));
      for (const one of [...staying, ...others.filter((_, n) => n % 2 === 0)]) tree.set(one, one);
      const found: string[] = [];
      const search = tree.search(wanted, (one) => found.push(one), 1);
      while (search.next().done !== true)
        for (const one of others.splice(0, 2)) if (tree.delete(one) === undefined) tree.set(one, one);
      const expected = [...new Set(staying)].filter((one) => isMatch(wanted, one));
      expect(found.filter((one) => staying.includes(one)).sort()).toEqual(expected.sort());
    }),
  );
});

test('the oldest of many retained messages are found with pauses', () => {
  const committer = new Committer();
  const topics = Array.from({ length: 2_000 }, (_, n) => `${n % 7}/${n}`);
  for (const topic of topics)
    committer.commit({ type: 'publish', from: null, ...contentOf(topic, 'm'), isRetained: true });
  committer.commit(open('c'), subscribe('c', '#'));
  const replay = required(committer.broker.sessionOf('c')?.replays.first, 'a replay');
  const search = committer.broker.retainedAddresses(replay, 1, 50);
  let [step, pauses] = [search.next(), 0];
  for (; step.done !== true; step = search.next()) pauses += 1;
  expect(step.value).toEqual(topics.slice(0, 50));
  expect(pauses).toBeGreaterThan(10);
});

test('a transaction for many queues gives each of them all messages, once and in order', () => {
  const committer = new Committer();
  const clients = Array.from({ length: 70 }, (_, n) => `c${n}`);
  const texts = ['1', '2', '3'];
  const fill = (target: Committer, ...ops: Parameters<Committer['commit']>): string[][] => {
    target.commit(...clients.flatMap((clientId) => [open(clientId), subscribe(clientId, 'x')]), ...ops);
    return Array.from(target.broker.sessions(), queueOf);
  };
  const sends = texts.map((text) => ({ content: contentOf('x', text), duplicateId: null }));
  const sender = { container: 'c', connection: 1, window: 1 };
  expect(fill(committer, { type: 'transact', sender, at: 0, sends, settles: [], rejects: [] })).toEqual(
    fill(new Committer(), ...texts.map((text) => publish('x', text))),
  );
  expect(committer.broker.stats().queuedMessages).toBe(210);
});
