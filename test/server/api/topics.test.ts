/** How operators browse and delete retained messages, watch filters and publish. Source: docs/operate/queues.md. */
import { describe, expect, test } from 'vitest';
import { runToCompletion } from '../../../src/base/index.ts';
import type { BodyOf } from '../../../src/cli/target-options.ts';
import { Broker, type Op } from '../../../src/core/broker/index.ts';
import type { MqttOptions } from '../../../src/runtime/connections/index.ts';
import { ReplicatedMetadata } from '../../../src/runtime/metadata/index.ts';
import { queuesFrom } from '../../../src/runtime/queues/index.ts';
import { OperatorPublisher, WATCH_LIMITS, Watches } from '../../../src/runtime/topics/index.ts';
import { endpoints } from '../../../src/server/api/endpoints.ts';
import * as v5 from '../../runtime/v5.ts';
import { contentOf, open, publish, subscribe } from '../../support/memory/broker-harness.ts';
import { admissionFor, ConnectionHarness, defaultOptions } from '../../support/memory/connection-harness.ts';
import { AmqpPair } from '../../support/memory/amqp-pair.ts';
import { EndpointHarness } from './endpoint-harness.ts';

const TERMS = { from: [], messagesMax: 1, sizeMax: 100, whenFull: 'refuse', failuresMax: 3 } as const;

async function activeServer(mqtt: Partial<MqttOptions> = {}) {
  const broker = new Broker();
  const parts: { publisher?: OperatorPublisher; watches?: Watches } = {};
  const server = new ConnectionHarness(mqtt, broker, {
    plugins: [
      (context) => (parts.publisher = new OperatorPublisher(context, admissionFor(context))),
      (context) => (parts.watches = new Watches(context)),
    ],
  });
  const { clock, proposals, connections } = server;
  await connections.open();
  proposals.commit();
  const api = new EndpointHarness({
    broker,
    clock,
    connections,
    ...parts,
    profile: { server: 'primary', mqtt: { ...defaultOptions, ...mqtt } },
  });
  const commit = (...ops: readonly Op[]): void => {
    for (const op of ops) proposals.propose(op, null);
    proposals.commit();
  };
  /** Commits whatever the request proposes, and lets time pass while it waits. */
  const ask: EndpointHarness['request'] = async (name, body) => {
    let isAnswered = false;
    const answer = api.request(name, body).finally(() => (isAnswered = true));
    for (await turn(); !isAnswered; await turn())
      if (proposals.ops.length > 0) proposals.commit();
      else await clock.run(250);
    return answer;
  };
  const watch = async (filter: string) => {
    const started = await ask('POST /watches', { type: 'start', filter });
    const id = started.kind === 'done' ? started.id : '';
    return { id, read: () => ask('POST /watches', { type: 'read', id }) };
  };
  return {
    ...{ server, broker, api, commit, ask, watch },
    retain: (...topics: readonly string[]) =>
      commit(...topics.map((topic) => publish(topic, topic, { isRetained: true }))),
    declare: (name: string, from: readonly string[] = []) =>
      commit(
        ...queuesFrom({ [name]: { ...TERMS, from } }).map(
          (queue) => ({ type: 'declareQueue', ...queue }) as const,
        ),
      ),
  };
}

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
const numbered = (count: number, topic: (n: number) => string): string[] =>
  Array.from({ length: count }, (_, n) => topic(n));

describe('retained messages', () => {
  test('a level has its message, its subscribers and pages of subtopics, and each request is an event', async () => {
    const { api, ask, commit, declare, retain } = await activeServer();
    retain('plant', 'plant/b/x', 'plant/b/y', 'plant/c', 'plant/a/deep/er', '/slash');
    declare('q', ['plant']);
    commit(open('hmi'), subscribe('hmi', '#'));
    expect(await ask('POST /retained', { topic: 'plant', count: 2 })).toMatchObject({
      message: { topic: 'plant', payload: btoa('plant') },
      subscribers: {
        count: 2,
        first: [
          { kind: 'queue', name: 'q' },
          { kind: 'client', name: 'hmi' },
        ],
      },
      subtopics: [
        { topic: 'plant/a', message: null, subtopics: 1 },
        { topic: 'plant/b', subtopics: 2 },
      ],
      ...{ next: 'c', total: 3 },
    });
    expect(await ask('POST /retained', { topic: 'plant', from: 'c' })).toMatchObject({
      subtopics: [{ message: { payload: btoa('plant/c') } }],
      next: null,
    });
    expect(await ask('POST /retained', { topic: '' })).toMatchObject({ subtopics: [{ topic: '/slash' }] });
    expect(api.events).toHaveLength(3);
    expect(api.events[0]?.fields).toEqual({
      order: 'browse',
      why: 'retained messages at "plant"',
      by: 'ann',
      outcome: 'done',
    });
  });

  test('a branch is deleted in slices; connected subscribers see that, and absent ones get nothing queued', async () => {
    const { server, broker, api, ask, commit, retain } = await activeServer();
    const client = v5.subscribed(server, 'hmi', 'plant/7/state');
    retain('plant', 'planter', ...numbered(1_200, (n) => `plant/${n}/state`));
    commit(open('away'), subscribe('away', '#'));
    client.received();
    expect(await ask('POST /retained-deletion', { filter: 'plant/#', isDryRun: true })).toMatchObject({
      deleted: 1_201,
    });
    const entries = server.proposals.bodies.length;
    expect(await ask('POST /retained-deletion', { filter: 'plant/#' })).toEqual({
      kind: 'done',
      deleted: 1_201,
      next: null,
    });
    // Each slice follows a barrier.
    expect(server.proposals.bodies.length - entries).toBe(2 * 3);
    expect(runToCompletion(broker.retainedMatching('#', 9))).toEqual(['planter']);
    expect(broker.stats().retainedBytes).toBe('planter'.length * 2);
    expect(v5.receivedBy(client)).toEqual(['plant/7/state=']);
    expect(broker.sessionOf('away')?.queue.length).toBe(0);
    expect(api.events.at(-1)?.fields).toMatchObject({
      why: 'delete "plant/#"',
      outcome: 'done: 1,201 messages',
    });
  });

  test('a filter deletes only its matches, even if a queue that gets their topics is full', async () => {
    const { broker, ask, declare, retain } = await activeServer();
    retain('a', 'a/1/x', 'a/1/y', 'a/2/x', 'a/3/x');
    declare('q', ['a/2/#', 'a/3/#']);
    expect(await ask('POST /retained-deletion', { filter: 'a/+/x' })).toMatchObject({ deleted: 3 });
    expect([broker.queues.get('q')?.queue.length, broker.drops.take().get('q')?.full]).toEqual([1, 1]);
    expect(await ask('POST /retained-deletion', { filter: 'a' })).toMatchObject({ deleted: 1 });
    expect(await ask('POST /retained-deletion', { filter: 'a' })).toMatchObject({ deleted: 0 });
    expect(runToCompletion(broker.retainedMatching('#', 9))).toEqual(['a/1/y']);
  });

  test('with many subscribers, the slices are smaller, and two deletions at once count each message once', async () => {
    const { server, ask, commit, retain } = await activeServer();
    retain(...numbered(300, (n) => `t/${n}`));
    for (const id of numbered(200, String)) commit(open(id), subscribe(id, '#'));
    const entries = server.proposals.bodies.length;
    const both = await Promise.all(['#', 't/+'].map((filter) => ask('POST /retained-deletion', { filter })));
    expect(both.reduce((sum, one) => sum + (one.kind === 'done' ? one.deleted : NaN), 0)).toBe(300);
    expect(server.proposals.bodies.length - entries).toBeGreaterThan(10);
  });

  test('a slow deletion answers with the place to continue, and an interrupted one with its count', async () => {
    const { server, api, retain } = await activeServer();
    retain(...numbered(1_600, (n) => `t/${1_000 + n}`));
    const slow = api.request('POST /retained-deletion', { filter: '#' });
    await turn();
    await server.clock.run(6_000);
    server.proposals.commit();
    expect(await slow).toMatchObject({ deleted: 500, next: 't/1499' });
    const interrupted = api.request('POST /retained-deletion', { filter: '#', after: 't/1499' });
    await turn();
    server.proposals.commit();
    await turn();
    await server.connections.close('a test');
    expect(await interrupted).toMatchObject({
      kind: 'failed',
      why: expect.stringContaining('at least 500 messages'),
    });
  });
});

describe('watches', () => {
  test('a watch sees every QoS, takes nothing, is no subscriber, and is one event', async () => {
    const { server, broker, api, ask, declare, watch } = await activeServer();
    declare('q');
    const [plant, queues] = [await watch('plant/#'), await watch('$queue/#')];
    const client = v5.connected(server, 'pump');
    client.send(
      v5.publish('plant/1', 'zero'),
      v5.publish('other', 'no'),
      v5.publish('plant/2', 'one', { messageId: 1 }),
    );
    client.send(
      v5.publish('$queue/q', 'kept', { messageId: 2 }),
      v5.publish('$queue/q', 'full', { messageId: 3 }),
    );
    client.send(v5.publish('$queue/typo', 'x', { messageId: 4 }));
    server.proposals.commit();
    expect(v5.receivedBy(client)).toEqual([
      'puback #1 0x10',
      'puback #2 0x00',
      'puback #3 0x97',
      'puback #4 0x90',
    ]);
    expect(await plant.read()).toMatchObject({
      messages: [{ topic: 'plant/1', qos: 0 }, { payload: btoa('one') }],
      dropped: 0,
    });
    expect(await queues.read()).toMatchObject({ messages: [{ payload: btoa('kept') }] });
    expect(await plant.read()).toMatchObject({ kind: 'done', messages: [] });
    await ask('POST /watches', { type: 'stop', id: plant.id });
    expect([broker.queues.get('q')?.queue.length, broker.stats().subscriptions]).toEqual([1, 0]);
    expect(api.events.map(({ fields }) => fields)).toMatchObject([
      { order: 'watch', why: '"plant/#"' },
      { order: 'watch' },
    ]);
  });

  test('the watch of a queue has what the queue collects, once, and the name of a group is ignored', async () => {
    const { commit, declare, watch } = await activeServer();
    declare('q', ['plant/#']);
    declare('other', ['plant/1']);
    const watches = [];
    for (const filter of ['$queue/q', '$queue/#', '#', '$share/g/plant/#']) watches.push(await watch(filter));
    const unrelated = await watch('$queue/typo');
    commit(publish('plant/1', 'x'));
    for (const { read } of watches) expect(await read()).toMatchObject({ messages: [{ topic: 'plant/1' }] });
    expect(await unrelated.read()).toMatchObject({ messages: [] });
  });

  test('a full buffer drops messages and counts them', async () => {
    const { broker, watch } = await activeServer();
    const { read } = await watch('#');
    for (const [payload, sent, kept] of [
      ['x', 2_000, WATCH_LIMITS.messages],
      ['x'.repeat(200_000), 50, 12],
    ] as const) {
      for (let n = 0; n < sent; n += 1) broker.publishTransient({ ...contentOf('t', payload), qos: 0 }, null);
      expect(await read()).toMatchObject({ messages: { length: kept }, dropped: sent - kept });
    }
  });

  test('watches are limited, and end without a reader or with the activity of the server', async () => {
    const { server, broker, api, ask, watch } = await activeServer();
    const observers: unknown[] = [];
    const observe = broker.observe.bind(broker);
    broker.observe = (observer) => (observers.push(observer), observe(observer));
    const first = await watch('#');
    for (let n = 1; n < WATCH_LIMITS.watches; n += 1) await watch('#');
    expect(await ask('POST /watches', { type: 'start', filter: '#' })).toMatchObject({
      code: 'LS_WATCH_LIMIT',
    });
    await server.clock.run(WATCH_LIMITS.idleMs + 1);
    expect(observers.at(-1)).toBeNull();
    expect(await first.read()).toMatchObject({ code: 'LS_WATCH_ENDED' });
    const { id, read } = await watch('#');
    for (let n = 0; n < 10; n += 1) expect(await read()).toMatchObject({ kind: 'done' });
    const waiting = api.request('POST /watches', { type: 'read', id });
    await turn();
    await server.connections.close('a test');
    expect(await waiting).toMatchObject({ code: 'LS_WATCH_ENDED' });
    expect(observers.at(-1)).toBeNull();
  });
});

describe('publishing', () => {
  test('a message reaches subscribers with its properties, and is answered only after its commit', async () => {
    const { server, api } = await activeServer();
    const client = v5.subscribed(server, 'hmi', 't');
    const properties = {
      contentType: 'text/plain',
      responseTopic: 'r',
      user: [{ name: 'unit', value: 'bar' }],
    };
    const answer = api.request('POST /publish', {
      topic: 't',
      text: 'ü',
      qos: 0,
      expirySeconds: 60,
      properties,
    });
    expect(await Promise.race([answer, turn()])).toBeUndefined();
    server.proposals.commit();
    expect(await answer).toEqual({ kind: 'done', isMatched: true });
    expect(v5.packetsOf(client)).toMatchObject([
      {
        payload: Buffer.from('ü'),
        properties: { messageExpiryInterval: 60, responseTopic: 'r', userProperties: { unit: 'bar' } },
      },
    ]);
    expect(api.events).toMatchObject([{ fields: { order: 'publish', why: 'to "t"', outcome: 'done' } }]);
    const lost = api.request('POST /publish', { topic: 't', text: '' });
    await turn();
    await server.connections.close('a test');
    expect(await lost).toMatchObject({ kind: 'failed', code: 'LS_TOPIC_UNCONFIRMED' });
  });

  test.each<[Partial<BodyOf<'POST /publish'>>, Partial<MqttOptions>, string]>([
    [{ topic: '' }, {}, 'it is empty'],
    [{ topic: 'a/#' }, {}, 'wildcards'],
    [{ topic: '\ud800' }, {}, 'UTF-8'],
    [{ topic: 'a/b/c' }, { topicLevelsMax: 2 }, 'mqtt.topicLevelsMax'],
    [{ text: 'x'.repeat(64) }, { packetSizeMax: 64 }, 'mqtt.packetSizeMax'],
    [{ qos: 2 }, { qosMax: 1 }, 'mqtt.qosMax'],
    [{ isRetained: true }, { retainAvailable: false }, 'mqtt.retainAvailable'],
    [{ isRetained: true }, { retainedMessagesMax: 0 }, 'mqtt.retainedMessagesMax'],
    [{ payload: '/w==', properties: { isText: true } }, {}, 'not valid UTF-8'],
    [{ properties: { responseTopic: '+' } }, {}, 'response topic'],
    [{ properties: { user: [{ name: 'a', value: 'x'.repeat(65_536) }] } }, {}, 'a property'],
    [{ topic: '$queue/typo' }, {}, 'no queue has this name'],
    [{ topic: '$queue/q', text: 'x'.repeat(101) }, {}, 'sizeMax'],
    [{ topic: '$queue/q' }, {}, 'is full'],
  ])('refusal %#', async (body, mqtt, why) => {
    const { broker, ask, declare } = await activeServer(mqtt);
    declare('q');
    await ask('POST /publish', { topic: '$queue/q', text: 'first' });
    expect(await ask('POST /publish', { topic: 't', text: 'x', ...body })).toMatchObject({
      kind: 'refused',
      why: expect.stringContaining(why),
    });
    const { queue } = broker.queues.get('q') ?? {};
    expect([queue?.length, queue?.from(0)?.message.arrivedAt, broker.stats().retainedMessages]).toEqual([
      1,
      expect.any(Number),
      0,
    ]);
  });

  test('a full disk refuses a message but allows a deletion, and nothing is proposed while clients have to wait', async () => {
    const { server, ask, retain } = await activeServer();
    retain('t');
    server.proposals.hasNoSpace = true;
    expect(await ask('POST /publish', { topic: 't', text: 'x' })).toMatchObject({
      why: expect.stringContaining('disk'),
    });
    expect(await ask('POST /retained-deletion', { filter: 't' })).toMatchObject({ deleted: 1 });
    server.proposals.isDiskBehind = true;
    expect(await ask('POST /publish', { topic: 't', text: 'x' })).toMatchObject({ code: 'LS_TOPIC_BUSY' });
  });
});

test('the routes for messages need the role decide', () => {
  for (const path of ['retained', 'retained-deletion', 'watches', 'publish', 'browse', 'payload'] as const)
    expect(endpoints[`POST /${path}`].role).toBe('decide');
});

test.each([1, 20])('no route reaches a note or $SYS, beside %i other topics', async (others) => {
  const { server, broker, ask, commit, declare, retain, watch } = await activeServer();
  const notes = new ReplicatedMetadata({
    broker,
    proposals: server.proposals,
    clock: server.clock,
    now: () => 0,
  });
  const write = (): void =>
    commit(notes.operation('key', 'SECRET', null), notes.operation('more/key', 'SECRET', null));
  const bridge = '$SYS/broker/connection/b/state';
  const note = (notes.operation('key', '', null) as { address: string }).address;
  const branch = note.slice(0, note.indexOf('/'));
  const filters = [
    '#',
    '+',
    '+/#',
    '+/+',
    '/#',
    '$/#',
    '$#',
    `${branch}/#`,
    `${branch}/+`,
    '$SYS/#',
    '$share/g/#',
    `$share/g/${note}`,
  ];
  const names = [
    ...filters,
    '',
    '/',
    '$',
    '$\u0000',
    '\u0000',
    branch,
    `${branch}/`,
    note,
    '$SYS',
    bridge,
    `\u0000${note}`,
  ];
  declare('q', ['#']);
  commit(open('all'), subscribe('all', '#'), subscribe('all', '+/#'), subscribe('all', '$SYS/#'));
  write();
  retain(bridge, ...numbered(others, (n) => `$app${n}`));
  const answers: unknown[] = [await ask('POST /retained', { topic: null })];
  expect(answers[0]).toMatchObject({ subtopics: { length: others }, next: null, total: null });
  for (const name of names) {
    const { id, read } = await watch(name);
    write();
    broker.publishTransient(contentOf('$SYS/broker/uptime', 'SECRET'), null);
    answers.push(await read(), await ask('POST /retained', { topic: name }));
    await ask('POST /watches', { type: 'stop', id });
    answers.push(await ask('POST /retained', { topic: null, from: name, count: 0 }));
    for (const isDryRun of [true, false])
      for (const body of [{ filter: name }, { filter: '#', after: name }]) {
        const answer = await ask('POST /retained-deletion', { ...body, isDryRun });
        expect(answer).not.toMatchObject({ deleted: expect.toSatisfy((count: number) => count > 0) });
        answers.push(answer);
      }
    for (const source of ['session', 'queue'] as const)
      for (const where of [name, source === 'queue' ? 'q' : 'all'])
        answers.push(
          await ask('POST /browse', { source, name: where }).then((page) =>
            page.kind === 'done' ? page : null,
          ),
        );
    expect([notes.read('key'), notes.read('more/key')]).toEqual(['SECRET', 'SECRET']);
  }
  expect(broker.sessionOf('all')?.queue.get(0)?.message.address).toBe(bridge);
  expect(await ask('POST /payload', { source: 'session', name: 'all', number: 0 })).toMatchObject({
    code: 'LS_QUEUE_NO_MESSAGE',
  });
  for (const topic of [note, branch, bridge, '$SYS'])
    for (const text of ['', 'forged'])
      expect(await ask('POST /publish', { topic, text, isRetained: true })).toMatchObject({
        code: 'LS_TOPIC_INTERNAL',
      });
  expect([notes.read('key'), broker.stats().retainedMessages]).toEqual(['SECRET', others + 3]);
  expect(JSON.stringify(answers)).not.toMatch(new RegExp(`${btoa('SECRET')}|\\\\u0000lockstep|"\\$SYS`));
});

test('an operator publishes to a dead-letter queue as a client does, but only if it exists', async () => {
  const { broker, ask, declare } = await activeServer();
  declare('q');
  const send = () => ask('POST /publish', { topic: '$queue/DLQ.q', text: 'x' });
  expect(await send()).toMatchObject({ kind: 'refused' });
  declare('DLQ.q');
  expect(await send()).toEqual({ kind: 'done', isMatched: true });
  expect(broker.queues.get('DLQ.q')?.queue.length).toBe(1);
});

test('JMS consumers of a topic are named by their client IDs, or by the name of their shared subscription', async () => {
  const pair = await AmqpPair.start();
  const client = await pair.connect({ containerId: 'screen' });
  await client.receiver('topic://prices');
  await client.receiver(
    'topic://prices',
    { capabilities: ['topic', 'shared'] },
    { name: 'all/desks|volatile1' },
  );
  const api = new EndpointHarness({ broker: pair.server.broker });
  const found = await api.request('POST /retained', { topic: 'prices' });
  expect(found.subscribers.first).toEqual([
    { kind: 'client', name: 'screen', protocol: 'amqp' },
    { kind: 'group', name: 'all/desks' },
  ]);
});
