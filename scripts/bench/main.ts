/**
 * `npm run bench` lists the benchmarks. `npm run bench -- NAME [options]` runs one: it prints a Markdown
 * table, and `--json` writes all figures as JSON. Benchmarks compare variants within one run. They are not
 * tests, and no check depends on them.
 */
import { writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { parseArgs, type ParseArgsConfig } from 'node:util';
import type { Bench } from './bench.ts';
import { build, buildsFor } from './build.ts';
import { PEERS } from './peers.ts';
import { BENCHES, COMMON_OPTIONS } from './registry.ts';
import { machine, machineLine, Report } from './report.ts';
import { Session } from './session.ts';
import { inTurns } from './turns.ts';

/** Only the first run checks whether the benchmark works. */
const QUICK_RUNS = 1;

const [name, ...args] = process.argv.slice(2);
const bench = BENCHES.find((each) => each.name === name);
if (name === undefined || name === '--help') list();
else if (bench === undefined) {
  console.error(`no benchmark is called ${name}`);
  list();
  process.exitCode = 2;
} else await runBench(bench);

function list(): void {
  console.log('npm run bench -- NAME [options]\n');
  for (const each of BENCHES) {
    console.log(`  ${each.name.padEnd(12)} ${each.question}`);
    for (const [key, option] of Object.entries(each.options ?? {}))
      console.log(`${' '.repeat(17)}--${key} ${option.default}: ${option.text}`);
  }
  console.log('\nCommon options:\n');
  for (const [key, text] of Object.entries(COMMON_OPTIONS)) console.log(`  --${key}: ${text}`);
}

async function runBench(chosen: Bench): Promise<void> {
  const values = parsed(chosen);
  if (values === null) return;
  const given = (key: string): string[] =>
    [values[key] ?? []].flat().filter((value) => typeof value === 'string');
  const many = (key: string): string[] => given(key).flatMap((value) => value.split(','));
  const text = (key: string): string | undefined => {
    const value = values[key];
    return typeof value === 'string' ? value : undefined;
  };
  const isQuick = values['quick'] === true;
  const [brokers, commits] = partition(many('against'), (other) => PEERS.some((peer) => peer === other));
  if (brokers.length > 0 && !chosen.takesOthers)
    throw new Error(`${chosen.name} can't measure other brokers; --against accepts only commits here`);
  if (commits.length > 0 && !chosen.needsBuild)
    throw new Error(`${chosen.name} starts no server, so it can't measure an earlier build`);
  const runs = Number(text('runs') ?? (isQuick ? QUICK_RUNS : chosen.runs));
  if (!Number.isInteger(runs) || runs < 1) throw new Error('--runs needs a number of at least 1');
  if (chosen.needsBuild) build();
  const builds = await buildsFor(commits);
  const report = new Report(chosen.columns);
  const on = machine();
  const options = {
    runs,
    isQuick,
    isAll: values['all'] === true,
    only: many('only'),
    against: brokers,
    sets: given('set'),
    options: Object.fromEntries(
      Object.entries(chosen.options ?? {}).map(([key, option]) => [key, text(key) ?? option.default]),
    ),
  };
  const where = text('directory') ?? tmpdir();
  const sessions = builds.map((each) => ({ ...each, session: new Session(options, report, where) }));
  const close = (): Promise<unknown> => Promise.all(sessions.map(({ session }) => session.close()));
  const stopped = (code: number) => (): void =>
    void close().finally(() => {
      print(chosen, report, on, runs);
      process.exit(code);
    });
  process.once('SIGINT', stopped(130));
  process.once('SIGTERM', stopped(143));
  await inTurns(
    sessions.map(({ name, program, session }) => ({
      resumed: () => {
        report.build = name;
        process.env.TMPDIR = session.directory;
      },
      run: async (passTurn) => {
        Object.assign(session, { program, passTurn });
        try {
          await chosen.run(session);
          await session.clear();
        } catch (failure) {
          // Operations fail when their server is stopped, which is expected here.
          if (session.isClosing) return;
          process.exitCode = 1;
          console.error(failure);
        }
      },
    })),
  );
  const isStopped = sessions.some(({ session }) => session.isClosing);
  await close();
  if (isStopped) return;
  if (options.only.length > 0 && sessions.every(({ session }) => session.wanted === 0)) {
    console.error(`${chosen.name} has no point with this name: ${options.only.join(', ')}`);
    process.exitCode = 1;
  }
  print(chosen, report, on, runs);
  const file = text('json');
  if (file !== undefined) writeFileSync(file, `${JSON.stringify(asJson(chosen, report, on), null, 2)}\n`);
}

function partition<T>(all: readonly T[], isFirst: (one: T) => boolean): [T[], T[]] {
  return [all.filter(isFirst), all.filter((one) => !isFirst(one))];
}

function parsed(chosen: Bench): Record<string, unknown> | null {
  const options: NonNullable<ParseArgsConfig['options']> = {
    runs: { type: 'string' },
    only: { type: 'string', multiple: true },
    all: { type: 'boolean' },
    quick: { type: 'boolean' },
    against: { type: 'string', multiple: true },
    set: { type: 'string', multiple: true },
    json: { type: 'string' },
    directory: { type: 'string' },
    ...Object.fromEntries(Object.keys(chosen.options ?? {}).map((key) => [key, { type: 'string' as const }])),
  };
  try {
    return parseArgs({ args, options }).values;
  } catch (failure) {
    console.error(
      `${failure instanceof Error ? failure.message : String(failure)}; npm run bench lists the benchmarks and their options`,
    );
    process.exitCode = 2;
    return null;
  }
}

function command(): string {
  return ['npm run bench --', name, ...args].join(' ');
}

function print(chosen: Bench, report: Report, on: ReturnType<typeof machine>, runs: number): void {
  const times = runs === 1 ? 'one run of each point, so no spread' : `median (least–most) of ${runs} runs`;
  console.log(`${chosen.question}\n\n    ${command()}\n`);
  console.log(`${chosen.setup} ${times}; ${machineLine(on)}.\n`);
  console.log(report.markdown());
  for (const [broker, version] of Object.entries(report.versions))
    console.log(`\n${broker}: version ${version}`);
}

function asJson(chosen: Bench, report: Report, on: ReturnType<typeof machine>): unknown {
  return {
    name: chosen.name,
    question: chosen.question,
    setup: chosen.setup,
    unit: chosen.unit,
    columns: chosen.columns,
    command: command(),
    machine: on,
    versions: report.versions,
    points: report.rows,
  };
}
