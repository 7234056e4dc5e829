/**
 * A server with disabled features: what its clients are told, and what happens if they use a feature anyway.
 * Source: MQTT 5.0 §3.2.2.3.
 */
import { expect, test } from 'vitest';
import { expectDisconnect, expectRefusal, serve, v3, v5 } from '../harness/index.ts';

const will = (more: object) => ({ will: { topic: 'w', payload: 'gone', ...more } });

test('a server without the higher qualities of service says its highest, and takes nothing above it [MQTT5-3.2.2-9, MQTT5-3.2.2-11, MQTT5-3.2.2-12]', async () => {
  for (const qosMax of [0, 1]) {
    const server = await serve({ qosMax });
    const client = await server.connect(v5);
    expect(client.property('maximumQos')).toBe(qosMax);
    expect((await client.exchange(v5.publish({ qos: qosMax, id: 1 }))).at(-1) ?? '').not.toContain(
      'disconnect',
    );
    expectDisconnect(await client.exchange(v5.publish({ qos: qosMax + 1, id: 2 })), 0x9b);
    expectRefusal(await server.dial(v5).exchange(v5.connect(will({ qos: qosMax + 1 }))), 0x9b);
    const old = await server.connect(v3);
    expect(await old.exchange(v3.publish({ qos: qosMax + 1, id: 2 }))).toEqual(['closed']);
  }
});

test('such a server takes subscriptions with any quality of service [MQTT5-3.2.2-10]', async () => {
  const server = await serve({ qosMax: 0 });
  const client = await server.connect(v5);
  for (const qos of [0, 1, 2])
    expect(await client.exchange(v5.subscribe(1, [[`t${qos}`, qos]]))).toEqual([
      expect.stringMatching(/^suback #\d+ [012]$/),
    ]);
});

test('a server that retains nothing says so, and takes no message or will to retain [MQTT5-3.2.2-13, MQTT5-3.2.2-14]', async () => {
  const server = await serve({ retainAvailable: false });
  const client = await server.connect(v5);
  expect(client.property('retainAvailable')).toBe(0);
  expect(await client.exchange(v5.publish({ qos: 1, id: 1 }))).toEqual([expect.stringMatching(/^puback #1/)]);
  expectDisconnect(await client.exchange(v5.publish({ retain: true })), 0x9a);
  expectRefusal(await server.dial(v5).exchange(v5.connect(will({ retain: true }))), 0x9a);
  const old = await server.connect(v3);
  expect(await old.exchange(v3.publish({ retain: true }))).toEqual(['closed']);
});

test('where clients have to name themselves, one without an identifier is refused, of either version [MQTT5-3.1.3-8]', async () => {
  const server = await serve({ clientIdRequired: true });
  expectRefusal(await server.dial(v5).exchange(v5.connect({ clientId: '' })), 0x85);
  expect(await server.dial(v3).exchange(v3.connect({ clientId: '' }))).toEqual(['connack 2', 'closed']);
  await server.connect(v3, { clientId: 'named' });
});
