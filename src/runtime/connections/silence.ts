/**
 * The keep-alive timer of a connection, which detects a client that sends nothing for too long. Before the login, it
 * is the connect timeout. It is only set again when it expires, so traffic costs nothing.
 */
import type { Cancel, Clock } from '../../base/index.ts';

export type SilenceParts = Readonly<{
  clock: Clock;
  /** Returns true while the server does not read from the client. That time does not count. */
  isExcused: () => boolean;
  /** Called if the client was silent for this long. */
  tooLong: (ms: number) => void;
}>;

export class Silence {
  readonly #parts: SilenceParts;
  #lastHeard: number;
  /** 0 for no limit. */
  #ms = 0;
  #timer: Cancel | null = null;

  constructor(parts: SilenceParts) {
    this.#parts = parts;
    this.#lastHeard = parts.clock.now();
  }

  /** Sets the timeout, starting now; 0 for no limit. */
  allow(ms: number): void {
    this.#ms = ms;
    this.heard();
    this.#watch();
  }

  heard(): void {
    this.#lastHeard = this.#parts.clock.now();
  }

  stop(): void {
    this.#timer?.();
    this.#timer = null;
  }

  #watch(): void {
    this.stop();
    if (this.#ms === 0) return;
    const { clock, isExcused, tooLong } = this.#parts;
    if (isExcused()) this.heard();
    const left = this.#lastHeard + this.#ms - clock.now();
    if (left > 0) this.#timer = clock.after(Math.ceil(left), () => this.#watch());
    else tooLong(this.#ms);
  }
}
