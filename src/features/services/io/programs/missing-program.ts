/** Finds a program that is not there yet, for example because its disk is mounted late. */
import { setTimeout as sleep } from 'node:timers/promises';
import { whyNotExecutable } from '../../../../io/platform/index.ts';

/** A program on a disk that hangs is started anyway, because its process can be stopped. */
const ACCESS_MS_MAX = 1_000;

/** Returns null if all programs with an absolute path can be executed. */
export async function whyMissing(programs: readonly (string | undefined)[]): Promise<string | null> {
  for (const program of programs) {
    if (program?.startsWith('/') !== true) continue;
    const why = await Promise.race([whyNotExecutable(program), sleep(ACCESS_MS_MAX, null, { ref: false })]);
    if (why !== null) return `${program} ${why}`;
  }
  return null;
}
