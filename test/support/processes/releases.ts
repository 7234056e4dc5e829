/**
 * Released programs for pairs with two releases. They are built from the history of this repository, once per
 * checkout. Source: docs/operate/upgrade.md.
 */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readFile, rename, rm, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { required } from '../../../src/base/index.ts';
import { projectDirectory } from '../../../src/profile/index.ts';

const run = promisify(execFile);

/** The first release, in which every format has number 1. */
export const FIRST = '432f819';
/** Journal and store have number 2: users whose passwords were hashed by Mosquitto. */
export const SECOND = '781a3c7';
/** Release 0.2.0, which uses the same formats. */
export const RELEASE_0_2 = 'cecd219';
/** Journal and store have number 3: declared queues. The first commit with queues in profiles. */
export const THIRD = 'd32beca';
/** Release 0.3.0, which uses the same formats, and has forwards and the witness. */
export const RELEASE_0_3 = '3be50bc';
/** Names the stores of format 4 with queues of operators, which a program without AMQP made. */
export const FOURTH = 'format-4';
/** Release 0.4.0. Journal and store have number 4: queues of operators, and AMQP. */
export const RELEASE_0_4 = '5bef3e4';
/** Names the stores of format 5, which the first program with that format made. */
export const FIFTH = 'format-5';
/** Release 0.5.0. Journal and store have number 5: backoff, groups of users, and forwards from queues. */
export const RELEASE_0_5 = '85f27d5';
/** Names the stores of format 6, which have delivery bounds. */
export const SIXTH = 'format-6';
/** Release 0.6.0. Journal and store have number 6: delivery bounds, grants, and selectors that convert text. */
export const RELEASE_0_6 = '8152dfd';
/** Release 0.7.0, which uses the same formats. */
export const RELEASE_0_7 = '25abd09';
/** Names the stores of format 7, which have XA branches. */
export const SEVENTH = 'format-7';
/** Release 0.8.0. Journal and store have number 7. */
export const RELEASE_0_8 = '5e4ba37f';

/** Each release with its commit, the oldest first. */
export const RELEASES = [
  ['0.1.0', FIRST],
  ['0.2.0', RELEASE_0_2],
  ['0.3.0', RELEASE_0_3],
  ['0.4.0', RELEASE_0_4],
  ['0.5.0', RELEASE_0_5],
  ['0.6.0', RELEASE_0_6],
  ['0.7.0', RELEASE_0_7],
  ['0.8.0', RELEASE_0_8],
] as const;
export const [LAST_VERSION, LAST_RELEASE] = required(RELEASES.at(-1), 'a release');

/** Returns the journal format that the commit knows. */
export const journalOf = (commit: string): number =>
  [
    [FIRST],
    [SECOND, RELEASE_0_2],
    [THIRD, RELEASE_0_3],
    [FOURTH, RELEASE_0_4],
    [FIFTH, RELEASE_0_5],
    [SIXTH, RELEASE_0_6, RELEASE_0_7],
    [SEVENTH, RELEASE_0_8],
  ].findIndex((commits) => commits.includes(commit)) + 1;

export const hasForwards = (commit: string): boolean => journalOf(commit) >= 3 && commit !== THIRD;

/**
 * Returns the program of the last release or a later commit, for `node`. Returns null if the commit is not in the
 * history, for example in a shallow clone, and reports that the tests that need it are skipped.
 */
export async function releasedProgram(commit: string): Promise<string | null> {
  // Its own dependencies, if it has some, are built for one version of Node.
  const built = join(
    projectDirectory,
    'node_modules/.cache/lockstep',
    `${commit}-abi-${process.versions.modules}`,
  );
  const main = join(built, 'dist', 'cli', 'main.js');
  if (existsSync(main)) return main;
  const isThere = await run('git', ['cat-file', '-e', `${commit}^{commit}`], { cwd: projectDirectory }).then(
    () => true,
    () => false,
  );
  if (!isThere) {
    console.warn(`no commit ${commit} in this clone (is it shallow?): tests with that release are left out`);
    return null;
  }
  await mkdir(join(built, '..'), { recursive: true });
  const making = await mkdtemp(`${built}-`);
  const archive = join(making, 'source.tar');
  await run('git', ['archive', '-o', archive, commit], { cwd: projectDirectory });
  await run('tar', ['-xf', archive], { cwd: making });
  await rm(archive);
  await needs(making);
  await run(process.execPath, ['--import', 'tsx', 'scripts/build/main.ts'], { cwd: making });
  // Another process may have built it meanwhile.
  await rename(making, built).catch(() => rm(making, { recursive: true, force: true }));
  return main;
}

/**
 * The dependencies of the release. Uses those of this checkout if it has all of them in the same versions.
 */
async function needs(directory: string): Promise<void> {
  const dependencies = async (of: string): Promise<ReadonlySet<string>> => {
    const read = JSON.parse(await readFile(join(of, 'package.json'), 'utf8')) as Record<string, unknown>;
    const groups = [read['dependencies'], read['optionalDependencies'], read['devDependencies']];
    return new Set(groups.flatMap((group) => Object.entries(group ?? {}).map((pair) => pair.join('@'))));
  };
  const ours = await dependencies(projectDirectory);
  if ([...(await dependencies(directory))].every((one) => ours.has(one)))
    return symlink(join(projectDirectory, 'node_modules'), join(directory, 'node_modules'));
  // The caller builds it.
  await run('npm', ['pkg', 'delete', 'scripts.prepare'], { cwd: directory });
  await run('npm', ['ci', '--no-audit', '--no-fund'], { cwd: directory });
}
