/**
 * Records which `up` commands have not been undone yet, in a file for each service. The file contains the program as
 * it was started, because the profile may have another `down` by the next start, or none.
 */
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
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

  has(name: string): boolean {
    return existsSync(join(this.#directory, name));
  }

  remove(name: string): void {
    rmSync(join(this.#directory, name), { force: true });
  }

  /** Empties the record after `down` has refused. It is then only tried again while the service is in the profile. */
  clear(name: string): void {
    writeFileSync(join(this.#directory, name), '', { mode: 0o600 });
  }

  /**
   * Returns the programs to try for each record, in the order of their starts: the recorded one, then that of the
   * profile (`configured`), which may have a corrected `down`. A record may be empty.
   */
  list(configured: readonly ProgramSpec[]): ProgramSpec[][] {
    const found = readdirSync(this.#directory).map((name) => {
      const file = join(this.#directory, name);
      const place = configured.findIndex((one) => one.name === name);
      const [recorded, present] = [programIn(file), configured[place]];
      const both =
        isDeepStrictEqual(recorded?.undo, present?.undo) && recorded?.user === present?.user
          ? [recorded]
          : [recorded, present];
      return { programs: both.filter((one) => one !== undefined), place, at: statSync(file).mtimeMs };
    });
    return found.sort((a, b) => a.at - b.at || a.place - b.place).map(({ programs }) => programs);
  }
}

/** Returns undefined if the file is empty, was cut short by a power failure, or is no record. */
function programIn(file: string): ProgramSpec | undefined {
  try {
    const program = JSON.parse(readFileSync(file, 'utf8')) as ProgramSpec; // Written by `add`, if the name fits.
    return program.name === basename(file) ? program : undefined;
  } catch {
    return undefined;
  }
}
