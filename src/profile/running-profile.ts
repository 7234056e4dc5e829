/** Holds the running profile of a server, and passes each change of it on to the parts that use it. */
import type { Profile } from './sections.ts';

/** Settles when the part works with the new profile. It must leave alone what has not changed. */
export type ProfileListener = (next: Profile, previous: Profile) => void | Promise<void>;

export class RunningProfile {
  readonly #listeners: ProfileListener[] = [];
  #current: Profile;

  constructor(profile: Profile) {
    this.#current = profile;
  }

  get current(): Profile {
    return this.#current;
  }

  /** Listeners are called one after the other, in the order in which they were added. */
  onChange(listener: ProfileListener): void {
    this.#listeners.push(listener);
  }

  /**
   * `next` may differ from the current profile only in keys that need no restart. If a listener fails, the others still
   * get the change, because it is never passed on again.
   */
  async replace(next: Profile): Promise<void> {
    const previous = this.#current;
    this.#current = next;
    const errors: unknown[] = [];
    for (const listener of this.#listeners)
      try {
        await listener(next, previous);
      } catch (error) {
        errors.push(error);
      }
    if (errors.length > 0) throw errors[0];
  }
}
