/**
 * Members as real processes for tests. Each has its own directory below the home of a pair, and its own port.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { freePorts } from '../free-ports.ts';
import type { PairUnderTest } from './pair.ts';

const MAIN = new URL('../../../dist/cli/main.js', import.meta.url).pathname;

export type ExitResult = Readonly<{ code: number | null; output: string }>;

export class Members {
  readonly #pair: PairUnderTest;
  readonly #inside: (name: string) => readonly string[];
  readonly #processes = new Map<string, ChildProcess>();
  readonly #ports = new Map<string, number>();
  /** The output of all of them, for a test that fails. */
  readonly lines: string[] = [];

  private constructor(pair: PairUnderTest, inside: (name: string) => readonly string[]) {
    this.#pair = pair;
    this.#inside = inside;
  }

  /**
   * `registry` and `services`: those sections of their profiles, as YAML in one line. `inside`: the start of
   * a command line on that machine.
   */
  static async of(
    pair: PairUnderTest,
    names: readonly string[],
    sections: Readonly<{ registry: string; services: string }>,
    inside: (name: string) => readonly string[] = () => [],
  ): Promise<Members> {
    const members = new Members(pair, inside);
    const port = await freePorts(names.length);
    for (const [number, name] of names.entries()) {
      members.#ports.set(name, port + number);
      await mkdir(members.#home(name));
      await writeFile(
        join(members.#home(name), 'member.yaml'),
        `kind: member\nregistry: { name: ${name}, ${sections.registry} }\nservices: ${sections.services}\nadmin: { port: ${port + number} }\n`,
      );
    }
    onTestFinished(() => members.#end());
    return members;
  }

  start(name: string, more: readonly string[] = []): void {
    const child = this.#spawn(name, ['serve', ...more]);
    this.#processes.set(name, child);
    for (const stream of [child.stdout, child.stderr])
      stream?.setEncoding('utf8').on('data', (text: string) => this.lines.push(`${name}: ${text.trimEnd()}`));
  }

  portOf = (name: string): number => this.#ports.get(name) ?? 0;

  pidOf = (name: string): number => this.#processes.get(name)?.pid ?? 0;

  signal(name: string, signal: NodeJS.Signals): void {
    this.#processes.get(name)?.kill(signal);
  }

  /** Runs such a command on its machine. */
  run(name: string, command: string, more: readonly string[] = []): Promise<ExitResult> {
    const child = this.#spawn(name, [...command.split(' '), ...more]);
    let output = '';
    for (const stream of [child.stdout, child.stderr])
      stream?.setEncoding('utf8').on('data', (text: string) => (output += text));
    return new Promise((settle) => child.once('close', (code) => settle({ code, output })));
  }

  #home = (name: string): string => join(this.#pair.home, name);

  #spawn(name: string, args: readonly string[]): ChildProcess {
    const home = this.#home(name);
    const own = { LOCKSTEP_HOME: home, LOCKSTEP_PROFILE: home, LOCKSTEP_SERVER: 'member' };
    const [program = process.execPath, ...rest] = [...this.#inside(name), process.execPath, MAIN, ...args];
    return spawn(program, rest, {
      env: { ...process.env, ...own },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
  }

  async #end(): Promise<void> {
    for (const child of this.#processes.values()) {
      if (child.exitCode !== null || child.signalCode !== null) continue;
      const gone = new Promise((settle) => child.once('close', settle));
      child.kill('SIGCONT');
      child.kill('SIGKILL');
      await gone;
    }
  }
}
