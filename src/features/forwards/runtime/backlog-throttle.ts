/**
 * Throttles a forward with a backlog while clients publish, so that it delays their acknowledgements less. The forward
 * may then send as many messages as arrive in its queue, and `catchUpRate` more per second.
 */
import type { ForwardLinkDeps } from './forward-link.ts';

const WAIT_MS_MAX = 100;
/** The limit ends when no client has published for this long. */
const QUIET_MS = 1_000;
/** Maximum unused allowance, in messages: the part from `catchUpRate`, and the total. */
const [CREDIT_FROM_RATE_MAX, CREDIT_MAX] = [1_000, 10_000] as const;

type BacklogThrottleDeps = Pick<ForwardLinkDeps, 'target' | 'reader' | 'clock' | 'published'>;
/** A time, the end of the queue, and the number of messages that clients had published. */
type Sample = Readonly<{ at: number; next: number; published: number }>;

export class BacklogThrottle {
  readonly #link: BacklogThrottleDeps;
  #credit = 0;
  #last: Sample;
  #publishedAt = -Infinity;

  constructor(link: BacklogThrottleDeps) {
    this.#link = link;
    this.#last = this.#sample();
  }

  /** How many messages may be sent now. */
  allowance(): number {
    const { catchUpRate } = this.#link.target.forward;
    const [last, now] = [this.#last, this.#sample()];
    this.#last = now;
    if (now.published !== last.published) this.#publishedAt = now.at;
    const fromRate = Math.min(((now.at - last.at) * catchUpRate) / 1000, CREDIT_FROM_RATE_MAX - this.#credit);
    this.#credit = Math.min(
      this.#credit + Math.max(0, fromRate) + Math.max(0, now.next - last.next),
      CREDIT_MAX,
    );
    return catchUpRate === 0 || now.at - this.#publishedAt >= QUIET_MS ? Infinity : Math.floor(this.#credit);
  }

  /** Returns the time until this many messages may be sent. The time is limited, so it may not be enough. */
  waitMs(count: number): number {
    const missing = count - this.allowance();
    return missing > 0 ? Math.min((missing * 1000) / this.#link.target.forward.catchUpRate, WAIT_MS_MAX) : 0;
  }

  recordSent(count: number): void {
    this.#credit = Math.max(0, this.#credit - count);
  }

  #sample(): Sample {
    const { clock, reader, published } = this.#link;
    return { at: clock.now(), next: reader.arrivals?.() ?? reader.queue.next, published: published() };
  }
}
