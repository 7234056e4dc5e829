/** The commits for which results count. */
import { createHash, randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { run } from '../package/run.ts';

const git = (...args: string[]): string => run('git', args).trim();

/** Includes the first one. */
export const commitsSince = (first: string): string[] =>
  git('log', '--format=%h', '--abbrev=10', 'HEAD', '--not', `${first}^@`).split('\n');

/** Adds a checksum of uncommitted changes. Without git, no earlier result counts. */
export function currentCommit(): string {
  if (!existsSync('.git')) return randomUUID();
  const added = git('ls-files', '-z', '--others', '--exclude-standard').split('\0').filter(Boolean);
  const changes = git('diff', 'HEAD') + git('hash-object', '--', ...added);
  const commit = git('rev-parse', '--short=10', 'HEAD');
  return changes === ''
    ? commit
    : `${commit}+${createHash('sha256').update(changes).digest('hex').slice(0, 6)}`;
}
