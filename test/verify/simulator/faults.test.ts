/**
 * Each kind of fault happens and is survived alone, and the seed determines which of them a run has. Source:
 * PROTOCOL.md §2, §4.
 *
 * @module-tag slow
 */
import { expect, test } from 'vitest';
import { FAULT_NAMES, type FaultName } from '../../../src/verify/simulator/faults/index.ts';
import { LASTING_NAMES } from '../../../src/verify/simulator/faults/lasting.ts';
import { NO_EXTRAS, simulate, type SimulateOptions } from '../../../src/verify/simulator/runs/simulate.ts';

const safetyMs = 15_000;

/** Runs seeds with the faults that have not happened yet, until all have. */
async function survive(
  names: readonly FaultName[],
  options: Partial<SimulateOptions>,
  from = 1,
): Promise<void> {
  let left = names;
  for (let seed = from; left.length > 0 && seed < from + 30; seed += 1) {
    const { faults, broken, story } = await simulate(seed, { safetyMs, faults: left, ...options });
    expect(broken, `seed ${seed}\n${story.slice(-20).join('\n')}`).toBe(null);
    left = left.filter((name) => faults[name] === undefined);
  }
  expect(left).toEqual([]);
}

test('each kind of fault strikes, the promises hold, and the pair heals (Ack, Claim, Shrink, Grow)', () =>
  survive(FAULT_NAMES, { ...NO_EXTRAS, faultEveryMs: 700 }));

for (const fault of FAULT_NAMES)
  test(
    `${fault}: it strikes alone, the promises hold, and the pair heals (Ack, Claim, Shrink, Grow)`,
    { tags: ['long'] },
    async () => {
      for (const from of [1, 2]) await survive([fault], {}, from);
    },
  );

for (const lasting of LASTING_NAMES)
  test(`${lasting} lasts, and the promises hold meanwhile (Progress)`, { tags: ['long'] }, async () => {
    for (let seed = 1; seed <= 3; seed += 1) {
      const { broken, story } = await simulate(seed, { safetyMs, lasting });
      expect(broken).toBe(null);
      expect(story.join('\n')).toContain(`lasting fault: ${lasting} `);
    }
  });

test('a server is killed only if the pair is PROTECTED, even in the shortest run', async () => {
  const healthy = await simulate(1, { ...NO_EXTRAS, safetyMs: 0, lasting: 'healthy' });
  const atRisk = await simulate(1, { ...NO_EXTRAS, safetyMs: 0, lasting: 'gatewaySilent' });
  expect([healthy.broken, atRisk.broken]).toEqual([null, null]);
  expect(Object.keys(healthy.lasting).join()).toContain('killed while PROTECTED');
  expect(atRisk.lasting).toEqual({ runs: 1, 'progress within ackTimeout': 1, 'not PROTECTED': 1 });
});

test('a seed decides which faults a run has: the same ones again, and others than another seed', async () => {
  const namesOf = async (seed: number): Promise<string | undefined> =>
    (await simulate(seed, { ...NO_EXTRAS, safetyMs: 10 })).story.find((line) =>
      line.includes('faults, one in'),
    );
  const names = new Set<string | undefined>();
  for (let seed = 1; seed <= 3; seed += 1) names.add(await namesOf(seed));
  expect(names.size).toBe(3);
  expect(names).toContain(await namesOf(3));
});

test('who looks closer gets the same run: verbose lines are not in the hash', async () => {
  const [plain, verbose] = [
    await simulate(7, { ...NO_EXTRAS, safetyMs: 3_000 }),
    await simulate(7, { ...NO_EXTRAS, safetyMs: 3_000, isVerbose: true }),
  ];
  expect(verbose.hash).toBe(plain.hash);
  expect(verbose.story).toEqual(plain.story);
  expect(verbose.trace.length).toBeGreaterThan(plain.trace.length);
});
