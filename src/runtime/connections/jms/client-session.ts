/**
 * What the links of one session know about each other. A program usually receives, sends and commits on one session.
 * So if the server holds up its sends, the messages that it then gives back have not failed.
 */
import type { Clock } from '../../../base/index.ts';
import type { Refusal } from './errors.ts';

/** What a program does within this time after a refusal is taken as its reaction. */
const REACTION_MS = 1_000;
const [DELAY_MS_MIN, DELAY_MS_MAX] = [50, 1_000] as const;

const SESSIONS = new WeakMap<object, ClientSession>();

export class ClientSession {
  /** True once the session has had a coordinator. */
  isTransacted = false;
  /** True if its last transaction has timed out. That was the failure, and its consumers have only prefetched the rest. */
  hasTimedOut = false;
  /** Its producers that grant no credit, or have a message that waits. */
  readonly paused = new Set<Readonly<{ waitsForSpace: boolean }>>();
  readonly #clock: Clock;
  #fullAt = -Infinity;
  /** When the last refusal was or will be answered. */
  #refusedAt = -Infinity;
  #delayMs = 0;
  #send: Readonly<{ refusal: Refusal; at: number }> | null = null;

  /** For a protocol whose engine has its own object for a session. */
  static of({ sessionKey }: Readonly<{ sessionKey: object }>, clock: Clock): ClientSession {
    const session = SESSIONS.get(sessionKey) ?? new ClientSession(clock);
    SESSIONS.set(sessionKey, session);
    return session;
  }

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** True if one of its sends can't go on because a queue or disk is full, or has just ended for that reason. */
  get lacksSpace(): boolean {
    for (const { waitsForSpace } of this.paused) if (waitsForSpace) return true;
    return this.#clock.now() < this.#fullAt + REACTION_MS;
  }

  /** The same, and also just after a refused commit. */
  get isHeldUp(): boolean {
    return this.lacksSpace || this.#clock.now() < this.#refusedAt + REACTION_MS;
  }

  /** Why a producer or a send has just been refused; null if none was. */
  get sendRefusal(): Refusal | null {
    return this.#send !== null && this.#clock.now() < this.#send.at + REACTION_MS ? this.#send.refusal : null;
  }

  /** Null forgets it, because a new transaction begins. */
  onSendRefused(refusal: Refusal | null): void {
    this.#send = refusal && { refusal, at: this.#clock.now() };
  }

  /** Call this when a send has ended for lack of space. */
  onFull(): void {
    this.#fullAt = this.#clock.now();
  }

  /** Like `refuse`, for a commit. The client may then give up on the messages that it has received. */
  refuseCommit(failure: Refusal, answer: () => void): void {
    this.refuse(() => {
      if (failure.reason !== 'timeout') this.onSendRefused(failure);
      answer();
    });
  }

  /** Answers the first refusal immediately, and ever later if the program just tries again. */
  refuse(answer: () => void): void {
    const now = this.#clock.now();
    // Refusals that come together are answered together.
    if (now > this.#refusedAt) {
      const isRepeated = now < this.#refusedAt + REACTION_MS;
      this.#delayMs = isRepeated ? Math.min(Math.max(2 * this.#delayMs, DELAY_MS_MIN), DELAY_MS_MAX) : 0;
      this.#refusedAt = now + this.#delayMs;
    }
    if (this.#refusedAt > now) this.#clock.after(Math.ceil(this.#refusedAt - now), answer);
    else answer();
  }
}
