/** Runs the jobs that have not passed at this commit yet, for `npm run test:long` and the release check. */
import { errorText } from '../../src/base/index.ts';
import { commitsSince, currentCommit } from './commit.ts';
import { isDone, partOf, readResults, summary, type Job, type Recording } from './results.ts';

const RESULTS = 'run/long-results.jsonl';

export const OPTIONS = {
  part: { type: 'string', default: '1/1' },
  since: { type: 'string' },
  again: { type: 'boolean', default: false },
  summary: { type: 'boolean', default: false },
} as const;

/** Something that this machine is missing, and whether the group runs without it. */
export type Lack = Readonly<{ what: string; runs: 'partly' | 'not' }>;

export const lackText = (name: string, { what, runs }: Lack): string =>
  `${name} ${runs === 'not' ? "can't run" : 'runs only partly'} here, because ${what}`;

export type Group = Readonly<{
  /** Results are recorded under it, so groups with the same name share them. */
  name: string;
  /** Files of tests, or commands. */
  files: readonly string[];
  lacks: readonly Lack[];
  /** The following groups don't wait for it. */
  isBackground?: boolean;
  /** Records a result for each file. */
  run: (files: readonly string[], recording: Recording) => Promise<boolean>;
}>;

type Choice = Readonly<{
  part: string;
  since?: string | undefined;
  again: boolean;
  summary: boolean;
  isWanted: (job: Job) => boolean;
}>;

/** Runs the groups in their order. Returns true if all wanted jobs have passed that this machine can run. */
export async function runGroups(
  groups: readonly Group[],
  choice: Choice,
  { path, commit } = { path: RESULTS, commit: currentCommit() },
): Promise<boolean> {
  const commits = [commit, ...(choice.since === undefined ? [] : commitsSince(choice.since))];
  const jobs = groups.flatMap((owner) => owner.files.map((file) => ({ group: owner.name, file, owner })));
  const wanted = partOf(jobs.filter(choice.isWanted), choice.part);
  if (wanted.length === 0) {
    console.error('No file and no part matches these words. --summary lists the groups.');
    return false;
  }
  const before = readResults(path, commits);
  const due = wanted.filter((job) => choice.again || !isDone(job, before));
  if (due.length < wanted.length)
    console.log(
      `${wanted.length - due.length} of ${wanted.length} files have passed already. --again repeats them.`,
    );
  const failures: string[] = [];
  const running: Promise<void>[] = [];
  for (const group of choice.summary ? [] : groups) {
    const files = due.filter(({ owner }) => owner === group).map(({ file }) => file);
    if (files.length === 0 || !canRun(group)) continue;
    const run = async (): Promise<void> => {
      // A group that can't start must not end a run of hours.
      const outcome = await group.run(files, { path, group: group.name, commit }).catch(errorText);
      if (outcome !== true)
        failures.push(`${group.name} has failed${outcome === false ? '' : `: ${outcome}`}`);
    };
    if (group.isBackground === true) running.push(run());
    else await run();
  }
  await Promise.all(running);
  const results = readResults(path, commits);
  const lacks = groups.flatMap(({ name, lacks: all }) => all.map((lack) => lackText(name, lack)));
  console.log(
    [`\nResults so far, from ${path}:`, summary(jobs, results), ...new Set([...failures, ...lacks])].join(
      '\n',
    ),
  );
  return failures.length === 0 && wanted.every((job) => isDone(job, results) || !canRun(job.owner));
}

export const canRun = ({ lacks }: Pick<Group, 'lacks'>): boolean => lacks.every(({ runs }) => runs !== 'not');
