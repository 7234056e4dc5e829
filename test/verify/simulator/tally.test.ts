/** Adding up runs, and sharing them between processes. */
import { expect, test } from 'vitest';
import { slicesOf } from '../../../src/cli/verify/simulate-runs.ts';
import { runTotalsOf, type RunSummary } from '../../../src/verify/simulator/runs/totals.ts';

const run = (seed: number, more: Partial<RunSummary> = {}): RunSummary => ({
  seed,
  lock: seed === 3 ? 'witness' : 'share',
  broken: null,
  hash: `hash of ${seed}`,
  story: null,
  virtualMs: 3_600_000,
  healedMs: seed,
  acknowledged: 10,
  delivered: 20,
  faults: { crash: seed },
  states: { WAITING: 2 },
  forwards: {},
  jms: {},
  lasting: { runs: 1 },
  archive: { traces: 2 },
  cpuMs: 500,
  ...more,
});

test('the sum is the same in whatever order the runs end', () => {
  const broken = run(2, { broken: { promise: 'p', what: 'w', atMs: 1 }, faults: { cut: 3 } });
  const totals = runTotalsOf([run(3), run(1), broken]);
  expect(totals).toEqual(runTotalsOf([run(1), broken, run(3)]));
  expect(totals).toMatchObject({
    runs: 3,
    locks: { share: 2, witness: 1 },
    virtualHours: 3,
    lasting: { runs: 3 },
    archive: { traces: 6 },
    cpuSeconds: 1.5,
    acknowledged: 30,
    delivered: 60,
  });
  expect(totals).toMatchObject({ healedMsMax: 3, faults: { crash: 4, cut: 3 }, states: { WAITING: 6 } });
  expect(totals.broken.map(({ seed }) => seed)).toEqual([2]);
});

test('another trace of one run is another hash of all', () => {
  expect(runTotalsOf([run(1), run(2)]).hash).not.toBe(runTotalsOf([run(1), run(2, { hash: 'other' })]).hash);
});

test('slices hold every seed of the range once', () => {
  for (const [from, seeds, jobs] of [
    [1, 30_000, 2],
    [7, 1, 4],
    [100, 53, 3],
  ] as const) {
    const all = slicesOf({ from, seeds, seconds: 120 }, jobs).flatMap((slice) =>
      Array.from({ length: slice.seeds }, (_, at) => slice.from + at),
    );
    expect(all).toEqual(Array.from({ length: seeds }, (_, at) => from + at));
  }
});
