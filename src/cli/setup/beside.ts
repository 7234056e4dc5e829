/**
 * Plans a new instance, a pair beside those that this machine already has: its name, its directories and its
 * defaults.
 */
import { closeSync, openSync } from 'node:fs';
import { fileLocks } from '../../io/system/index.ts';
import { loadProfile, type Outline } from '../../profile/index.ts';
import { alike, otherOf, setupFaults, SetupFault, type Alike, type Folders } from '../../setup/index.ts';
import { isNamed, localPairs, type LocalPair } from '../local-pairs.ts';
import { furtherIn } from '../this-machine.ts';

/** `instance`: the name of a further pair; undefined for the first. */
export type NewPlace = Folders & Readonly<{ instance: string | undefined }>;

export class Beside {
  /** The directories of the first pair. */
  readonly first: Folders;
  readonly #pairs: readonly LocalPair[];

  private constructor(first: Folders, pairs: readonly LocalPair[]) {
    this.first = first;
    this.#pairs = pairs;
  }

  static async at(first: Folders): Promise<Beside> {
    return new Beside(first, await localPairs([first.directory]));
  }

  /** Reads the pairs again, and makes every other `init` wait, so that two new pairs never get the same ports. */
  async exclusively<T>(act: (now: Beside) => Promise<T>): Promise<T> {
    let lock: number | undefined;
    try {
      lock = openSync(this.first.directory, 'r');
      fileLocks().flockSync(lock, 'ex');
    } catch {
      // The directory of a first pair may not exist yet, or the add-on is missing. Files are still never overwritten.
    }
    try {
      return await act(await Beside.at(this.first));
    } finally {
      if (lock !== undefined) closeSync(lock);
    }
  }

  /** Throws if the name is taken. A further pair needs one, so that a script that repeats `init` adds no pair. */
  checkName(name = ''): void {
    const pairs = this.#pairs;
    const there = pairs.find((pair) =>
      name.trim() === '' ? pair.instance === null : isNamed(pair.name, name),
    );
    if (there === undefined) return;
    // The directory of the first pair contains those of the others.
    const movable = there.instance === null && pairs.length > 1 ? null : there.directory;
    throw new SetupFault('LS_SETUP_THERE', setupFaults.LS_SETUP_THERE([there.file], movable, there.name));
  }

  /** Throws if the name is taken. */
  placeFor(name: string): NewPlace {
    this.checkName(name);
    if (!this.#pairs.some(({ instance }) => instance === null)) return { ...this.first, instance: undefined };
    const { directory, home } = this.first;
    return { directory: furtherIn(directory, name), home: furtherIn(home, name), instance: name };
  }

  /** Throws if the ports of a pair are unknown. */
  outlines(): Outline[] {
    return this.#pairs.map(({ outline, directory }) => {
      if (outline !== null) return outline;
      throw new SetupFault('LS_SETUP_NEIGHBOUR', setupFaults.LS_SETUP_NEIGHBOUR(directory));
    });
  }

  /** Returns undefined if there is no pair, or its profiles have errors. */
  async alike(): Promise<Alike | undefined> {
    const [pair] = this.#pairs;
    if (pair === undefined || pair.server === 'member') return undefined;
    const { server, requestFor } = pair;
    return Promise.all([loadProfile(requestFor(server)), loadProfile(requestFor(otherOf(server)))]).then(
      ([own, other]) => alike(own, other),
      () => undefined,
    );
  }
}
