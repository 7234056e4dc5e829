/**
 * The rate limit for e-mails. It limits how many are sent within an hour, so that a recurring problem does not fill
 * anybody's mailbox.
 */
import type { Clock } from '../../../base/index.ts';

const HOUR_MS = 3_600_000;

export class MailRateLimiter {
  readonly #clock: Clock;
  /** May change at any time. E-mails that were already sent count towards the new limit. */
  max: number;
  readonly #sentAt: number[] = [];

  constructor(clock: Clock, max: number) {
    this.#clock = clock;
    this.max = max;
  }

  /** `last`: one more may be sent, and must say that no more will follow for now. */
  take(): 'one' | 'last' | 'none' {
    const now = this.#clock.now();
    while (this.#sentAt[0] !== undefined && now - this.#sentAt[0] >= HOUR_MS) this.#sentAt.shift();
    if (this.#sentAt.length >= this.max) return 'none';
    this.#sentAt.push(now);
    return this.#sentAt.length === this.max ? 'last' : 'one';
  }

  get limitNotice(): string {
    return `This is e-mail ${this.max} within an hour (mail.perHourMax). No more will be sent until the hour is over; lockstep log shows all events.`;
  }
}
