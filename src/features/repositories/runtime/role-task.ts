/**
 * The task of one role. It may last for minutes, and the role may end at any moment. The work then stops at its
 * next step, and the next role continues from the state that it finds.
 */
import type { Clock } from '../../../base/index.ts';

/**
 * `serving`: this server's directory takes precedence. `following`: the other server's does. `waiting`: no server is
 * active, or that is unknown.
 */
export type RepositoryRole = 'serving' | 'following' | 'waiting';

export class RoleEndedError extends Error {}

export class RoleTask {
  readonly role: RepositoryRole;
  /** The process of the other server that this server is connected to; null if there is none. */
  readonly peer: string | null;
  readonly #clock: Clock;
  readonly #ends = new Set<() => void>();
  #isStopped = false;

  constructor(role: RepositoryRole, peer: string | null, clock: Clock) {
    this.role = role;
    this.peer = peer;
    this.#clock = clock;
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  end(): void {
    this.#isStopped = true;
    for (const end of this.#ends) end();
  }

  readonly throwIfEnded = (): void => {
    if (this.#isStopped) throw new RoleEndedError();
  };

  /** Waits for a promise that may never settle, but only until the role ends. */
  race<T>(promise: Promise<T>): Promise<T> {
    return new Promise((settle, reject) => {
      const end = (): void => reject(new RoleEndedError());
      if (this.#isStopped) return end();
      this.#ends.add(end);
      promise.then(settle, reject).finally(() => this.#ends.delete(end));
    });
  }

  sleep(ms: number): Promise<void> {
    return this.race(new Promise((settle) => void this.#clock.after(ms, settle)));
  }
}
