/**
 * Each kind of fault happens and is survived alone, and the seed determines which of them a run has. Source:
 * PROTOCOL.md §2, §4.
 */
import { expect, test } from 'vitest';
import { FAULT_NAMES, type FaultName } from '../../../src/verify/simulator/faults/index.ts';
import { LASTING_NAMES } from '../../../src/verify/simulator/faults/lasting.ts';
import { simulate } from '../../../src/verify/simulator/runs/simulate.ts';
import { forms } from '../../support/forms.ts';

const safetyMs = 15_000;

/** Returns how often the fault happened in the runs with only this kind, and what failed. */
async function alone(fault: FaultName, count: number): Promise<{ strikes: number; broken: string | null }> {
  let strikes = 0;
  // In the short form, a second run is needed only if the fault did not happen in the first.
  for (let seed = 1; seed <= (strikes === 0 ? 2 : count); seed += 1) {
    const { faults, broken, story } = await simulate(seed, { safetyMs, faults: [fault] });
    strikes += faults[fault] ?? 0;
    if (broken !== null)
      return { strikes, broken: `${seed}: ${broken.what}\n${story.slice(-20).join('\n')}` };
  }
  return { strikes, broken: null };
}

for (const fault of FAULT_NAMES)
  for (const { count, tags } of forms(1, 2))
    test(
      `${fault}: it strikes, the promises hold, and the pair heals, in ${count} seeds (Ack, Claim, Shrink, Grow)`,
      { tags },
      async () => {
        const { strikes, broken } = await alone(fault, count);
        expect(broken).toBe(null);
        expect(strikes).toBeGreaterThan(0);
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
  const healthy = await simulate(1, { safetyMs: 0, lasting: 'healthy' });
  const atRisk = await simulate(1, { safetyMs: 0, lasting: 'gatewaySilent' });
  expect([healthy.broken, atRisk.broken]).toEqual([null, null]);
  expect(Object.keys(healthy.lasting).join()).toContain('killed while PROTECTED');
  expect(atRisk.lasting).toEqual({ runs: 1, 'progress within ackTimeout': 1, 'not PROTECTED': 1 });
});

test('a seed decides which faults a run has: the same ones again, and others than another seed', async () => {
  const namesOf = async (seed: number): Promise<string | undefined> =>
    (await simulate(seed, { safetyMs: 10, lasting: 'none' })).story.find((line) =>
      line.includes('faults, one in'),
    );
  const names = new Set<string | undefined>();
  for (let seed = 1; seed <= 5; seed += 1) names.add(await namesOf(seed));
  expect(names.size).toBe(5);
  expect(names).toContain(await namesOf(3));
});

test('who looks closer gets the same run: verbose lines are not in the hash', async () => {
  const [plain, verbose] = [
    await simulate(7, { safetyMs }),
    await simulate(7, { safetyMs, isVerbose: true }),
  ];
  expect(verbose.hash).toBe(plain.hash);
  expect(verbose.story).toEqual(plain.story);
  expect(verbose.trace.length).toBeGreaterThan(plain.trace.length);
});
