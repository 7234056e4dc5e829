/** `npm run test:long` runs the files that have not passed at this commit yet. Source: docs/internals/testing.md. */
import { createHash, randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import {
  chosenNode,
  nodeNamed,
  OLDEST_VERSION,
  OTHER_VERSIONS,
  whyOnlyOwnNode,
  type TestNode,
} from '../node/versions.ts';
import { run } from '../package/run.ts';
import { isDone, partOf, readResults, summary, type Job, type Recording } from './results.ts';
import { runTests } from './steps.ts';
import { filesOf, SUITES, type Suite } from './suites.ts';

const RESULTS = 'run/long-results.jsonl';
const OPTIONS = {
  part: { type: 'string', default: '1/1' },
  since: { type: 'string' },
  again: { type: 'boolean', default: false },
  summary: { type: 'boolean', default: false },
} as const;

/** `files`: by default, all of the suite. */
type Group = Readonly<{ name: string; suite: Suite; node: () => TestNode; files?: readonly string[] }>;

export async function runLong(args: string[]): Promise<boolean> {
  const given = Object.keys(parseArgs({ args, options: OPTIONS, strict: false }).values);
  // With options for vitest, only a part of each file may run, so the results don't count.
  if (given.some((name) => !(name in OPTIONS))) return runTests('long', args, chosenNode('packages'));
  const { values, positionals: words } = parseArgs({ args, options: OPTIONS, allowPositionals: true });
  const commit = currentCommit();
  const commits = [commit, ...(values.since === undefined ? [] : commitsSince(values.since))];
  const groups = [longForms(), ...sweepOnOldest(), ...(words.length === 0 ? otherVersions() : [])];
  const jobs = groups.flatMap(({ name, suite, files = filesOf(suite).sort() }) =>
    files.map((file): Job => ({ group: name, file })),
  );
  const wanted = partOf(
    jobs.filter(({ file }) => words.length === 0 || words.some((word) => file.includes(word))),
    values.part,
  );
  if (wanted.length === 0) {
    console.error(`No file of the long tests matches ${args.join(' ')}.`);
    return false;
  }
  const before = readResults(RESULTS, commits);
  const due = wanted.filter((job) => values.again || !isDone(job, before));
  if (due.length < wanted.length)
    console.log(
      `${wanted.length - due.length} of ${wanted.length} files have passed already. --again repeats them.`,
    );
  const outcomes: boolean[] = [];
  for (const { name, suite, node } of values.summary ? [] : groups) {
    const files = due.filter(({ group }) => group === name).map(({ file }) => file);
    if (files.length > 0)
      outcomes.push(await runTests(suite, files, recorded(node(), { path: RESULTS, group: name, commit })));
  }
  const results = readResults(RESULTS, commits);
  console.log(`\nResults so far, from ${RESULTS}:\n${summary(jobs, results)}`);
  return outcomes.every(Boolean) && wanted.every((job) => isDone(job, results));
}

const recorded = (node: TestNode, recording: Recording): TestNode => ({
  ...node,
  environment: { ...node.environment, TEST_RESULTS: JSON.stringify(recording) },
});

function longForms(): Group {
  const node = chosenNode('packages');
  return { name: `long forms on ${node.text}`, suite: 'long', node: () => node };
}

/** The limits of Node and its libraries differ between its versions. */
function sweepOnOldest(): Group[] {
  if (whyOnlyOwnNode() !== null || process.env['TEST_NODE'] !== undefined) return [];
  const node = (): TestNode => nodeNamed(OTHER_VERSIONS.includes(OLDEST_VERSION) ? OLDEST_VERSION : 'own');
  const files = [join('test', 'system', 'limit-sweep.test.ts')];
  return [{ name: `the sweep of limits on Node ${OLDEST_VERSION}`, suite: 'long', node, files }];
}

function otherVersions(): Group[] {
  const why = whyOnlyOwnNode();
  if (why !== null) console.error(`Node ${OTHER_VERSIONS.join(', ')} are not tested, because ${why}.`);
  return (why === null ? OTHER_VERSIONS : []).flatMap((major) =>
    (['standard', 'slow'] as const).map((suite) => ({
      name: `${SUITES[suite].command} on Node ${major}`,
      suite,
      node: () => nodeNamed(major),
    })),
  );
}

const git = (...args: string[]): string => run('git', args).trim();

/** Includes the first one. */
const commitsSince = (first: string): string[] =>
  git('log', '--format=%h', '--abbrev=10', 'HEAD', '--not', `${first}^@`).split('\n');

/** Adds a checksum of uncommitted changes. Without git, no earlier result counts. */
function currentCommit(): string {
  if (!existsSync('.git')) return randomUUID();
  const added = git('ls-files', '-z', '--others', '--exclude-standard').split('\0').filter(Boolean);
  const changes = git('diff', 'HEAD') + git('hash-object', '--', ...added);
  const commit = git('rev-parse', '--short=10', 'HEAD');
  return changes === ''
    ? commit
    : `${commit}+${createHash('sha256').update(changes).digest('hex').slice(0, 6)}`;
}
