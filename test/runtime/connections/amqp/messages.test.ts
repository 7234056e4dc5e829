/** What messages, duplicate IDs and a subscription's selector keep when another server takes over, and when both start again. */
import { expect, test } from 'vitest';
import { decoded, encoded, FULL } from '../../../core/translation/samples.ts';
import { AmqpPair, selectorFilter, textMessage } from '../../../support/memory/amqp-pair.ts';
import { LONG_MS } from '../../../support/memory/test-pair.ts';

test('every header and property survives a failover and a restart', async () => {
  const pair = await AmqpPair.start();
  const sent = { ...FULL, ttl: 3_600_000 };
  await pair.fill('q', sent);
  // The message of an anonymous sender has no user.
  const { delivery_annotations: _, ttl: _ttl, user_id: _user, ...kept } = decoded(encoded(sent));
  const check = async (): Promise<void> => {
    const client = await pair.connect();
    await client.consume('q');
    const changed = { first_acquirer: false, delivery_count: expect.any(Number), ttl: expect.any(Number) };
    expect(client.received.map(({ message }) => message)).toEqual([{ ...kept, ...changed }]);
    expect(client.received[0]?.message['ttl']).toBeLessThan(sent.ttl);
  };
  await pair.takeOver('crash');
  await check();
  pair.secondary.crash();
  for (const machine of [pair.primary, pair.secondary]) machine.start();
  expect(await pair.until(() => pair.serving.port.isOpen, LONG_MS)).toBe(true);
  await check();
});

test('the standby selects the same messages of both protocols for a durable subscription', async () => {
  const pair = await AmqpPair.start();
  const filters = selectorFilter("colour LIKE 'r_d' OR JMSMessageID LIKE 'ID:lockstep:%'");
  const subscribe = async () => {
    const client = await pair.connect({ containerId: 'app' });
    await client.consume('topic://t', { durable: 2, expiryPolicy: 'never', filters }, { name: 's' });
    return client;
  };
  (await subscribe()).close();
  const coloured = (colour: string) => textMessage(colour, { application_properties: { colour } });
  await pair.fill('topic://t', coloured('blue'), coloured('red'), 'no colour');
  const sensor = await pair.client().connect();
  expect(await sensor.hasAck(sensor.publish('21.5', 't'), LONG_MS)).toBe(true);
  await pair.takeOver('crash');
  expect((await subscribe()).bodies).toMatchObject(['red', { content: Buffer.from('21.5') }]);
});

test('after a failover, the IDs of Qpid JMS are known for the credit of all its producers, and those of other clients are not', async () => {
  const pair = await AmqpPair.start({ amqp: { credit: 2 } });
  const sendAll = async (): Promise<unknown> => {
    const client = await pair.connect({ containerId: 'app' });
    const links = [await client.sender('jms'), await client.sender('jms'), await client.sender('other')];
    for (const [n, link] of links.entries()) {
      const fields = (id: number) => ({
        message_id: `ID:${n}-${id}`,
        ...(n === 2 ? { message_annotations: {} } : {}),
      });
      await client.sendAll(
        link,
        [1, 2].map((id) => textMessage('x', fields(id))),
      );
    }
    return [pair.lengthOf('jms'), pair.lengthOf('other')];
  };
  expect(await sendAll()).toEqual([4, 2]);
  await pair.takeOver('crash');
  expect(await sendAll()).toEqual([4, 4]);
});
