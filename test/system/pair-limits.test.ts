/**
 * A limit of the whole pair is a problem when it is nearly reached, and when it refuses somebody.
 * Source: docs/reference/limits.md.
 *
 * @module-tag integration
 */
import { once } from 'node:events';
import mqtt from 'mqtt';
import rhea from 'rhea';
import { expect, onTestFinished, test } from 'vitest';
import { SERVERS } from '../../src/base/index.ts';
import { freePorts } from '../support/free-ports.ts';
import { freshPair } from '../support/processes/traffic.ts';

test('it names who holds most, and ends when space is free', async () => {
  const pair = await freshPair([
    ...['mqtt.connectionsMax=5', 'mqtt.retainedMessagesMax=5', 'mqtt.retainedSizeMax=1000'],
    ...['autoQueues.countMax=5', 'autoQueues.subscriptionsMax=1', 'autoQueues.temporaryMax=1'],
    'listeners.amqp.enabled=true',
  ]);
  const first = await freePorts(2);
  for (const [n, name] of SERVERS.entries())
    pair.serverSettings[name].push(`listeners.amqp.port=${first + n}`);
  const { active } = await pair.startBoth();
  const problems = () =>
    expect.poll(async () => {
      const list = await pair.client(active).get('/problems');
      return list.problems.map(({ subject, severity, text }) => `${subject}, ${severity}: ${text}`).sort();
    });
  const connect = async (clientId: string) => {
    const options = { port: pair.ports[active].mqtt, protocolVersion: 5, reconnectPeriod: 0 } as const;
    const client = await mqtt.connectAsync({ host: '127.0.0.1', clientId, ...options });
    onTestFinished(() => client.endAsync(true));
    return client;
  };
  const [meter, lamp] = [await connect('meter'), await connect('lamp'), await connect('idle')];
  const retained = { qos: 1, retain: true } as const;
  for (const topic of ['m/1', 'm/2', 'm/3']) await meter.publishAsync(topic, 'x', retained);
  await lamp.publishAsync('l/1', 'x'.repeat(97), retained);
  await expect(lamp.publishAsync('l/2', 'x'.repeat(1000), retained)).rejects.toMatchObject({ code: 0x97 });

  const shop = rhea
    .create_container({ id: 'shop' })
    .connect({ host: '127.0.0.1', port: first + SERVERS.indexOf(active), reconnect: false });
  shop.on('disconnected', () => undefined);
  const receive = async (options: object) => {
    const receiver = shop.open_receiver(options).on('receiver_error', () => undefined);
    await once(receiver, 'receiver_open');
  };
  for (const n of [1, 2, 3, 4]) await receive({ source: `orders.${n}` });
  await receive({ name: 'news', source: { address: 'topic://news', durable: 2, expiry_policy: 'never' } });
  for (const _ of [1, 2]) await receive({ source: { dynamic: true } });

  const near = 'At the limit, further ones are refused.';
  const refused = 'Clients have just been refused.';
  await problems().toEqual([
    `Limit on connections, warning: The pair has 4 of 5 (mqtt.connectionsMax), among them 4 from "127.0.0.1". ${near}`,
    `Limit on durable subscriptions, warning: The pair has 1 of 1 (autoQueues.subscriptionsMax), among them 1 of the client "shop". ${near}`,
    `Limit on queues that clients create, warning: The pair has 4 of 5 (autoQueues.countMax), among them 4 named "orders.*". ${near}`,
    `Limit on retained messages, warning: The pair has 4 of 5 (mqtt.retainedMessagesMax), among them 3 of the client "meter", 1 of the client "lamp". ${near}`,
    expect.stringMatching(
      /^Limit on size of retained messages, critical: .*100 B of the client "lamp", 12 B of the client "meter"/,
    ),
    `Limit on temporary queues and topics, critical: The pair has 1 of 1 (autoQueues.temporaryMax), among them 1 of the client "shop". ${refused}`,
  ]);

  await connect('fifth');
  await expect(connect('sixth')).rejects.toThrow();
  await problems().toContainEqual(
    expect.stringMatching(/^Limit on connections, critical: The pair has 5 of 5/),
  );

  // Empty queues without consumers make way for new ones.
  shop.close();
  await lamp.publishAsync('l/1', '', retained);
  await lamp.endAsync();
  await problems().toEqual([expect.stringMatching(/^Limit on durable subscriptions/)]);
});
