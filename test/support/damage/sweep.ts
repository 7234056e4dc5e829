/** Damages each block of some small files in each way, one case after the other. */
import { readFile, rm, writeFile } from 'node:fs/promises';
import { basename } from 'node:path';
import { SimRandom } from '../../../src/verify/simulator/time/sim-random.ts';
import { blocksIn, damageFile, damageOf, type FileDamage } from './file-damage.ts';

export type SweepCase = Readonly<{
  file: string;
  damage: FileDamage;
  name: string;
  apply: () => Promise<void>;
}>;

export class FileVersions {
  readonly #versions: ReadonlyMap<string, Buffer[]>;

  constructor(files: readonly string[]) {
    this.#versions = new Map(files.map((file) => [file, []]));
  }

  /** Remembers the present content of the files that exist. */
  async note(): Promise<void> {
    for (const [file, versions] of this.#versions) {
      const bytes = await readFile(file).catch(() => null);
      if (bytes !== null) versions.push(bytes);
    }
  }

  /** Puts back the content that was noted last. */
  async restore(): Promise<void> {
    for (const [file, versions] of this.#versions) {
      const last = versions.at(-1);
      await (last === undefined ? rm(file, { force: true }) : writeFile(file, last));
    }
  }

  /** Returns all cases for the content that was noted last, `rounds` times with other seeds. A fraction takes that part. */
  cases(rounds: number): SweepCase[] {
    const random = new SimRandom(0);
    const all = Array.from({ length: Math.ceil(rounds) }, (_, n) => this.#casesOf(n + 1)).flat();
    return all.filter(() => rounds >= 1 || random.chance(rounds));
  }

  #casesOf(seed: number): SweepCase[] {
    const random = new SimRandom(seed);
    return [...this.#versions].flatMap(([file, history]) => {
      const blocks = Array.from({ length: blocksIn(history.at(-1) ?? Buffer.alloc(0)) }, (_, n) => n);
      return damageOf(blocks, random).map((damage) => ({
        file,
        damage,
        name: `${basename(file)}, block ${damage.block}, ${damage.kind}, seed ${seed}`,
        apply: () => damageFile(file, damage, { random, history }),
      }));
    });
  }
}
