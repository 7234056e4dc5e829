/** Messages reach the consumers of both protocols, forwards and operators, also after a failover or a restart. */
import { expect, test } from 'vitest';
import {
  Broker,
  encodeMessageProperties,
  fromDeadLetter,
  Message,
  type MessageContent,
  type Op,
} from '../../../src/core/broker/index.ts';
import { connectPacket, PublishCache, ServerDecoder, subscribePacket } from '../../../src/core/mqtt/index.ts';
import { toMqtt } from '../../../src/core/translation/index.ts';
import { forwardHarness } from '../../features/forwards/runtime/forward-harness.ts';
import { queueOperator, TERMS } from '../../server/api/queue-operator.ts';
import {
  capacityFor,
  Committer,
  contentOf,
  pagedBroker,
  publish,
  TINY_PAGES,
} from '../../support/memory/broker-harness.ts';
import { ConnectionHarness } from '../../support/memory/connection-harness.ts';
import { messageFacts } from '../../../src/reports/index.ts';
import {
  amqpContent,
  data,
  decoded,
  delivered,
  encoded,
  FULL,
  hex,
  messageOf,
  mqttView,
  NOW,
  types,
} from './samples.ts';

const publishOf = (content: MessageContent): Op => publish(content.address, '', content);
const MALFORMED = hex('005377 c102 02ff');

/** Returns what an MQTT 5 subscriber gets, and the messages as the broker has stored them. */
async function throughBroker(contents: readonly MessageContent[], packetSizeMax = 1 << 20) {
  const server = new ConnectionHarness();
  await server.connections.open();
  const client = server.client();
  const login = {
    user: null,
    password: null,
    will: null,
    isClean: false,
    isBridge: false,
    keepAliveSeconds: 0,
  };
  client.send(connectPacket({ level: 5, clientId: 'c', packetSizeMax, receiveMax: 100, ...login }));
  server.proposals.commit();
  client.send(subscribePacket(5, 1, ['#'], 2, false));
  server.proposals.commit();
  client.received();
  for (const content of contents) server.proposals.propose(publishOf(content), null);
  server.proposals.commit();
  await new Promise((resolve) => setImmediate(resolve));
  const decoder = new ServerDecoder(1 << 20, 5);
  decoder.push(hex(client.received()));
  const packets = [];
  for (let packet = decoder.next(); packet?.type === 'publish'; packet = decoder.next()) packets.push(packet);
  const stored = Array.from(server.broker.sessionOf('c')?.queue.since(0) ?? [], ({ message }) => message);
  return { packets, stored, isOpen: client.isOpen };
}

const BINARY = Buffer.of(0, 255, 0, 10);
const JSON_TEXT = '{"a":1,"b":"é"}';

test.each([
  ['text', { body: '€ 5' }, Buffer.from('€ 5'), true, null],
  [
    'JSON',
    { body: data(Buffer.from(JSON_TEXT)), content_type: 'application/json' },
    Buffer.from(JSON_TEXT),
    false,
    'application/json',
  ],
  ['binary with NUL', { body: data(BINARY) }, BINARY, false, null],
  ['nothing', { body: data(Buffer.alloc(0)) }, Buffer.alloc(0), false, null],
  ['a map', { body: { a: 1, b: 'é' } }, Buffer.from(JSON_TEXT), true, 'application/json'],
])('a body of %s goes from each protocol to each protocol', async (_, sent, payload, isText, contentType) => {
  const properties = encodeMessageProperties({
    isText,
    contentType,
    responseTopic: null,
    correlationData: null,
    user: [],
  });
  const { packets, stored } = await throughBroker([
    amqpContent(sent, 't'),
    { ...contentOf('t', ''), payload, properties },
  ]);
  const inMqtt = { topic: 't', qos: 1, payload, ...{ isText, contentType } };
  expect(packets.map((packet) => ({ ...mqttView(packet), ...packet }))).toMatchObject([inMqtt, inMqtt]);
  const [fromAmqp, fromMqtt] = stored.map((message) => decoded(delivered(message)));
  expect(fromAmqp?.['body']).toEqual(sent.body);
  expect(fromMqtt?.['body']).toEqual(data(payload));
  expect(fromMqtt?.['content_type']).toBe(contentType ?? (isText ? 'text/plain;charset=utf-8' : undefined));
});

test('a subscriber gets past a malformed body, and past one that is too long only as JSON', async () => {
  const growing = amqpContent({ body: ['\u0001'.repeat(100)] }, 't');
  const contents = [amqpContent(MALFORMED, 't'), growing, amqpContent({ body: 'next' }, 't')];
  const { packets, isOpen } = await throughBroker(contents, 300);
  expect([isOpen, ...packets.map(({ payload }) => payload)]).toEqual([true, MALFORMED, Buffer.from('next')]);
});

test('a message that expires in the year 9999 reaches a subscriber with the longest expiry of MQTT', async () => {
  const sent = { body: 'late', absolute_expiry_time: new Date('9999-12-31') };
  const { packets } = await throughBroker([amqpContent(sent, 't')]);
  expect(packets).toMatchObject([{ payload: Buffer.from('late'), expirySeconds: 0xffff_ffff }]);
});

test('a message is translated once for all subscribers of a round', () => {
  const [cache, message] = [new PublishCache(), messageOf(amqpContent({ body: { a: 1 } }))];
  const first = cache.translate(message);
  expect(cache.translate(message)).toBe(first);
  cache.clear();
  expect(cache.translate(message)).not.toBe(first);
});

test('every header and property survives a failover, a restart and the dead-letter queue', () => {
  const annotations = {
    ...(FULL['message_annotations'] as object),
    'x-opt-delivery-delay': types.wrap_long(5),
  };
  const content = amqpContent(encoded({ ...FULL, message_annotations: annotations }));
  expect(content.header).toEqual({
    format: 'amqp',
    isDurable: true,
    priority: 7,
    deliverAt: NOW + 5,
    groupId: 'a',
  });
  const { broker, store } = pagedBroker();
  const standby = new Committer(broker);
  const settings = {
    readers: 'clients',
    filters: [],
    qos: 1,
    bounds: capacityFor(99),
    failuresMax: 1,
  } as const;
  standby.commit({ type: 'declareQueue', name: 'q', settings });
  standby.commit(...Array.from({ length: 9 }, () => publishOf(content)));
  standby.commit({ type: 'fail', name: 'q', numbers: [4], why: 'bad', isFinal: true, at: NOW });
  const check = (server: Broker): void => {
    const messagesIn = (name: string) =>
      Array.from(server.queues.get(name)?.queue.since(0) ?? [], ({ message }) => message);
    const returned = messagesIn('DLQ.q').map(
      (letter) =>
        new Message(letter.opId, { ...fromDeadLetter(letter.content).content, expiresAt: content.expiresAt }),
    );
    const all = [...messagesIn('q'), ...returned];
    expect(all).toHaveLength(9);
    for (const message of all) {
      expect(message.header).toEqual(content.header);
      expect(delivered(message)).toEqual(delivered(messageOf(content)));
      expect(mqttView(toMqtt(message))).toEqual(mqttView(toMqtt(content)));
    }
  };
  check(broker);
  store.checkpoint(broker);
  const restarted = new Broker(TINY_PAGES);
  restarted.load(store);
  check(restarted);
});

test('a forward sends the translation, and gets past a malformed body', async () => {
  const { clock, remote, pair } = await forwardHarness();
  for (const sent of [{ body: { a: 1 }, application_properties: { n: 2 } }, MALFORMED, { body: 'next' }])
    pair.publish('plant/a', '', amqpContent(sent, 'plant/a'));
  await clock.run(2_000);
  expect(remote.packets.map(mqttView)).toMatchObject([
    { payload: '{"a":1}', contentType: 'application/json', user: expect.arrayContaining(['n=2']) },
    { contentType: 'application/vnd.lockstep.amqp' },
    { payload: 'next' },
  ]);
  expect(pair.waiting()).toBe(0);
});

test('operators see the translation, the protocol and the delay', async () => {
  const { api, send } = await queueOperator({ queues: { q: TERMS } });
  send('q', [''], amqpContent({ body: { a: 1 }, message_annotations: { 'x-opt-delivery-delay': 5 } }));
  const where = { source: 'queue', name: 'q' } as const;
  const page = await api.request('POST /browse', where);
  const payload = btoa('{"a":1}');
  expect(page).toMatchObject({ messages: [{ payload, bytes: 7, format: 'amqp', deliverAt: NOW + 5 }] });
  expect(page.kind === 'done' && page.messages.flatMap(messageFacts)).toContainEqual(['protocol', 'AMQP']);
  expect(await api.request('POST /payload', { ...where, number: 0 })).toMatchObject({ payload });
});

test('a forward with MQTT 3.1.1 sends the translated payload', async () => {
  const { clock, remote, pair } = await forwardHarness({ mqtt: { version: '3.1.1' } });
  for (const body of [{ a: 1 }, 'text']) pair.publish('plant/a', '', amqpContent({ body }, 'plant/a'));
  await clock.run(2_000);
  expect(remote.packets.map(mqttView)).toMatchObject([
    { payload: '{"a":1}', user: [] },
    { payload: 'text', user: [] },
  ]);
});

test('operators see the translation of a dead letter, and it returns as it was sent', async () => {
  const { broker, send, fail, list, command } = await queueOperator({ queues: { q: TERMS } });
  const { payload, header } = amqpContent({ body: { a: 1 }, priority: 7 });
  send('q', [''], { payload, header });
  fail('q', 0);
  expect(await list('q')).toMatchObject({ details: { deadLetters: [{ payload: '{"a":1}', bytes: 7 }] } });
  await command({ type: 'return', name: 'q' });
  expect(broker.queues.get('q')?.queue.from(0)?.message.content).toMatchObject({ payload, header });
});
