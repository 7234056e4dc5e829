/** Builds the servers to measure. */
import { spawnSync } from 'node:child_process';
import { projectDirectory } from '../../src/profile/index.ts';
import { releasedProgram } from '../../test/support/processes/releases.ts';

/**
 * `name`: identifies the build in the report; null if there is only one. `program`: null for the build of
 * this checkout.
 */
export type Build = Readonly<{ name: string | null; program: string | null }>;

/** Returns this checkout, and the builds of the given commits. */
export async function buildsFor(commits: readonly string[]): Promise<readonly Build[]> {
  const others: Build[] = [];
  for (const name of commits) {
    const { stdout, status } = spawnSync('git', ['rev-parse', '--short=7', '--verify', `${name}^{commit}`], {
      cwd: projectDirectory,
      encoding: 'utf8',
    });
    const program = status === 0 ? await releasedProgram(stdout.trim()) : null;
    if (program === null) throw new Error(`no broker and no commit is called ${name}`);
    others.push({ name, program });
  }
  return [{ name: others.length === 0 ? null : 'this checkout', program: null }, ...others];
}

export function build(): void {
  const { status } = spawnSync('npm', ['run', '-s', 'build'], { cwd: projectDirectory, stdio: 'inherit' });
  if (status !== 0) throw new Error('the build has failed');
}
