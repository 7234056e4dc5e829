/**
 * Records which `up` commands have not been undone yet, in a file for each service. The file contains the program as
 * it was started, because the profile may have another `down` by the next start, or none.
 */
import { mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ProgramSpec } from '../../ports/index.ts';

export class UndoRecords {
  readonly #directory: string;

  constructor(directory: string) {
    this.#directory = directory;
    mkdirSync(directory, { recursive: true, mode: 0o700 });
  }

  add(program: ProgramSpec): void {
    writeFileSync(join(this.#directory, program.name), JSON.stringify(program), { mode: 0o600 });
  }

  remove(name: string): void {
    rmSync(join(this.#directory, name), { force: true });
  }

  /** Empties the record after `down` has refused. It is then only tried again while the service is in the profile. */
  clear(name: string): void {
    writeFileSync(join(this.#directory, name), '', { mode: 0o600 });
  }

  /**
   * Returns the programs in the order of their starts. `configured`: those of the profile, which are used for empty
   * records. Older releases wrote only those.
   */
  list(configured: readonly ProgramSpec[]): ProgramSpec[] {
    const found = readdirSync(this.#directory).flatMap((name) => {
      const file = join(this.#directory, name);
      const place = configured.findIndex((one) => one.name === name);
      const program = programIn(file) ?? configured[place];
      return program === undefined ? [] : [{ program, place, at: statSync(file).mtimeMs }];
    });
    return found.sort((a, b) => a.at - b.at || a.place - b.place).map(({ program }) => program);
  }
}

/** Returns null if the file is empty, or was cut short by a power failure. */
function programIn(file: string): ProgramSpec | null {
  try {
    return JSON.parse(readFileSync(file, 'utf8')) as ProgramSpec; // Written by `add`.
  } catch {
    return null;
  }
}
