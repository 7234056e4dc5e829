/** Behaviour that all commands have in common. */
import { expect, test } from 'vitest';
import { EndpointHarness } from './endpoint-harness.ts';

const emptyBroker = { sessionOf: () => null, queues: { all: () => [] } };
const profile = { triggers: { night: {} }, mqtt: { packetSizeMax: 1_000 }, amqp: { messageSizeMax: 1_000 } };
const mute = { type: 'mute', name: 'night', forMs: 60_000, why: 'a test' } as const;

test('a standby refuses what only the active server does, and tells nothing of it', async () => {
  const standby = new EndpointHarness({ profile }, 'PASSIVE');
  const orders = [
    standby.request('POST /triggers', mute),
    standby.request('POST /access', { type: 'removeUser', name: 'ann' }),
    standby.request('POST /clients', { type: 'end', clientId: 'c' }),
    standby.request('POST /services', { type: 'stop', name: 'scan', why: '' }),
    standby.request('POST /operators', { type: 'remove', name: 'ann' }),
    standby.request('POST /salvage', { claimId: 'c', messages: [], endedBy: null }),
  ];
  for (const order of orders)
    expect(await order).toMatchObject({ kind: 'refused', code: 'LS_ACCESS_ELSEWHERE' });
  expect(standby.events).toEqual([]);
});

test('a server that is about to open its ports does what it is asked once they are open', async () => {
  const pair = { state: 'STANDALONE', takesClients: false };
  const waitUntil = async (isSo: () => boolean): Promise<boolean> => {
    pair.takesClients = true;
    return isSo();
  };
  const broker = emptyBroker;
  const server = new EndpointHarness({ pair, status: { waitUntil }, broker });
  expect(await server.request('POST /clients', { type: 'end', clientId: 'c' })).toMatchObject({
    code: 'LS_CLIENT_UNKNOWN',
  });
});

test('an order is told with the name of who gave it, its reason and what came of it', async () => {
  const server = new EndpointHarness({
    profile,
    triggers: { sendTest: async () => null },
    broker: emptyBroker,
  });
  await server.request('POST /clients', { type: 'end', clientId: 'x'.repeat(1_000) });
  expect(server.events).toMatchObject([
    {
      type: 'order',
      fields: { order: 'clients', by: 'ann', outcome: expect.stringMatching(/^refused: /) as string },
    },
  ]);
  expect(JSON.stringify(server.events).length).toBeLessThan(700);
  // A command that changes nothing is not recorded as an event.
  await server.request('POST /trigger-test', { name: 'night' });
  expect(server.events).toHaveLength(1);
});
