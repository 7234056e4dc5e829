/** Clients of a listener with a prefix: they use `lamp`, and all others see `office/lamp`. */
import { expect, test } from 'vitest';
import { ConnectionHarness, type MemoryClient } from '../../support/memory/connection-harness.ts';
import * as v5 from '../v5.ts';
import { receivedBy } from '../v5.ts';

async function serving(): Promise<ConnectionHarness> {
  const server = new ConnectionHarness({ sysInterval: 1_000 });
  await server.connections.open();
  server.proposals.commit();
  return server;
}

/** In the office, and subscribed. */
function inOffice(
  server: ConnectionHarness,
  clientId: string,
  filters: readonly string[] = [],
  more: v5.ConnectMore = {},
): MemoryClient {
  const client = server.officeClient();
  client.send(v5.connect(clientId, more));
  server.proposals.commit();
  filters.forEach((filter, n) => client.send(v5.subscribe(n + 1, filter)));
  server.proposals.commit();
  client.received();
  return client;
}

/** Returns what each client gets of this message, without packet identifiers. */
function told(
  server: ConnectionHarness,
  from: MemoryClient,
  topic: string,
  ...clients: MemoryClient[]
): string[] {
  from.send(v5.publish(topic, 'm', { messageId: 9 }));
  server.proposals.commit();
  return clients.map((client) =>
    receivedBy(client)
      .join()
      .replace(/ q1 #\d+/g, ''),
  );
}

test('clients below a prefix see one another without it, and everybody else sees them with it', async () => {
  const server = await serving();
  const plant = v5.subscribed(server, 'plant', '#');
  const [lamp, all] = [inOffice(server, 'lamp', ['lamp/+']), inOffice(server, 'all', ['#'])];
  const writer = inOffice(server, 'writer');
  expect(told(server, writer, 'lamp/1', plant, lamp, all)).toEqual([
    'office/lamp/1=m',
    'lamp/1=m',
    'lamp/1=m',
  ]);
  const outside = v5.connected(server, 'outside');
  expect(told(server, outside, 'lamp/1', plant, lamp, all)).toEqual(['lamp/1=m', '', '']);
  expect(told(server, outside, 'office/lamp/2', plant, lamp, all)).toEqual([
    'office/lamp/2=m',
    'lamp/2=m',
    'lamp/2=m',
  ]);
});

test('an alias stands for the same topic both ways', async () => {
  const server = await serving();
  const reader = inOffice(server, 'reader', ['#'], { properties: { topicAliasMaximum: 5 } });
  const writer = inOffice(server, 'writer');
  for (const topic of ['lamp', '', ''])
    writer.send(v5.publish(topic, 'm', { properties: { topicAlias: 1 } }));
  server.proposals.commit();
  expect(receivedBy(reader)).toEqual(['lamp=m', '=m', '=m']);
});

test('retained messages, wills and shared subscriptions are below it', async () => {
  const server = await serving();
  const will = { topic: 'state', payload: Buffer.from('gone'), qos: 1, retain: true } as const;
  const device = inOffice(server, 'device', [], { will });
  device.send(v5.publish('value', '7', { messageId: 1, retain: true }));
  server.proposals.commit();
  device.dropConnection();
  await new Promise((resolve) => setImmediate(resolve));
  server.proposals.commit();
  const outside = v5.connected(server, 'outside');
  outside.send(v5.subscribe(1, 'office/+'));
  const late = inOffice(server, 'late');
  late.send(v5.subscribe(1, '+'));
  server.proposals.commit();
  expect(receivedBy(outside).slice(1).sort()).toEqual([
    'office/state=gone q1 #2 r',
    'office/value=7 q1 #1 r',
  ]);
  expect(receivedBy(late).slice(1).sort()).toEqual(['state=gone q1 #2 r', 'value=7 q1 #1 r']);
  const members = [
    inOffice(server, 'a', ['$share/g/job']),
    v5.subscribed(server, 'b', '$share/g/office/job'),
  ];
  // This is one group, because the whole topic counts.
  expect(told(server, outside, 'office/job', ...members).filter((text) => text !== '')).toHaveLength(1);
});

test('a subscription ends as it was asked for', async () => {
  const server = await serving();
  const reader = inOffice(server, 'reader', ['lamp']);
  reader.send(v5.unsubscribe(2, 'lamp'));
  server.proposals.commit();
  expect(receivedBy(reader)).toEqual(['unsuback #2 0x00']);
  expect(told(server, inOffice(server, 'writer'), 'lamp', reader)).toEqual(['']);
});

test('what the server tells of itself is the same for all', async () => {
  const server = await serving();
  const reader = inOffice(server, 'reader');
  reader.send(v5.subscribe(1, '$SYS/broker/version'));
  server.proposals.commit();
  expect(receivedBy(reader).at(-1)).toMatch(/^\$SYS\/broker\/version=/);
});

test('a session is the client’s at every listener: nothing is lost, and what is not below the prefix has its whole name', async () => {
  const server = await serving();
  const plant = v5.subscribed(server, 'mobile', 'pump', v5.lasting(100));
  plant.dropConnection();
  await new Promise((resolve) => setImmediate(resolve));
  server.proposals.commit();
  told(server, v5.connected(server, 'writer'), 'pump');
  const client = server.officeClient();
  client.send(v5.connect('mobile', v5.lasting(100)));
  server.proposals.commit();
  expect(receivedBy(client)).toEqual(['connack 0x00 present', expect.stringMatching(/^pump=m q1/)]);
});
