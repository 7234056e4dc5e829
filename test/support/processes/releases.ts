/**
 * Released programs for pairs with two releases. They are built from the history of this repository, once per
 * checkout. Source: docs/operate/upgrade.md.
 */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readFile, rename, rm, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { projectDirectory } from '../../../src/profile/index.ts';

const run = promisify(execFile);

/** The commit of the last release. */
export const LAST_RELEASE = '5e4ba37f';
export { LAST_RELEASE as LAST_VERSION } from '../../../src/base/index.ts';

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
