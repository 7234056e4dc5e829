/**
 * The state of a server that is nearly out of memory, whatever holds it: producers wait, and each consumer gets one message at
 * a time. `server/monitoring/memory-watch.ts` measures and decides. Source: docs/reference/limits.md, "Memory".
 */
import type { Cancel, Clock } from '../../base/index.ts';

/** What all connections with consumers may send together, so that the acknowledgements behind their messages get through. */
const ALLOWANCE = { bytes: 256 * 1024, ms: 100, debtMax: 2 * 1024 * 1024 } as const;
/** A burst can fill the memory between two regular measurements. */
const TRAFFIC_BYTES = 4 * 1024 * 1024;

export class MemoryAlarm {
  /** Called each time the clients have sent or been sent a few megabytes. */
  onTraffic: () => void = () => undefined;
  /** The part of the server's limit that was free at the last measurement. */
  freeBytes = Infinity;
  readonly #clock: Clock;
  readonly #resumeReading: () => void;
  /** Null while the alarm is off. */
  #cancel: Cancel | null = null;
  #allowance = 0;
  #trafficBytes = 0;

  constructor(clock: Clock, resumeReading: () => void) {
    this.#clock = clock;
    this.#resumeReading = resumeReading;
  }

  get isOn(): boolean {
    return this.#cancel !== null;
  }

  get hasAllowance(): boolean {
    return this.#allowance > 0;
  }

  raise(): void {
    this.#cancel ??= this.#clock.after(ALLOWANCE.ms, this.#renew);
  }

  clear(): void {
    if (this.#cancel === null) return;
    this.#cancel();
    this.#cancel = null;
    this.#resumeReading();
  }

  /** Counts input that was processed. */
  processed(bytes: number): void {
    if (this.#cancel !== null) this.#allowance -= bytes;
  }

  /** Counts bytes from or to a client. */
  count(bytes: number): void {
    if ((this.#trafficBytes += bytes) < TRAFFIC_BYTES) return;
    this.#trafficBytes = 0;
    this.onTraffic();
  }

  readonly #renew = (): void => {
    this.#cancel = this.#clock.after(ALLOWANCE.ms, this.#renew);
    this.#allowance = Math.min(Math.max(this.#allowance, -ALLOWANCE.debtMax), 0) + ALLOWANCE.bytes;
    this.#resumeReading();
  };
}
