/** The options of `mqtt` change while clients are connected. Source: docs/reference/limits.md. */
import { expect, test } from 'vitest';
import type { MqttOptions } from '../../../src/runtime/connections/index.ts';
import {
  ConnectionHarness,
  publishPacket,
  subscribePacket,
} from '../../support/memory/connection-harness.ts';
import * as v5 from '../v5.ts';
import { receivedBy } from '../v5.ts';

async function serving(options: Partial<MqttOptions> = {}): Promise<ConnectionHarness> {
  const server = new ConnectionHarness(options);
  await server.connections.open();
  server.proposals.commit();
  return server;
}

const settled = async (server: ConnectionHarness): Promise<void> => {
  server.proposals.commit();
  await new Promise((resolve) => setImmediate(resolve));
};

test('a connected client keeps the limits that it was told, and the next connection gets the new ones', async () => {
  const server = await serving();
  const old = v5.connected(server, 'old');
  server.change({ packetSizeMax: 100, qosMax: 1, retainAvailable: false });
  const packets = [
    v5.publish('a', 'x'.repeat(200), { messageId: 1 }),
    v5.publish('a', 'm', { messageId: 2, qos: 2 }),
    v5.publish('a', 'm', { messageId: 3, retain: true }),
  ];
  old.send(...packets);
  await settled(server);
  expect(receivedBy(old)).toEqual(['puback #1 0x10', 'pubrec #2 0x10', 'puback #3 0x10']);
  const answers = packets.map((packet) => {
    const young = v5.connected(server, 'young');
    young.send(packet);
    return receivedBy(young);
  });
  expect(answers).toEqual([['disconnect 0x95'], ['disconnect 0x9b'], ['disconnect 0x9a']]);
});

test('new limits apply to all sessions at once, and a shorter expiry to those of absent clients', async () => {
  const server = await serving();
  const stored = (clientId: string): unknown => {
    const session = server.broker.sessionOf(clientId);
    return [session?.bounds.messages, session?.expirySeconds];
  };
  server.connected('here', { isDurable: true });
  server.connected('away', { isDurable: true }).dropConnection();
  await settled(server);
  await settled(server);
  server.change({ queueMessagesMax: 2, sessionExpiryMax: 60 });
  await settled(server);
  expect([stored('here'), stored('away')]).toEqual([
    [2, 0xffff_ffff],
    [2, 60],
  ]);
});

test('limits that no client is told apply to connections from before any number of changes', async () => {
  const server = await serving();
  const client = v5.connected(server, 'c');
  server.change({ topicLevelsMax: 2 });
  server.change({ subscriptionsMax: 1, retainedMessagesMax: 0 });
  client.send(v5.subscribe(1, 'x'));
  await settled(server);
  client.send(v5.subscribe(2, 'y'));
  client.send(
    v5.publish('a/b/c', 'm', { messageId: 3 }),
    v5.publish('a', 'm', { messageId: 4, retain: true }),
  );
  await settled(server);
  expect(receivedBy(client)).toEqual([
    'suback #1 0x01',
    'suback #2 0x97',
    'puback #3 0x90',
    'puback #4 0x97',
  ]);
});

test('a higher limit ends the wait of subscribers and publishers at once', async () => {
  const server = await serving({ inFlightMax: 1 });
  const [reader, writer] = [server.connected('r'), server.connected('w')];
  reader.send(subscribePacket(1, 'a'));
  await settled(server);
  reader.received();
  writer.send(...[1, 2, 3].map((n) => publishPacket('a', `${n}`, n)));
  await settled(server);
  expect(reader.packets()).toEqual(['a=1 q1 #1']);
  server.change({ inFlightMax: 2, pendingSizeMax: 1 });
  await settled(server);
  expect(reader.packets()).toEqual(['a=2 q1 #2']);
  writer.send(publishPacket('b', 'x', 4), publishPacket('b', 'x', 5));
  expect(server.proposals.ops).toEqual(['publish']);
  server.change({ pendingSizeMax: 1_000 });
  await server.clock.run(1);
  expect(server.proposals.ops).toEqual(['publish', 'publish']);
});

test('the topics below $SYS/ start and stop with their interval', async () => {
  const server = await serving({ sysInterval: 0 });
  const reader = server.connected('r');
  reader.send(subscribePacket(1, '$SYS/broker/uptime', 0));
  await settled(server);
  reader.received();
  server.change({ sysInterval: 1_000 });
  await server.clock.run(3_500);
  expect(reader.packets()).toHaveLength(3);
  server.change({ sysInterval: 0 });
  await server.clock.run(3_500);
  expect(reader.packets()).toEqual([]);
});
