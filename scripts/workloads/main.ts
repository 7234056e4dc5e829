/**
 * Runs generated workloads, each on a new pair whose servers have a real memory limit. No server may end, every accepted
 * message must arrive, and the pair must be protected again. Needs root. Ctrl-C stops after the current workload.
 *
 *     npm run workloads -- [--memory 512] [--count 20] [--from 1] [--seed 7] [--set KEY=VALUE] [--list] [--out run/workloads]
 *
 * `--memory`: MiB for each server. `--from`: the first seed. `--seed`: runs only this one, and may be repeated. `--set`:
 * a setting for both servers. `--list`: only prints the workloads. Exit code 1: a workload has failed.
 */
import { mkdirSync, statfsSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { LimitedPair } from './limited-pair.ts';
import { runWorkload } from './run.ts';
import { range } from './traffic.ts';
import { drawWorkload, workloadText } from './workload.ts';

const TMPFS = 0x0102_1994;

const { values } = parseArgs({
  options: {
    memory: { type: 'string', default: '512' },
    count: { type: 'string', default: '20' },
    from: { type: 'string', default: '1' },
    seed: { type: 'string', multiple: true },
    set: { type: 'string', multiple: true, default: [] },
    list: { type: 'boolean', default: false },
    out: { type: 'string', default: 'run/workloads' },
  },
});
const seeds = values.seed?.map(wholeNumber) ?? range(wholeNumber(values.count), wholeNumber(values.from));
if (values.list) for (const seed of seeds) console.log(`${seed}  ${workloadText(drawWorkload(seed))}`);
else process.exitCode = await runAll();

function wholeNumber(text: string): number {
  if (!/^\d+$/.test(text)) throw new Error(`not a whole number: ${text}`);
  return Number(text);
}

async function runAll(): Promise<number> {
  if (process.getuid?.() !== 0) throw new Error('the memory limits need root');
  // A store in memory would count towards the limit.
  if (statfsSync(tmpdir()).type === TMPFS) process.env['TMPDIR'] = '/var/tmp';
  // Both shorten the start of each server.
  process.env['NODE_COMPILE_CACHE'] ??= resolve('node_modules/.cache/lockstep/compiled');
  delete process.env['NODE_EXTRA_CA_CERTS'];
  const interrupted = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => interrupted.abort());

  const options = { memoryMib: wholeNumber(values.memory), sets: values.set };
  const failed: number[] = [];
  const start = performance.now();
  let [done, alarmed] = [0, 0];
  for (const seed of seeds) {
    if (interrupted.signal.aborted) break;
    const [workload, from] = [drawWorkload(seed), performance.now()];
    const pair = await LimitedPair.start(options);
    const { failure, log } = await runWorkload(workload, pair).finally(() => pair.close());
    const { primary, secondary } = pair.peakMib;
    const figures = `${primary} and ${secondary} MiB, alarm ${pair.alarm}, ${secondsSince(from)} s`;
    console.log(`${seed}  ${failure === null ? 'passed' : 'FAILED'}  ${workloadText(workload)}: ${figures}`);
    done += 1;
    if (pair.alarm !== 'off') alarmed += 1;
    if (failure === null) continue;
    failed.push(seed);
    console.log(`   ${failure}\n   Log: ${keep(seed, log)}\n   Repeat it: ${repeatCommand(seed)}`);
  }
  const which = failed.length > 0 ? ` (${failed.join(', ')})` : '';
  console.log(
    `${done} workloads in ${secondsSince(start)} s: ${failed.length} failed${which}, ${alarmed} reached the memory alarm.`,
  );
  return failed.length === 0 && done === seeds.length ? 0 : 1;
}

function secondsSince(start: number): string {
  return ((performance.now() - start) / 1000).toFixed(1);
}

function keep(seed: number, log: string): string {
  const file = join(resolve(values.out), `seed-${seed}-${values.memory}.log`);
  mkdirSync(values.out, { recursive: true });
  writeFileSync(file, log);
  return file;
}

function repeatCommand(seed: number): string {
  const sets = values.set.map((set) => ` --set '${set}'`).join('');
  return `npm run workloads -- --memory ${values.memory} --seed ${seed}${sets}`;
}
