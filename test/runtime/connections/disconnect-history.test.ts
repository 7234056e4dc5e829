/** The server remembers why clients left. */
import { expect, test } from 'vitest';
import { DisconnectHistory } from '../../../src/runtime/connections/disconnect-history.ts';
import {
  connectPacket,
  disconnectPacket,
  ConnectionHarness,
} from '../../support/memory/connection-harness.ts';

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

test('each way to leave has its reason, until the server is no longer active', async () => {
  const server = new ConnectionHarness();
  const { connections } = server;
  await connections.open();
  const why = (clientId: string): string | undefined => connections.lastDisconnectOf(clientId)?.why;
  server.connected('gone').send(disconnectPacket());
  server.connected('lost').dropConnection();
  server.connected('odd').send('f000');
  server.connected('twice');
  server.client().send(connectPacket('twice'));
  server.connected('silent', { keepAlive: 10 });
  await server.clock.run(20_000);
  await turn();
  expect(['gone', 'lost', 'odd', 'twice', 'silent', 'other'].map(why)).toEqual([
    'the client disconnected',
    expect.stringMatching(/^the network failed/),
    expect.stringMatching(/^the client .*MQTT 3.1.1/),
    expect.stringMatching(/^another client/),
    expect.stringMatching(/^the client .*15000 ms/),
    undefined,
  ]);
  expect(connections.lastDisconnectOf('silent')?.at).toBe(connections.now() - 5_000);
  await connections.close('a test');
  expect(why('gone')).toBe(undefined);
});

test('the last 10,000 are remembered, and none with a very long ID', () => {
  const endings = new DisconnectHistory();
  for (let n = 0; n <= 10_000; n += 1) {
    endings.add(`c${n}`, { at: n, why: '' });
    endings.add('c1', { at: n, why: '' });
  }
  endings.add('x'.repeat(65_535), { at: 0, why: '' });
  const known = ['c0', 'c1', 'c2', 'c3', 'c10000', 'x'.repeat(65_535)].map((id) => endings.of(id) !== null);
  expect(known).toEqual([false, true, true, true, true, false]);
});
