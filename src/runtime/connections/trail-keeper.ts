/** Gives the broker a trail while an archive wants one, and sees that its notes get an entry. A claim may write entries without any client. */
import type { Cancel } from '../../base/index.ts';
import { Trail } from '../../core/broker/index.ts';
import type { BrokerPlugin } from './broker-plugin.ts';
import type { ConnectionContext } from './connection-context.ts';

/** Notes join the next entry. Without one, they wait this long at most, and then for a commit. */
const WAIT_MS = 900;

/** `excluded`: see `EntryTrail`. */
export type TrailSettings = Readonly<{ excluded: readonly string[] }>;

type Context = Pick<ConnectionContext, 'broker' | 'clock' | 'propose' | 'isDraining'>;

export class TrailKeeper implements BrokerPlugin {
  readonly inQuarantine = 'runs';
  readonly #context: Context;
  readonly #settings: () => TrailSettings | null;
  #isActive = false;
  #cancel: Cancel | null = null;

  /** `settings`: returns null if no archive wants notes. */
  constructor(context: Context, settings: () => TrailSettings | null) {
    this.#context = context;
    this.#settings = settings;
    this.update();
  }

  begin(): void {
    this.#isActive = true;
  }

  /** Call this when the settings may have changed. */
  update(): void {
    const { broker, clock } = this.#context;
    const settings = this.#settings();
    if (settings === null) return void (broker.trail = null);
    broker.trail ??= new Trail({
      wall: () => clock.wall(),
      onWaiting: (isUrgent) => this.#schedule(isUrgent),
    });
    broker.trail.excluded = settings.excluded;
  }

  /** Deliveries continue until the drain itself, whose last entry then has most of them. */
  drain(): undefined {
    this.#flush();
  }

  undrained(): void {
    this.#flush();
  }

  end(): void {
    this.#isActive = false;
    this.#cancel?.();
    this.#cancel = null;
  }

  /** A timer that is running is kept, because most notes get an entry anyway. */
  #schedule(isUrgent: boolean): void {
    if (!this.#isActive || (!isUrgent && this.#cancel !== null)) return;
    this.#cancel?.();
    this.#cancel = this.#context.clock.after(isUrgent ? 0 : WAIT_MS, () => {
      this.#cancel = null;
      this.#flush();
    });
  }

  #flush(): void {
    const { broker, propose, isDraining } = this.#context;
    if ((broker.trail?.waiting ?? 'nothing') !== 'nothing' && !isDraining())
      propose({ type: 'barrier' }, null);
  }
}
