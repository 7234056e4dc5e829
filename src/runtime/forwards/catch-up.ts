/**
 * Throttles a forward with a backlog while clients publish, so that it delays their acknowledgements less. The forward
 * may then send as many messages as arrive in its queue, and `catchUpRate` more per second.
 */
import type { LinkParts } from './link.ts';

const WAIT_MS_MAX = 100;
/** The limit ends when no client has published for this long. */
const QUIET_MS = 1_000;
/** Maximum unused allowance, in messages: the part from `catchUpRate`, and the total. */
const [SAVED_FROM_RATE_MAX, SAVED_MAX] = [1_000, 10_000] as const;

type CatchUpParts = Pick<LinkParts, 'target' | 'reader' | 'clock' | 'published'>;
/** A time, the end of the queue, and the number of messages that clients had published. */
type Look = Readonly<{ at: number; next: number; published: number }>;

export class CatchUp {
  readonly #link: CatchUpParts;
  #saved = 0;
  #last: Look;
  #publishedAt = -Infinity;

  constructor(link: CatchUpParts) {
    this.#link = link;
    this.#last = this.#look();
  }

  /** How many messages may be sent now. */
  room(): number {
    const { catchUpRate } = this.#link.target.forward;
    const [last, now] = [this.#last, this.#look()];
    this.#last = now;
    if (now.published !== last.published) this.#publishedAt = now.at;
    const fromRate = Math.min(((now.at - last.at) * catchUpRate) / 1000, SAVED_FROM_RATE_MAX - this.#saved);
    this.#saved = Math.min(this.#saved + Math.max(0, fromRate) + now.next - last.next, SAVED_MAX);
    return catchUpRate === 0 || now.at - this.#publishedAt >= QUIET_MS ? Infinity : Math.floor(this.#saved);
  }

  /** Returns the time until this many messages may be sent. The time is limited, so it may not be enough. */
  waitMs(count: number): number {
    const missing = count - this.room();
    return missing > 0 ? Math.min((missing * 1000) / this.#link.target.forward.catchUpRate, WAIT_MS_MAX) : 0;
  }

  sent(count: number): void {
    this.#saved = Math.max(0, this.#saved - count);
  }

  #look(): Look {
    const { clock, reader, published } = this.#link;
    return { at: clock.now(), next: reader.queue.next, published: published() };
  }
}
