/**
 * Each service runs on one of five servers, with many seeds: servers freeze, requests and answers are lost,
 * and the registry's clock jumps by an hour. Source: features/services/core/registry-lease.ts.
 *
 * @module-tag slow
 */
import { expect, test } from 'vitest';
import { KILL_AFTER_MS, type RegistryRow } from '../../../../src/features/services/core/index.ts';
import type { ServiceRegistry } from '../../../../src/features/services/ports/index.ts';
import { RegisteredServices } from '../../../../src/features/services/runtime/registered-services.ts';
import { LocalClock } from '../../../../src/verify/simulator/time/local-clock.ts';
import { SimClock } from '../../../../src/verify/simulator/time/sim-clock.ts';
import { SimRandom } from '../../../../src/verify/simulator/time/sim-random.ts';
import { forms } from '../../../support/forms.ts';

const [HEARTBEAT_MS, LEASE_MS] = [3_000, 15_000] as const;
const NAMES = ['a', 'b', 'c', 'd', 'e'] as const;
const SERVICES = ['scan', 'report'] as const;
const HOUR_MS = 3_600_000;

type Status = { owner: string | null; token: number; beats: number; leaseUntil: number };

class World {
  readonly clock = new SimClock();
  readonly overlaps: string[] = [];
  readonly tokens = new Map<string, number>();
  /** Members that have read the registry. */
  readonly readers = new Set<string>();
  readonly #random: SimRandom;
  readonly #rows = new Map<string, Status>(
    SERVICES.map((service) => [service, { owner: null, token: 0, beats: 0, leaseUntil: 0 }]),
  );
  readonly #members = new Map<string, { services: RegisteredServices; local: LocalClock; isCut: boolean }>();
  /** How far the registry's clock is ahead of all others. */
  #ahead = 0;

  constructor(seed: number, leases: Partial<Record<string, number>> = {}) {
    this.#random = new SimRandom(seed);
    for (const name of NAMES) this.#start(name, leases[name] ?? LEASE_MS);
  }

  async misfortunes(ms: number): Promise<void> {
    const end = this.clock.now() + ms;
    while (this.clock.now() < end) {
      await this.clock.run(this.#random.below(20_000));
      const member = this.#members.get(this.#random.oneOf(NAMES));
      if (member === undefined) continue;
      const forMs = this.#random.below(40_000);
      this.#random.oneOf([
        () => {
          if (member.local.isFrozen) return;
          member.local.freeze(false);
          this.clock.after(forMs, () => member.local.thaw());
        },
        () => {
          member.isCut = true;
          this.clock.after(forMs, () => (member.isCut = false));
        },
        () => void (this.#ahead = this.#random.oneOf([-HOUR_MS, 0, HOUR_MS])),
      ])();
    }
  }

  /** The registry has lost its rows and created new ones. */
  empty(): void {
    for (const service of SERVICES)
      this.#rows.set(service, { owner: null, token: 0, beats: this.clock.now(), leaseUntil: 0 });
  }

  owners(service: string): string[] {
    return [...this.#members]
      .filter(([, { services }]) => services.token(service) !== null)
      .map(([name]) => name);
  }

  #start(name: string, leaseMs: number): void {
    const local = new LocalClock(this.clock);
    const services: RegisteredServices = new RegisteredServices({
      me: name,
      services: () => SERVICES,
      registry: this.#registry(name, local),
      heartbeatMs: HEARTBEAT_MS,
      leaseMs,
      now: () => this.clock.now(),
      clock: local,
      wants: () => true,
      // Its warden stops it in time, whatever the server does.
      runs: (service) => services.until(service) + KILL_AFTER_MS > this.clock.now(),
      changed: () => this.#look(name),
      onAvailability: () => undefined,
    });
    this.#members.set(name, { services, local, isCut: false });
    services.start();
  }

  /** A member has got a service. No other may have a program of it, not even one that is being killed. */
  #look(name: string): void {
    const now = this.clock.now();
    for (const service of SERVICES) {
      const token = this.#members.get(name)?.services.token(service) ?? null;
      if (token === null || this.tokens.get(`${service} ${name}`) === token) continue;
      for (const [other, { services }] of this.#members)
        if (other !== name && services.until(service) + KILL_AFTER_MS > now)
          this.overlaps.push(`${now}: ${service} on ${name} and ${other}`);
      if (token <= (this.tokens.get(service) ?? 0)) this.overlaps.push(`${service}: token ${token} again`);
      this.tokens.set(service, token).set(`${service} ${name}`, token);
    }
  }

  #registry(name: string, local: LocalClock): ServiceRegistry {
    const ask = <T>(answer: (now: number) => T): Promise<T> =>
      new Promise((settle, reject) => {
        local.after(HEARTBEAT_MS, () => reject(new Error('late')));
        const isLost = (): boolean => this.#members.get(name)?.isCut === true || this.#random.chance(0.02);
        this.clock.after(this.#random.below(500), () => {
          if (isLost()) return;
          const found = answer(this.clock.now() + this.#ahead);
          this.clock.after(this.#random.below(500), () => {
            if (isLost()) return;
            local.whenAwake(() => {
              if (found instanceof Map) this.readers.add(name);
              settle(found);
            });
          });
        });
      });
    const row = (service: string): Status => this.#rows.get(service) as Status;
    return {
      join: () => Promise.resolve(null),
      read: () =>
        ask(
          () =>
            new Map<string, RegistryRow>([...this.#rows].map(([service, found]) => [service, { ...found }])),
        ),
      acquire: (service, seen) =>
        ask((now) => {
          const { owner, token, beats, leaseUntil } = row(service);
          const isValid = leaseUntil > now && leaseUntil <= now + LEASE_MS;
          if (token !== seen.token || beats !== seen.beats) return null;
          if (owner !== null && owner !== name && isValid) return null;
          const next = Math.max(token + 1, now);
          this.#rows.set(service, { owner: name, token: next, beats: beats + 1, leaseUntil: now + LEASE_MS });
          return next;
        }),
      renew: (service, token) =>
        ask((now) => {
          const found = row(service);
          if (found.owner !== name || found.token !== token) return false;
          this.#rows.set(service, { ...found, beats: found.beats + 1, leaseUntil: now + LEASE_MS });
          return true;
        }),
      release: () => Promise.resolve(),
      close: () => Promise.resolve(),
    };
  }
}

for (const { count, tags } of forms(10, 40))
  test(
    `a service is never on two servers, its tokens only rise, and one has it when all is well, in ${count} seeds`,
    { tags },
    async () => {
      for (let seed = 1; seed <= count; seed += 1) {
        const world = new World(seed);
        await world.misfortunes(HOUR_MS);
        await world.clock.run(120_000);
        expect(world.overlaps, `seed ${seed}`).toEqual([]);
        for (const service of SERVICES) expect(world.owners(service), `seed ${seed}`).toHaveLength(1);
      }
    },
  );

test('a registry that comes back empty, at any moment, gives a service to no second server', async () => {
  for (let seed = 1; seed <= 40; seed += 1) {
    const world = new World(seed);
    // Some have not read the registry since then.
    while (world.owners('scan').length === 0 || world.readers.size < NAMES.length) await world.clock.run(50);
    world.empty();
    await world.clock.run(60_000);
    expect(world.overlaps, `seed ${seed}`).toEqual([]);
    for (const service of SERVICES) expect(world.owners(service), `seed ${seed}`).toHaveLength(1);
  }
});

test('a server that waits for less than the lease of the others is found out', async () => {
  let found = 0;
  for (let seed = 1; seed <= 40 && found === 0; seed += 1) {
    const world = new World(seed, { e: 1_000 });
    await world.misfortunes(HOUR_MS);
    found = world.overlaps.length;
  }
  expect(found).toBeGreaterThan(0);
});
