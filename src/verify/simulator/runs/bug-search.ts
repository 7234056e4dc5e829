/**
 * Searches for a seed with which a planted bug breaks a guarantee. The same seed and scenario must then pass
 * without the bug. If this control run fails too, the bug does not count as found.
 */
import { PLANTED, type PlantedBug, type PlantName } from '../planted/index.ts';
import { NO_EXTRAS, simulate, type SimulateOptions, type RunResult } from './simulate.ts';

export type BugSearch = Readonly<{
  name: PlantName;
  /** The first seed that fails with the bug and passes without it; null if there was none. */
  caught: Readonly<{ seed: number; promise: string; what: string; atMs: number }> | null;
  tried: number;
  /** Seeds that fail in the same scenario without the bug. */
  unclean: readonly number[];
}>;

export type BugSearchOptions = Readonly<{ from: number; seeds: number; safetyMs: number }> &
  Pick<SimulateOptions, 'onlyPromise'>;

/** Runs the seed with the bug, in its scenario. */
function plantedRun(
  name: PlantName,
  seed: number,
  safetyMs: number,
  onlyPromise?: string,
): Promise<RunResult> {
  return simulate(seed, { ...optionsFor(name), safetyMs, onlyPromise, plant: PLANTED[name].plant() });
}

/** Runs the same seed without the bug, as a control. */
function controlRun(name: PlantName, seed: number, safetyMs: number): Promise<RunResult> {
  return simulate(seed, { ...optionsFor(name), safetyMs });
}

/** A run has only what its bug needs, so that many seeds show the bug. */
function optionsFor(name: PlantName): Partial<SimulateOptions> {
  const { description: _, plant: __, ...needs }: PlantedBug = PLANTED[name];
  return { ...NO_EXTRAS, faults: [], faultEveryMs: 1_000, lock: 'share', orders: 'none', ...needs };
}

export async function searchForBug(
  name: PlantName,
  { from, seeds, safetyMs, onlyPromise }: BugSearchOptions,
): Promise<BugSearch> {
  const unclean: number[] = [];
  for (let seed = from; seed < from + seeds; seed += 1) {
    const { broken } = await plantedRun(name, seed, safetyMs, onlyPromise);
    if (broken === null) continue;
    const control = await controlRun(name, seed, safetyMs);
    if (control.broken === null)
      return { name, caught: { seed, ...broken }, tried: seed - from + 1, unclean };
    unclean.push(seed);
  }
  return { name, caught: null, tried: seeds, unclean };
}
