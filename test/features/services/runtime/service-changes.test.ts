/**
 * Services are added, changed and removed while the servers run: the others are not interrupted, and none runs twice.
 * Source: docs/features/services.md.
 *
 * @module-tag slow
 */
import { expect, test } from 'vitest';
import {
  ServiceScheduler,
  type SchedulerInput,
  type ServiceDefinitions,
  type ServiceOptions,
} from '../../../../src/features/services/core/index.ts';
import { RequiredRepositories } from '../../../../src/features/services/server/required-repositories.ts';
import { SimClock } from '../../../../src/verify/simulator/time/sim-clock.ts';
import { SimRandom } from '../../../../src/verify/simulator/time/sim-random.ts';
import { forms } from '../../../support/forms.ts';
import { plainService, ServiceWorld } from './service-world.ts';
import { singleRunner } from './single-runner.ts';

const here: SchedulerInput = { tokenOf: () => 7, blockerOf: () => null, overrides: {}, filesOf: () => null };
const ordered = { code: 143, why: 'it ended with 143', by: 'order' } as const;
const crashed = { code: 1, why: 'it ended with 1', by: 'itself' } as const;
const other = { ...plainService, command: ['/opt/other'] };
const mount = { ...plainService, command: [], up: ['/bin/mount'], down: ['/bin/umount'] };

/** Carries out the effects until there are none. Returns them, with those of one decision in one text. */
function settle(scheduler: ServiceScheduler, input = here, now = 0): string[] {
  const effects = scheduler.decide(now, input);
  for (const { type, name } of effects)
    if (type === 'begin') scheduler.onStarted(name, now);
    else scheduler.onExited(name, ordered, now);
  const text = effects.map(({ type, name }) => `${type} ${name}`).join(', ');
  return effects.length === 0 ? [] : [text, ...settle(scheduler, input, now)];
}

test.each<[string, ServiceDefinitions, ServiceDefinitions, string[]]>([
  ['new services start in order', { b: other }, { c: other, b: other, a: other }, ['begin c', 'begin a']],
  [
    'a changed one restarts alone',
    { a: other, b: other },
    { a: plainService, b: other },
    ['end a', 'begin a'],
  ],
  ['a renamed one stops first', { a: other }, { b: other }, ['end a', 'begin b']],
  ['a new order changes nothing', { m: mount, a: other }, { a: { ...other }, m: mount }, []],
  ['a new mount interrupts nothing', { a: other }, { m: mount, a: other }, ['begin m']],
  [
    'a changed mount does not interrupt a program that it is moved above',
    { a: other, m: mount },
    { m: { ...mount, user: 'x' }, a: other },
    ['end m', 'begin m'],
  ],
  [
    'a removed mount outlasts its programs',
    { m: mount, a: other },
    { a: other },
    ['end a', 'end m', 'begin a'],
  ],
  [
    'a changed service outlasts those that need it',
    { a: other, b: { ...other, needs: ['a'] } },
    { a: plainService, b: { ...other, needs: ['a'] } },
    ['end b', 'end a', 'begin a', 'begin b'],
  ],
])('%s', (_, before, after, effects) => {
  const scheduler = new ServiceScheduler(before, 0);
  settle(scheduler);
  scheduler.change(after, 0);
  expect(settle(scheduler)).toEqual(effects);
  expect(scheduler.statuses(here).map(({ name, state }) => `${name} ${state}`)).toEqual(
    Object.keys(after).map((name) => `${name} runs`),
  );
});

test('after a new order and a crash, a service still stops before the one that it needs', () => {
  const page = { ...other, needs: ['database'] };
  const scheduler = new ServiceScheduler({ database: other, page, scan: other }, 0);
  settle(scheduler);
  scheduler.change({ scan: other, database: other, page }, 0);
  scheduler.onExited('database', crashed, 0);
  expect(settle(scheduler, here, 1_000)).toEqual(['begin database']);
  expect(settle(scheduler, { ...here, tokenOf: () => null }, 1_000)).toEqual([
    'end scan, end page',
    'end database',
  ]);
});

test('a removed service is shown, and waited for, with its own timeout until it has stopped', () => {
  const scheduler = new ServiceScheduler({ a: { ...other, stopTimeout: 60_000 } }, 0);
  settle(scheduler);
  scheduler.change({ b: other }, 0);
  expect(scheduler.decide(0, here)).toMatchObject([{ type: 'end', name: 'a' }]);
  expect(scheduler.stopMsMax).toBeGreaterThan(60_000);
  expect(scheduler.statuses(here)).toMatchObject([
    { name: 'b', state: 'waits', why: 'a must stop first' },
    { name: 'a', state: 'ends', why: 'it was removed from the profile' },
  ]);
  scheduler.onStuck('a', 'it waits for a disk');
  expect(settle(scheduler)).toEqual(['begin b']);
  expect(scheduler.running).toEqual(['b', 'a']);
});

/** Returns valid settings in which some of the previous services are changed, moved or missing, and some are new. */
function randomChange(random: SimRandom, previous: ServiceDefinitions): ServiceDefinitions {
  const names = [...new Set([...Object.keys(previous), ...'abcdef'])].filter(() => random.chance(0.85));
  if (random.chance(0.5)) names.splice(random.below(6), 0, ...names.splice(random.below(6), 1));
  const next: Record<string, ServiceOptions> = {};
  for (const name of names) {
    const kept = previous[name];
    const isValid = kept?.needs.every((needed) => needed in next) === true;
    next[name] =
      isValid && random.chance(0.85)
        ? kept
        : {
            ...(random.chance(0.2) ? mount : plainService),
            user: random.id(),
            needs: Object.keys(next).filter(() => random.chance(0.15)),
          };
  }
  return next;
}

type Process = { options: ServiceOptions; token: number; phase: 'begins' | 'runs' | 'ends'; uses: string[] };

for (const { count, tags } of forms(200, 5_000))
  test(`random changes, takeovers and delays keep the scheduler's rules, in ${count} seeds`, { tags }, () => {
    for (let seed = 1; seed <= count; seed += 1) {
      const random = new SimRandom(seed);
      const scheduler = new ServiceScheduler({}, 0);
      const processes = new Map<string, Process>();
      let services: ServiceDefinitions = {};
      let token: number | null = 1;
      const input: SchedulerInput = { ...here, tokenOf: () => token };
      const check = (isSo: boolean, rule: string): void => {
        if (!isSo) throw new Error(`seed ${seed}: ${rule}`);
      };
      /** True if the process has to stop because of its own settings or token, or because of one that it may use. */
      const mustStop = (name: string, seen: readonly string[] = []): boolean => {
        const process = processes.get(name);
        if (process === undefined || seen.includes(name)) return false;
        if (process.options !== services[name] || process.token !== token || process.phase === 'ends')
          return true;
        return process.uses.some((used) => mustStop(used, [...seen, name]));
      };
      /** Mounts that started after a program. If one was above it in the profile then, the program may use it. */
      const laterMounts = new Map<string, string[]>();
      const above = (name: string): string[] =>
        Object.keys(services).slice(0, Object.keys(services).indexOf(name));
      const usesOf = (name: string): string[] =>
        above(name).filter(
          (one) => services[name]?.needs.includes(one) === true || services[one]?.up.length === 1,
        );
      const begin = (name: string, given: number): void => {
        const options = scheduler.optionsOf(name) as ServiceOptions;
        const uses = usesOf(name);
        check(!processes.has(name), `${name} starts twice`);
        check(options === services[name], `${name} starts with old settings`);
        check(
          uses.every((one) => processes.get(one)?.phase === 'runs' && !mustStop(one)),
          `${name} starts too early`,
        );
        const waits = (one: string): boolean =>
          usesOf(one).some((used) => !processes.has(used) || mayStop(used));
        check(
          above(name).every((one) => processes.has(one) || waits(one)),
          `${name} starts out of order`,
        );
        if (options.up.length > 0) for (const mounts of laterMounts.values()) mounts.push(name);
        laterMounts.set(name, []);
        processes.set(name, { options, token: given, phase: 'begins', uses });
      };
      const mayStop = (name: string, seen: readonly string[] = []): boolean =>
        !seen.includes(name) &&
        (mustStop(name) ||
          [...processes].some(
            ([one, { options }]) =>
              (processes.get(name)?.uses.includes(one) === true ||
                (options.up.length > 0 && laterMounts.get(name)?.includes(one) === true)) &&
              mayStop(one, [...seen, name]),
          ));
      const step = (): void => {
        for (const effect of scheduler.decide(0, input)) {
          const { name } = effect;
          if (effect.type === 'begin') begin(name, effect.token);
          else {
            check(mayStop(name), `${name} is interrupted`);
            check(
              ![...processes.values()].some(({ uses }) => uses.includes(name)),
              `${name} stops too early`,
            );
            (processes.get(name) as Process).phase = 'ends';
          }
        }
        for (const [name, process] of processes) {
          if (process.phase === 'runs' || random.chance(0.5)) continue;
          if (process.phase === 'begins') {
            process.phase = 'runs';
            scheduler.onStarted(name, 0);
          } else {
            processes.delete(name);
            scheduler.onExited(name, ordered, 0);
          }
        }
        check(
          scheduler.running.toSorted().join() === [...processes.keys()].sort().join(),
          'a process is forgotten',
        );
      };
      for (let n = 2; n < 200; n += 1) {
        if (random.chance(0.1)) scheduler.change((services = randomChange(random, services)), 0);
        if (random.chance(token === null ? 0.2 : 0.01)) token = token === null ? n : null;
        step();
      }
      token ??= 200;
      for (let n = 0; n < 100; n += 1) step();
      const running = [...processes].filter(([, { phase }]) => phase === 'runs');
      expect(
        Object.fromEntries(running.map(([name, { options }]) => [name, options])),
        `seed ${seed}`,
      ).toEqual(services);
    }
  });

const CHOICES: readonly ServiceDefinitions[] = [
  {},
  { report: plainService },
  { report: other },
  { report: { ...plainService, run: 'one' } },
  { report: { ...other, run: 'one' } },
];

for (const { count, tags } of forms(12, 300))
  test(
    `a service never runs on both servers while their settings change and differ and they fail; and it runs with the last settings when all is well, in ${count} seeds`,
    { tags },
    async () => {
      for (let seed = 1; seed <= count; seed += 1) {
        const world = new ServiceWorld(seed, { services: {} });
        world.injectChanges(CHOICES, 200_000);
        await world.injectFaults(201_000);
        const last = {
          ...plainService,
          command: ['/opt/last'],
          run: seed % 2 === 0 ? 'one' : 'active',
        } as const;
        await world.runWithoutFaults(20_000);
        for (const name of ['primary', 'secondary'] as const) world.change(name, { report: last });
        const owners = await world.runWithoutFaults(30_000);
        expect(
          owners.map((name) => world.servers[name].command),
          `seed ${seed}`,
        ).toEqual([last.command]);
        expect(world.overlaps, `seed ${seed}`).toEqual([]);
      }
    },
  );

test.each([
  ['active', 'one'],
  ['one', 'active'],
] as const)(
  'a service that changes from run: %s to %s on one server first runs twice only without their agreement',
  async (from, to) => {
    for (const hasNotes of [true, false]) {
      let overlaps = 0;
      for (let seed = 1; seed <= 8; seed += 1) {
        const world = new ServiceWorld(seed, {
          services: { report: { ...plainService, run: from } },
          hasNotes,
        });
        const [owner] = await world.runWithoutFaults(10_000);
        world.change(owner === 'primary' ? 'secondary' : 'primary', { report: { ...plainService, run: to } });
        await world.injectFaults(30_000);
        overlaps += world.overlaps.length;
      }
      expect(overlaps > 0).toBe(!hasNotes);
    }
  },
);

test('a changed service with run: one stays on its server, with its token; a removed one is released', async () => {
  const world = new ServiceWorld(1, { services: { report: { ...plainService, run: 'one' } } });
  const [owner = 'primary'] = await world.runWithoutFaults(10_000);
  const { runs } = world.servers[owner];
  world.change(owner, { report: { ...other, run: 'one', stopTimeout: 20_000 } });
  expect(await world.runWithoutFaults(10_000)).toEqual([owner]);
  expect(world.servers[owner]).toMatchObject({ runs, command: other.command });
  world.change(owner, {});
  while (world.servers[owner].runs !== null) await world.clock.run(100);
  // Much less than the lease of the registry.
  expect(await world.runWithoutFaults(1_500)).toEqual([owner === 'primary' ? 'secondary' : 'primary']);
  expect(world.overlaps).toEqual([]);
});

test('a server without services has no warden until it gets the first one', async () => {
  const { clock, runner, count, hasWarden } = singleRunner({});
  runner.change({});
  await clock.run(10_000);
  expect(hasWarden()).toBe(false);
  runner.change({ report: plainService });
  await clock.run(200);
  expect(count()).toBe(1);
});

test('the failure of a service ends when the service is removed', async () => {
  const told: string[] = [];
  let isMet: boolean | null = null;
  const { clock, runner } = singleRunner(
    { report: { ...plainService, restartsMax: 0, whenFailed: 'switchover' } },
    {
      begin: (name, events) => events.exited(name, crashed),
      tell: ({ fields }) => void told.push(Object.values(fields).join(' ')),
      reportHealth: (result) => void (isMet = result.isMet),
    },
  );
  await clock.run(10_000);
  expect(isMet).toBe(false);
  runner.change({});
  expect(isMet).toBe(true);
  expect(told).toEqual(['report failed it ended with 1', 'report ended it was removed from the profile']);
});

test('a new service waits for its repository, and for a restart if that is new too', async () => {
  const clock = new SimClock();
  const repositories = { completeGeneration: () => Promise.resolve(3) };
  const required = new RequiredRepositories(['scripts'], { repositories, clock });
  required.setServices({});
  required.setServices({
    report: { ...plainService, needs: ['scripts'] },
    page: { ...plainService, needs: ['report', 'pages'] },
  });
  expect(required.unmetNeedOf('report')).toBe('the repository scripts is not complete on this server yet');
  await clock.run(1_000);
  expect(required.unmetNeedOf('report')).toBe(null);
  expect(required.unmetNeedOf('page')).toBe(
    'the repository pages is new, and needs a restart of this server',
  );
});
