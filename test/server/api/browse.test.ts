/** Operators see queued messages without consuming them, at a cost that does not grow. Source: docs/operate/queues.md. */
import { expect, test } from 'vitest';
import type { BodyOf } from '../../../src/cli/target-options.ts';
import { NO_PROPERTIES, PAGING, withUserProperties } from '../../../src/core/broker/index.ts';
import { endpoints } from '../../../src/server/api/endpoints.ts';
import { open, pagedBroker, publish, subscribe } from '../../support/memory/broker-harness.ts';
import { pubackPacket, subscribePacket } from '../../support/memory/connection-harness.ts';
import type { EndpointHarness } from './endpoint-harness.ts';
import { queueOperator, TERMS } from './queue-operator.ts';

const LARGE = { ...TERMS, messagesMax: 1e9, sizeMax: 1e12 };
const nextTurn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

/** Returns the page with each message as `number:payload`, or the code of the refusal. */
async function browse(api: EndpointHarness, body: BodyOf<'POST /browse'>) {
  const page = await api.request('POST /browse', body);
  if (page.kind !== 'done') return page.code;
  const messages = page.messages.map(
    ({ number, payload }) => `${number}:${Buffer.from(payload, 'base64').toString()}`,
  );
  return { messages, next: page.next, total: page.total };
}

test('pages follow the numbers across gaps, and a reader gets each message once, as if nobody had looked', async () => {
  const { server, broker, api, send, fail } = await queueOperator({ queues: { q: LARGE } });
  send('q', ['a', 'b', 'c', 'd', 'e']);
  fail('q', 1, 4);
  const digest = broker.digest();
  const where = { source: 'queue', name: 'q' } as const;
  expect(await browse(api, { ...where, count: 1 })).toEqual({ messages: ['0:a'], next: 2, total: 3 });
  expect(await browse(api, { ...where, from: 1, count: 2 })).toEqual({
    messages: ['2:c', '3:d'],
    next: null,
    total: 3,
  });
  expect(await browse(api, { ...where, from: 99 })).toEqual({ messages: [], next: null, total: 3 });
  expect(broker.digest()).toBe(digest);
  const reader = server.connected('reader');
  reader.send(subscribePacket(1, '$queue/q'));
  await nextTurn();
  reader.send(pubackPacket(1));
  await nextTurn();
  expect(await browse(api, where)).toMatchObject({ messages: ['2:c', '3:d'] });
  await nextTurn();
  const published = reader.packets().filter((packet) => packet.startsWith('$queue'));
  expect(published).toEqual(['a', 'c', 'd'].map((text, n) => `$queue/q=${text} q1 #${n + 1}`));
});

test('a dead letter has its own properties, its time of arrival and the reason, and no expiry', async () => {
  const { api, send, fail } = await queueOperator({ queues: { q: TERMS } });
  const where = { source: 'deadLetters', name: 'q' } as const;
  expect(await browse(api, where)).toEqual({ messages: [], next: null, total: 0 });
  send('q', ['bad'], { properties: withUserProperties(NO_PROPERTIES, { order: '7' }), expiresAt: 9e12 });
  fail('q', 0);
  for (const body of [where, { source: 'queue', name: 'DLQ.q' } as const])
    expect(await api.request('POST /browse', body)).toMatchObject({
      messages: [
        {
          ...{ number: 0, topic: '$queue/q', at: 77, bytes: 3, expiresAt: null },
          properties: { user: [{ name: 'order', value: '7' }] },
          deadLetter: { at: 5, why: 'it makes no sense' },
        },
      ],
    });
});

test('a forward, what it has set aside, and the sessions of offline and connected clients can be browsed', async () => {
  const { server, api, addForward, commit, fail } = await queueOperator();
  addForward();
  commit(open('offline'), subscribe('offline', 'plant/#'));
  server.connected('clean').send(subscribePacket(1, 'plant/2'));
  await nextTurn();
  commit(publish('plant/1', 'a'), publish('plant/2', 'b'));
  fail('forward/cloud', 0);
  expect(await browse(api, { source: 'forward', name: 'cloud' })).toMatchObject({ messages: ['1:b'] });
  expect(await browse(api, { source: 'forwardDeadLetters', name: 'cloud' })).toMatchObject({
    messages: ['0:a'],
  });
  expect(await browse(api, { source: 'session', name: 'offline' })).toMatchObject({
    messages: ['0:a', '1:b'],
  });
  expect(await browse(api, { source: 'session', name: 'clean' })).toMatchObject({ messages: ['0:b'] });
});

test('notes and the sessions of forwards are out of reach, even through filters that match everything', async () => {
  const { api, addForward, commit, metadata } = await queueOperator({
    queues: { all: { ...TERMS, from: ['#', '+/#'] } },
  });
  addForward();
  commit(
    open('all'),
    subscribe('all', '#'),
    subscribe('all', '+/#'),
    metadata.operation('key', 'secret', null),
  );
  for (const [source, name] of [
    ['queue', 'all'],
    ['forward', 'cloud'],
    ['session', 'all'],
  ] as const)
    expect(await browse(api, { source, name })).toMatchObject({ total: 0 });
  commit(publish('plant/1', 'a'));
  for (const name of ['\u0000forward/cloud', 'forward/cloud', '$\u0000lockstep/key', ''])
    for (const source of ['session', 'queue', 'deadLetters', 'forward', 'forwardDeadLetters'] as const) {
      expect(await api.request('POST /browse', { source, name })).toMatchObject({ kind: 'refused' });
      expect(await api.request('POST /payload', { source, name, number: 0 })).toMatchObject({
        kind: 'refused',
      });
    }
});

test('a page reads as little from the store in a long queue as in a short one, wherever it starts', async () => {
  const readsFor = async (messages: number): Promise<number[]> => {
    const { broker, store } = pagedBroker({ ...PAGING, pageMessages: 10, memoryBytes: 0 });
    const { api, send } = await queueOperator({ queues: { q: LARGE }, broker });
    for (let sent = 0; sent < messages; sent += 200) {
      send(
        'q',
        Array.from({ length: 200 }, () => 'x'),
      );
      store.checkpoint(broker);
    }
    const reads = [];
    for (const from of [0, messages / 2, messages - 50]) {
      store.takeAsked();
      expect(await browse(api, { source: 'queue', name: 'q', from })).toMatchObject({ next: from + 20 });
      reads.push(store.takeAsked());
    }
    return reads;
  };
  const short = await readsFor(200);
  expect(Math.min(...short)).toBeGreaterThan(0);
  expect(await readsFor(20_000)).toEqual(short);
});

test('a page of huge messages is small, and the whole payload comes in parts', async () => {
  const { api, commit } = await queueOperator({ queues: { q: LARGE } });
  const payload = Buffer.alloc(5 * 1024 ** 2, 'lockstep!');
  commit(publish('$queue/q', '', { payload }), publish('$queue/q', '', { payload }));
  const where = { source: 'queue', name: 'q' } as const;
  const page = await api.request('POST /browse', { ...where, count: 500 });
  expect(page).toMatchObject({ messages: [{ bytes: payload.length, isCut: true }], next: 1 });
  expect(JSON.stringify(page).length).toBeLessThan(8_000);
  const parts: Buffer[] = [];
  for (let offset: number | null = 0; offset !== null;) {
    const part = await api.request('POST /payload', { ...where, number: 1, offset });
    if (part.kind !== 'done') throw new Error(part.why);
    parts.push(Buffer.from(part.payload, 'base64'));
    offset = part.next;
  }
  expect([parts.length, Buffer.concat(parts).equals(payload)]).toEqual([3, true]);
  expect(await api.request('POST /payload', { ...where, number: 2 })).toMatchObject({
    code: 'LS_QUEUE_NO_MESSAGE',
  });
});

test('browsing needs the role decide, and each use is an event without the payload', async () => {
  const { api, send } = await queueOperator({ queues: { q: TERMS } });
  send('q', ['recipe']);
  await api.request('POST /browse', { source: 'queue', name: 'q', from: 0 });
  await api.request('POST /payload', { source: 'queue', name: 'q', number: 0 });
  expect(api.events.map(({ fields }) => fields)).toEqual([
    { order: 'browse', why: 'queue "q" from 0', by: 'ann', outcome: 'done' },
    { order: 'browse', why: 'queue "q", the payload of 0', by: 'ann', outcome: 'done' },
  ]);
  for (const name of ['POST /browse', 'POST /payload', 'POST /declared-queues'] as const)
    expect(endpoints[name].role).toBe('decide');
});
