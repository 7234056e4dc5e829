/**
 * Builds the parts that are written in C when they are needed. The result is in run/bench/, which git ignores, and
 * its name contains a hash of the source.
 */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { projectDirectory } from '../../src/profile/index.ts';

const SOURCES = {
  mqload: ['scripts/bench/load/mqload.c'],
  syncDelay: ['scripts/bench/slow-disk/sync-delay.c', '-shared', '-fPIC'],
} as const;

export type Native = keyof typeof SOURCES;

/** Returns the environment variables that delay each sync of a program. */
export const slowSyncs = (ms: number): NodeJS.ProcessEnv =>
  ms === 0 ? {} : { LD_PRELOAD: native('syncDelay'), SYNC_DELAY_US: String(ms * 1_000) };

/** Returns the path of the program. Needs a C compiler: `cc`, or the one in CC. */
export function native(name: Native): string {
  const [path, ...flags] = SOURCES[name];
  const source = join(projectDirectory, path);
  const directory = join(source, '..');
  const hash = createHash('sha256');
  for (const file of readdirSync(directory).sort()) hash.update(readFileSync(join(directory, file)));
  const built = join(projectDirectory, 'run/bench', `${name}-${hash.digest('hex').slice(0, 12)}`);
  if (existsSync(built)) return built;
  mkdirSync(join(built, '..'), { recursive: true });
  const fresh = `${built}.${process.pid}`;
  try {
    execFileSync(process.env.CC ?? 'cc', ['-O2', '-Wall', '-Wextra', ...flags, '-o', fresh, source], {
      stdio: ['ignore', 'inherit', 'inherit'],
    });
  } catch (failure) {
    rmSync(fresh, { force: true });
    throw new Error(
      `${source} could not be built; a C compiler is needed (Debian: apt-get install gcc libc6-dev)`,
      {
        cause: failure,
      },
    );
  }
  renameSync(fresh, built);
  return built;
}
