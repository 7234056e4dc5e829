/** How operators see the queues that clients share, return dead letters, and remove queues that no profile names. */
import { expect, test } from 'vitest';
import { queueAddress, Broker, NO_PROPERTIES, type Op } from '../../../src/core/broker/index.ts';
import { queuesFrom, type QueueOptions } from '../../../src/runtime/queues/index.ts';
import { dropped } from '../../support/samples/forward-status.ts';
import { ConnectionHarness, subscribePacket } from '../../support/memory/connection-harness.ts';
import { EndpointHarness } from './endpoint-harness.ts';

const TERMS = { from: [], messagesMax: 3, sizeMax: 1e6, whenFull: 'refuse', failuresMax: 3 } as const;

class Operator {
  readonly server = new ConnectionHarness({}, new Broker());
  readonly ordered: EndpointHarness;
  readonly declarations: { whyNot: string | null } = { whyNot: null };
  readonly forgotten: string[] = [];

  /** `former`: declared, but no longer in the profile. */
  constructor(queues: QueueOptions, former: QueueOptions = {}) {
    const { broker, clock, proposals } = this.server;
    proposals.isImmediate = true;
    this.ordered = new EndpointHarness({
      ...{ broker, clock, profile: { queues, forwards: {} } },
      replication: { pipeline: proposals },
      declarations: this.declarations,
      drops: {
        of: (name: string) => dropped({ full: name.length }, 1),
        forget: (name: string) => this.forgotten.push(name),
      },
    });
    for (const queue of queuesFrom({ ...queues, ...former })) this.commit({ type: 'declareQueue', ...queue });
  }

  commit(op: Op): void {
    this.server.proposals.propose(op, null);
    this.server.proposals.commitOnce();
  }

  publish(name: string, ...texts: readonly string[]): void {
    for (const text of texts)
      this.commit({
        type: 'publish',
        from: null,
        address: queueAddress(name),
        payload: Buffer.from(text),
        qos: 1,
        isRetained: false,
        properties: NO_PROPERTIES,
        expiresAt: null,
        arrivedAt: 77,
      });
  }

  fail(name: string, ...numbers: readonly number[]): void {
    this.commit({ type: 'fail', name, numbers, why: 'it makes no sense', isFinal: true, at: 5 });
  }

  waitingIn(name: string): string[] {
    return [...(this.server.broker.queues.get(name)?.queue.since(0) ?? [])].map(({ message }) =>
      Buffer.from(message.payload).toString(),
    );
  }
}

test('the list has each queue with its messages, readers and dead letters, and details tell why', async () => {
  const operator = new Operator({ q: TERMS }, { old: TERMS });
  const { server, ordered } = operator;
  operator.publish('q', 'bad', 'good', 'fine');
  operator.fail('q', 0);
  await server.connections.open();
  server.connected('reader').send(subscribePacket(1, '$queue/q'));
  await new Promise((resolve) => setImmediate(resolve));
  const page = await ordered.request('GET /declared-queues', { name: 'q' });
  expect(page.queues.map(({ fill }) => fill > 0)).toEqual([false, true]);
  expect(page.queues).toMatchObject([
    { name: 'old', state: 'leftOver', messages: 0, bytes: 0, oldestAt: null, readers: 0, deadLetters: 0 },
    { name: 'q', state: 'ready', messages: 2, bytes: 8, oldestAt: 77, readers: 1, deadLetters: 1 },
  ]);
  expect(page.details).toMatchObject({
    whenFull: 'refuse',
    readers: [{ clientId: 'reader', isConnected: true }],
    deadLetters: [{ at: 5, topic: '$queue/q', why: 'it makes no sense', payload: 'bad', bytes: 3 }],
  });
});

test('each queue has its drops, and the reason if it is not declared as in the profile', async () => {
  const operator = new Operator({ a: TERMS, b: TERMS, c: TERMS }, { b: { ...TERMS, messagesMax: 9 } });
  operator.commit({ type: 'endQueue', name: 'c' });
  operator.declarations.whyNot = 'alone';
  const { queues } = await operator.ordered.request('GET /declared-queues', {});
  expect(queues.map(({ whyNot }) => whyNot)).toEqual([undefined, 'alone', 'alone']);
  expect(queues[0]).toMatchObject({ drops: { full: 'a'.length }, deadLetterDrops: { full: 'DLQ.a'.length } });
});

test('dead letters return to their queue as far as it has room, and the others stay', async () => {
  const operator = new Operator({ q: TERMS });
  operator.publish('q', '1', '2', '3');
  operator.fail('q', 0, 1, 2);
  operator.publish('q', '4');
  const asked = { type: 'return', name: 'q' } as const;
  expect(await operator.ordered.request('POST /declared-queues', asked)).toEqual({
    kind: 'done',
    messages: 2,
    isFull: true,
  });
  expect([operator.waitingIn('q'), operator.waitingIn('DLQ.q')]).toEqual([['4', '1', '2'], ['3']]);
  operator.fail('q', 3);
  expect(await operator.ordered.request('POST /declared-queues', asked)).toMatchObject({ messages: 1 });
  expect([operator.waitingIn('q'), operator.waitingIn('DLQ.q')]).toEqual([['1', '2', '3'], ['4']]);
});

test('only a queue that no profile names is removed, with its dead letters', async () => {
  const operator = new Operator({ q: TERMS }, { old: TERMS });
  const forward = { ...queuesFrom({ 'forward/f': TERMS })[0]?.settings, readers: 'server' } as const;
  operator.commit({ type: 'declareQueue', name: 'forward/f', settings: forward } as Op);
  operator.publish('old', 'bad', 'good');
  operator.fail('old', 0);
  const ends = async (name: string) =>
    operator.ordered.request('POST /declared-queues', { type: 'end', name });
  expect(await ends('q')).toMatchObject({ kind: 'refused', code: 'LS_QUEUE_IN_PROFILE' });
  for (const name of ['none', 'forward/f', 'DLQ.old'])
    expect(await ends(name)).toMatchObject({ kind: 'refused', code: 'LS_QUEUE_UNKNOWN' });
  expect(await ends('old')).toEqual({ kind: 'done', messages: 2, isFull: false });
  expect(operator.server.broker.queues.all().map(({ name }) => name)).toEqual(['forward/f', 'q']);
  expect(operator.forgotten).toEqual(['old', 'DLQ.old']);
});
