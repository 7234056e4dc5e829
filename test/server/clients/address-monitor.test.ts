/** A server lacks `addresses` if clients would not find it where they find the other one. Source: PROTOCOL.md §4. */
import { expect, test } from 'vitest';
import { required, otherServer, SERVERS, type ServerName } from '../../../src/base/index.ts';
import type { RpcHandler } from '../../../src/ports/index.ts';
import { loadProfile } from '../../../src/profile/index.ts';
import { AddressMonitor } from '../../../src/server/clients/address-monitor.ts';
import { SimClock } from '../../../src/verify/simulator/time/sim-clock.ts';
import { guard } from '../../support/strict-guard.ts';

const OPEN = 'listeners: { mqtt: { host: 0.0.0.0 } }\n';
const SITE = 'addresses: { site: { address: 10.0.0.10/24, interface: eth0 } }\n';

const profileOf = (server: ServerName, more: string) =>
  loadProfile({
    ...{ file: 'p', server, home: '/', sets: [], purpose: 'look' },
    text: `server: ${server}
pair: { name: test, secret: not-for-anybody-else }
peer: { host: 10.0.0.9 }
lock: { kind: witness, at: 10.0.0.9 }
store: { path: store }
${more}`,
  });

/** Each has its running profile, and that of its next start. Null: it is not responding. Returns why each lacks the need. */
async function lacks(
  ...both: readonly (readonly [running: string, next?: string] | null)[]
): Promise<string[]> {
  const clock = new SimClock();
  const handlers: Partial<Record<ServerName, RpcHandler>> = {};
  const whys = ['', ''];
  for (const [n, server] of SERVERS.entries()) {
    const [running, edited = running] = both[n] ?? [];
    if (running === undefined) continue;
    const next = await profileOf(server, required(edited, 'the next profile'));
    new AddressMonitor({
      ...{ clock, profile: await profileOf(server, running), next: () => next },
      guard,
      ...{ whyUnusable: () => null, peerId: () => 'run' },
      rpc: {
        handle: (_, handler) => void (handlers[server] = handler),
        request: async (_, body) => {
          const handler = handlers[otherServer(server)];
          return handler ? { kind: 'answered', value: await handler(body) } : { kind: 'silent', why: '' };
        },
      },
      onResult: ({ why }) => void (whys[n] = why),
    });
  }
  await clock.run(2_000);
  return whys;
}

test.each([
  [OPEN, 'the primary has the floating address 10.0.0.10'],
  [SITE, 'the primary accepts clients at listeners.mqtt from other machines'],
  [
    `${SITE}listeners: { mqtt: { host: 10.0.0.2 } }`,
    'the primary accepts clients at listeners.mqtt on 10.0.0.10',
  ],
])('a secondary with only %j lacks an address', async (own, why) => {
  expect(await lacks([OPEN + SITE], [own])).toEqual(['', `${why}, and this server does not`]);
});

test('each server may listen on its own address, and lacks nothing beside a silent one', async () => {
  const at = (host: string) => [`listeners: { mqtt: { host: ${host} } }`] as const;
  expect(await lacks(at('10.0.0.1'), at('10.0.0.2'))).toEqual(['', '']);
  expect(await lacks([OPEN + SITE], null)).toEqual(['', '']);
});

test('the servers can be restarted one after the other to add or remove an address', async () => {
  expect(await lacks([OPEN, OPEN + SITE], [OPEN + SITE])).toEqual(['', '']);
  expect(await lacks([OPEN + SITE, OPEN], [OPEN])).toEqual(['', '']);
});
