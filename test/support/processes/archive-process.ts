/** An archive of a pair under test, as a real process. */
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { expect, onTestFailed, onTestFinished } from 'vitest';
import { readTimelines } from '../../../src/archive/index.ts';
import { ServerUnderTest, type PairUnderTest } from './pair.ts';

const MAIN = new URL('../../../dist/cli/main.js', import.meta.url).pathname;

/** For the pair's profile. */
export const ARCHIVE_SETTING = 'archives.north.secret=a-secret-of-the-archive-0123456789';

export class ArchiveUnderTest {
  readonly file: string;
  directory: string;
  /** The start of its command lines, for another machine. */
  inside: readonly string[] = [];
  process!: ServerUnderTest;
  readonly #pair: PairUnderTest;
  readonly #all: ServerUnderTest[] = [];

  constructor(pair: PairUnderTest) {
    this.#pair = pair;
    this.file = join(pair.home, 'for-archive.yaml');
    this.directory = join(pair.home, 'archive');
    onTestFinished(async () => {
      for (const one of this.#all) one.kill('SIGKILL');
      await Promise.all(this.#all.map(({ ended }) => ended));
    });
    onTestFailed(() => console.log(this.transcript()));
  }

  /** The pair must have `ARCHIVE_SETTING`. Resolves when the archive is current. */
  static async start(pair: PairUnderTest, ...flags: string[]): Promise<ArchiveUnderTest> {
    const archive = new ArchiveUnderTest(pair);
    await archive.writeFile();
    archive.serve(...flags);
    await archive.waitUntilCurrent();
    return archive;
  }

  async writeFile(): Promise<void> {
    const sets = this.#pair.settings('primary').flatMap((set) => ['--set', set]);
    expect(await this.lockstep('archive', 'file', 'north', this.file, ...sets)).toMatchObject({ code: 0 });
  }

  serve(...flags: string[]): ServerUnderTest {
    return (this.process = this.spawn([
      'archive',
      'serve',
      this.file,
      '--directory',
      this.directory,
      ...flags,
    ]));
  }

  async end(signal: NodeJS.Signals): Promise<number | string> {
    this.process.kill(signal);
    return this.process.ended;
  }

  /** Runs a command on its directory. */
  run(command: string, ...more: string[]): Promise<{ code: number | string; output: string }> {
    return this.lockstep('archive', command, '--directory', this.directory, ...more);
  }

  async lockstep(...args: string[]): Promise<{ code: number | string; output: string }> {
    const command = this.spawn(args);
    return { code: await command.ended, output: command.lines.join('\n') };
  }

  /** Resolves when it has everything that is acknowledged now. */
  async waitUntilCurrent(): Promise<void> {
    const now = Date.now();
    await this.#pair.until('the archive is current', async () => {
      const newest = (await readTimelines(this.directory).catch(() => [])).at(-1);
      return newest !== undefined && newest.facts.complete.at > Math.max(now, newest.bases[0].at)
        ? true
        : null;
    });
  }

  transcript(): string {
    return this.#all.map(({ lines }) => `--- archive\n${lines.join('\n')}`).join('\n');
  }

  spawn(args: readonly string[]): ServerUnderTest {
    const [program, ...rest] = [...this.inside, process.execPath, MAIN, ...args];
    const child = spawn(program, rest, { env: this.#pair.environment });
    const started = new ServerUnderTest('primary', child);
    this.#all.push(started);
    return started;
  }
}
