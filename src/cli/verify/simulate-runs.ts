/**
 * Runs simulations in this process, or in several processes that each get slices of the seeds and print a line per
 * run.
 */
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { required } from '../../base/index.ts';
import {
  simulate,
  type FaultName,
  type ForwardChoice,
  type LastingChoice,
  type LockKind,
  type RunSummary,
} from '../../verify/simulator/index.ts';

export type SimulationRequest = Readonly<{
  from: number;
  seeds: number;
  /** Virtual time with faults in each run. */
  seconds: number;
  /** If absent, the seed selects them. */
  faults?: readonly FaultName[];
  /** If absent, the seed selects it. */
  lock?: LockKind;
  /** If absent, the seed selects it, unless `faults` are given. */
  lasting?: LastingChoice;
  /** If absent, the seed selects them. */
  forwards?: ForwardChoice;
  /** If absent, the seed selects whether there are JMS programs. */
  jms?: true;
}>;

/** Small enough that all processes end at about the same time, and large enough that their start does not matter. */
const SLICE_SEEDS = { min: 10, max: 250 };

export async function runSeed(
  seed: number,
  { seconds, faults, lasting, lock, forwards, jms }: SimulationRequest,
  isVerbose: boolean,
): Promise<Readonly<{ run: RunSummary; trace: readonly string[]; story: readonly string[] }>> {
  const before = process.cpuUsage();
  const result = await simulate(seed, {
    safetyMs: seconds * 1_000,
    faults: faults ?? null,
    lasting: lasting ?? null,
    lock: lock ?? null,
    forwards: forwards ?? null,
    hasJms: jms ?? null,
    isVerbose,
  });
  const { user, system } = process.cpuUsage(before);
  const { trace, story, ...rest } = result;
  const cpuMs = (user + system) / 1_000;
  return { trace, story, run: { ...rest, story: result.broken === null ? null : story, cpuMs } };
}

export async function* runsInThisProcess(request: SimulationRequest): AsyncGenerator<RunSummary> {
  for (let seed = request.from; seed < request.from + request.seeds; seed += 1)
    yield (await runSeed(seed, request, false)).run;
}

/** Yields runs in the order in which they end. Rejects if a process fails. */
export async function* runsInProcesses(request: SimulationRequest, jobs: number): AsyncGenerator<RunSummary> {
  const slices = slicesOf(request, jobs);
  const ended: RunSummary[] = [];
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

export function slicesOf(request: SimulationRequest, jobs: number): SimulationRequest[] {
  const { min, max } = SLICE_SEEDS;
  const size = Math.min(max, Math.max(min, Math.ceil(request.seeds / (jobs * 4))));
  const end = request.from + request.seeds;
  const slices: SimulationRequest[] = [];
  for (let from = request.from; from < end; from += size)
    slices.push({ ...request, from, seeds: Math.min(size, end - from) });
  return slices;
}

/** Returns the arguments for what the seed does not select. */
export const choiceArguments = ({ faults, lasting, lock, forwards, jms }: SimulationRequest): string[] => [
  ...(faults === undefined ? [] : ['--faults', faults.join(',')]),
  ...(lasting === undefined ? [] : ['--lasting', lasting]),
  ...(lock === undefined ? [] : ['--lock', lock]),
  ...(forwards === undefined ? [] : ['--forwards', forwards]),
  ...(jms === undefined ? [] : ['--jms']),
];

function sliceInProcess(request: SimulationRequest, onRun: (run: RunSummary) => void): Promise<void> {
  const { from, seeds, seconds } = request;
  const program = required(process.argv[1], 'the path of this program');
  const numbers = ['--from', from, '--seeds', seeds, '--seconds', seconds].map(String);
  const child = spawn(
    process.execPath,
    [...process.execArgv, program, 'simulate', '--lines', ...numbers, ...choiceArguments(request)],
    { stdio: ['ignore', 'pipe', 'inherit'] },
  );
  // Written by the same version of this program.
  createInterface({ input: child.stdout }).on('line', (line) => onRun(JSON.parse(line) as RunSummary));
  return new Promise((resolve, reject) => {
    child.once('error', reject);
    child.once('close', (code, signal) => {
      if (code === 0) resolve();
      else reject(new Error(`the process for seeds from ${from} ended with ${signal ?? code ?? '?'}`));
    });
  });
}
