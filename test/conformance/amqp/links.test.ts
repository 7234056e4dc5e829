/** Links, credit, transfers and dispositions, against the engine. Source: AMQP 1.0 §2.6, §2.7.2 to §2.7.7. */
import { expect, test } from 'vitest';
import { ACCEPTED, amqp, amqpError, amqpSource, CONDITION, RELEASED } from '../../../src/core/amqp/index.ts';
import type { ServerFrame } from '../../core/amqp/frame-checker.ts';
import { failed, only } from '../../core/amqp/raw-client.ts';
import { begun, connect, type Connected, type TestEngineOptions } from '../../core/amqp/test-engine.ts';

const texts = (frames: readonly ServerFrame[]): string[] =>
  only('transfer', frames).map(({ payload }) => String(payload));
const sending = (options?: TestEngineOptions): Connected =>
  begun(({ client }) => client.sender(0, 'q'), options);
/** The client has received these messages. */
const received = (...messages: string[]): Connected =>
  begun(({ server, client }) => {
    server.fill('q', ...messages);
    client.receiver(0, 'q').flow({ handle: 0, credit: messages.length });
  });

test('a refused link gets an attach without a terminus, and then a detach with the error [AMQP-2.6.3-1]', () => {
  expect(begun().client.sender(0, 'refused').receiver(1, 'refused').take()).toMatchObject([
    { type: 'attach', name: 'sender-0', isReceiver: true, target: null },
    { isClosed: true, ...failed('detach', CONDITION.notFound) },
    { type: 'attach', name: 'receiver-1', isReceiver: false, source: null },
    { isClosed: true, ...failed('detach', CONDITION.notFound) },
  ]);
});

test('the server has no unsettled deliveries for a link that is attached again, and sends them as new ones [AMQP-2.6.3-2, AMQP-2.6.13-2, AMQP-2.7.3-3, AMQP-2.7.5-7]', () => {
  const { client } = received('a');
  client.detach(0, false).receiver(0, 'q', { hasUnsettled: true }).flow({ handle: 0, credit: 1 });
  expect(client.take()).toMatchObject([
    { type: 'detach', isClosed: false },
    { type: 'attach', hasUnsettled: false },
    { type: 'transfer', deliveryId: 1, isResumed: false, payload: Buffer.from('a') },
  ]);
});

test('a receiver with an incomplete unsettled map gets no messages [AMQP-2.7.3-4]', () => {
  const { server, client } = begun();
  server.fill('q', 'a');
  client.receiver(0, 'q', { hasUnsettled: true, isUnsettledIncomplete: true }).flow({ handle: 0, credit: 1 });
  expect(client.take()).toMatchObject([
    { type: 'attach', source: null },
    failed('detach', CONDITION.notImplemented),
  ]);
});

test("a detach is answered in kind, and frees the link's handles [AMQP-2.6.4-1]", () => {
  const { server, client } = begun(({ client }) => client.receiver(5, 'q').receiver(6, 'q'));
  expect(client.detach(5, false).detach(6).receiver(6, 'q').take()).toMatchObject([
    { type: 'detach', handle: 0, isClosed: false },
    { type: 'detach', handle: 1, isClosed: true },
    { type: 'attach', handle: 0 },
  ]);
  expect(server.events).toEqual(['detached detach', 'detached close']);
});

test('an error ends only its link, and frames that were on their way are discarded [AMQP-2.6.5-1, AMQP-2.6.5-2]', () => {
  const { server, client } = begun(({ client }) => client.sender(0, 'q').sender(1, 'q'));
  client.transfer(0, 'a', { tag: Buffer.alloc(33) });
  expect(client.take()).toMatchObject([{ isClosed: true, ...failed('detach', CONDITION.invalidField) }]);
  expect(client.transfer(0, 'b').flow({ handle: 0, echo: true }).detach(0).take()).toEqual([]);
  client.transfer(1, 'c', { tag: Buffer.alloc(32) });
  expect(server.texts('q')).toEqual(['c']);
});

test("an attach in place of the answer to the server's detach ends the session [AMQP-2.6.5-4]", () => {
  const { client } = begun(({ client }) => client.sender(0, 'refused'));
  expect(client.sender(0, 'q').take()).toMatchObject([failed('end', CONDITION.errantLink)]);
});

test("the server keeps to the client's handle-max [AMQP-2.7.2-1]", () => {
  const { client } = connect();
  client.open().begin({ handleMax: 0 }).take();
  expect(client.receiver(7, 'q').receiver(6, 'q').take()).toMatchObject([
    { type: 'attach', handle: 0 },
    failed('end', CONDITION.resourceLimitExceeded),
  ]);
});

test('a handle above the handle-max, or one in use, closes the connection [AMQP-2.7.2-2, AMQP-2.7.3-1]', () => {
  expect(begun().client.sender(8, 'q').take()).toMatchObject([failed('close', CONDITION.framingError)]);
  expect(begun().client.detach(8).take()).toMatchObject([failed('close', CONDITION.framingError)]);
  expect(sending().client.receiver(0, 'q').take()).toMatchObject([failed('close', CONDITION.handleInUse)]);
});

test.each([0, 2 ** 32 - 2])(
  "from delivery-count %d, credit is the receiver's count plus its credit, minus what was sent [AMQP-2.6.7-1, AMQP-2.6.7-2, AMQP-2.6.7-3, AMQP-2.7.3-5, AMQP-2.7.4-3]",
  (firstSerial) => {
    const { server, client } = begun(undefined, { firstSerial });
    const count = (sent: number): number => (firstSerial + sent) >>> 0;
    server.fill('q', 'a', 'b', 'c', 'd', 'e');
    expect(client.receiver(0, 'q').take()).toMatchObject([{ initialDeliveryCount: firstSerial }]);
    expect(texts(client.flow({ handle: 0, credit: 2 }).flow({ handle: 0, credit: 3 }).take())).toEqual([
      'a',
      'b',
      'c',
    ]);
    expect(client.flow({ handle: 0, deliveryCount: count(1), credit: 1, echo: true }).take()).toMatchObject([
      { type: 'flow', deliveryCount: count(3), credit: 0 },
    ]);
    expect(texts(client.flow({ handle: 0, deliveryCount: count(2), credit: 2 }).take())).toEqual(['d']);
  },
);

test('a drain gets what is there, and then a flow that uses up the credit [AMQP-2.6.7-5]', () => {
  const { server, client } = begun(({ client }) => client.receiver(0, 'q'));
  server.fill('q', 'a', 'b');
  expect(client.flow({ handle: 0, credit: 1, drain: true }).take()).toMatchObject([
    { type: 'transfer' },
    { type: 'flow', deliveryCount: 1, credit: 0, drain: true },
  ]);
  expect(client.flow({ handle: 0, deliveryCount: 1, credit: 1000, drain: true }).take()).toMatchObject([
    { type: 'transfer' },
    { type: 'flow', deliveryCount: 1001, credit: 0, drain: true },
  ]);
  server.fill('q', 'c');
  expect(client.flow({ handle: 0, deliveryCount: 2, credit: 999 }).take()).toEqual([]);
});

test("the server's flows as a receiver have the sender's last delivery-count [AMQP-2.7.4-4]", () => {
  const { client } = begun();
  const first = 2 ** 32 - 3;
  expect(client.sender(0, 'q', { initialDeliveryCount: first }).take()[1]).toMatchObject({
    deliveryCount: first,
    credit: 10,
  });
  for (const text of 'abcde') client.transfer(0, text, { isSettled: true });
  expect(client.take()).toMatchObject([{ type: 'flow', deliveryCount: 2, credit: 10 }]);
  expect(client.flow({ handle: 0, deliveryCount: 12, credit: 0 }).take()).toMatchObject([
    { deliveryCount: 12, credit: 10 },
  ]);
});

test('a message without credit ends its link', () => {
  const { server, client } = sending();
  server.incoming[0]?.setCapacity(0);
  for (let n = 0; n < 11; n += 1) client.transfer(0, 'a', { isSettled: true });
  expect(client.take()).toMatchObject([failed('detach', CONDITION.transferLimitExceeded)]);
  expect(server.queue('q')).toHaveLength(10);
});

test('each message has an ID, a format and a tag of its own [AMQP-2.6.12-1, AMQP-2.6.12-2, AMQP-2.7.5-1]', () => {
  const { server, client } = begun(({ client }) => client.receiver(0, 'q'));
  server.fill('q', ...Array.from({ length: 300 }, () => 'same'));
  const transfers = only('transfer', client.flow({ handle: 0, credit: 300 }).take());
  expect(new Set(transfers.map(({ tag }) => tag?.toString('hex'))).size).toBe(300);
  for (const missing of [{ tag: null }, { deliveryId: null }])
    expect(sending().client.transfer(0, 'a', missing).take()).toMatchObject([
      failed('close', CONDITION.invalidField),
    ]);
});

test('a resumed delivery is ignored, even if only its first frame says so [AMQP-2.6.13-1, AMQP-2.7.5-8]', () => {
  const { server, client } = sending();
  client
    .transfer(0, 'a', { isResumed: true })
    .transfer(0, 'b', { isResumed: true, hasMore: true })
    .more(0, 'c');
  expect(client.transfer(0, 'd').take()).toMatchObject([{ type: 'disposition', first: 2 }]);
  expect(server.texts('q')).toEqual(['d']);
});

test('the frames of different links may be interleaved, but not those of one link [AMQP-2.6.14-1]', () => {
  const { server, client } = begun(({ client }) => client.sender(0, 'q').sender(1, 'q'));
  client
    .transfer(0, 'a', { hasMore: true })
    .transfer(1, 'x', { hasMore: true })
    .more(1, 'y')
    .more(0, 'b', { deliveryId: 0 });
  client.take();
  client.transfer(0, 'c', { hasMore: true }).transfer(0, 'd');
  expect(client.take()).toMatchObject([failed('detach', CONDITION.invalidField)]);
  expect([server.texts('q'), server.heldBytes]).toEqual([['xy', 'ab'], 0]);
});

test('an aborted message is discarded with all its payload, and gets no outcome [AMQP-2.6.14-2]', () => {
  const { server, client } = sending();
  client.transfer(0, 'a', { hasMore: true }).more(0, 'b', { isAborted: true, hasMore: true });
  client.transfer(0, 'c', { isAborted: true }).transfer(0, 'd');
  expect(client.take()).toMatchObject([{ type: 'disposition', first: 2, last: 2 }]);
  expect([server.texts('q'), server.heldBytes]).toEqual([['d'], 0]);
});

test('a message is settled if any of its frames says so, and gets an outcome otherwise [AMQP-2.7.5-2]', () => {
  const { server, client } = sending();
  client.transfer(0, 'a', { hasMore: true, isSettled: true }).more(0, 'b');
  client.transfer(0, 'c', { hasMore: true }).more(0, 'd', { isSettled: true });
  client.transfer(0, 'e', { hasMore: true }).more(0, 'f');
  expect(client.take()).toMatchObject([{ type: 'disposition', first: 2, isSettled: true, state: ACCEPTED }]);
  expect(server.texts('q')).toEqual(['ab', 'cd', 'ef']);
});

test('in mode second the server leaves the settlement to the sender, unless a transfer asks for first [AMQP-2.7.5-5, AMQP-2.7.5-6]', () => {
  const { client } = begun(({ client }) => client.sender(0, 'q', { receiverSettleMode: 'second' }));
  expect(client.transfer(0, 'a').transfer(0, 'b', { receiverSettleMode: 'first' }).take()).toMatchObject([
    { first: 0, isReceiver: true, isSettled: false, state: ACCEPTED },
    { first: 1, isReceiver: true, isSettled: true, state: ACCEPTED },
  ]);
  expect(client.settle(0, ACCEPTED, { isReceiver: false }).take()).toEqual([]);
});

test('a disposition applies only to the deliveries of its role, across links and gaps [AMQP-2.7.6-1]', () => {
  const { server, client } = received('a', 'b', 'c');
  server.fill('q', 'd');
  client.receiver(1, 'q').flow({ handle: 1, credit: 1 }).take();
  client
    .settle(0, RELEASED, { isReceiver: false, last: 3 })
    .settle(1, RELEASED)
    .settle(1, ACCEPTED)
    .settle(99, ACCEPTED);
  client.settle(2 ** 32 - 5, ACCEPTED, { last: 2 ** 30 });
  expect(server.events).toEqual(['released b', 'accepted a', 'accepted c', 'accepted d']);
  expect(client.take()).toEqual([]);
});

test("a receiver's unsettled outcome counts once, and the server settles it", () => {
  const { server, client } = received('a', 'b');
  client.settle(0, { type: 'received', section: 0, offset: 0 }, { isSettled: false });
  client.settle(0, ACCEPTED, { isSettled: false }).settle(0, RELEASED).settle(1, null);
  expect(client.take()).toMatchObject([
    { type: 'disposition', isReceiver: false, first: 0, isSettled: true },
  ]);
  expect(server.events).toEqual(['accepted a', 'settled b']);
});

test('a detach returns the unsettled messages, and later dispositions for them are ignored [AMQP-2.7.6-2]', () => {
  const { server, client } = received('a', 'b', 'c');
  expect(client.settle(1, ACCEPTED).detach(0, false).settle(0, ACCEPTED).take()).toMatchObject([
    { type: 'detach' },
  ]);
  expect(server.texts('q')).toEqual(['a', 'c']);
});

test.each([
  ['that the source does not list', {}, { source: amqpSource() }],
  ['of a settled message', { isSettled: true }, {}],
])('a rejection %s becomes a detach with the tag', (_, transfer, attach) => {
  const { client } = begun(({ client }) => client.sender(0, 'q', attach));
  const info = new Map([['delivery-tag', amqp.binary(Buffer.from('0'))]]);
  expect(client.transfer(0, 'bad', transfer).take()).toMatchObject([
    { type: 'detach', error: amqpError(CONDITION.notAllowed, 'bad', info) },
  ]);
});

test('a message in another format is rejected, and one that is too long ends its link at that frame', () => {
  const { server, client } = sending({ limits: { messageSizeMax: 4 } });
  expect(client.transfer(0, 'a', { format: 0x8001_3700 }).take()).toMatchObject([
    { state: { type: 'rejected', error: { condition: CONDITION.notImplemented } } },
  ]);
  client.transfer(0, '1234').take();
  client.transfer(0, '123', { hasMore: true }).more(0, '45', { hasMore: true });
  expect(client.take()).toMatchObject([failed('detach', CONDITION.messageSizeExceeded)]);
  expect([server.texts('q'), server.heldBytes]).toEqual([['1234'], 0]);
});

test('the frames of a message must name one transaction [AMQP-4.4.1-1]', () => {
  const { server, client } = sending();
  const within = (id: string) =>
    ({ type: 'transactionalState', transactionId: Buffer.from(id), outcome: null }) as const;
  client.transfer(0, 'a', { hasMore: true, state: within('t1') }).more(0, 'b', { state: within('t2') });
  expect(client.take()).toMatchObject([failed('detach', CONDITION.invalidField)]);
  expect(server.events).toEqual(['broken t1', 'detached server', 'broken t2']);
});

test('a flow with a txn-id ends its link [AMQP-4.4.3-1]', () => {
  const { server, client } = begun(({ client }) => client.receiver(0, 'q'));
  server.fill('q', 'a');
  client.flow({ handle: 0, credit: 1, properties: new Map([['txn-id', amqp.binary(Buffer.from('t'))]]) });
  expect(client.take()).toMatchObject([failed('detach', CONDITION.notImplemented)]);
});
