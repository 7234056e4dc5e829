/**
 * The small files of an open store. Their texts are also in memory, so a damaged one is simply written again.
 * Source: PROTOCOL.md §2 Repair.
 */
import { errorCode, Mutex } from '../../base/index.ts';
import { isUnreadable } from '../journal/index.ts';
import { reserveDurably, UncachedReader, writeFileDurably } from '../platform/index.ts';

/** Texts by path. */
export type FileTexts = Readonly<Record<string, string>>;

/** The second copy of a file, for a start that finds the first one damaged. */
export const copyOf = (path: string): string => `${path}.copy`;

export const withCopy = (path: string, text: string): FileTexts => ({ [path]: text, [copyOf(path)]: text });

export class SmallFiles {
  readonly #texts = new Map<string, string>();
  readonly #mutex = new Mutex();

  /** Writes the files at the same time. Durable when it fulfils. */
  save(files: FileTexts): Promise<void> {
    return this.#mutex.run(() => {
      this.expect(files);
      return this.#write(Object.keys(files));
    });
  }

  /** Reserves the space for their next `save`. It writes zeros to the same temporary files, so it needs the mutex. */
  reserve(paths: readonly string[], size: number): Promise<void> {
    return this.#mutex.run(() => allEnded(paths.map((path) => reserveDurably(path, size))));
  }

  /** Records what these files should contain, without writing them. */
  expect(files: FileTexts): void {
    for (const [path, text] of Object.entries(files)) this.#texts.set(path, text);
  }

  /** Returns the paths of the files that have something else on the disk. */
  damaged(): Promise<string[]> {
    return this.#mutex.run(() => this.#differing());
  }

  repair(): Promise<void> {
    return this.#mutex.run(async () => this.#write(await this.#differing()));
  }

  /** Nothing is repaired afterwards, because another store may then be the current one. */
  close(): Promise<void> {
    return this.#mutex.run(async () => this.#texts.clear());
  }

  #write(paths: readonly string[]): Promise<void> {
    return allEnded(paths.map((path) => writeFileDurably(path, this.#texts.get(path) ?? '')));
  }

  async #differing(): Promise<string[]> {
    const reader = new UncachedReader();
    const paths: string[] = [];
    for (const [path, text] of this.#texts) {
      const expected = Buffer.from(text);
      const found = await reader.with(path, (read) => read(0, expected.length + 1)).catch(nullIfLost);
      if (found?.equals(expected) !== true) paths.push(path);
    }
    return paths;
  }
}

/** Rejects only when no write is in progress any more. */
async function allEnded(writes: readonly Promise<void>[]): Promise<void> {
  await Promise.allSettled(writes);
  await Promise.all(writes);
}

function nullIfLost(error: unknown): null {
  if (errorCode(error) === 'ENOENT' || isUnreadable(error)) return null;
  throw error;
}
