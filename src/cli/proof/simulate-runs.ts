/**
 * Runs simulations in this process, or in several processes that each get slices of the seeds and print a line per
 * run.
 */
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { present } from '../../base/index.ts';
import {
  simulate,
  type FaultName,
  type ForwardChoice,
  type LockKind,
  type Run,
} from '../../simulator/index.ts';

export type Wanted = Readonly<{
  from: number;
  seeds: number;
  /** Virtual time with faults in each run. */
  seconds: number;
  /** If absent, the seed selects them. */
  faults?: readonly FaultName[];
  /** If absent, the seed selects it. */
  lock?: LockKind;
  /** If absent, the seed selects them. */
  forwards?: ForwardChoice;
}>;

/** Small enough that all processes end at about the same time, and large enough that their start does not matter. */
const SLICE_SEEDS = { min: 10, max: 250 };

export async function runOf(
  seed: number,
  { seconds, faults, lock, forwards }: Wanted,
  isVerbose: boolean,
): Promise<Readonly<{ run: Run; trace: readonly string[]; story: readonly string[] }>> {
  const before = process.cpuUsage();
  const verdict = await simulate(seed, {
    safetyMs: seconds * 1_000,
    faults: faults ?? null,
    lock: lock ?? null,
    forwards: forwards ?? null,
    isVerbose,
  });
  const { user, system } = process.cpuUsage(before);
  const { trace, story, ...rest } = verdict;
  const cpuMs = (user + system) / 1_000;
  return { trace, story, run: { ...rest, story: verdict.broken === null ? null : story, cpuMs } };
}

export async function* runsHere(wanted: Wanted): AsyncGenerator<Run> {
  for (let seed = wanted.from; seed < wanted.from + wanted.seeds; seed += 1)
    yield (await runOf(seed, wanted, false)).run;
}

/** Yields runs in the order in which they end. Rejects if a process fails. */
export async function* runsInProcesses(wanted: Wanted, jobs: number): AsyncGenerator<Run> {
  const slices = slicesOf(wanted, jobs);
  const ended: Run[] = [];
  let wake = (): void => undefined;
  let left = jobs;
  const failures: unknown[] = [];
  const work = async (): Promise<void> => {
    for (let slice = slices.shift(); slice !== undefined && failures.length === 0; slice = slices.shift())
      await sliceInProcess(slice, (run) => {
        ended.push(run);
        wake();
      });
  };
  for (let job = 0; job < jobs; job += 1)
    void work()
      .catch((failure: unknown) => void failures.push(failure))
      .finally(() => {
        left -= 1;
        wake();
      });
  while (left > 0 || ended.length > 0) {
    const run = ended.shift();
    if (run !== undefined) yield run;
    else await new Promise<void>((resolve) => (wake = resolve));
  }
  if (failures.length > 0) throw new Error('a process of the simulation has failed', { cause: failures[0] });
}

export function slicesOf(wanted: Wanted, jobs: number): Wanted[] {
  const { min, max } = SLICE_SEEDS;
  const size = Math.min(max, Math.max(min, Math.ceil(wanted.seeds / (jobs * 4))));
  const end = wanted.from + wanted.seeds;
  const slices: Wanted[] = [];
  for (let from = wanted.from; from < end; from += size)
    slices.push({ ...wanted, from, seeds: Math.min(size, end - from) });
  return slices;
}

/** Returns the arguments for what the seed does not select. */
export const choicesOf = ({ faults, lock, forwards }: Wanted): string[] => [
  ...(faults === undefined ? [] : ['--faults', faults.join(',')]),
  ...(lock === undefined ? [] : ['--lock', lock]),
  ...(forwards === undefined ? [] : ['--forwards', forwards]),
];

function sliceInProcess(wanted: Wanted, ran: (run: Run) => void): Promise<void> {
  const { from, seeds, seconds } = wanted;
  const program = present(process.argv[1], 'the path of this program');
  const numbers = ['--from', from, '--seeds', seeds, '--seconds', seconds].map(String);
  const child = spawn(
    process.execPath,
    [...process.execArgv, program, 'simulate', '--lines', ...numbers, ...choicesOf(wanted)],
    { stdio: ['ignore', 'pipe', 'inherit'] },
  );
  // Written by the same version of this program.
  createInterface({ input: child.stdout }).on('line', (line) => ran(JSON.parse(line) as Run));
  return new Promise((resolve, reject) => {
    child.once('error', reject);
    child.once('close', (code, signal) => {
      if (code === 0) resolve();
      else reject(new Error(`the process for seeds from ${from} ended with ${signal ?? code ?? '?'}`));
    });
  });
}
