/**
 * A pair with two releases, and its step to the current format. Source: PROTOCOL.md §2 Formats.
 *
 * @module-tag slow
 */
import { describe, expect, onTestFinished, test } from 'vitest';
import { SERVERS, type ServerName } from '../../../src/base/index.ts';
import { NEW_OPERATIONS } from '../../../src/core/broker/index.ts';
import type { Frame } from '../../../src/core/pair/index.ts';
import type { ServerCore } from '../../../src/runtime/server/index.ts';
import type { Plant } from '../../../src/verify/simulator/pair/plant.ts';
import {
  CURRENT_RELEASE,
  PREVIOUS_RELEASE,
  type SimRelease,
} from '../../../src/verify/simulator/pair/sim-release.ts';
import { BY_SEED, drawRunPlan } from '../../../src/verify/simulator/runs/run-plan.ts';
import { NO_EXTRAS, simulate } from '../../../src/verify/simulator/runs/simulate.ts';
import { SimRandom } from '../../../src/verify/simulator/time/sim-random.ts';
import { forms } from '../../support/forms.ts';
import { LONG_MS, TestPair } from '../../support/memory/test-pair.ts';

const SHORT = { ...NO_EXTRAS, safetyMs: 20_000, faultEveryMs: 3_000 };

const seedsWith = (course: string): number[] =>
  Array.from({ length: 200 }, (_, n) => n + 1).filter(
    (seed) =>
      drawRunPlan(seed, new SimRandom(seed), { ...BY_SEED, older: 'primary' }).upgrade?.course === course,
  );

for (const { count, tags } of forms(1, 10))
  test.each(['staysMixed', 'upgrades', 'holds', 'endsHold', 'commandsStep', 'goesBack'])(
    `nothing is lost if the operator's plan is %s, in ${count} seeds (Formats, Ack, Claim)`,
    { tags },
    async (course) => {
      for (const seed of seedsWith(course).slice(0, count))
        for (const older of SERVERS) {
          const { broken, story } = await simulate(seed, {
            ...(count === 1 ? SHORT : { safetyMs: 40_000 }),
            older,
          });
          expect(broken, `seed ${seed}, ${older}`).toBe(null);
          expect(story.join('\n')).toContain(course);
        }
    },
  );

test.each<[string, string, (formats: ServerCore['replication']['formats']) => void, RegExp]>([
  [
    'ignores the hold',
    'holds',
    // Only the active server may take the step.
    (formats) => void (formats.review = () => void formats.takeStep().catch(() => undefined)),
    /go back/,
  ],
  ['never takes the step', 'upgrades', (formats) => void (formats.review = () => undefined), /not reached/],
  ['follows the active server late', 'upgrades', followsLate, /does not say so/],
])('the simulator catches a server that %s (Formats)', async (_, course, change, what) => {
  const plant: Plant = { opened: ({ replication }) => change(replication.formats) };
  const found: string[] = [];
  for (const seed of seedsWith(course).slice(0, 3))
    found.push((await simulate(seed, { ...SHORT, faults: [], older: 'primary', plant })).broken?.what ?? '');
  expect(found).toContainEqual(expect.stringMatching(what));
});

/** The active server does not wait for a standby that never records the format. */
function followsLate(formats: ServerCore['replication']['formats']): void {
  let isAsked = false;
  const takeStep = formats.takeStep.bind(formats);
  formats.takeStep = () => ((isAsked = true), takeStep());
  formats.follow = () => Promise.resolve();
  const own = Object.getPrototypeOf(formats);
  Object.defineProperty(formats, 'isCurrent', {
    get: () => isAsked || Reflect.get(own, 'isCurrent', formats),
  });
  const review = formats.review.bind(formats);
  formats.review = () => (isAsked ? undefined : review());
}

const serverOf = (pair: TestPair, name: ServerName): ServerCore => {
  const { server } = pair.machines[name];
  if (server === null) throw new Error(`no ${name} runs`);
  return server;
};

const contentOf = (pair: TestPair, name: ServerName) => {
  const { disk } = pair.machines[name];
  return disk.contentOf(disk.current);
};
const formatsOf = (pair: TestPair): number[] => SERVERS.map((name) => contentOf(pair, name).uses.store);

async function started(primary: SimRelease, secondary: SimRelease, holder?: ServerName): Promise<TestPair> {
  const pair = new TestPair({ releases: { primary, secondary } });
  if (holder !== undefined) pair.machines[holder].holdUpgrade(true);
  pair.primary.start();
  pair.secondary.start();
  await pair.waitForStates('ACTIVE/PASSIVE');
  await pair.run(2_000);
  return pair;
}

/** Replaces the secondary's release, and lets the pair settle. */
async function install(pair: TestPair, release: SimRelease, { isEmpty = false } = {}): Promise<void> {
  pair.secondary.crash();
  if (isEmpty) pair.secondary.wipe();
  await pair.waitForStates('STANDALONE/-');
  pair.secondary.install(release);
  pair.secondary.start();
  await pair.run(LONG_MS);
}

const refusals = (pair: TestPair): string[] =>
  pair.lines.filter(({ code }) => code === 'LS_PAIR_RELEASES').map(({ text }) => text);

describe('a new pair', () => {
  test('is current from its first entry, also if it is founded alone', async () => {
    const pair = new TestPair();
    pair.primary.start({ newPair: true });
    await pair.waitForStates('STANDALONE/-');
    expect(serverOf(pair, 'primary').replication.formats.isCurrent).toBe(true);
    pair.secondary.start();
    await pair.waitForStates('ACTIVE/PASSIVE');
    expect(formatsOf(pair)).toEqual([8, 8]);
    expect(pair.said('The upgrade is complete')).toBe(false);
  });

  test('has the format of the last release if either server has that release, or holds the step', async () => {
    expect(formatsOf(await started(CURRENT_RELEASE, PREVIOUS_RELEASE))).toEqual([7, 7]);
    expect(formatsOf(await started(PREVIOUS_RELEASE, CURRENT_RELEASE))).toEqual([7, 7]);
    for (const holder of SERVERS)
      expect(formatsOf(await started(CURRENT_RELEASE, CURRENT_RELEASE, holder))).toEqual([7, 7]);
  });

  test.each([
    ['the last release', PREVIOUS_RELEASE, 7],
    ['this release', CURRENT_RELEASE, 8],
  ])('gets its standby of %s after a restart in the middle of the founding', async (_, secondary, format) => {
    const pair = new TestPair({ releases: { primary: CURRENT_RELEASE, secondary } });
    pair.primary.start();
    pair.secondary.start();
    expect(await pair.until(() => pair.share.reading().kind === 'record', LONG_MS)).toBe(true);
    for (const name of SERVERS) pair.machines[name].crash();
    pair.primary.start();
    await pair.waitForStates('STANDALONE/-');
    pair.secondary.start();
    await pair.waitForStates('ACTIVE/PASSIVE');
    await pair.run(2_000);
    expect(formatsOf(pair)).toEqual([format, format]);
  });
});

describe('the step to the current format', () => {
  test('comes when both servers have this release and are in sync, and then keeps the last release out', async () => {
    const pair = await started(CURRENT_RELEASE, PREVIOUS_RELEASE);
    const { formats } = serverOf(pair, 'primary').replication;
    expect(await formats.takeStep()).toBe('release');
    pair.secondary.crash();
    await pair.waitForStates('STANDALONE/-');
    expect(await formats.takeStep()).toBe('sync');
    await install(pair, CURRENT_RELEASE);
    expect([formats.isCurrent, ...formatsOf(pair)]).toEqual([true, 8, 8]);
    for (const name of SERVERS) expect(pair.said(`${name}: The upgrade is complete`)).toBe(true);

    await install(pair, PREVIOUS_RELEASE, { isEmpty: true });
    expect(pair.states).toBe('STANDALONE/WAITING');
    expect(refusals(pair)).toEqual(Array(2).fill(expect.stringContaining('upgrade the secondary')));
  });

  test.each(SERVERS)('waits while the %s holds it, in either role, and can go back', async (holder) => {
    const pair = await started(CURRENT_RELEASE, CURRENT_RELEASE, holder);
    serverOf(pair, 'primary').pair.requestSwitchover('test');
    await pair.waitForStates('PASSIVE/ACTIVE');
    await pair.run(2_000);
    for (const name of SERVERS) expect(serverOf(pair, name).replication.formats.obstacle).toBe('hold');
    await install(pair, PREVIOUS_RELEASE);
    expect([pair.states, ...formatsOf(pair)]).toEqual(['ACTIVE/PASSIVE', 7, 7]);
    await install(pair, CURRENT_RELEASE);
    expect(formatsOf(pair)).toEqual([7, 7]);
    pair.machines[holder].holdUpgrade(false);
    await pair.run(100);
    expect(formatsOf(pair)).toEqual([8, 8]);
  });

  test('lets nothing new be proposed until the standby has recorded it', async () => {
    (NEW_OPERATIONS as Set<string>).add('dropWill');
    onTestFinished(() => void (NEW_OPERATIONS as Set<string>).delete('dropWill'));
    const pair = await started(CURRENT_RELEASE, CURRENT_RELEASE, 'primary');
    const { formats, pipeline } = serverOf(pair, 'primary').replication;
    const propose = () => pipeline.propose({ type: 'dropWill', clientId: 'nobody' }, null);
    pair.secondary.disk.holdSyncs();
    const step = formats.takeStep();
    await pair.run(100);
    expect(formatsOf(pair)).toEqual([8, 7]);
    expect(propose).toThrow('the last release does not know');
    pair.secondary.releaseSyncs();
    await pair.run(100);
    expect([await step, formats.isCurrent]).toEqual([null, true]);
    expect(pair.codes).toEqual(['primary: LS_STORE_UPGRADED']);
  });

  test('is completed despite the hold if it was interrupted', async () => {
    const pair = await started(CURRENT_RELEASE, CURRENT_RELEASE, 'secondary');
    pair.primary.crash();
    contentOf(pair, 'primary').uses = { journal: 8, store: 8 };
    await pair.waitForStates('-/STANDALONE');
    pair.primary.start();
    await pair.waitForStates('PASSIVE/ACTIVE');
    await pair.run(100);
    expect(formatsOf(pair)).toEqual([8, 8]);
  });

  test('is not taken by an empty store that joins the last release', async () => {
    const pair = await started(PREVIOUS_RELEASE, PREVIOUS_RELEASE);
    await install(pair, CURRENT_RELEASE, { isEmpty: true });
    expect([pair.states, ...formatsOf(pair)]).toEqual(['ACTIVE/PASSIVE', 7, 7]);
  });
});

describe('stores of an earlier format', () => {
  const ancient: SimRelease = { ...PREVIOUS_RELEASE, program: '0.7.0' };

  async function stoppedAtFormat6(): Promise<TestPair> {
    const pair = await started(PREVIOUS_RELEASE, PREVIOUS_RELEASE);
    for (const name of SERVERS) pair.machines[name].crash();
    for (const name of SERVERS) contentOf(pair, name).uses = { journal: 6, store: 6 };
    return pair;
  }

  test('move to that of the last release when a server is active alone, and on when the other has joined', async () => {
    const pair = await stoppedAtFormat6();
    for (const name of SERVERS) pair.machines[name].install(CURRENT_RELEASE);
    pair.primary.start();
    await pair.waitForStates('STANDALONE/-');
    expect(formatsOf(pair)).toEqual([7, 6]);
    pair.secondary.start();
    await pair.waitForStates('ACTIVE/PASSIVE');
    await pair.run(100);
    expect(formatsOf(pair)).toEqual([8, 8]);
  });

  test.each(SERVERS)('stay as they are on a %s whose peer is too old, with both ways on', async (name) => {
    const pair = await stoppedAtFormat6();
    for (const one of SERVERS) pair.machines[one].install(one === name ? CURRENT_RELEASE : ancient);
    for (const one of SERVERS) pair.machines[one].start();
    await pair.run(LONG_MS);
    expect(serverOf(pair, name).pair.state).toBe('WAITING');
    expect(contentOf(pair, name).uses.store).toBe(6);
    const why = /runs release 0\.7\.0.*Either install 0\.8\.0 on both.*or stop both/;
    expect(refusals(pair).filter((text) => text.startsWith(name))).toEqual([expect.stringMatching(why)]);
    expect(serverOf(pair, name).pair.context.why).toMatch(why);
  });
});

test('a server keeps of a record what it knows, whatever a later release has added', async () => {
  const withKey = (frame: Frame): Frame =>
    frame.type === 'named' ? { ...frame, record: { ...frame.record, ...{ weather: 'fine' } } } : frame;
  const later: SimRelease = {
    ...CURRENT_RELEASE,
    channel: (inner) => ({
      open: (events) => inner.open(events),
      send: (frame) => inner.send(withKey(frame)),
      backlog: () => inner.backlog(),
      drop: (why) => inner.drop(why),
      close: () => inner.close(),
    }),
  };
  const pair = await started(later, CURRENT_RELEASE);
  await install(pair, CURRENT_RELEASE);
  expect(pair.states).toBe('ACTIVE/PASSIVE');
});
