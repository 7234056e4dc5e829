/**
 * Shows operators the progress of a synchronisation: its start, its end, and periodically its percentage, speed
 * and remaining entries. A short one (a delta of a few entries) logs only its start and end. Source: PROTOCOL.md
 * §5.
 */
import { bytesText, pluralText, type Clock, type Log } from '../../base/index.ts';

export type SyncView = Readonly<{
  kind: 'delta' | 'full';
  /** Null while it can't be estimated. */
  percent: number | null;
  megabytesPerSecond: number;
  entriesLeft: number;
}>;

type SyncPlan = Readonly<{ kind: 'delta' | 'full'; side: 'sends' | 'gets'; entries: number; bytes: number }>;

const LINE_EVERY_MS = 2_000;

export class SyncProgressLogger {
  readonly #plan: SyncPlan;
  readonly #clock: Clock;
  readonly #log: Log;
  readonly #since: number;
  #bytes = 0;
  #entriesLeft: number;
  #lastLine: number;
  #isStopped = false;

  constructor(plan: SyncPlan, clock: Clock, log: Log) {
    this.#plan = plan;
    this.#clock = clock;
    this.#log = log;
    this.#since = clock.now();
    this.#lastLine = this.#since;
    this.#entriesLeft = plan.entries;
    const size = plan.kind === 'full' ? `, about ${bytesText(plan.bytes)}` : '';
    this.#writeLine(`begins: ${pluralText(plan.entries, 'entry', 'entries')} to go${size}`);
  }

  moved(bytes: number): void {
    this.#bytes += bytes;
    this.#line();
  }

  left(entries: number): void {
    this.#entriesLeft = entries;
    this.#line();
  }

  /** `why`: null if it succeeded. */
  end(why: string | null): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    const seconds = (this.#clock.now() - this.#since) / 1000;
    this.#writeLine(
      why === null
        ? `has ended: ${bytesText(this.#bytes)} in ${seconds.toFixed(1)} s`
        : `was interrupted: ${why}`,
    );
  }

  view(): SyncView {
    const seconds = Math.max(0.001, (this.#clock.now() - this.#since) / 1000);
    const { kind, entries, bytes } = this.#plan;
    const done =
      kind === 'full' ? this.#bytes / Math.max(1, bytes) : 1 - this.#entriesLeft / Math.max(1, entries);
    return {
      kind,
      percent: Math.max(0, Math.min(100, Math.round(done * 100))),
      megabytesPerSecond: Number((this.#bytes / 1e6 / seconds).toFixed(1)),
      entriesLeft: this.#entriesLeft,
    };
  }

  #line(): void {
    const now = this.#clock.now();
    if (this.#isStopped || now - this.#lastLine < LINE_EVERY_MS) return;
    this.#lastLine = now;
    const { percent, megabytesPerSecond, entriesLeft } = this.view();
    this.#writeLine(
      `${percent ?? 0} %, ${bytesText(megabytesPerSecond * 1e6)}/s, ${pluralText(entriesLeft, 'entry', 'entries')} to go`,
    );
  }

  #writeLine(text: string): void {
    const { kind, side } = this.#plan;
    const name = kind === 'full' ? 'Full synchronisation' : 'Synchronisation';
    this.#log.write({
      level: 'info',
      text: `${name} ${side === 'sends' ? 'of the peer' : 'from the peer'} ${text}`,
    });
  }
}
