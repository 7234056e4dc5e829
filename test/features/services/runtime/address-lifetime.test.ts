/**
 * How long a server lets its machine keep the addresses of the profile. Source:
 * docs/clients/listeners.md.
 */
import { expect, test } from 'vitest';
import type { Programs } from '../../../../src/features/services/ports/index.ts';
import { ServiceRunner } from '../../../../src/features/services/runtime/index.ts';
import { SimClock } from '../../../../src/verify/simulator/time/sim-clock.ts';

const ADDRESS_MS = 3_000;
const nothing = (): undefined => undefined;
const silent = { kind: 'silent', why: 'not here' } as const;

test('a server that wakes up takes no address until it has noticed who serves', async () => {
  const clock = new SimClock();
  let sleptMs = 0;
  let takesClients = true;
  let held = 0;
  const now = (): number => clock.now() + sleptMs;
  const programs: Programs = {
    now,
    holdAddresses: (until) => void (held = until),
    open: nothing,
    setLeases: nothing,
    start: nothing,
    stop: nothing,
    healthCheck: () => Promise.resolve(null),
    close: () => Promise.resolve(),
  };
  const runner = new ServiceRunner({
    me: 'primary',
    services: {},
    leaseMs: 6_000,
    addresses: { site: { address: '10.0.0.10/24', interface: 'eth0' } },
    addressMs: ADDRESS_MS,
    takesClients: () => takesClients,
    programs,
    rpc: { handle: nothing, request: () => Promise.resolve(silent), fetch: () => Promise.resolve(silent) },
    clock,
    log: { write: nothing },
    role: () => ({ token: 1, isAlone: true, isJoining: false }),
    registry: {
      port: {
        join: () => Promise.resolve(null),
        read: () => Promise.resolve(new Map()),
        acquire: () => Promise.resolve(null),
        renew: () => Promise.resolve(false),
        release: () => Promise.resolve(),
        close: () => Promise.resolve(),
      },
      name: 'primary',
      heartbeatMs: 1_000,
      leaseMs: 5_000,
    },
    overrides: () => ({}),
    unmetNeedOf: () => null,
    filesOf: () => null,
    emit: nothing,
  });
  const isHeld = (): boolean => held > now();
  runner.start();
  expect(isHeld()).toBe(true);

  // A short silence does not count, because the other server has not taken over.
  sleptMs += ADDRESS_MS / 2;
  await clock.run(200);
  expect(isHeld()).toBe(true);

  // It still considers itself active, and learns a second later that it is not.
  sleptMs += 30_000;
  await clock.run(1_000);
  expect(isHeld()).toBe(false);
  takesClients = false;
  await clock.run(10_000);
  expect(isHeld()).toBe(false);

  // It is active, because no other server has taken over.
  takesClients = true;
  sleptMs += 30_000;
  await clock.run(ADDRESS_MS + 200);
  expect(isHeld()).toBe(true);
  await runner.close();
});
