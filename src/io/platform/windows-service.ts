/**
 * Creates and deletes the witness's service on Windows, through the program that scripts/package/windows builds. The
 * service runs a copy of Lockstep below Program Files, which its account can read and only administrators can change.
 */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { cp } from 'node:fs/promises';
import { join } from 'node:path';
import { platform } from './current.ts';

const WRAPPER = 'bin/lockstep-service.exe';
const NODE = 'bin/node.exe';
const COPIED = [WRAPPER, NODE, 'bin/licenses', 'dist', 'node_modules', 'package.json'];

const SERVICE_DOES_NOT_EXIST = 1060;
/** By the error codes of Windows. */
const REASONS: Readonly<Record<number, string>> = {
  5: 'only an administrator may do this. Open the terminal with "Run as administrator"',
  1069: 'its account may not log on. Give NT SERVICE\\ALL SERVICES the right "Log on as a service"',
  1072: 'Windows is still deleting it. Close the Services window and the Task Manager, and try again',
};

/** Quotes one argument of a command line. Backslashes before a quote must be doubled. */
const quoted = (word: string): string => `"${word.replaceAll(/\\+(?="|$)/g, '$&$&').replaceAll('"', '\\"')}"`;

export class WindowsService {
  readonly #program: string;
  readonly #copy = join(process.env['ProgramFiles'] ?? 'C:\\Program Files', 'Lockstep Witness Service');

  private constructor(program: string) {
    this.#program = program;
  }

  /** `program`: the directory of Lockstep. Null unless it comes from the zip for Windows. */
  static of(program: string): WindowsService | null {
    return existsSync(join(program, WRAPPER)) ? new WindowsService(program) : null;
  }

  /** Unlike `exists`, this needs no administrator. */
  hasFiles(): boolean {
    return existsSync(join(this.#copy, WRAPPER));
  }

  exists(): boolean {
    return this.#call('find') !== SERVICE_DOES_NOT_EXIST;
  }

  /** Also starts it. Afterwards, only the service and administrators can use `directory`. `args`: those of `lockstep`. */
  async create(directory: string, log: string, args: readonly string[]): Promise<void> {
    const copyOf = (name: string): string => join(this.#copy, name);
    await this.#removeFiles();
    for (const name of COPIED) await cp(join(this.#program, name), copyOf(name), { recursive: true });
    const words = [copyOf(WRAPPER), 'run', log, copyOf(NODE), copyOf('dist/cli/main.js'), ...args];
    this.#call('create', directory, words.map(quoted).join(' '));
  }

  /** Stops it first. Returns false if there was none. */
  async delete(): Promise<boolean> {
    const hasExisted = this.#call('delete') !== SERVICE_DOES_NOT_EXIST;
    await this.#removeFiles();
    return hasExisted;
  }

  #removeFiles(): Promise<void> {
    return platform.remove(this.#copy, { recursive: true, force: true });
  }

  #call(...args: string[]): number {
    const { status, error } = spawnSync(join(this.#program, WRAPPER), args, { windowsHide: true });
    if (status === 0 || status === SERVICE_DOES_NOT_EXIST) return status;
    if (status === null) throw error ?? new Error(`${WRAPPER} was killed`);
    throw new Error(
      REASONS[status] ?? `Windows reports error ${status}. For its meaning, run: net helpmsg ${status}`,
    );
  }
}
