/**
 * Copies the versions of package-lock.json into package.json, because npm ignores the lock file of a package that it
 * installs. What the add-ons load goes into `optionalDependencies`, and npm then gives them these copies.
 * Everything else runs from dist/, in the versions of the build.
 *
 * npm 12 ignores npm-shrinkwrap.json too. With `bundleDependencies`, npm leaves out lmdb's add-ons for other platforms.
 */
import { execSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { UNBUNDLED } from './build/libraries.ts';
import { lockedLibraries, type Library } from './build/lock-file.ts';

type Manifest = Record<'dependencies' | 'optionalDependencies', Record<string, string>>;

/** Returns the unbundled libraries for which npm would choose the newest version in a range. */
export const rangedLibraries = (): Library[] =>
  lockedLibraries(UNBUNDLED).filter(({ ranges, version }) => ranges.some((range) => range !== version));

export function pinned(manifest: Manifest): Manifest {
  const direct = (names: readonly string[]): [string, string][] =>
    names.map((name) => [name, lockedLibraries([name]).find((one) => one.name === name)?.version ?? '']);
  const optional = [
    ...rangedLibraries().map(({ name, version }): [string, string] => [name, version]),
    ...direct(UNBUNDLED),
  ]
    .filter(([name]) => !(name in manifest.dependencies))
    .sort(([a], [b]) => a.localeCompare(b, 'en'));
  return {
    ...manifest,
    dependencies: Object.fromEntries(direct(Object.keys(manifest.dependencies))),
    optionalDependencies: Object.fromEntries(optional),
  };
}

if (process.argv[1] === import.meta.filename) {
  process.chdir(join(import.meta.dirname, '..'));
  const manifest = JSON.parse(readFileSync('package.json', 'utf8')) as Manifest;
  writeFileSync('package.json', `${JSON.stringify(pinned(manifest), null, 2)}\n`);
  execSync('npm install --package-lock-only --ignore-scripts', { stdio: 'inherit' });
}
