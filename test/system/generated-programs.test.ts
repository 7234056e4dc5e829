/**
 * Generated JMS programs with ActiveMQ's own client, and STOMP conversations. Some are compared with ActiveMQ and with the last release,
 * and the others work through a fault. Both kinds also have programs with XA. Each pair has the settings that its release gives a new one.
 * `PROGRAMS=17-17` runs only these seeds, and `RELEASE=<commit>` takes the servers of that release.
 *
 * @module-tag integration
 */
import { expect, test } from 'vitest';
import { otherServer, SERVERS, type ServerName } from '../../src/base/index.ts';
import { forms } from '../support/forms.ts';
import { compareConversation, compareProgram, compareXaProgram } from '../support/jms-programs/comparison.ts';
import { containerProgram, TRAIT_SETTINGS } from '../support/jms-programs/container-program.ts';
import { Driver } from '../support/jms-programs/driver.ts';
import { faultProgram, type Fault } from '../support/jms-programs/fault-program.ts';
import { programText, type Options, type Step } from '../support/jms-programs/program.ts';
import { RELEASE_DIFFERENCES } from '../support/jms-programs/release-differences.ts';
import { listeningPair } from '../support/processes/listening-pair.ts';
import { LAST_RELEASE, releasedProgram } from '../support/processes/releases.ts';
import { expectEqualStores } from './stores/open.ts';

/** Programs mostly wait. Those with a fault share the takeover of their round. */
const [COMPARED_AT_A_TIME, ROUND] = [30, 10];
const FAULTS = ['cut', 'switchover', 'kill'] as const;
/** ActiveMQ has no backoff, which is a listed difference. So the compared programs get none while their client retries. */
const COMPARED_SETTINGS = ['*compared*', 'stomp*'].map(
  (queues) => `queueSettings.${queues}.redeliveryImmediate=7`,
);

const { PROGRAMS, RELEASE } = process.env;

function seedsUpTo(count: number): number[] {
  const [first = 1, last = count] = PROGRAMS?.split('-').map(Number) ?? [];
  return Array.from({ length: last - first + 1 }, (_, n) => first + n);
}

/** `main`: the program of a release; null for this checkout. */
async function newPair(main: string | null, withMain?: readonly ServerName[]) {
  const sets = [...(main === null ? [] : ['compatibilityLevel=1']), 'autoQueues.countMax=20000'];
  return listeningPair(
    ['openwire', 'stomp'],
    [...sets, ...COMPARED_SETTINGS, ...TRAIT_SETTINGS],
    main,
    withMain,
  );
}

type NewPair = Awaited<ReturnType<typeof newPair>>;

async function start() {
  const [driver, ours] = await Promise.all([
    Driver.start(),
    newPair(RELEASE === undefined ? null : await releasedProgram(RELEASE)),
  ]);
  return { driver, ours };
}

type Setting = Awaited<ReturnType<typeof start>>;

/** Returns null if the history lacks it, or if a release is under test itself. */
async function lastRelease(): Promise<NewPair | null> {
  const main = RELEASE === undefined ? await releasedProgram(LAST_RELEASE) : null;
  return main === null ? null : newPair(main);
}

const KINDS = {
  openwire: { compare: compareProgram, listener: 'openwire', atATime: COMPARED_AT_A_TIME },
  stomp: { compare: compareConversation, listener: 'stomp', atATime: ROUND },
  xa: { compare: compareXaProgram, listener: 'openwire', atATime: COMPARED_AT_A_TIME },
} as const;

/** `listed`: the seeds that have met each known difference. */
async function compareAll(
  { driver, ours }: Setting,
  release: NewPair | null,
  kind: keyof typeof KINDS,
  seeds: number[],
) {
  const portOf = ({ portsOf, active }: NewPair): number =>
    portsOf(KINDS[kind].listener)[SERVERS.indexOf(active)];
  const ports = { ours: portOf(ours), release: release && portOf(release) };
  const failures: string[] = [];
  const listed: Record<string, number[]> = {};
  const totals = { seeds: seeds.length, messages: 0, repeated: 0 };
  const work = async (): Promise<void> => {
    for (let seed = seeds.shift(); seed !== undefined; seed = seeds.shift()) {
      const found = await KINDS[kind].compare(driver, seed, ports);
      totals.messages += found.messages;
      if (found.repeats > 0) totals.repeated += 1;
      for (const name of found.listed) (listed[name] ??= []).push(seed);
      if (found.failure !== null) failures.push(found.failure);
    }
  };
  await Promise.all(Array.from({ length: KINDS[kind].atATime }, work));
  console.log(`compared over ${kind}: ${JSON.stringify({ ...totals, ...listed })}`);
  if (failures.length === 0 && totals.seeds > 0) expect(totals.messages).toBeGreaterThan(0);
  return { failures, listed };
}

type FaultRun = Readonly<{ title: string; fault: Fault; terms: Options; steps: Step[] }>;

const faultRuns = (seeds: number[], hasXa: boolean): FaultRun[] =>
  seeds.map((seed) => {
    const fault = FAULTS[seed % FAULTS.length];
    return { title: `${hasXa ? 'XA ' : ''}seed ${seed}`, fault, ...faultProgram(seed, fault, hasXa) };
  });

const containerRuns = (seeds: number[]): FaultRun[] =>
  seeds.map((seed) => {
    const fault = FAULTS[seed % (FAULTS.length + 2)] ?? 'none';
    return { title: `container seed ${seed}`, fault, ...containerProgram(seed, fault) };
  });

async function runRound({ driver, ours }: Setting, fault: Fault, programs: FaultRun[]): Promise<string[]> {
  const [pair, ports] = [ours.pair, ours.portsOf('openwire')];
  const { active } = await pair.waitUntilProtected();
  const runs = programs.map((program) => ({
    ...program,
    ...driver.run(program.steps, ports, program.terms),
  }));
  await Promise.all(runs.map(({ atFault }) => atFault));
  if (fault === 'switchover') expect((await pair.run('switchover', active)).code).toBe(0);
  if (fault === 'kill') {
    pair.server(active).kill('SIGKILL');
    await pair.waitForState(otherServer(active), 'STANDALONE');
    pair.start(active);
  }
  const failures = runs.map(async ({ title, terms, steps, faultIsOver, ended }) => {
    faultIsOver();
    const broken = (await ended).map(({ fields }) => `\n  ${JSON.stringify(fields)}`).join('');
    return broken ? [`${title}: ${fault} ${JSON.stringify(terms)}${broken}\n${programText(steps)}`] : [];
  });
  return (await Promise.all(failures)).flat();
}

async function runWithFaults(setting: Setting, programs: FaultRun[]): Promise<string[]> {
  const failures: string[] = [];
  const left = [...FAULTS, 'none' as const].map((fault) => ({
    fault,
    waiting: programs.filter((program) => program.fault === fault),
  }));
  while (left.some(({ waiting }) => waiting.length > 0))
    for (const { fault, waiting } of left)
      if (waiting.length > 0) failures.push(...(await runRound(setting, fault, waiting.splice(0, ROUND))));
  return failures;
}

function expectNone(failures: readonly string[]): void {
  if (failures.length > 0)
    expect.fail(`${failures.length} programs have failed:\n\n${failures.join('\n\n')}`);
}

test('programs observe the same as with ActiveMQ and the last release, and keep the rules through faults', async () => {
  const [setting, release] = await Promise.all([start(), lastRelease()]);
  const programs = await compareAll(setting, release, 'openwire', seedsUpTo(6));
  const conversations = await compareAll(setting, release, 'stomp', seedsUpTo(6));
  const xa = await compareAll(setting, release, 'xa', seedsUpTo(3));
  await release?.pair.end();
  expectNone([
    ...programs.failures,
    ...conversations.failures,
    ...xa.failures,
    ...(await runWithFaults(setting, [...faultRuns(seedsUpTo(6), false), ...faultRuns(seedsUpTo(3), true)])),
  ]);
});

test(
  '1,000 programs and 500 conversations meet each listed difference, and no other',
  { tags: ['long'] },
  async () => {
    const [setting, release] = await Promise.all([start(), lastRelease()]);
    const conversations = await compareAll(setting, release, 'stomp', seedsUpTo(500));
    const programs = await compareAll(setting, release, 'openwire', seedsUpTo(1_000));
    expectNone([...programs.failures, ...conversations.failures]);
    // The last release has the faults that were fixed since, so this shows that the generators can find them.
    if (release !== null && PROGRAMS === undefined)
      expect(Object.keys({ ...programs.listed, ...conversations.listed })).toEqual(
        expect.arrayContaining(RELEASE_DIFFERENCES.flatMap(({ name, explains }) => (explains ? name : []))),
      );
  },
);

test('300 programs keep the rules through a cut, a switchover or a kill', { tags: ['long'] }, async () => {
  expectNone(await runWithFaults(await start(), faultRuns(seedsUpTo(300), false)));
});

test(
  '60 XA programs observe the same as with ActiveMQ and the last release',
  { tags: ['long'] },
  async () => {
    const [setting, release] = await Promise.all([start(), lastRelease()]);
    expectNone((await compareAll(setting, release, 'xa', seedsUpTo(60))).failures);
  },
);

test('120 XA programs keep the rules through a cut, a switchover or a kill', { tags: ['long'] }, async () => {
  expectNone(await runWithFaults(await start(), faultRuns(seedsUpTo(120), true)));
});

for (const { count, tags } of forms(14, 140))
  test(
    `${count} programs that behave like containers and managers get their work done`,
    { tags },
    async () => {
      expectNone(await runWithFaults(await start(), containerRuns(seedsUpTo(count))));
    },
  );

test(
  'retries, dead letters and XA leave equal stores beside the last release, whichever is active',
  { tags: ['long'] },
  async ({ skip }) => {
    const main = (await releasedProgram(LAST_RELEASE)) ?? skip();
    const [driver, ours] = await Promise.all([Driver.start(), newPair(main, ['secondary'])]);
    const programs = [...containerRuns(seedsUpTo(35)), ...faultRuns(seedsUpTo(30), true)];
    // Only the stores are judged, because the last release fails some of these programs. A kill would hide a difference behind a new copy.
    await runWithFaults(
      { driver, ours },
      programs.filter(({ fault }) => fault !== 'kill'),
    );
    await expectEqualStores(ours.pair, (broker) => expect(broker.queues.all().length).toBeGreaterThan(50));
  },
);
