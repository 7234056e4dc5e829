/** Measures how quickly commands and servers start. */
import { spawnSync } from 'node:child_process';
import type { Bench } from '../bench.ts';
import { startedPair } from '../brokers.ts';
import { cpuSeconds, familyOf, memoryMiB } from '../processes.ts';
import type { Sample } from '../report.ts';

/** Makes a command report its own costs when it exits. */
const USAGE = `data:text/javascript,process.on('exit', () => console.error(JSON.stringify(process.resourceUsage())))`;

export const program: Bench = {
  name: 'program',
  question: 'How long does a command take, and how much CPU time does a new pair need until it is protected?',
  setup:
    'Both servers start at the same time, with empty stores. Their figures include the lock keepers and side processes. The commands run afterwards, and `status` asks this pair.',
  unit: 'ms, ms of CPU time, MiB at the peak',
  columns: { time: 'ms', cpu: 'ms', memory: 'MiB' },
  needsBuild: true,
  takesOthers: false,
  runs: 9,
  async run(session) {
    for (let run = 1; run <= session.options.runs; run += 1) {
      const began = performance.now();
      const { pair } = await startedPair(session);
      const time = performance.now() - began;
      const pids = [pair.server('primary').pid, pair.server('secondary').pid].flatMap(familyOf);
      const total = (of: (pid: number) => number): number => pids.reduce((sum, pid) => sum + of(pid), 0);
      session.report.add('a protected pair', {
        figures: { time, cpu: total(cpuSeconds) * 1000, memory: total((pid) => memoryMiB(pid, 'VmHWM')) },
      });
      const commands = {
        '--version': [pair.hosts.primary.main, '--version'],
        status: pair.arguments('status', 'primary'),
      };
      await session.alternate(
        Object.entries(commands).map(([name, words]) => ({
          name,
          measure: async () => measured(words, pair.environment),
        })),
        1,
      );
      await session.clear();
    }
  },
};

function measured(words: readonly string[], env: NodeJS.ProcessEnv): Sample {
  const began = performance.now();
  const { status, stderr } = spawnSync(process.execPath, ['--import', USAGE, ...words], {
    env,
    encoding: 'utf8',
  });
  const time = performance.now() - began;
  if (status !== 0) throw new Error(`exit code ${String(status)}: ${stderr}`);
  const { userCPUTime, systemCPUTime, maxRSS } = JSON.parse(stderr) as NodeJS.ResourceUsage;
  return { figures: { time, cpu: (userCPUTime + systemCPUTime) / 1000, memory: maxRSS / 1024 } };
}
