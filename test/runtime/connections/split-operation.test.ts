/**
 * A request with thousands of subscriptions, in the journal and as its client sees it. Source:
 * src/runtime/connections/split-operation.ts.
 */
import { expect, test } from 'vitest';
import { ConnectionHarness } from '../../support/memory/connection-harness.ts';

const FILTERS = Array.from({ length: 1_200 }, (_, n) =>
  Buffer.from([0, 4, ...Buffer.from(String(1_000 + n))]),
);

function packet(first: number, packetId: number, parts: readonly Buffer[]): Buffer {
  const body = Buffer.concat([Buffer.from([0, packetId]), ...parts]);
  return Buffer.concat([Buffer.from([first, (body.length & 0x7f) | 0x80, body.length >> 7]), body]);
}

test('many subscriptions come and go with several operations, and one answer for all of them', async () => {
  const server = new ConnectionHarness();
  await server.connections.open();
  server.proposals.commit();
  const client = server.connected('c', { isDurable: true });
  client.send(
    packet(
      0x82,
      1,
      FILTERS.map((filter) => Buffer.concat([filter, Buffer.from([1])])),
    ),
  );
  expect(server.proposals.ops).toEqual(Array(5).fill('subscribe'));
  server.proposals.commitOnce(2);
  expect(client.received()).toBe('');
  server.proposals.commit();
  expect(client.received()).toBe(`90b2090001${'01'.repeat(1_200)}`);
  client.send(packet(0xa2, 2, FILTERS.slice(0, 600)));
  expect(server.proposals.ops).toEqual(Array(3).fill('unsubscribe'));
  server.proposals.commit();
  expect(client.received()).toBe('b0020002');
  expect(server.broker.sessionOf('c')?.subscriptions.size).toBe(600);
});

test('a clean start that ends a session with many subscriptions ends them piece by piece before it', async () => {
  const server = new ConnectionHarness();
  await server.connections.open();
  server.proposals.commit();
  const first = server.connected('c', { isDurable: true });
  first.send(
    packet(
      0x82,
      1,
      FILTERS.map((filter) => Buffer.concat([filter, Buffer.from([1])])),
    ),
  );
  server.proposals.commit();
  const second = server.client();
  second.send(Buffer.from('100d00044d515454040200000001' + '63', 'hex'));
  expect(server.proposals.ops.filter((type) => type === 'unsubscribe')).toHaveLength(5);
  server.proposals.commit();
  expect(second.received()).toBe('20020000');
  expect(server.broker.sessionOf('c')).toBeNull();
});
