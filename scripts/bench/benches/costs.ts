/** Splits the CPU time of the benchmark `crowd` by function. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Bench } from '../bench.ts';
import { startedPair } from '../brokers.ts';
import { arrivals } from '../clients.ts';
import { startLoad, type Traffic } from '../load.ts';
import { fineCpuSeconds } from '../processes.ts';
import { namesOf, OWNERS, PERF_FLAGS, sample, type Tick } from '../profiling/perf.ts';
import type { Session } from '../session.ts';

/** Calls `marked` when the measured time starts and stops. Returns the number of messages or connections in it. */
type Shape = (session: Session, endpoint: string, marked: () => void) => Promise<number>;

const secondsOf = (session: Session): number => session.either(session.number('seconds'), 1);

const publishing =
  (traffic: Partial<Traffic>): Shape =>
  async (session, endpoint, marked) => {
    const more = ['--open', '--warmup', 2];
    const whole = { endpoints: [endpoint], seconds: secondsOf(session), more, ...traffic };
    const found = await startLoad(session, { ...whole, topics: 'shared' }, marked).report;
    return Math.max(found.acksPerSec, found.delivPerSec) * found.seconds;
  };

const FRESH = 'fresh pair';

const SHAPES: Readonly<Record<string, Shape>> = {
  '2000 × 1/s': publishing({ publishers: 2_000, subscribers: 1, rate: 2_000 }),
  [FRESH]: publishing({ publishers: 2_000, rate: 2_000, seconds: 10, more: ['--open', '--warmup', 0] }),
  '2000 × 5/s': publishing({ publishers: 2_000, subscribers: 1, rate: 10_000 }),
  '2000 × 10/s': publishing({ publishers: 2_000, subscribers: 1, rate: 20_000 }),
  'each to 1000': publishing({ publishers: 5, subscribers: 1_000, rate: 10 }),
  '1×1': publishing({ window: 1, more: ['--warmup', 2] }),
  connections: async (session, endpoint, marked) => {
    const count = 500 * secondsOf(session);
    marked();
    await arrivals(Number(endpoint.split(':')[1]), count, 500);
    marked();
    return count;
  },
};

export const costs: Bench = {
  name: 'costs',
  question: 'Which functions take the CPU time of many devices?',
  setup:
    "The loads of `crowd`, and one publisher with one message in flight, sampled with `perf` (Debian: `linux-perf`, as root). It counts all threads of both servers. The pair is warm, except for `fresh pair`. The first rows show whose code was running, and then the directories of Lockstep's. The others show the innermost JavaScript function, with the native code and the system calls below it. V8 reuses the addresses of its code, so a small row can have the name of an earlier function.",
  unit: 'µs for each message, delivery or connection',
  columns: { both: 'µs', active: 'µs', 'in the kernel': 'µs' },
  needsBuild: true,
  takesOthers: false,
  runs: 3,
  options: {
    seconds: { default: '6', text: 'measured seconds of each run' },
    functions: { default: '15', text: 'number of functions and directories to show' },
  },
  async run(session) {
    for (const [name, shape] of Object.entries(SHAPES)) {
      if (!session.isWanted(name)) continue;
      session.tell(name);
      const runs = await measured(session, shape, name === FRESH);
      const row = (title: string, counts: (tick: Tick) => boolean): void => {
        for (const run of runs) {
          const ticks = run.filter(counts);
          const figures = {
            both: sumOf(ticks),
            active: sumOf(ticks.filter(({ isActive }) => isActive)),
            'in the kernel': sumOf(ticks.filter(({ owner }) => owner === 'kernel')),
          };
          session.report.add(`${name}: ${title}`, { figures });
        }
      };
      row('everything', () => true);
      for (const owner of OWNERS) row(owner, (tick) => tick.owner === owner);
      for (const nameOf of [directoryOf, ({ task }: Tick) => task])
        for (const title of mostExpensive(runs.flat(), nameOf).slice(0, session.number('functions')))
          row(title, (tick) => nameOf(tick) === title);
    }
  },
};

/** `us`: what the sample stands for, per message. */
type Weighed = Tick & Readonly<{ us: number; isActive: boolean }>;

const sumOf = (ticks: readonly Weighed[]): number => ticks.reduce((sum, { us }) => sum + us, 0);

/** Null for code that is not Lockstep's. */
const directoryOf = ({ owner, task }: Tick): string | null =>
  owner === 'Lockstep' ? (/(\w+(\/\w+)?)\/\S+$/.exec(task)?.[1] ?? null) : null;

function mostExpensive(ticks: readonly Weighed[], nameOf: (tick: Tick) => string | null): string[] {
  const sums = new Map<string, number>();
  for (const tick of ticks) {
    const name = nameOf(tick);
    if (name !== null) sums.set(name, (sums.get(name) ?? 0) + tick.us);
  }
  return [...sums].sort(([, a], [, b]) => b - a).map(([name]) => name);
}

/** Returns the samples of each run. `isFresh`: each run has a new pair. */
async function measured(session: Session, shape: Shape, isFresh: boolean): Promise<Weighed[][]> {
  const runs: Weighed[][] = [];
  while (runs.length < session.asked.runs) {
    const { pair, active, passive, endpoints, end } = await startedPair(session, [], ({ places }) => {
      for (const server of ['primary', 'secondary'] as const)
        places[server] = { ...places[server], flags: [...PERF_FLAGS] };
    });
    const [endpoint = ''] = endpoints;
    const pids = [active, passive].map((server) => pair.server(server).pid);
    session.closeLater(() => pids.forEach((pid) => rmSync(namesOf(pid), { force: true })));
    if (!isFresh) await shape(session, endpoint, () => undefined);
    do runs.push(await sampledRun(session, pids, (marked) => shape(session, endpoint, marked)));
    while (!isFresh && runs.length < session.asked.runs);
    await end();
  }
  return runs;
}

/** `pids`: the active server first. */
async function sampledRun(
  session: Session,
  pids: readonly number[],
  run: (marked: () => void) => Promise<number>,
): Promise<Weighed[]> {
  const usedSeconds = (): number => pids.reduce((sum, pid) => sum + fineCpuSeconds(pid), 0);
  const used: number[] = [];
  let stop = (): Promise<Tick[]> => Promise.resolve([]);
  let sampled = stop();
  const count = await run(() => {
    if (used.push(usedSeconds()) === 1) stop = sample(pids, join(session.directory, 'perf.data'));
    else sampled = stop();
  });
  const [ticks, [before = 0, after = 0]] = [await sampled, used];
  const us = ((after - before) * 1e6) / count / ticks.length;
  return ticks.map((tick) => ({ ...tick, us, isActive: tick.pid === pids[0] }));
}
