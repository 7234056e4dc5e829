/** Appends to a file without the event loop, for a process that must do nothing else any more. */
import { spawnSync } from 'node:child_process';
import { appendFileSync } from 'node:fs';
import { PRIVATE_FILE } from '../platform/index.ts';

const TIMEOUT_MS = 3_000;
const APPEND = `fs.appendFileSync(process.argv[1], fs.readFileSync(0), { mode: ${PRIVATE_FILE} })`;

/** A child process writes, so that a disk that hangs can't keep this one from ending. Throws if that fails. */
export function appendNow(file: string, bytes: Buffer): void {
  const { pid, status, error } = spawnSync(process.execPath, ['-e', APPEND, '--', file], {
    input: bytes,
    stdio: ['pipe', 'inherit', 'ignore'],
    timeout: TIMEOUT_MS,
    killSignal: 'SIGKILL',
    windowsHide: true,
  });
  // No process could be started, for example because an upgrade has removed this Node.
  if (pid === 0) appendFileSync(file, bytes, { mode: PRIVATE_FILE });
  else if (status !== 0) throw error ?? new Error('the last lines were refused');
}
