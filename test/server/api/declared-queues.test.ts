/** How operators see the queues that clients share, and create, change, purge and delete them. Source: docs/QUEUES.md. */
import { expect, test } from 'vitest';
import { QUEUE_SETTING_KEYS, QUEUE_SETTINGS, queueSettingText } from '../../../src/base/index.ts';
import { ALREADY_RECEIVED } from '../../../src/core/broker/index.ts';
import { queueText } from '../../../src/core/verdict/index.ts';
import {
  automaticQueue,
  subscriptionQueue,
  temporaryQueue,
} from '../../../src/runtime/queues/client-queues.ts';
import { publish } from '../../support/memory/broker-harness.ts';
import { pubackPacket, publishPacket, subscribePacket } from '../../support/memory/connection-harness.ts';
import { EndpointHarness } from './endpoint-harness.ts';
import { queueOperator, TERMS } from './queue-operator.ts';

const nextTurn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
const create = (name: string, settings = {}) => ({ type: 'create', name, settings }) as const;
const refused = (code: string) => ({ kind: 'refused', code });

test('the list has each queue with its messages, readers and dead letters, and details tell why', async () => {
  const { server, send, fail, list } = await queueOperator({ queues: { q: TERMS }, former: { old: TERMS } });
  send('q', ['bad', 'good', 'fine']);
  fail('q', 0);
  server.connected('reader').send(subscribePacket(1, '$queue/q'));
  await nextTurn();
  const page = await list('q');
  expect(page.queues.map(({ fill }) => fill > 0)).toEqual([false, true]);
  expect(page.queues).toMatchObject([
    { name: 'old', state: 'leftOver', messages: 0, bytes: 0, oldestAt: null, readers: 0, deadLetters: 0 },
    {
      name: 'q',
      state: 'ready',
      origin: 'profile',
      messages: 2,
      bytes: 8,
      oldestAt: 77,
      readers: 1,
      deadLetters: 1,
    },
  ]);
  expect(page.details).toMatchObject({
    whenFull: 'refuse',
    readers: [{ clientId: 'reader', isConnected: true }],
    deadLetters: [{ at: 5, topic: '$queue/q', why: 'it makes no sense', payload: 'bad', bytes: 3 }],
  });
});

test('each queue has its drops', async () => {
  const { broker, commit, list } = await queueOperator({
    queues: { a: TERMS, b: TERMS, c: TERMS },
    former: { b: { ...TERMS, messagesMax: 9 } },
  });
  commit({ type: 'endQueue', name: 'c' });
  broker.drops.count('a', 'full', 1);
  broker.drops.count('DLQ.a', 'full', 5);
  const { queues } = await list();
  expect(queues.map(({ state }) => state)).toEqual(['ready', 'ready', 'waits']);
  expect(queues[0]).toMatchObject({ drops: { full: 1 }, deadLetterDrops: { full: 5 } });
});

test('a queue that an operator creates is ready and collects messages, and `set` changes only what it names', async () => {
  const { server, api, command, list, waitingIn } = await queueOperator();
  const settings = { from: ['plant/#'], sizeMax: '1,5 MB', messagesMax: "1'000", whenFull: 'DropOldest' };
  expect(await command(create('q', settings))).toEqual({
    kind: 'done',
    messages: 0,
    isFull: false,
    warnings: [],
  });
  const shop = server.connected('shop');
  shop.send(
    publishPacket('plant/1', 'a', 1),
    publishPacket('$queue/q', 'b', 2),
    publishPacket('$queue/typo', 'c', 3),
  );
  await nextTurn();
  expect([waitingIn('q'), shop.received(), shop.isOpen]).toEqual([['a', 'b'], '4002000140020002', false]);
  expect(
    await command({ type: 'set', name: 'q', settings: { failuresMax: '0', messagesMax: 1 } }),
  ).toMatchObject({
    messages: 2,
    warnings: [expect.stringMatching(/new limits\. The next message will drop \d+ of its/)],
  });
  expect(await list('q')).toMatchObject({
    queues: [{ name: 'q', state: 'ready', origin: 'operator', messages: 2 }],
    details: {
      from: ['plant/#'],
      sizeMax: 1_500_000,
      messagesMax: 1,
      whenFull: 'dropOldest',
      failuresMax: 0,
    },
  });
  expect(api.events.at(-1)?.fields).toEqual({
    order: 'queue',
    why: 'set q {"failuresMax":"0","messagesMax":1}',
    by: 'ann',
    outcome: 'done',
  });
});

test.each([
  ['', {}, /^name: .* up to 200 characters/],
  ['a/#', {}, /^name: .* without \+ and #/],
  ['x'.repeat(201), {}, /^name: .* up to 200/],
  ['forward/x', {}, /^name: .* forwards use such names/],
  ['DLQ.x', {}, /^name: .* does not start with DLQ/],
  ['q', { sizeMax: '5 parsecs' }, /^sizeMax: .* one of the units KB/],
  ['q', { sizeMax: 5 }, /^sizeMax: found 5, expected a size from 1 KiB/],
  ['q', { messagesMax: '1.000' }, /^messagesMax: .* can mean 1 or 1000/],
  ['q', { messagesMax: -1, failuresMax: '70000' }, /^messagesMax: .*; failuresMax: .* to 65535/],
  ['q', { whenFull: 'drop' }, /^whenFull: .* one of refuse, dropOldest/],
  ['q', { from: ['a/#/b'] }, /^from: found "a\/#\/b", expected topic filters/],
  ['q', { from: ['$SYS/#'] }, /^from: .* without \$share, \$SYS/],
  ['q', { from: ['$\u0000lockstep/#'] }, /^from: /],
  ['q', { from: Array.from({ length: 101 }, (_, n) => `t/${n}`) }, /^from: .* at most 100/],
])('a name or setting that is not valid is refused (%#)', async (name, settings, why) => {
  const { broker, command } = await queueOperator();
  expect(await command(create(name, settings))).toEqual({
    ...refused('LS_QUEUE_SETTINGS'),
    why: expect.stringMatching(why),
  });
  expect(broker.queues.all()).toEqual([]);
});

test('names and filters that may not mean what was typed get the warnings of a profile', async () => {
  const { command, list } = await queueOperator();
  expect(await command(create('$queue/q', { from: ['plant/*'] }))).toMatchObject({
    warnings: [
      expect.stringMatching(/^name: .* without \$queue\//),
      expect.stringMatching(/^from: .* wildcards of MQTT/),
    ],
  });
  for (const name of ['__proto__', 'constructor']) await command(create(name));
  expect((await list()).queues.map(({ name, origin }) => `${name} ${origin}`)).toEqual([
    '$queue/q operator',
    '__proto__ operator',
    'constructor operator',
  ]);
});

test('`create` can be repeated, but changes no queue that exists; the number of queues is limited', async () => {
  const queues = Object.fromEntries(Array.from({ length: 998 }, (_, n) => [`p${n}`, TERMS]));
  const { command } = await queueOperator({ queues });
  expect(await Promise.all(['a', 'b', 'c', 'a'].map((name) => command(create(name))))).toMatchObject([
    { kind: 'done' },
    { kind: 'done' },
    refused('LS_QUEUE_LIMIT'),
    { kind: 'done', warnings: [expect.stringContaining('already existed')] },
  ]);
  expect(await command(create('a', { messagesMax: 5 }))).toMatchObject(refused('LS_QUEUE_EXISTS'));
});

test.each(QUEUE_SETTING_KEYS)('a repeated `create` neither sets nor resets %s', async (key) => {
  const option = QUEUE_SETTINGS[key];
  const other =
    option.kind === 'number'
      ? queueSettingText(key, option.default + 1)
      : (Object.keys(option.words).find((word) => word !== String(option.default)) ?? 'other');
  const { command } = await queueOperator({});
  const [special, plain] = [create('special', { [key]: other }), create('plain')];
  for (const one of [special, plain, special, plain])
    expect(await command(one)).toMatchObject({ kind: 'done' });
  expect(await command({ ...special, name: 'plain' })).toMatchObject(refused('LS_QUEUE_EXISTS'));
  expect(await command({ ...plain, name: 'special' })).toMatchObject(refused('LS_QUEUE_EXISTS'));
});

test.each(['create', 'set', 'purge'] as const)(
  '`%s` accepts what a command of the last release asks and sends',
  async (type) => {
    const { command, list, send, waitingIn } = await queueOperator({ former: { old: TERMS } });
    send('old', ['kept']);
    expect(await list()).toMatchObject({
      isFormatRaised: true,
      format: 8,
      whyNot: null,
      queues: [{ state: 'leftOver', messages: 1 }],
    });
    expect(await command({ type, name: 'old', raiseFormat: true })).toMatchObject({
      kind: 'done',
      messages: 1,
    });
    // `create` and `set` take over a queue that has left the profile.
    expect([(await list()).queues[0]?.state, waitingIn('old')]).toEqual(
      type === 'purge' ? ['leftOver', []] : ['ready', ['kept']],
    );
  },
);

test('a queue of the profile is neither changed nor deleted, even before it is declared', async () => {
  const { command, profile, list } = await queueOperator({ queues: { q: TERMS } });
  for (const type of ['create', 'set', 'delete', 'end'] as const)
    expect(await command({ type, name: 'q' })).toMatchObject({
      ...refused('LS_QUEUE_IN_PROFILE'),
      why: expect.stringContaining('lockstep apply'),
    });
  profile.queues['late'] = TERMS;
  expect(await command(create('late'))).toMatchObject(refused('LS_QUEUE_IN_PROFILE'));
  expect((await list()).queues).toMatchObject([{ name: 'late', state: 'waits' }, { name: 'q' }]);
});

test('a purge deletes the messages or the dead letters, counts them without an alert, and keeps the readers', async () => {
  const { server, command, send, fail, list, metadata, waitingIn } = await queueOperator({
    queues: { q: TERMS },
  });
  send('q', ['bad', '1', '2']);
  fail('q', 0);
  const reader = server.connected('reader');
  reader.send(subscribePacket(1, '$queue/q'));
  await nextTurn();
  reader.received();
  expect(await command({ type: 'purge', name: 'q' })).toMatchObject({ messages: 2 });
  // A failover right after the command would not lose the count.
  expect(metadata.read('drops/q')).toContain('"purged":2');
  expect([waitingIn('q'), waitingIn('DLQ.q')]).toEqual([[], ['bad']]);
  expect(await command({ type: 'purge', name: 'q', deadLetters: true })).toMatchObject({ messages: 1 });
  send('q', ['3']);
  reader.send(pubackPacket(1), pubackPacket(2));
  await nextTurn();
  expect([reader.packets(), waitingIn('q'), waitingIn('DLQ.q')]).toEqual([['$queue/q=3 q1 #3'], ['3'], []]);
  const [row] = (await list()).queues;
  expect(row).toMatchObject({ drops: { purged: 2, at: null }, deadLetterDrops: { purged: 1, at: null } });
  expect(row && queueText(row)).toMatch(/; 2 messages purged; 1 dead letter purged$/);
});

test.each(['end', 'delete'] as const)(
  '`%s` removes a queue with its dead letters and its counts, and no internal one',
  async (type) => {
    const { broker, command, send, fail, addForward, drops } = await queueOperator({
      former: { old: TERMS },
    });
    addForward();
    send('old', ['bad', 'good']);
    fail('old', 0);
    broker.drops.count('old', 'full', 1);
    for (const name of ['none', 'forward/cloud', 'DLQ.old'])
      for (const one of [type, 'set', 'purge', 'return'] as const)
        expect(await command({ type: one, name })).toMatchObject(refused('LS_QUEUE_UNKNOWN'));
    for (const [name, remedy] of [
      ['$queue/old', 'without $queue/'],
      ['DLQ.old', 'for dead letters'],
    ] as const)
      expect(await command({ type, name })).toMatchObject({ why: expect.stringContaining(remedy) });
    expect(await command({ type, name: 'old' })).toEqual({ kind: 'done', messages: 2, isFull: false });
    expect(drops.of('old').full).toBe(0);
    await command(create('made'));
    expect(await command({ type, name: 'made' })).toMatchObject({ kind: 'done' });
    expect(broker.queues.all().map(({ name }) => name)).toEqual(['forward/cloud']);
  },
);

test('dead letters return to their queue as far as it has room, and the others stay', async () => {
  const { command, send, fail, waitingIn } = await queueOperator({ queues: { q: TERMS } });
  send('q', ['1', '2', '3']);
  fail('q', 0, 1, 2);
  send('q', ['4']);
  const asked = { type: 'return', name: 'q' } as const;
  expect(await command(asked)).toEqual({ kind: 'done', messages: 2, isFull: true });
  expect([waitingIn('q'), waitingIn('DLQ.q')]).toEqual([['4', '1', '2'], ['3']]);
  fail('q', 3);
  expect(await command(asked)).toMatchObject({ messages: 1 });
  expect([waitingIn('q'), waitingIn('DLQ.q')]).toEqual([['1', '2', '3'], ['4']]);
});

test('a dry run of return warns of dead letters that their consumer had received', async () => {
  const { command, send, fail, commit, waitingIn } = await queueOperator({ queues: { q: TERMS } });
  send('q', ['1', '2']);
  fail('q', 0);
  commit({ type: 'fail', name: 'q', numbers: [1], why: ALREADY_RECEIVED, isFinal: true, at: 5 });
  const asked = { type: 'return', name: 'q', dryRun: true } as const;
  expect(await command(asked)).toMatchObject({ warnings: [expect.stringMatching(/^1 dead letter has/)] });
  expect([await command({ ...asked, numbers: [0] }), waitingIn('q')]).toMatchObject([{ warnings: [] }, []]);
});

test('a message that is published to the dead letters is counted, shown and returned with them', async () => {
  const { server, command, send, fail, list, waitingIn } = await queueOperator({ queues: { q: TERMS } });
  send('q', ['bad']);
  fail('q', 0);
  server.connected('shop').send(publishPacket('$queue/DLQ.q', 'x', 1));
  await nextTurn();
  expect(await list('q')).toMatchObject({
    queues: [{ deadLetters: 2 }],
    details: { deadLetters: [{ payload: 'bad' }, { payload: 'x' }] },
  });
  await command({ type: 'return', name: 'q' });
  expect([waitingIn('q'), waitingIn('DLQ.q')]).toEqual([['bad', 'x'], []]);
});

test('single dead letters are deleted or returned once, but not returned while a reader holds them', async () => {
  const { server, command, send, fail, waitingIn, drops } = await queueOperator({
    queues: { q: TERMS },
  });
  send('q', ['a', 'b', 'c']);
  fail('q', 0, 1, 2);
  const reader = server.connected('reader');
  reader.send(subscribePacket(1, '$queue/DLQ.q'));
  await nextTurn();
  const asked = { type: 'return' as const, name: 'q', numbers: [9, 1, 1] };
  expect(await command(asked)).toMatchObject({ messages: 0, held: 1, heldNumbers: [1] });
  expect(await command({ type: 'discard', name: 'q', numbers: [0, 8] })).toMatchObject({
    messages: 1,
    missing: [8],
  });
  reader.send(pubackPacket(1));
  reader.finish();
  await nextTurn();
  expect(await Promise.all([command(asked), command(asked)])).toMatchObject([
    { messages: 1, missing: [9] },
    { messages: 0, missing: [1, 9] },
  ]);
  const next = server.connected('next');
  next.send(subscribePacket(1, '$queue/DLQ.q'));
  await nextTurn();
  expect(next.packets().filter((packet) => packet.includes('='))).toEqual([expect.stringContaining('=c ')]);
  expect([waitingIn('q'), waitingIn('DLQ.q'), drops.of('DLQ.q').purged]).toEqual([['b'], ['c'], 1]);
});

test('single messages that a forward has set aside are queued again or removed', async () => {
  const { api, addForward, commit, fail, waitingIn, drops } = await queueOperator();
  addForward();
  commit(...['a', 'b', 'c'].map((text) => publish('plant/1', text)));
  fail('forward/cloud', 0, 1, 2);
  const command = (type: 'retry' | 'remove', numbers: number[]) =>
    api.request('POST /forward-queue', { type, name: 'cloud', numbers });
  expect(await command('retry', [2])).toMatchObject({ messages: 1, missing: [] });
  expect(await command('remove', [0, 2])).toMatchObject({ messages: 1, missing: [2] });
  expect([waitingIn('forward/cloud'), waitingIn('DLQ.forward/cloud')]).toEqual([['c'], ['b']]);
  expect(drops.of('DLQ.forward/cloud').purged).toBe(1);
  expect(api.events.at(-1)?.fields).toMatchObject({ why: 'remove cloud, dead letters 0 2' });
});

test('those that a forward has set aside are counted and chosen by conditions, or all are taken', async () => {
  const { api, addForward, commit, fail, waitingIn } = await queueOperator();
  addForward();
  commit(...['a', 'b1', 'c', 'b2', 'b3'].map((text) => publish('plant/1', text)));
  fail('forward/cloud', 0, 1, 2, 3, 4);
  const command = (type: 'retry' | 'remove', more = {}) =>
    api.request('POST /forward-queue', { type, name: 'cloud', ...more });
  expect(await command('remove', { text: 'b', count: 2, dryRun: true })).toMatchObject({
    messages: 2,
    next: 4,
  });
  expect(await command('remove', { selector: 'a =' })).toMatchObject({ kind: 'refused' });
  expect(await command('retry', { text: 'b', before: 4 })).toMatchObject({ messages: 2 });
  expect(await command('remove')).toMatchObject({ messages: 3 });
  expect([waitingIn('forward/cloud'), waitingIn('DLQ.forward/cloud')]).toEqual([['b1', 'b2'], []]);
});

test('a command for a forward refuses if its dead letters were replaced since the count', async () => {
  const { api, addForward, commit, fail, waitingIn } = await queueOperator();
  const setAside = (text: string): void => {
    addForward();
    commit(publish('plant/1', text));
    fail('forward/cloud', 0);
  };
  const remove = (more: object) =>
    api.request('POST /forward-queue', { type: 'remove', name: 'cloud', ...more });
  const count = async () => {
    const counted = await remove({ dryRun: true });
    return counted.kind === 'done' ? { before: counted.next, queueId: counted.queueId } : {};
  };
  setAside('counted');
  const agreed = await count();
  commit({ type: 'endQueue', name: 'forward/cloud' }, { type: 'endQueue', name: 'DLQ.forward/cloud' });
  setAside('later');
  expect(await remove(agreed)).toMatchObject({ code: 'LS_QUEUE_CHOICE' });
  expect(waitingIn('DLQ.forward/cloud')).toEqual(['later']);
  expect(await remove(await count())).toMatchObject({ messages: 1 });
});

test('queues that clients have created are listed, except temporary ones, and an operator can keep or delete them', async () => {
  const { commit, command, list } = await queueOperator();
  const owner = { container: 'shop', user: null };
  const subscription = {
    owner,
    name: 'news',
    isGlobal: false,
    filter: 't',
    selector: null,
    isNoLocal: false,
  };
  const queues = [automaticQueue('q'), subscriptionQueue(subscription), temporaryQueue('temp/1', owner)];
  commit(...queues.map((queue) => ({ type: 'defineQueue', ...queue }) as const), publish('$queue/q', 'm'));
  expect((await list()).queues).toMatchObject([
    { name: 'q', state: 'ready', origin: 'automatic' },
    { name: 'subscription#shop#news', state: 'ready', origin: 'subscription' },
  ]);
  await command({ type: 'set', name: 'q', settings: { failuresMax: 1 } });
  await command({ type: 'delete', name: 'subscription#shop#news' });
  expect((await list()).queues).toMatchObject([{ name: 'q', origin: 'operator', messages: 1 }]);
});

test('nobody is told to remove a queue or forward that the other server may have in its profile', async () => {
  const { server } = await queueOperator({ former: { old: TERMS } });
  const forwards = {
    list: () => [{ name: 'far', state: 'leftOver', to: null, roomMs: null, todo: 'end it' }],
  };
  const context = {
    broker: server.broker,
    profile: { queues: {}, virtualTopics: {}, forwards: {} },
    forwards,
  };
  const api = new EndpointHarness({
    ...context,
    replication: { replica: { store: { uses: { store: 8 } } } },
    settings: { differs: () => true },
  });
  const { queues } = await api.request('GET /declared-queues', {});
  expect(queues.map((row) => queueText(row))).toEqual([
    expect.stringMatching(/not in this server's.*apply on either server$/),
  ]);
  expect((await api.request('GET /forwards', {})).forwards).toMatchObject([
    { todo: 'Run `lockstep apply` on either server.' },
  ]);
});
