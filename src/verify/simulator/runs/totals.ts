/**
 * The totals of many runs: their virtual time, their faults, and which of them broke a guarantee. The order of the
 * runs makes no difference.
 */
import type { FaultName } from '../faults/index.ts';
import type { LockKind } from '../pair/sim-pair.ts';
import type { RunResult } from './simulate.ts';
import { Trace } from './trace.ts';

/** The summary of a run. A failed run also includes its story. Plain JSON. */
export type RunSummary = Omit<RunResult, 'trace' | 'story'> &
  Readonly<{
    story: readonly string[] | null;
    /** CPU time. */
    cpuMs: number;
  }>;

export type RunTotals = Readonly<{
  runs: number;
  /** Number of runs with each kind of lock. */
  locks: Readonly<Record<LockKind, number>>;
  /** Failed runs, by seed. */
  broken: readonly RunSummary[];
  /**
   * A hash of all runs' hashes, in the order of their seeds. It is the same for the same seeds on any
   * machine.
   */
  hash: string;
  virtualHours: number;
  cpuSeconds: number;
  acknowledged: number;
  delivered: number;
  /** The longest time that a run needed to recover after its last fault. */
  healedMsMax: number;
  faults: Readonly<Partial<Record<FaultName, number>>>;
  states: Readonly<Partial<Record<string, number>>>;
  forwards: Readonly<Partial<Record<string, number>>>;
  jms: Readonly<Partial<Record<string, number>>>;
  lasting: Readonly<Partial<Record<string, number>>>;
  archive: Readonly<Partial<Record<string, number>>>;
}>;

export function runTotalsOf(unordered: readonly RunSummary[]): RunTotals {
  const runs = [...unordered].sort((a, b) => a.seed - b.seed);
  const sum = (of: (run: RunSummary) => number): number => runs.reduce((all, run) => all + of(run), 0);
  const runsWith = (kind: LockKind): number => runs.filter(({ lock }) => lock === kind).length;
  const trace = new Trace(() => 0);
  for (const { seed, hash } of runs) trace.addToHash(`${seed} ${hash}\n`);
  return {
    runs: runs.length,
    locks: { share: runsWith('share'), witness: runsWith('witness') },
    broken: runs.filter(({ broken }) => broken !== null),
    hash: trace.hash,
    virtualHours: sum(({ virtualMs }) => virtualMs) / 3_600_000,
    cpuSeconds: sum(({ cpuMs }) => cpuMs) / 1_000,
    acknowledged: sum(({ acknowledged }) => acknowledged),
    delivered: sum(({ delivered }) => delivered),
    healedMsMax: Math.max(0, ...runs.map(({ healedMs }) => healedMs)),
    faults: counted(runs.map(({ faults }) => faults)),
    states: counted(runs.map(({ states }) => states)),
    forwards: counted(runs.map(({ forwards }) => forwards)),
    jms: counted(runs.map(({ jms }) => jms)),
    lasting: counted(runs.map(({ lasting }) => lasting)),
    archive: counted(runs.map(({ archive }) => archive)),
  };
}

/** Adds the counts of each name, and sorts them by frequency. */
function counted<Name extends string>(
  all: readonly Readonly<Partial<Record<Name, number>>>[],
): Readonly<Partial<Record<Name, number>>> {
  const sums = new Map<string, number>();
  for (const one of all)
    for (const [name, count] of Object.entries<number | undefined>(one))
      sums.set(name, (sums.get(name) ?? 0) + (count ?? 0));
  const ordered = [...sums].sort(([, a], [, b]) => b - a);
  // Contains only names that have occurred.
  return Object.fromEntries(ordered) as Partial<Record<Name, number>>;
}
