/** What the active server finds out about the wait of its clients after a power cut, and how operators ask for it. */
import { expect, test } from 'vitest';
import { SHORT_TIMEOUTS } from '../../../src/core/pair/index.ts';
import type { RpcResult } from '../../../src/ports/index.ts';
import { ClientWaits, type ClientWaitsDeps } from '../../../src/server/clients/client-waits.ts';
import { disconnectPacket, ConnectionHarness } from '../../support/memory/connection-harness.ts';
import { EndpointHarness } from '../api/endpoint-harness.ts';

const profile = {
  ...{ server: 'primary', timing: SHORT_TIMEOUTS, lock: { kind: 'witness' }, peer: { host: '10.0.0.2' } },
  addresses: { site: { address: 'FD00:0::10/64' } },
};

/** An active server with `count` clients at its floating address. */
function active(count: number) {
  const connection = { info: { keepAliveSeconds: 60 }, route: { localAddress: 'fd00::10' } };
  const state = {
    ...{ now: 0, asked: 0, looked: 0, turns: [] as number[] },
    answer: { kind: 'answered', value: null } as RpcResult<unknown>,
    pair: { peerState: 'PASSIVE', peerHello: { incarnation: 'first' } },
  };
  const deps = {
    profile,
    pair: state.pair,
    connections: {
      stats: () => ({ clients: count }),
      // Never ends, as if clients kept reconnecting.
      *connected() {
        for (; ; state.looked += 1) yield connection;
      },
    },
    rpc: { handle: () => undefined, request: async () => ((state.asked += 1), state.answer) },
    clock: {
      now: () => state.now,
      soon: (act: () => void) => setImmediate(() => (state.turns.push(state.looked), act())),
    },
  };
  return { state, deps, waits: new ClientWaits(deps as unknown as ClientWaitsDeps) }; // Nothing else is used.
}

test('100,000 clients are counted in short turns, and once for callers at the same time', async () => {
  const { state, waits } = active(100_000);
  const [summary] = await Promise.all([waits.summary(), waits.summary()]);
  expect(summary.findings[0]?.text).toBe(
    '100,000 of 100,000 clients could reconnect 1.3 to 11 s after a power cut.',
  );
  expect(state.looked).toBe(100_000);
  expect(state.turns.length).toBeGreaterThanOrEqual(200);
  expect(Math.max(...state.turns.map((at, n) => at - (state.turns[n - 1] ?? 0)))).toBeLessThanOrEqual(500);
});

test('the standby is asked whether it can reset connections, again after a minute or its restart', async () => {
  const { state, waits } = active(1);
  const remedy = async (): Promise<unknown> => (await waits.summary()).findings.at(-1)?.remedy;
  expect([await remedy(), await remedy(), state.asked]).toEqual(['', '', 1]);
  state.answer = { kind: 'answered', value: 'Perl is missing' };
  state.now += 60_000;
  expect(await remedy()).toMatch(/^The secondary reports: Perl is missing\. /);
  state.answer = { kind: 'silent', why: 'no answer' };
  state.pair.peerHello.incarnation = 'second';
  expect(await remedy()).toMatch(/^The secondary did not report/);
  state.pair.peerState = 'DEAD';
  expect(await remedy()).toMatch(/^The secondary is not connected/);
});

test('the list shows the wait that follows from the agreed keep-alive, and finds the slow clients', async () => {
  const server = new ConnectionHarness({ keepAliveMax: 4 });
  const { broker, connections, clock, proposals } = server;
  await connections.open();
  server.connected('away', { isDurable: true }).send(disconnectPacket());
  server.connected('never');
  server.connected('late', { isDurable: true, keepAlive: 60 });
  server.connected('quick', { keepAlive: 2 });
  // MQTT 5 without a keep-alive, so mqtt.keepAliveMax applies.
  server.client().send('10 0e 00044d515454 05 02 0000 00 0001 35');
  proposals.commit();
  const clientWaits = new ClientWaits({ ...(active(0).deps as unknown as ClientWaitsDeps), connections }); // As above.
  const pair = { state: 'ACTIVE', peerState: 'PASSIVE' };
  const ordered = new EndpointHarness({ broker, connections, clock, clientWaits, pair });
  const listed = async (query: Record<string, string>): Promise<unknown> =>
    (await ordered.request('GET /clients', query)).clients.map(({ clientId, powerCut }) => [
      clientId,
      powerCut?.text,
    ]);
  const slow = [
    ['late', '60 to 120 s'],
    ['never', 'no limit'],
  ];
  expect(await listed({ all: 'yes' })).toEqual([
    ['5', '4 to 8 s'],
    ['away', undefined],
    ...slow,
    ['quick', '2 to 4 s'],
  ]);
  expect(await listed({ slowFailover: 'yes' })).toEqual(slow);
  expect(await listed({ slowFailover: 'yes', search: 'NEV' })).toEqual([slow[1]]);
  await expect(listed({ slowFailover: 'true' })).rejects.toMatchObject({ code: 'LS_ADMIN_BODY' });
  expect(await ordered.request('GET /client-waits', {})).toMatchObject({
    isServing: true,
    clients: 4,
    slow: 2,
  });
  pair.peerState = 'DEAD';
  expect(await listed({ clientId: 'late' })).toEqual([['late', '60 to 120 s (no standby is ready now)']]);
});
