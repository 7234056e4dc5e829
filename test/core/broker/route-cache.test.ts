/**
 * Who gets a message does not depend on earlier messages to the same topic. Source:
 * src/core/broker/route-cache.ts; MQTT5-3.8.3-3 (No Local).
 */
import { expect, test } from 'vitest';
import { topicMatches, plainSubscription, type Op } from '../../../src/core/broker/index.ts';
import { RouteCache } from '../../../src/core/broker/route-cache.ts';
import { SimRandom } from '../../../src/verify/simulator/time/sim-random.ts';
import { Committer, contentOf, open, queueOf, unsubscribe } from '../../support/memory/broker-harness.ts';

const CLIENTS = ['a', 'b', 'c', 'd'];
const FILTERS = ['x', 'y', 'x/z', '+', '#', 'x/#', '+/z'];
const ADDRESSES = ['x', 'y', 'x/z'];

test('a message goes to those whose subscriptions match when it is applied, whatever came and went since the last one of its address', () => {
  const random = new SimRandom(11);
  const pick = <T>(of: readonly T[]): T => of[random.below(of.length)] as T;
  const committer = new Committer();
  committer.commit(...CLIENTS.map((client) => open(client)));
  const sessions = new Map(CLIENTS.map((client) => [client, committer.broker.attach(client)]));
  /** By client and filter: whether the client gets its own messages. */
  const wanted = new Map<string, Map<string, boolean>>(CLIENTS.map((client) => [client, new Map()]));
  const expected = new Map<string, string[]>(CLIENTS.map((client) => [client, []]));
  for (let step = 0; step < 3_000; step += 1) {
    const [client, filter] = [pick(CLIENTS), pick(FILTERS)];
    const kind = random.below(10);
    if (kind === 0) {
      const isNoLocal = random.below(4) === 0;
      const subscriptions = [{ ...plainSubscription(filter, 1), isNoLocal }];
      committer.commit({ type: 'subscribe', clientId: client, subscriptions });
      wanted.get(client)?.set(filter, !isNoLocal);
    } else if (kind === 1) {
      committer.commit(unsubscribe(client, filter));
      wanted.get(client)?.delete(filter);
    } else {
      const address = pick(ADDRESSES);
      const from = pick([...CLIENTS, null]);
      committer.commit({ type: 'publish', ...contentOf(address, `${step}`), from } satisfies Op);
      for (const [name, filters] of wanted)
        if ([...filters].some(([each, own]) => topicMatches(each, address) && (own || name !== from)))
          expected.get(name)?.push(`${step}`);
    }
  }
  for (const [client, session] of sessions) {
    const got = queueOf(session).map((text) => text.replace(/^\d+:/, ''));
    expect(got).toEqual(expected.get(client)?.slice(-got.length));
    expect(got.length).toBe(Math.min(1000, expected.get(client)?.length ?? 0));
  }
});

test('a change clears the results, and that of a long address is kept only until the next one', () => {
  const known = new RouteCache();
  const some = { sessions: [], queues: [] };
  known.set('a', some);
  expect(known.get('a')).toBe(some);
  known.clear();
  expect(known.get('a')).toBeUndefined();
  known.set('x'.repeat(10_000), some);
  expect(known.get('x'.repeat(10_000))).toBe(some);
  known.set('a', some);
  expect(known.get('x'.repeat(10_000))).toBeUndefined();
});

test('a crowd that publishes in turn finds results, and a later crowd replaces them', () => {
  const known = new RouteCache();
  const foundIn = (crowd: string): number => {
    let found = 0;
    for (let n = 0; n < 5_000; n += 1)
      if (known.get(`${crowd}/${n}`) === undefined) known.set(`${crowd}/${n}`, { sessions: [], queues: [] });
      else found += 1;
    return found;
  };
  expect([foundIn('first'), foundIn('first'), foundIn('first')]).toEqual([0, 4_096, 4_096]);
  for (let round = 0; round < 20; round += 1) foundIn('later');
  expect([foundIn('later'), foundIn('first')]).toEqual([4_096, 0]);
});
