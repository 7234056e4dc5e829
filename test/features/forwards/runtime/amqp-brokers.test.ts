/**
 * AMQP forwards between a simulated pair and brokers that are made with rhea.
 *
 * @module-tag slow
 */
import type { AmqpError, EventContext, Message, Sender } from 'rhea';
import { expect, test, vi } from 'vitest';
import { textMessage } from '../../../support/memory/amqp-pair.ts';
import { accessTo } from '../../../support/memory/connection-harness.ts';
import {
  adminOf,
  bodiesIn,
  fetchesFrom,
  messagesIn,
  nothing,
  orders,
  reasonsIn,
  sendsTo,
  Sites,
  statusOf,
  type ForwardFields,
} from './amqp-sites.ts';

type Answer = (context: EventContext) => void;

const RABBITMQ = { properties: { product: 'RabbitMQ', version: '4.2.0' } };
const reject =
  (error?: AmqpError): Answer =>
  ({ delivery }) =>
    delivery?.reject(error);
const release: Answer = ({ delivery }) => delivery?.release();
const undeliverable: Answer = ({ delivery }) => delivery?.modified({ undeliverable_here: true });
const detach =
  (condition: string): Answer =>
  ({ receiver }) =>
    receiver?.close({ condition });

/** As RabbitMQ does. */
const thenDetach =
  (answer: Answer): Answer =>
  (context) => {
    answer(context);
    // Otherwise rhea sends the detach first.
    void Promise.resolve().then(() => process.nextTick(() => detach('amqp:invalid-field')(context)));
  };

/** `refusal`: returns null to accept. */
async function sendingTo(
  refusal: (body: unknown) => Answer | null,
  open: object = {},
  more: ForwardFields = {},
) {
  const sites = new Sites();
  const taken: Message[] = [];
  const broker = sites.rhea('far', open).on('message', (context: EventContext) => {
    const answer = refusal(context.message?.body);
    if (answer !== null) return answer(context);
    if (context.message) taken.push(context.message);
    context.delivery?.accept();
  });
  const forward = { ...sendsTo('far'), ackTimeout: 3_000, ...more };
  const pair = await sites.pair('here', {
    forward,
    access: (one) => accessTo(one, { jmsxUserId: 'sender' }),
  });
  const bodies = (): unknown[] => taken.map(({ body }): unknown => body);
  return { sites, pair, broker, taken, bodies };
}

test('each connection of a sender has its own container ID, so an old pair drops no message as a repeat', async () => {
  const containers: unknown[] = [];
  const { sites, pair } = await sendingTo(() => ({ connection, delivery }) => {
    containers.push(connection.container_id);
    delivery?.accept();
  });
  await pair.fill('Q', 'one');
  await sites.until(() => containers.length === 1);
  for (const stream of sites.streams) stream.end();
  await pair.fill('Q', 'two');
  await sites.until(() => containers.length > 1);
  expect(new Set(containers).size).toBe(2);
});

test('messages wait in order while the broker does not take them, and the status says why', async () => {
  let answer: Answer | null = nothing;
  const { sites, pair, bodies } = await sendingTo(() => answer, RABBITMQ);
  await pair.fill('Q', ...orders(5));
  const answers: Record<string, Answer> = {
    'has not confirmed a message': nothing,
    released: release,
    modified: ({ delivery }) => delivery?.modified({ delivery_failed: true }),
    'has rejected the message': reject(),
    'limit-exceeded': reject({ condition: 'amqp:resource-limit-exceeded' }),
    'queue-full': reject({ condition: 'shop:queue-full' }),
    unauthorized: reject({ condition: 'amqp:unauthorized-access' }),
    'not-found': detach('amqp:not-found'),
  };
  for (const [text, next] of Object.entries(answers)) {
    answer = next;
    await sites.until(() => statusOf(pair).includes(text));
  }
  answer = null;
  await sites.until(() => pair.lengthOf('Q') === 0);
  expect([bodies(), reasonsIn(pair)]).toEqual([orders(5), '']);
});

test.each([
  ['rejected as invalid', reject({ condition: 'amqp:invalid-field' })],
  ['returned as undeliverable', undeliverable],
  ['too large for the link', detach('amqp:link:message-size-exceeded')],
  ['the cause of an internal error', detach('amqp:internal-error')],
])('a message that is %s becomes a dead letter, and the others arrive', async (_, answer) => {
  const { sites, pair, bodies } = await sendingTo((body) => (body === 'bad' ? answer : null));
  await pair.fill('Q', 'bad', ...orders(5));
  await sites.until(() => pair.lengthOf('Q') === 0);
  expect([bodies(), bodiesIn(pair, 'DLQ.Q')]).toEqual([orders(5), ['bad']]);
});

test.each([
  ['released', 1, release],
  ['rejected', 1, reject({ condition: 'amqp:invalid-field' })],
  ['released', 100, release],
])(
  'if the link ends after a message was %s, %i of them hold up the others for less than a minute',
  async (_, count, answer) => {
    const { sites, pair, bodies } = await sendingTo(
      (body) => (body === 'bad' ? thenDetach(answer) : null),
      RABBITMQ,
    );
    await pair.fill('Q', 'first', ...orders(count).fill('bad'), ...orders(10));
    await pair.run(60_000);
    expect(new Set(bodies())).toEqual(new Set(['first', ...orders(10)]));
    await sites.until(() => pair.lengthOf('Q') === 0);
    expect(bodiesIn(pair, 'DLQ.Q')).toEqual(orders(count).fill('bad'));
  },
);

test.each([undefined, 'com.microsoft:operation-cancelled', 'amqp:decode-error'])(
  'if every message is rejected with %s, that is an outage',
  async (condition) => {
    let answer: Answer | null = reject(condition === undefined ? undefined : { condition });
    let count = 0;
    const { sites, pair, bodies } = await sendingTo(() => ((count += 1) > 10 ? answer : null));
    await pair.fill('Q', ...orders(30));
    await sites.until(() => statusOf(pair).includes('messages in a row'));
    answer = null;
    await sites.until(() => pair.lengthOf('Q') === 0);
    expect([bodies(), reasonsIn(pair)]).toEqual([orders(30), '']);
  },
);

test('one rejection makes no dead letter, even if a later message is accepted first', async () => {
  let held: EventContext | undefined;
  const { sites, pair, bodies } = await sendingTo((body) =>
    body === 'order 8' && !held ? (context) => void (held = context) : null,
  );
  await pair.fill('Q', ...orders(12));
  await sites.until(() => pair.lengthOf('Q') === 1);
  held?.delivery?.reject();
  await sites.until(() => pair.lengthOf('Q') === 0);
  expect([bodies().length, reasonsIn(pair)]).toEqual([12, '']);
});

test.each([
  ['unroutable at RabbitMQ', release, RABBITMQ],
  ['unroutable elsewhere', release, {}],
  ['unknown', reject({ condition: 'amqp:not-found' }), {}],
  ['forbidden', detach('amqp:unauthorized-access'), RABBITMQ],
])(
  '100 messages to a topic that is %s hold up the others for less than a minute',
  { tags: 'slow' },
  async (_, answer, open) => {
    const { sites, pair, bodies } = await sendingTo((body) => (body === 'bad' ? answer : null), open, {
      from: ['plant/#'],
    });
    await pair.fill('topic://plant/valve', ...orders(100).fill('bad'));
    await pair.fill('topic://plant/pump', ...orders(5));
    await sites.until(() => adminOf(pair).list()[0]?.waiting === 0);
    expect([bodies(), pair.lengthOf('DLQ.forward/far')]).toEqual([orders(5), 100]);
  },
);

test('repeats to a full queue back off', async () => {
  const refusal = vi.fn(() => reject());
  const { pair } = await sendingTo(refusal, RABBITMQ);
  await pair.fill('Q', 'one');
  await pair.run(25_000);
  expect(refusal).toHaveBeenCalledTimes(6);
});

test('a delay that is over is not passed on', async () => {
  const { sites, pair, taken } = await sendingTo(() => null);
  await pair.fill('Q', { body: 'late', message_annotations: { 'x-opt-delivery-delay': 2_000, 'x-own': 1 } });
  await sites.until(() => taken.length === 1);
  expect(Object.keys(taken[0]?.message_annotations ?? {})).toEqual(['x-own', 'x-opt-lockstep-hops']);
});

test.each([
  ['like the others', [900, 900, 900, 900], 0],
  ['larger than the others', [10, 10, 900, 2_500], 1],
])(
  'a message that is %s and does not fit is not fetched again after cuts and a takeover',
  async (_, sizes, returns) => {
    const sites = new Sites();
    let [sent, accepted] = [0, 0];
    let current: { sender: Sender | undefined; next: number } = { sender: undefined, next: 0 };
    const send = (): void => {
      if (current.next > accepted || accepted === sizes.length || !current.sender?.sendable()) return;
      current.sender.send({ body: 'x'.repeat(sizes[current.next++] ?? 0) });
      sent += 1;
    };
    sites
      .rhea('far')
      .on('sender_open', ({ sender }: EventContext) => (current = { sender, next: accepted }))
      .on('sendable', send)
      .on('accepted', () => {
        accepted += 1;
        send();
      });
    const pair = await sites.pair('here', { forward: fetchesFrom('far'), limits: { sizeMax: 3_300 } });
    await sites.until(() => statusOf(pair).includes('is full'));
    for (const cut of [async () => sites.streams.at(-1)?.destroy(), () => pair.takeOver('switchover')]) {
      const { sender } = current;
      await cut();
      await sites.until(() => current.sender !== sender && statusOf(pair).includes('is full'));
    }
    expect([accepted, sent]).toEqual([3, 3 + returns]);
    await sites.finish(pair.server.queueMessages.change({ type: 'delete' }, { queue: 'Q' }).step());
    await sites.until(() => accepted === 4);
  },
);

test('fetching warns of RabbitMQ 3, and says since when its queue is full', async () => {
  const sites = new Sites();
  sites.rhea('far', { properties: { product: 'RabbitMQ', version: '3.10.8' } });
  const pair = await sites.pair('here', { forward: fetchesFrom('far'), limits: { messagesMax: 1 } });
  await sites.until(() => statusOf(pair).includes('"runs"'));
  const result = await sites.finish(adminOf(pair).testConnection('far'));
  expect(result).toMatchObject({ warnings: [expect.stringContaining('without their headers')] });
  const filledAt = pair.server.connections.now();
  await pair.fill('Q', 'one');
  await sites.until(() => statusOf(pair).includes('is full'));
  expect(adminOf(pair).list()[0]?.since).toBeGreaterThan(filledAt);
});

test("RabbitMQ gets its virtual host, and no other user's user-id", async () => {
  const { sites, pair, broker, taken } = await sendingTo(() => null, RABBITMQ, {
    user: 'ann',
    amqp: { virtualHost: 'shop' },
  });
  await sites.until(() => statusOf(pair).includes('offers no login'));
  let [isKnown, host] = [false, ''];
  const mechanisms = broker.sasl_server_mechanisms as {
    enable_plain(check: (user: string, password: string) => boolean): void;
  };
  mechanisms.enable_plain((user, password) => isKnown && user === 'ann' && password === 'a secret password');
  broker
    .on('error', nothing)
    .on('connection_open', ({ connection }: EventContext) => (host = String(connection.hostname)));
  await sites.until(() => statusOf(pair).includes('refuses the user or password'));
  isKnown = true;
  await pair.fill('Q', ...['ann', 'bob'].map((user) => textMessage('x', { user_id: user, subject: 's' })));
  await sites.until(() => taken.length === 2);
  expect([host, ...taken.map((one) => `${one.user_id ?? ''}/${one.subject}`)]).toEqual([
    'vhost:shop',
    'ann/s',
    '/s',
  ]);
});

test('RabbitMQ 3 gets no messages for a queue that was deleted, because it would drop them', async () => {
  const { sites, pair, broker, bodies } = await sendingTo(() => null, {
    properties: { product: 'RabbitMQ', version: '3.10.8' },
  });
  await pair.fill('Q', 'first');
  broker
    .removeAllListeners('sender_open')
    .on('sender_open', ({ sender }: EventContext) => sender?.close({ condition: 'amqp:not-found' }));
  await pair.fill('Q', 'second');
  await sites.until(() => statusOf(pair).includes('not-found'));
  expect([bodies(), bodiesIn(pair)]).toEqual([['first'], ['second']]);
});

test('a loop through another broker ends, unless a program there has given the message a new ID', async () => {
  const { sites, pair, taken } = await sendingTo(() => null);
  await pair.fill('Q', textMessage('round', { message_id: 'ID:1' }));
  await pair.fill('Q', { ...taken[0] }, { ...taken[0], message_id: 'ID:2' });
  await sites.until(() => pair.lengthOf('Q') === 0);
  expect(taken.map((one) => one.message_id)).toEqual(['ID:1', 'ID:2']);
  expect(reasonsIn(pair)).toContain('loop');
});

test('fetching goes on while sending is refused, and keeps even a malformed message', async () => {
  const sites = new Sites();
  const storedAtOutcome: number[] = [];
  const broker = sites.rhea('far').removeAllListeners('receiver_open');
  broker.on('receiver_open', detach('amqp:unauthorized-access'));
  broker.on('accepted', () =>
    storedAtOutcome.push(messagesIn(pair).length + messagesIn(pair, 'DLQ.Q').length),
  );
  const opened = new Promise<Sender | undefined>((resolve) =>
    broker.once('sendable', ({ sender }: EventContext) => resolve(sender)),
  );
  const pair = await sites.pair('here', { forward: { ...fetchesFrom('far'), from: ['plant/#'] } });
  const sender = await sites.finish(opened);
  sender?.send(Buffer.from('no sections'), 'tag', 0);
  await sites.until(() => storedAtOutcome.length === 1);
  sender?.send({ body: 'old', ttl: 60_000, absolute_expiry_time: new Date(sites.clock.wall() + 10_000) });
  await sites.until(() => storedAtOutcome.length === 2);
  expect([storedAtOutcome, bodiesIn(pair, 'DLQ.Q')]).toEqual([[1, 2], ['no sections']]);
  expect(messagesIn(pair)[0]?.expiresAt).toBeLessThan(pair.server.connections.now() + 11_000);
  await pair.fill('topic://plant/1', 'waits');
  await sites.until(() => statusOf(pair).includes('unauthorized'));
});

test('a test names a broker that is frozen or has another protocol', async () => {
  const sites = new Sites();
  const pair = await sites.pair('here', { forward: { ...sendsTo('far'), ackTimeout: 2_000 } });
  for (const [answer, why] of [
    ['', 'far has not responded for 2 s'],
    ['AMQP\0\0\x09\x01', 'far does not answer in AMQP 1.0'],
  ] as const) {
    sites.brokers.set('far', (stream) => ({
      data: () => stream.write(Buffer.from(answer)),
      closed: nothing,
    }));
    expect(await sites.finish(adminOf(pair).testConnection('far'))).toMatchObject({ why });
  }
});
