/**
 * The task of one role. It may last for minutes, and the role may end at any moment. The work then stops at its
 * next step, and the next role continues from the state that it finds.
 */
import type { Clock } from '../../base/index.ts';

/**
 * `serving`: this server's directory takes precedence. `following`: the other server's does. `waiting`: no server is
 * active, or that is unknown.
 */
export type Role = 'serving' | 'following' | 'waiting';

export class TurnOver extends Error {}

export class Turn {
  readonly role: Role;
  /** The process of the other server that this server is connected to; null if there is none. */
  readonly peer: string | null;
  readonly #clock: Clock;
  readonly #ends = new Set<() => void>();
  #isOver = false;

  constructor(role: Role, peer: string | null, clock: Clock) {
    this.role = role;
    this.peer = peer;
    this.#clock = clock;
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  end(): void {
    this.#isOver = true;
    for (const end of this.#ends) end();
  }

  readonly goOn = (): void => {
    if (this.#isOver) throw new TurnOver();
  };

  /** Waits for a promise that may never settle, but only until the role ends. */
  of<T>(promise: Promise<T>): Promise<T> {
    return new Promise((settle, reject) => {
      const end = (): void => reject(new TurnOver());
      if (this.#isOver) return end();
      this.#ends.add(end);
      promise.then(settle, reject).finally(() => this.#ends.delete(end));
    });
  }

  rest(ms: number): Promise<void> {
    return this.of(new Promise((settle) => void this.#clock.after(ms, settle)));
  }
}
