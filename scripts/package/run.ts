/**
 * Runs a program and returns its output. Shows its error messages, and explains how to install it if it is
 * missing.
 */
import { execFileSync } from 'node:child_process';

/** How to install programs that may be missing. All others are in a Debian package with the same name. */
const SOURCES: Readonly<Record<string, string>> = {
  'dpkg-deb': 'on Debian: apt-get install dpkg',
  ldd: 'on Debian: apt-get install libc-bin',
  micromamba: 'its makers have it: https://mamba.readthedocs.io',
  rpmbuild: 'on Debian: apt-get install rpm',
  strip: 'on Debian: apt-get install binutils',
  xz: 'on Debian: apt-get install xz-utils',
};

export function run(
  program: string,
  args: readonly string[],
  { directory, environment }: Readonly<{ directory?: string; environment?: NodeJS.ProcessEnv }> = {},
): string {
  try {
    return execFileSync(program, args, {
      cwd: directory,
      env: { ...process.env, ...environment },
      stdio: ['ignore', 'pipe', 'inherit'],
      encoding: 'utf8',
      maxBuffer: Infinity,
    });
  } catch (failure) {
    const isMissing = failure instanceof Error && 'code' in failure && failure.code === 'ENOENT';
    if (!isMissing) throw failure;
    const source = SOURCES[program] ?? `on Debian: apt-get install ${program}`;
    throw new Error(`there is no ${program} here; ${source}`, { cause: failure });
  }
}
