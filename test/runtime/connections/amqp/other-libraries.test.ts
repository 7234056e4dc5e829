/** What go-amqp and AMQP.Net Lite do differently from Qpid JMS. */
import { expect, test } from 'vitest';
import { amqp, amqpError, amqpSource, type AmqpValue } from '../../../../src/core/amqp/index.ts';
import { AmqpPair, NOT_JMS, textMessage, type FrameClient } from '../../../support/memory/amqp-pair.ts';

const NO_OUTCOMES = { source: amqpSource() };
const SELECTOR = 'apache.org:selector-filter:string';

/** As go-amqp does if it can't decode a message. */
const failLink = (client: FrameClient, handle: number): void =>
  client.write({
    type: 'detach',
    handle,
    isClosed: true,
    error: amqpError('amqp:internal-error', 'unreadable'),
  });

test.each([
  ['its group-id is too long', textMessage('bad', { group_id: 'g'.repeat(300) }), 2],
  ['it is above amqp.messageSizeMax', textMessage('x'.repeat(9_000)), 2],
  ['it is too large for its queue', textMessage('x'.repeat(5_000)), 2],
  ['its queue has no space for it, which only the commit shows', textMessage('x'.repeat(3_920)), 4],
])('if a message ends its link because %s, exactly the accepted ones are stored', async (_, bad, stored) => {
  const pair = await AmqpPair.start({ amqp: { messageSizeMax: 8_000 } });
  const bounds = { messages: 100, bytes: 4_000, whenFull: 'refuse' } as const;
  const settings = { readers: 'clients', filters: [], qos: 1, bounds, failuresMax: 20 } as const;
  await pair.commit({ type: 'defineQueue', name: 'q', origin: 'operator', isAdopting: false, settings });
  const client = await pair.connect(NOT_JMS);
  const link = await client.sender('q', NO_OUTCOMES);
  for (const message of ['1', '2', bad, '3', '4']) client.send(link, message);
  const answers = await client.answers();
  expect(answers.slice(0, -1)).toEqual(
    [0, 1, 3, 4].slice(0, stored).map((id) => `disposition #${id} accepted`),
  );
  expect([answers.at(-1), pair.lengthOf('q')]).toEqual([
    expect.stringMatching(/^detach h0 closed amqp:/),
    stored,
  ]);
});

test('a client that detaches right after a refused message is told of it', async () => {
  const client = await (await AmqpPair.start()).connect(NOT_JMS);
  const link = await client.sender('q', NO_OUTCOMES);
  for (const message of ['1', textMessage('bad', { group_id: 'g'.repeat(300) })])
    client.send(link, message, { isSettled: true });
  client.detach(link);
  expect(await client.answers()).toEqual([expect.stringMatching(/^detach h0 closed amqp:/)]);
});

test('a transaction fails if a link that is about to end discards one of its messages', async () => {
  const pair = await AmqpPair.start();
  const client = await pair.connect(NOT_JMS);
  const [transactionId, link] = [await client.declare(), await client.sender('q', NO_OUTCOMES)];
  client.send(link, '1');
  client.send(link, textMessage('bad', { group_id: 'g'.repeat(300) }));
  client.send(link, '2', { transactionId });
  const commit = client.discharge(transactionId, 'commit');
  expect(await client.answers()).toContain(`disposition #${commit} rejected amqp:transaction:rollback`);
  expect(pair.lengthOf('q')).toBe(1);
});

test('a message that a library can not read becomes a dead letter, so that the next ones arrive', async () => {
  const pair = await AmqpPair.startWithoutBackoff();
  await pair.fill('q', 'unreadable', 'next');
  const client = await pair.connect(NOT_JMS);
  client.onMessage = ({ handle, message }) =>
    void (message['body'] === 'unreadable' && failLink(client, handle));
  for (let attempt = 0; attempt <= 20; attempt += 1) await client.consume('q');
  expect([pair.lengthOf('DLQ.q'), pair.lengthOf('q')]).toEqual([1, 1]);
});

test('a link that is closed with an error keeps its durable subscription', async () => {
  const pair = await AmqpPair.start();
  const client = await pair.connect(NOT_JMS);
  const subscribe = (): Promise<string[]> =>
    client.consume('topic://t', { expiryPolicy: 'never' }, { name: 's' });
  await subscribe();
  await pair.fill('topic://t', 'm');
  await client.answers();
  failLink(client, 0);
  expect(await client.answers()).toEqual(['detach h0 closed']);
  expect(await subscribe()).toEqual(['transfer h1 #1 "m" delivery-count=1']);
});

test.each<[string, AmqpValue]>([
  [SELECTOR, 'n = 2'],
  ['selector', 'n = 2'],
  ['jms-selector', amqp.described('jms-selector', 'n = 2')],
  ['mine', { type: 'described', descriptor: amqp.long(0x468c_0000_0004), value: 'n = 2' }],
])('a selector in a wrong form is not ignored: %s', async (key, filter) => {
  const pair = await AmqpPair.start();
  await pair.fill('q', ...[1, 2].map((n) => textMessage(String(n), { application_properties: { n } })));
  const client = await pair.connect(NOT_JMS);
  await client.consume('q', { filters: new Map([[key, filter]]) });
  expect(client.bodies).toEqual(['2']);
});

test('the log names a link that is too small for a message', async () => {
  const pair = await AmqpPair.start();
  await pair.fill('q', 'x'.repeat(5_000), 'small');
  const client = await pair.connect(NOT_JMS);
  await client.consume('q', {}, { messageSizeMax: 1_000 });
  expect([client.bodies, pair.said('the max-message-size of its link is 1000')]).toEqual([['small'], true]);
});
