/** Tests whether a process has locked a file on a local disk. */
import { closeSync, existsSync, openSync } from 'node:fs';
import { platform } from './current.ts';

export function isLocked(path: string): boolean {
  if (!existsSync(path)) return false;
  const file = openSync(path, 'r');
  try {
    return !platform.tryLockNow(file);
  } finally {
    closeSync(file);
  }
}
