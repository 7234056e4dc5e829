/** The results of `npm run test:long`, one line for each run of a file. A reporter adds each as soon as its file ends. */
import { appendFileSync, existsSync, mkdirSync, readFileSync } from 'node:fs';
import { dirname } from 'node:path';

/** `group`: the suite and its Node. */
export type Job = Readonly<{ group: string; file: string }>;

export type Result = Job & Readonly<{ commit: string; hasPassed: boolean; skipped: number; seconds: number }>;

/** What the reporter gets in the variable TEST_RESULTS. */
export type Recording = Readonly<{ path: string; group: string; commit: string }>;

export function addResult(path: string, result: Result): void {
  mkdirSync(dirname(path), { recursive: true });
  appendFileSync(path, `\n${JSON.stringify(result)}`);
}

/** Returns the results of these commits. Skips a line that was cut off. */
export const readResults = (path: string, commits: readonly string[]): Result[] =>
  (existsSync(path) ? readFileSync(path, 'utf8').split('\n') : [])
    .filter((line) => line.endsWith('}'))
    .map((line) => JSON.parse(line) as Result)
    .filter(({ commit }) => commits.includes(commit));

const runsOf = ({ group, file }: Job, results: readonly Result[]): Result[] =>
  results.filter((result) => result.group === group && result.file === file);

export const isDone = (job: Job, results: readonly Result[]): boolean =>
  runsOf(job, results).at(-1)?.hasPassed === true;

/** `part`: for example `2/5`. */
export function partOf<T>(jobs: readonly T[], part: string): T[] {
  const [, number = 0, count = 0] = /^(\d+)\/(\d+)$/.exec(part)?.map(Number) ?? [];
  if (number < 1 || number > count) throw new Error(`--part is ${part}; expected for example 2/5`);
  return jobs.filter((_, index) => index % count === number - 1);
}

export const summary = (jobs: readonly Job[], results: readonly Result[]): string =>
  [...new Set(jobs.map(({ group }) => group))]
    .flatMap((group) =>
      groupLines(
        group,
        jobs.filter((job) => job.group === group).map((job) => runsOf(job, results)),
      ),
    )
    .join('\n');

/** `files`: the runs of each file. */
function groupLines(group: string, files: readonly (readonly Result[])[]): string[] {
  const last = files.flatMap((runs) => runs.slice(-1));
  const passed = last.filter(({ hasPassed }) => hasPassed).length;
  const commits = [...new Set(last.map(({ commit }) => commit))].map(
    (commit) => `; ${last.filter((result) => result.commit === commit).length} at ${commit}`,
  );
  return [
    `${group}: ${passed} files passed, ${last.length - passed} failed, ${files.length - last.length} not run${commits.join('')}`,
    ...files.flatMap(remarksOn),
  ];
}

function remarksOn(runs: readonly Result[]): string[] {
  const last = runs.at(-1);
  if (last === undefined) return [];
  if (!last.hasPassed) return [`  × ${last.file} at ${last.commit}`];
  const hadFailed = runs.some(({ commit, hasPassed }) => commit === last.commit && !hasPassed);
  return [
    ...(hadFailed ? [`  ${last.file} had failed before at the same commit`] : []),
    ...(last.skipped > 0 ? [`  ${last.file} skipped ${last.skipped} of its tests`] : []),
  ];
}
