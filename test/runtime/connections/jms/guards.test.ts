/**
 * Each guard holds in each protocol. Source: docs/clients/access.md; docs/reference/limits.md.
 *
 * @module-tag slow
 */
import { describe, expect, test } from 'vitest';
import { PROTOCOL_NAMES, type ProtocolName } from '../../../../src/base/index.ts';
import type { Rule } from '../../../../src/core/access/index.ts';
import type { AccessOptions } from '../../../../src/runtime/access/index.ts';
import type { AmqpPair } from '../../../support/memory/amqp-pair.ts';
import { access, guarded } from '../amqp/guarded-pair.ts';
import { GUARDED_CLIENTS } from './guarded-clients.ts';
import { addSmallQueue } from './small-queue.ts';

const rule = (effect: Rule['effect'], who: string, filter: string) =>
  access({ type: 'addRule', rule: { effect, who, action: 'both', filter, clientId: null } });
const ALLOW_ALL = [rule('allow', '*', '#'), rule('allow', '*', '$queue/#')];
const VIRTUAL = 'Consumer.hr.VirtualTopic.pay';

async function withVirtualTopic(options: Partial<AccessOptions>): Promise<AmqpPair> {
  const pair = await guarded({}, options);
  await pair.commit(...ALLOW_ALL);
  for (const name of [VIRTUAL, `DLQ.${VIRTUAL}`])
    await (await GUARDED_CLIENTS.stomp(pair, 'ann')).send(`$queue/${name}`, 'salary');
  return pair;
}

describe.each(PROTOCOL_NAMES)('%s', (protocol: ProtocolName) => {
  const connect = GUARDED_CLIENTS[protocol];
  const mayConsume = async (pair: AmqpPair, user: string, address: string) =>
    (await connect(pair, user)).consume(address);

  test.each([
    ['both', 'denied', false],
    ['queue', 'denied', false],
    ['both', 'not allowed', false],
    ['queue', 'not allowed', true],
  ] as const)(
    'with virtualTopicRights %s, reading the queue of a topic that is %s, and its dead letters, is %s',
    async (virtualTopicRights, topicIs, may) => {
      const pair = await withVirtualTopic({ virtualTopicRights });
      const everybody = { effect: 'allow', who: '*', action: 'both', filter: '#', clientId: null } as const;
      if (topicIs === 'denied') await pair.commit(rule('deny', 'bob', 'VirtualTopic/pay'));
      else await pair.commit(rule('allow', 'ann', '#'), access({ type: 'removeRule', rule: everybody }));
      for (const address of [`$queue/${VIRTUAL}`, `$queue/DLQ.${VIRTUAL}`]) {
        const bob = await connect(pair, 'bob');
        expect([await bob.consume(address), bob.received().length]).toEqual([may, Number(may)]);
        expect(await mayConsume(pair, 'ann', address)).toBe(true);
      }
    },
  );

  test('a consumer of a virtual topic gets nothing more once the topic is denied', async () => {
    const pair = await withVirtualTopic({});
    const [ann, bob] = [await connect(pair, 'ann'), await connect(pair, 'bob')];
    await bob.consume(`$queue/${VIRTUAL}`);
    await pair.commit(rule('deny', 'bob', 'VirtualTopic/pay'));
    await ann.send('VirtualTopic/pay', 'bonus');
    expect(bob.received().map(({ body }) => body)).toEqual(['salary']);
  });

  test('a rule that denies also covers the topic that a web page writes with slashes', async () => {
    const pair = await guarded();
    await pair.commit(...ALLOW_ALL, rule('deny', 'bob', 'secret/a/#'));
    const uses = async (user: string, topic: string) => [
      await mayConsume(pair, user, topic),
      await (await connect(pair, user)).send(topic, 'x'),
    ];
    // These are /topic/secret/a and /topic/secret/a/b.pdf.
    for (const topic of ['secret.a', 'secret.a.b/pdf'])
      expect([await uses('bob', topic), await uses('ann', topic)]).toEqual([
        [false, false],
        [true, true],
      ]);
    for (const topic of ['secret.b', 'secret/a.b']) expect(await uses('bob', topic)).toEqual([true, true]);
    for (const filter of ['+', 'secret.a.b/#']) expect(await mayConsume(pair, 'bob', filter)).toBe(false);
  });

  test.each([
    { jmsxUserId: 'login', jmsxUserIdTrusted: [], seen: [['bob'], ['bob']] },
    { jmsxUserId: 'login', jmsxUserIdTrusted: ['bob'], seen: [['admin'], ['bob']] },
    { jmsxUserId: 'sender', jmsxUserIdTrusted: [], seen: [protocol === 'stomp' ? [] : ['admin'], []] },
  ] as const)(
    'with jmsxUserId $jmsxUserId and the trusted users $jmsxUserIdTrusted, all read $seen',
    async ({ seen, ...options }) => {
      const pair = await guarded({}, options);
      const readers = [];
      for (const name of PROTOCOL_NAMES) readers.push(await GUARDED_CLIENTS[name](pair, 'ann'));
      for (const reader of readers) await reader.consume('orders');
      const bob = await connect(pair, 'bob');
      await bob.send('orders', 'claimed', 'admin');
      await bob.send('orders', 'plain');
      expect(readers.map((reader) => reader.received().map(({ userIds }) => userIds))).toEqual(
        readers.map(() => seen),
      );
    },
  );

  test('messages for a full queue hold no more than the budget', async () => {
    const pair = await guarded({ unfinishedSizeMax: 1024 * 1024 });
    await addSmallQueue(pair, 1);
    await pair.commit(...ALLOW_ALL);
    const stored = [];
    for (let n = 0; n < 40; n += 1)
      stored.push(await (await connect(pair, 'bob')).send('$queue/small', 'x'.repeat(60_000)));
    expect(stored.filter(Boolean)).toHaveLength(1);
    const use = pair.server.amqp.memoryUse;
    // MQTT refuses them at once.
    if (protocol === 'mqtt') return expect(use).toBeNull();
    expect(use?.bytes).toBeGreaterThan(512 * 1024);
    expect(use?.bytes).toBeLessThanOrEqual(1024 * 1024);
    expect(use?.holders[0]).toMatchObject({ user: 'bob', isConnected: true });
  });
});
