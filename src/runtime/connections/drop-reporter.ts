/** Logs what `ClientDrops` counts while this server is active: each code at most once a minute, with all drops since its last line. */
import { THROTTLE_MS, type Cancel, type Clock, type Log } from '../../base/index.ts';
import { CLIENT_DROP_REASONS, type ClientDropReason, type ClientDrops } from '../../core/broker/index.ts';
import { connectionErrors } from './errors.ts';

type Code = 'LS_QUEUE_FULL' | 'LS_CLIENT_DROPPED';

const REASONS: Readonly<Record<Code, readonly ClientDropReason[]>> = {
  LS_QUEUE_FULL: ['full'],
  LS_CLIENT_DROPPED: CLIENT_DROP_REASONS.filter((reason) => reason !== 'full'),
};
const CODES = ['LS_QUEUE_FULL', 'LS_CLIENT_DROPPED'] as const;

export class DropReporter {
  readonly #drops: ClientDrops;
  readonly #clock: Clock;
  readonly #log: Log;
  /** The drops from before this server became active were logged by the other one. */
  readonly #reported: Map<ClientDropReason, number>;
  readonly #loggedAt = new Map<Code, number>();
  readonly #timers = new Map<Code, Cancel>();

  constructor(drops: ClientDrops, clock: Clock, log: Log) {
    this.#drops = drops;
    this.#clock = clock;
    this.#log = log;
    this.#reported = new Map(CLIENT_DROP_REASONS.map((reason) => [reason, drops.of(reason).messages]));
    drops.onCount = (reason) => this.#schedule(reason === 'full' ? 'LS_QUEUE_FULL' : 'LS_CLIENT_DROPPED');
  }

  /** Logs the rest. */
  end(): void {
    this.#drops.onCount = null;
    for (const code of CODES) if (this.#timers.has(code)) this.#report(code);
  }

  #schedule(code: Code): void {
    if (this.#timers.has(code)) return;
    const waitMs = (this.#loggedAt.get(code) ?? -Infinity) + THROTTLE_MS - this.#clock.now();
    this.#timers.set(
      code,
      this.#clock.after(Math.max(Math.ceil(waitMs), 0), () => this.#report(code)),
    );
  }

  #report(code: Code): void {
    this.#timers.get(code)?.();
    this.#timers.delete(code);
    this.#loggedAt.set(code, this.#clock.now());
    const counts = REASONS[code].flatMap((reason) => {
      const { messages: total, lastClient } = this.#drops.of(reason);
      const messages = total - (this.#reported.get(reason) ?? 0);
      this.#reported.set(reason, total);
      return messages > 0 ? { reason, messages, lastClient } : [];
    });
    this.#log.write({ level: 'warn', code, text: connectionErrors[code](counts) });
  }
}
