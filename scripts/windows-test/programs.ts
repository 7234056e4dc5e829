/** Runs batch files and other programs through cmd, as a user does. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

export const ROOT = join(import.meta.dirname, '../..');
export const LOCKSTEP = join(ROOT, 'bin/lockstep.cmd');

const WAIT_SECONDS_MAX = 120;
const POLL_MS = 50;

const running = new Set<Program>();

/** `describe`: says what has not happened. */
export async function until(isDone: () => boolean | Promise<boolean>, describe: () => string): Promise<void> {
  for (const end = Date.now() + WAIT_SECONDS_MAX * 1000; !(await isDone()); await sleep(POLL_MS))
    if (Date.now() > end) assert.fail(`after ${WAIT_SECONDS_MAX} s, ${describe()}`);
}

export class Program {
  output = '';
  exitCode: number | null = null;
  readonly #command: string;

  constructor(words: readonly string[], variables: NodeJS.ProcessEnv = {}) {
    this.#command = words.map((word) => (/^[\w-]+$/.test(word) ? word : `"${word}"`)).join(' ');
    const child = spawn(this.#command, {
      shell: true,
      stdio: ['ignore', 'pipe', 'pipe'],
      env: { ...process.env, ...variables },
    });
    running.add(this);
    for (const stream of [child.stdout, child.stderr])
      stream.setEncoding('utf8').on('data', (text: string) => (this.output += text));
    child.on('close', (code) => {
      this.exitCode = code ?? 1;
      running.delete(this);
    });
  }

  /** Waits for this output, and returns the pattern's first group. */
  async prints(pattern: RegExp): Promise<string> {
    const describe = (): string => this.#describe(`has not printed ${String(pattern)}`);
    await until(() => pattern.test(this.output) || this.exitCode !== null, describe);
    return (pattern.exec(this.output) ?? assert.fail(describe()))[1] ?? '';
  }

  async ended(): Promise<this> {
    await until(
      () => this.exitCode !== null,
      () => this.#describe('has not ended'),
    );
    return this;
  }

  async exitsWith(expected: number): Promise<this> {
    await this.ended();
    assert(
      this.exitCode === expected,
      this.#describe(`has exit code ${String(this.exitCode)}, not ${expected}`),
    );
    return this;
  }

  /** Kills the server that this batch file has started, if any. */
  async killServer(): Promise<void> {
    const pid = /is starting as .*\(process (\d+)\)/.exec(this.output)?.[1];
    if (pid === undefined) return;
    process.kill(Number(pid), 'SIGKILL');
    await this.ended();
  }

  #describe(problem: string): string {
    return `${this.#command} ${problem}. Its output:\n${this.output}`;
  }
}

export const killAll = (): Promise<unknown> =>
  Promise.allSettled([...running].map((program) => program.killServer()));
