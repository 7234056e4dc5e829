/**
 * Damages each kind of file and block of real servers, stopped and running. The pair must repair it without a person.
 * Source: PROTOCOL.md §2 Repair.
 *
 * @module-tag slow
 */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { otherServer, SERVERS, type ServerName } from '../../src/base/index.ts';
import { pairVerdict } from '../../src/core/verdict/index.ts';
import { SimRandom } from '../../src/verify/simulator/time/sim-random.ts';
import { BLOCK_DAMAGE, damageFile, FILE_DAMAGE, type DamageKind } from '../support/damage/file-damage.ts';
import { SamplePair } from '../support/damage/sample-pair.ts';
import { blocksOfStore, UNUSED } from '../support/damage/store-blocks.ts';
import type { PairUnderTest } from '../support/processes/pair.ts';

const UNIT = readFileSync(new URL('../../scripts/package/system/lockstep.service', import.meta.url), 'utf8');
const NOT_RESTARTED = [
  0,
  ...(/^RestartPreventExitStatus=(.*)/m.exec(UNIT)?.[1].split(' ').map(Number) ?? []),
];
const ALL_DAMAGE = [...BLOCK_DAMAGE, ...FILE_DAMAGE];

type Trial = Readonly<{
  block: string;
  kind: DamageKind;
  when: 'stopped' | 'running';
  role: 'active' | 'passive';
}>;

const SHORT_FORM: readonly Trial[] = [
  { block: 'state: leaf', kind: 'earlier content', when: 'stopped', role: 'passive' },
  { block: 'state: branch', kind: 'zeros', when: 'running', role: 'active' },
  { block: 'state: meta page', kind: 'deleted', when: 'running', role: 'passive' },
  { block: 'journal: entries', kind: 'wrong bit', when: 'running', role: 'passive' },
  { block: 'current', kind: 'wrong bit', when: 'stopped', role: 'passive' },
];

/** Starts a server again if systemd would. */
function restartIfEnded(pair: PairUnderTest, name: ServerName): void {
  const { exitCode, signalCode } = pair.server(name).process;
  expect(NOT_RESTARTED, `the exit code of the ${name}\n${pair.transcript()}`).not.toContain(exitCode);
  if (exitCode !== null || signalCode !== null) pair.start(name);
}

/** Checks the store until it is whole and the pair is PROTECTED. */
async function repaired(pair: PairUnderTest, name: ServerName): Promise<void> {
  let asked: Readonly<{ pid: number; number: number }> | null = null;
  const isRepaired = async (): Promise<boolean> => {
    const { pid } = pair.server(name);
    if (asked?.pid !== pid)
      asked = { pid, number: (await pair.client(name).post('/store-check', {})).number };
    const { check } = await pair.client(name).get('/store', {});
    const [primary, secondary] = await Promise.all(SERVERS.map((one) => pair.status(one)));
    return (
      check?.result === 'whole' &&
      check.number >= asked.number &&
      pairVerdict({ primary, secondary }).word === 'PROTECTED'
    );
  };
  await pair.until(
    'a whole store in a protected pair',
    async () => {
      for (const one of SERVERS) restartIfEnded(pair, one);
      return (await isRepaired().catch(() => false)) || null;
    },
    90_000,
  );
}

async function runTrial(sample: SamplePair, trial: Trial, random: SimRandom): Promise<void> {
  const { pair } = sample;
  for (let round = 0; round < 2; round += 1) await sample.publish(15);
  const name = (await pair.waitUntilProtected())[trial.role];
  if (trial.when === 'stopped') {
    pair.server(name).kill(random.oneOf(['SIGTERM', 'SIGKILL']));
    await pair.server(name).ended;
  }
  const found = (await blocksOfStore(pair.storePath(name))).filter(({ kind }) => kind === trial.block);
  // Some files come and go.
  if (found.length > 0) {
    const { path, blocks } = random.oneOf(found);
    const history = await sample.historyOf(path, trial.block === 'state: leaf' && trial.when === 'stopped');
    await damageFile(path, { kind: trial.kind, block: random.oneOf(blocks) }, { random, history });
  }
  if (trial.when === 'stopped') pair.start(name);
  // A checkpoint may meet the damage before the check does.
  else if (random.chance(0.5)) await sample.checkpoint(name).catch(() => undefined);
  await repaired(pair, name);
  if ((await pair.waitUntilProtected()).active !== name)
    await expect
      .poll(() => pair.client(otherServer(name)).post('/switchover', { why: 'a test' }))
      .toMatchObject({ kind: 'done' });
  await pair.waitForState(name, 'ACTIVE');
  const { got, sent } = await sample.receive(name);
  expect(got).toEqual(sent);
}

async function runTrials(seed: number, trialsOf: (blocks: string[], random: SimRandom) => readonly Trial[]) {
  const random = new SimRandom(seed);
  const sample = await SamplePair.start(random);
  await sample.publish(30);
  const all = await Promise.all(SERVERS.map((name) => blocksOfStore(sample.pair.storePath(name))));
  const trials = trialsOf([...new Set(all.flat().map(({ kind }) => kind))].sort(), random);
  for (const trial of trials) {
    await runTrial(sample, trial, random).catch((cause: unknown) => {
      throw new Error(`the trial ${JSON.stringify(trial)} failed`, { cause });
    });
  }
  return trials.length;
}

test('after some kinds of damage, the pair is protected again with every message', async () => {
  expect(await runTrials(1, () => SHORT_FORM)).toBe(SHORT_FORM.length);
});

test.for(['stopped', 'running'] as const)(
  'the same for each kind of file and block of a server that is %s',
  { tags: ['long'] },
  async (when) => {
    const count = await runTrials(2, (blocks, random) =>
      blocks.flatMap((block) => {
        const isData = /^(state|journal): /.test(block) && !block.endsWith(UNUSED);
        const kinds = isData
          ? [...BLOCK_DAMAGE, random.oneOf(FILE_DAMAGE)]
          : [0, 1].map(() => random.oneOf(ALL_DAMAGE));
        return kinds.map((kind) => ({
          block,
          kind,
          when,
          role: random.oneOf(['active', 'passive'] as const),
        }));
      }),
    );
    // For the page of guarantees.
    console.log(`${count} trials`);
    expect(count).toBeGreaterThan(60);
  },
);
