/** Starts an archive for a benchmark's pair. */
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { readTimelines } from '../../src/archive/index.ts';
import { ServerUnderTest, type PairUnderTest } from '../../test/support/processes/pair.ts';
import type { Session } from './session.ts';

/** For the pair's profile. */
export const ARCHIVE = 'archives.north.secret=a-secret-of-the-archive-0123456789';
const WAIT_MS = 600_000;

export type BenchArchive = Readonly<{
  directory: string;
  pid: number;
  /** Resolves when it has everything that is acknowledged now. */
  untilCurrent: () => Promise<unknown>;
}>;

export function lockstep(pair: PairUnderTest, ...args: string[]): ServerUnderTest {
  const child = spawn(process.execPath, [pair.hosts.primary.main, ...args], { env: pair.environment });
  return new ServerUnderTest('primary', child);
}

export async function succeed(command: ServerUnderTest | ReturnType<PairUnderTest['run']>): Promise<void> {
  const { code, output } =
    'ended' in command ? { code: await command.ended, output: command.lines.join('\n') } : await command;
  if (code !== 0) throw new Error(output);
}

/** It takes no further base backup. `sets`: other values for its file, such as the servers' ports. */
export async function startedArchive(
  session: Session,
  pair: PairUnderTest,
  sets: readonly string[] = [],
): Promise<BenchArchive> {
  const [file, directory] = [join(pair.home, 'for-archive.yaml'), join(pair.home, 'archive')];
  const flags = [...pair.settings('primary'), ...sets].flatMap((set) => ['--set', set]);
  await succeed(lockstep(pair, 'archive', 'file', 'north', file, ...flags));
  const archive = lockstep(pair, 'archive', 'serve', file, '--directory', directory, '--size-max', '1000GiB');
  session.closeLater(async () => {
    archive.kill('SIGKILL');
    await archive.ended;
  });
  await archive.line(/Timeline 1 starts/);
  const untilCurrent = (now = Date.now()): Promise<unknown> =>
    pair.until(
      'the archive is current',
      async () => ((await readTimelines(directory)).at(-1)?.facts.complete.at ?? 0) > now || null,
      WAIT_MS,
    );
  return { directory, pid: archive.pid, untilCurrent };
}
