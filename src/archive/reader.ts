/** Starts a reader: see reader-main.ts. */
import { fork } from 'node:child_process';
import { mkdtemp } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { platform } from '../io/platform/index.ts';
import { UNFINISHED } from './directory.ts';
import type { Missing } from './trace/coverage.ts';

/** The time for the last entries, when the archive stops. */
const FINISH_MS = 5_000;

export type ReaderJob = Readonly<
  { timeline: number } & (
    | { kind: 'verify'; base: string }
    | { kind: 'indexMissing'; missing: Missing }
    | { kind: 'indexNew'; after: number }
  )
>;

/** Returns the reason of a failure, or null. `signal` ends the process, and then this rejects. `indexNew` may finish first. */
export async function runReader(
  directory: string,
  job: ReaderJob,
  signal: AbortSignal,
): Promise<string | null> {
  const scratch = await mkdtemp(join(directory, `reader${UNFINISHED}-`));
  try {
    signal.throwIfAborted();
    const script = fileURLToPath(new URL('./reader-main.js', import.meta.url));
    const child = fork(script, [directory, scratch, JSON.stringify(job)], { execArgv: [] });
    const results: (string | null)[] = [];
    child.on('message', ({ failure }: Readonly<{ failure: string | null }>) => results.push(failure));
    let timer: NodeJS.Timeout | undefined;
    const stop = (): void => {
      child.send('finish', () => undefined);
      timer = setTimeout(() => child.kill('SIGKILL'), job.kind === 'indexNew' ? FINISH_MS : 0);
    };
    signal.addEventListener('abort', stop);
    const end = await new Promise<string | number | null>((resolve, reject) => {
      child.on('error', reject).on('close', (code, killedBy) => resolve(killedBy ?? code));
    }).finally(() => {
      signal.removeEventListener('abort', stop);
      clearTimeout(timer);
    });
    signal.throwIfAborted();
    const [failure = `its process has ended with ${end}, perhaps for lack of memory`] = results;
    return failure;
  } finally {
    await platform.remove(scratch, { recursive: true, force: true });
  }
}
