/** Finds the programs that a suite needs, and installs them as root on Debian. */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

/** `probe`: a program, or a pattern of Bash for a file. */
export type Requirement = Readonly<{ name: string; probe: string }>;

export const requirementsIn = (list: string): Requirement[] =>
  [...readFileSync(join(import.meta.dirname, list), 'utf8').matchAll(/^(\w\S*) +(\S+)$/gm)].map(
    ([, name = '', probe = '']) => ({ name, probe }),
  );

export function isInstalled(probe: string): boolean {
  const check = probe.startsWith('/')
    ? `for file in ${probe}; do [ -e "$file" ] && exit; done; exit 1`
    : `command -v ${probe}`;
  return spawnSync('bash', ['-c', check]).status === 0;
}

export const isRoot = process.getuid?.() === 0;

/** Returns the packages that are still missing afterwards. */
export function installMissing(requirements: readonly Requirement[]): Requirement[] {
  const missing = (): Requirement[] => requirements.filter(({ probe }) => !isInstalled(probe));
  const names = missing().map(({ name }) => name);
  if (names.length > 0 && isRoot && isInstalled('apt-get')) {
    console.log(`Installing ${names.join(', ')}.`);
    const options = { stdio: 'inherit', env: { ...process.env, DEBIAN_FRONTEND: 'noninteractive' } } as const;
    spawnSync('apt-get', ['update'], options);
    spawnSync('apt-get', ['install', '-y', '--no-install-recommends', ...names], options);
  }
  return missing();
}

export const missingText = (missing: readonly Requirement[]): string =>
  [
    'These tests need programs that are missing here:',
    ...missing.map(({ name, probe }) => `  ${name.padEnd(24)}${probe}`),
    'On Debian, run this command as root, or install them:',
    `  apt-get install -y --no-install-recommends ${missing.map(({ name }) => name).join(' ')}`,
  ].join('\n');
