/**
 * The check of the lock file's directory, which runs in a process of its own.
 *
 * @module-tag slow
 */
import { tmpdir } from 'node:os';
import { expect, test, vi } from 'vitest';
import { whyNoDirectory } from '../../src/profile/load.ts';

const sleep = (ms: number): string => `Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ${ms})`;

/** The process runs `code` first. */
function checkAfter(code: string): Promise<string | null> {
  vi.stubEnv('NODE_OPTIONS', `--import=data:text/javascript,${encodeURIComponent(code)}`);
  const why = whyNoDirectory(tmpdir());
  vi.unstubAllEnvs();
  return why;
}

test('a directory that hangs is reported, but a process that starts slowly is not', async () => {
  const hangs = checkAfter(`import fs from "node:fs"; fs.statSync = () => ${sleep(60_000)}`);
  const startsSlowly = checkAfter(sleep(5_500));
  expect(await Promise.all([hangs, startsSlowly])).toEqual(['has not responded for 5 s', null]);
});
