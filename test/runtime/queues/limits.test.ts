/**
 * The limits for selectors and annotations: the work of one turn and the memory are limited, and no answer is wrong.
 *
 * @module-tag slow
 */
import { expect, test } from 'vitest';
import { LIMITS } from '../../../src/base/index.ts';
import { SELECTOR_STEPS_MAX, type MessageContent, type Op } from '../../../src/core/broker/index.ts';
import type { QueueHandle } from '../../../src/runtime/connections/index.ts';
import { admissionFor } from '../../support/memory/connection-harness.ts';
import { DestinationServer, numbered, Receiver, SENDER, submission } from './destination-harness.ts';

const LONG = 'a'.repeat(60_000);

const subscribe = (server: DestinationServer, name: string, selector: string): QueueHandle =>
  server.handle((callbacks) =>
    server.destinations.subscriptions.open(
      {
        ...{ owner: { container: 'c', user: null }, name, isGlobal: false },
        ...{ filter: 't', selector, isNoLocal: false, isShared: false },
      },
      callbacks,
    ),
  );

const topicReceiver = (server: DestinationServer, selector: string): Receiver =>
  new Receiver(
    server,
    (options) =>
      server.destinations.subscriptions.consumeTopic(
        { filter: 't', selector, isNoLocal: false, container: 'c', sharedAs: null },
        options,
      ),
    {},
  );

/** Takes 60 steps for each character of `p`, and matches if that is a row of `a`. */
const COSTLY = `p NOT LIKE '%${'b'.repeat(1_900)}'`;

test('a transaction above the work of its selectors is refused before any is evaluated, and so is an MQTT message', async () => {
  const server = await DestinationServer.start();
  const { name } = subscribe(server, 's', COSTLY);
  const long = submission('t', 'long', { set: { p: LONG } });
  const commit = (count: number): string => {
    const transaction = server.destinations.beginTransaction();
    for (let n = 0; n < count; n += 1) transaction.send({ ...long });
    return server.commitTransaction(transaction);
  };
  expect([commit(9), server.broker.selectorSteps]).toEqual(['selectors', 0]);
  expect([commit(2), server.textsIn(name)]).toEqual(['accepted', ['long', 'long']]);
  // It gets an entry of its own.
  expect(server.broker.costOf({ type: 'submit', sender: SENDER, at: 0, ...long })).toBeGreaterThan(1_000);
  const refusal = (content: MessageContent) =>
    admissionFor(server.context).whyNot(content, '', true)?.reason ?? null;
  expect(refusal(long.content)).toBeNull();
  for (let n = 0; n < 8; n += 1) topicReceiver(server, COSTLY);
  expect(refusal(long.content)).toBe('selectors');
  expect(refusal(submission('t', 'short', { set: { p: 'a', other: LONG } }).content)).toBeNull();
});

test('past that check, both servers refuse or count a message alike, whatever consumers the active server has', async () => {
  const server = await DestinationServer.start();
  const { name } = subscribe(server, 'first', COSTLY);
  const receivers = Array.from({ length: 20 }, () => topicReceiver(server, COSTLY));
  const long = submission('t', 'long', { set: { p: LONG } });
  expect(server.submit([long])).toEqual(['accepted']);
  expect([server.textsIn(name), server.broker.droppedMessages]).toEqual([['long'], 0]);
  expect(server.drops.of('subscription#')).toMatchObject({ selectors: 20, full: 0 });
  for (const receiver of receivers) receiver.close();

  for (const other of numbered(19)) subscribe(server, other, COSTLY);
  expect(server.submit([long])).toEqual(['full']);
  const unanswered: Op = {
    type: 'submit',
    sender: SENDER,
    at: 0,
    ...long,
    content: { ...long.content, qos: 0 },
  };
  server.commit(unanswered);
  expect(server.drops.of(name)).toMatchObject({ selectors: 1, full: 0 });
  expect(server.broker.selectorSteps).toBeLessThan(SELECTOR_STEPS_MAX / 5);
  expect(server.submit([submission('t', 'short', { set: { p: 'a' } })])).toEqual(['accepted']);
  await server.run(200);
  await server.failOver();
  expect([server.textsIn(name), server.drops.of(name).selectors]).toEqual([['long', 'short'], 1]);
});

/** Dispatches like `DispatchTimer`. Returns the number of turns. */
function search({ context, broker, serving }: DestinationServer, until: () => boolean): number {
  let turns = 0;
  for (; !until() && broker.groupDispatch.wakeAt === 0; turns += 1) {
    broker.groupDispatch.wake(context.pairClock.now());
    serving.connections.deliverReady();
  }
  return turns;
}

test.each([
  ['a long property', 1, LONG],
  ['many messages', 200, 'a'],
])(
  '1,000 selectors on a queue search %s in many turns, and the last one finds its message',
  async (_, count, p) => {
    const server = await DestinationServer.start();
    for (const n of numbered(999)) server.receiver('q', { selector: `p LIKE '%b${n}'` });
    const last = server.receiver('q', { selector: "p LIKE '%a'" });
    server.send('q', numbered(count), { set: { p } });
    expect(last.received).toEqual([]);
    expect(search(server, () => false)).toBeGreaterThan(45);
    expect(last.texts()).toEqual(numbered(count));
  },
);

test('a long search delays neither another selector, another queue nor a drain, and requeued messages are found', async () => {
  const server = await DestinationServer.start();
  const idle = numbered(20).map((n) => server.receiver('q', { selector: `p = 'idle ${n}'` }));
  const [same, other] = ['q', 'other'].map((name) => server.receiver(name, { selector: "p = 'b'" }));
  const plain = server.receiver('plain');
  server.send('q', numbered(100), { set: { p: LONG } });
  search(server, () => false);
  server.receiver('q', { selector: COSTLY.replace('NOT ', '') });
  for (const name of ['q', 'other', 'plain']) server.send(name, ['b1', 'b2'], { set: { p: 'b' } });
  expect(plain.texts()).toEqual(['b1', 'b2']);
  idle[0]?.flow(1, true);
  const isServed = (): boolean =>
    same?.received.length === 2 && other?.received.length === 2 && idle[0]?.isDraining === false;
  expect(search(server, isServed)).toBeLessThan(5);
  for (const { unacked } of same?.take() ?? []) same?.consumer.release(unacked);
  server.commit();
  expect(search(server, isServed)).toBeLessThan(5);
  expect([same?.texts(), server.broker.groupDispatch.wakeAt]).toEqual([['b1', 'b2'], 0]);
});

test('the selectors of all consumers and subscriptions have a total size, even after a failover', async () => {
  const server = await DestinationServer.start();
  const selector = `p = '${'a'.repeat(3_974)}'`;
  const admitted = (): number => {
    let count = 0;
    for (; count < 2_000 && server.destinations.quotas.admitSelector(selector) === null; count += 1)
      if (count % 2 === 0) server.receiver('q', { selector });
      else topicReceiver(server, selector);
    return count;
  };
  for (const name of numbered(10)) subscribe(server, name, selector);
  expect(admitted()).toBe(1_240);
  expect(() => subscribe(server, 'new', selector)).toThrow('limit');
  server.receivers[0]?.close();
  await server.run(100);
  expect(admitted()).toBe(1);
  await server.failOver();
  expect(admitted()).toBe(1_240);
});

test(
  'annotations have a total size, even after a failover, and it is freed with their messages',
  { tags: ['long'] },
  async () => {
    const server = await DestinationServer.start();
    const annotations = Buffer.alloc(LIMITS.annotationsBytes);
    const isAdmitted = (): boolean =>
      server.destinations.quotas.admitAnnotations(annotations.length) === null;
    server.send('q', numbered(8_200));
    const first = server.receiver('q', { credit: 8_200 });
    await server.run(0);
    const admitted = first.take().filter(isAdmitted);
    expect(admitted).toHaveLength(Math.floor(2 ** 25 / (LIMITS.annotationsBytes + 256)));
    for (const { unacked } of admitted) first.consumer.fail(unacked, null, annotations);
    server.commit();
    await server.run(100);
    expect(isAdmitted()).toBe(false);
    await server.failOver();
    expect(isAdmitted()).toBe(false);
    const second = server.receiver('q', { credit: 1 });
    second.consumer.acknowledge(second.next().unacked);
    server.commit();
    await server.run(100);
    expect([isAdmitted(), isAdmitted()]).toEqual([true, false]);
  },
);
