/** The loop that all monitors share, and the note in which both servers remember what one has reported. */
import { turnsOf, type Cancel, type Clock, type SlicedWork } from '../../base/index.ts';
import { parseEvent, parseJson, type EventType, type PairEvent } from '../../core/events/index.ts';

export const POLL_MS = 10_000;
const RETENTION_MS = 30 * 86_400_000;

export abstract class Monitor {
  readonly #clock: Clock;
  #cancel: Cancel | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Most monitors run while their server is active, so call this after every step of the pair. */
  update(shouldRun: boolean): void {
    if (shouldRun === this.isRunning) return;
    this.#cancel?.();
    this.#cancel = shouldRun ? turnsOf(this.#clock).repeat(POLL_MS, () => this.poll()) : null;
    this.reset();
  }

  protected get isRunning(): boolean {
    return this.#cancel !== null;
  }

  /** Called when it has started or stopped. */
  protected abstract reset(): void;
  /** Returns the pause before the next poll. */
  protected abstract poll(): SlicedWork<number>;
}

type Notes = Readonly<{
  read: (name: string) => string | null;
  write: (name: string, text: string, forMs: number, done: () => void) => void;
}>;

export const saveReports = (notes: Notes, name: string, text: string): void =>
  notes.write(name, text, RETENTION_MS, () => undefined);

/** Reads a list of reports. It leaves out what another release wrote in a different form. */
export function savedReports<R extends Readonly<{ event: PairEvent }>>(
  notes: Notes,
  name: string,
  type: EventType,
): R[] {
  const stored = parseJson(notes.read(name) ?? '');
  return (Array.isArray(stored) ? (stored as (R | null)[]) : []).flatMap((report) => {
    const event = parseEvent(report?.event);
    return report !== null && event?.type === type ? [{ ...report, event }] : [];
  });
}
