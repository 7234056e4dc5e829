/**
 * Searches for a seed with which a planted bug breaks a guarantee. The same seed and scenario must then pass
 * without the bug. If this control run fails too, the bug does not count as found.
 */
import { PLANTED, plainSetting, type Planted, type PlantName } from '../planted/index.ts';
import { simulate, type SimulateOptions, type Verdict } from './simulate.ts';

export type Hunt = Readonly<{
  name: PlantName;
  /** The first seed that fails with the bug and passes without it; null if there was none. */
  caught: Readonly<{ seed: number; promise: string; what: string; atMs: number }> | null;
  tried: number;
  /** Seeds that fail in the same scenario without the bug. */
  unclean: readonly number[];
}>;

export type HuntOptions = Readonly<{ from: number; seeds: number; safetyMs: number }>;

/** Runs the seed with the bug, in its scenario. */
export function plantedRun(name: PlantName, seed: number, safetyMs: number): Promise<Verdict> {
  return simulate(seed, { ...surroundings(name), safetyMs, plant: PLANTED[name].plant() });
}

/** Runs the same seed without the bug, as a control. */
export function controlRun(name: PlantName, seed: number, safetyMs: number): Promise<Verdict> {
  return simulate(seed, { ...surroundings(name), safetyMs });
}

function surroundings(name: PlantName): Partial<SimulateOptions> {
  const {
    setting = plainSetting,
    hasMqtt5,
    hasQueues = false,
    forwards = 'none',
    lock = 'share',
  }: Planted = PLANTED[name];
  return { setting, hasMqtt5: hasMqtt5 ?? null, hasQueues, forwards, lock };
}

export async function hunt(name: PlantName, { from, seeds, safetyMs }: HuntOptions): Promise<Hunt> {
  const unclean: number[] = [];
  for (let seed = from; seed < from + seeds; seed += 1) {
    const { broken } = await plantedRun(name, seed, safetyMs);
    if (broken === null) continue;
    const control = await controlRun(name, seed, safetyMs);
    if (control.broken === null)
      return { name, caught: { seed, ...broken }, tried: seed - from + 1, unclean };
    unclean.push(seed);
  }
  return { name, caught: null, tried: seeds, unclean };
}
