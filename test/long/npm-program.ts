/** Installs programs of the manual that Debian has no package of. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, renameSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { projectDirectory } from '../../src/profile/index.ts';

/** Runs `npm install -g` here, once for each checkout. Returns the directory with `bin` and `lib`. */
export function installedByNpm(command: string): string {
  const [, ...words] = command.split(' ');
  const prefix = join(projectDirectory, 'node_modules/.cache/lockstep', words.at(-1) ?? '');
  if (!existsSync(prefix)) {
    mkdirSync(dirname(prefix), { recursive: true });
    const making = mkdtempSync(`${prefix}-`);
    execFileSync('npm', [...words, '--prefix', making]);
    renameSync(making, prefix);
  }
  return prefix;
}
