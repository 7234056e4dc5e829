/** Clients that share a name, and sessions that are older than their limit. */
import { expect, test } from 'vitest';
import { Broker } from '../../../src/core/broker/index.ts';
import { disconnectPacket, ConnectionHarness } from '../../support/memory/connection-harness.ts';

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

const said = (server: ConnectionHarness): string[] => server.lines.map(({ text }) => text);

test('two clients that disconnect each other over one identifier are named, once a minute', async () => {
  const server = new ConnectionHarness();
  await server.connections.open();
  for (let times = 0; times < 10; times += 1) server.connected('DVES_SAME');
  const lines = said(server);
  expect(lines.length).toBe(1);
  expect(lines[0]).toMatch(/^Two clients use the same client ID and.*"DVES_SAME"/);
});

test('one that comes back before its former connection is found dead is not, nor is one that reconnects', async () => {
  const server = new ConnectionHarness();
  await server.connections.open();
  for (let times = 0; times < 10; times += 1) {
    server.connected('flaky');
    await server.clock.run(40_000);
    server.connected('steady').send(disconnectPacket());
    await turn();
    server.proposals.commit();
  }
  expect(said(server)).toEqual([]);
});

test('TLS that comes to a port without it is named as that', async () => {
  const server = new ConnectionHarness();
  await server.connections.open();
  const client = server.client();
  client.send('1603 0102 0001 0001 fc03 03');
  expect([client.isOpen, client.received()]).toEqual([false, '']);
  expect(said(server)).toEqual([expect.stringMatching(/uses TLS, but this port does not/)]);
});

test('a shorter mqtt.sessionExpiryMax holds for sessions that are there; who comes back in time keeps its own', async () => {
  const broker = new Broker();
  const former = new ConnectionHarness({}, broker);
  await former.connections.open();
  for (let n = 0; n < 1_200; n += 1)
    former.connected(`random-${n}`, { isDurable: true }).send(disconnectPacket());
  await turn();
  former.proposals.commit();
  await former.connections.close('stopped');

  const server = new ConnectionHarness({ sessionExpiryMax: 60 }, broker);
  await server.connections.open();
  const goOn = async (ms: number): Promise<number> => {
    await turn();
    server.proposals.commit();
    await server.clock.run(ms);
    server.proposals.commit();
    return broker.stats().durableSessions;
  };
  server.proposals.commit();
  expect(await goOn(59_000)).toBe(1_200);
  expect(said(server)).toEqual([
    expect.stringMatching(/^1200 sessions .* expire by .* mqtt\.sessionExpiryMax is 60 s/),
  ]);
  server.connected('random-7', { isDurable: true });
  expect(await goOn(2_000)).toBe(1);
});

test('a shorter mqtt.sessionExpiryMax keeps the time at which a client left, and no takeover extends it', async () => {
  const broker = new Broker();
  const former = new ConnectionHarness({}, broker);
  await former.connections.open();
  former.connected('scanner', { isDurable: true }).send(disconnectPacket());
  await turn();
  former.proposals.commit();
  await former.connections.close('stopped');
  const left = broker.sessionOf('scanner')?.detachedAt ?? NaN;

  const server = new ConnectionHarness({ sessionExpiryMax: 60 }, broker);
  for (const ms of [120_000, 30_000]) {
    await server.clock.run(ms);
    await server.connections.open();
    for (let step = 0; step < 2; step += 1) {
      await turn();
      server.proposals.commit();
    }
    expect(broker.sessionOf('scanner')).toMatchObject({ detachedAt: left, expiresAt: left + 180_000 });
    await server.connections.close('stopped');
  }
});
