/**
 * Plans a new instance, a pair beside those that this machine already has: its name, its directories and its
 * defaults.
 */
import { closeSync, openSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { otherServer } from '../../base/index.ts';
import { loadProfile, type ProfileSummary } from '../../profile/index.ts';
import {
  suggestDefaults,
  setupErrors,
  SetupError,
  type SuggestedDefaults,
  type PairDirectories,
} from '../../setup/index.ts';
import { isNamed, localPairs, type LocalPair } from '../local-pairs.ts';
import { instanceDirectory } from '../server-env.ts';
import { platform } from '../../io/platform/index.ts';

/** `instance`: the name of a further pair; undefined for the first. */
export type NewInstance = PairDirectories & Readonly<{ instance: string | undefined }>;

export class InstancePlanner {
  /** The directories of the first pair. */
  readonly first: PairDirectories;
  readonly #pairs: readonly LocalPair[];

  private constructor(first: PairDirectories, pairs: readonly LocalPair[]) {
    this.first = first;
    this.#pairs = pairs;
  }

  static async at(first: PairDirectories): Promise<InstancePlanner> {
    return new InstancePlanner(first, await localPairs([first.directory]));
  }

  /** Reads the pairs again, and makes every other `init` wait, so that two new pairs never get the same ports. */
  async exclusively<T>(act: (now: InstancePlanner) => Promise<T>): Promise<T> {
    let lock: number | undefined;
    try {
      lock = openSync(this.first.directory, 'r');
      while (!platform.tryLockNow(lock)) await sleep(20);
    } catch {
      // The directory of a first pair may not exist yet, or the add-on is missing. Files are still never overwritten.
    }
    try {
      return await act(await InstancePlanner.at(this.first));
    } finally {
      if (lock !== undefined) closeSync(lock);
    }
  }

  /** Throws if the name is taken. A further pair needs one, so that a script that repeats `init` adds no pair. */
  checkName(name = ''): void {
    const pairs = this.#pairs;
    const existing = pairs.find((pair) =>
      name.trim() === '' ? pair.instance === null : isNamed(pair.name, name),
    );
    if (existing === undefined) return;
    // The directory of the first pair contains those of the others.
    const movable = existing.instance === null && pairs.length > 1 ? null : existing.directory;
    throw new SetupError(
      'LS_SETUP_THERE',
      setupErrors.LS_SETUP_THERE([existing.file], movable, existing.name),
    );
  }

  /** Throws if the name is taken. */
  instanceFor(name: string): NewInstance {
    this.checkName(name);
    if (!this.#pairs.some(({ instance }) => instance === null)) return { ...this.first, instance: undefined };
    const { directory, home } = this.first;
    return {
      directory: instanceDirectory(directory, name),
      home: instanceDirectory(home, name),
      instance: name,
    };
  }

  /** Throws if the ports of a pair are unknown. */
  summaries(): ProfileSummary[] {
    return this.#pairs.map(({ summary, directory }) => {
      if (summary !== null) return summary;
      throw new SetupError('LS_SETUP_NEIGHBOUR', setupErrors.LS_SETUP_NEIGHBOUR(directory));
    });
  }

  /** Returns undefined if there is no pair, or its profiles have errors. */
  async suggestedDefaults(): Promise<SuggestedDefaults | undefined> {
    const [pair] = this.#pairs;
    if (pair === undefined || pair.server === 'member') return undefined;
    const { server, requestFor } = pair;
    return Promise.all([loadProfile(requestFor(server)), loadProfile(requestFor(otherServer(server)))]).then(
      ([own, other]) => suggestDefaults(own, other),
      () => undefined,
    );
  }
}
