/**
 * A monitor of lasting conditions. Both servers remember what it has reported, in a note, so that a takeover reports
 * nothing again, and the next active server reports the end.
 */
import type { SlicedWork } from '../../base/index.ts';
import { endsCondition, eventLine, parseEvent, parseEvents, parseJson } from '../../core/events/index.ts';
import type { EventType, PairEvent } from '../../core/events/index.ts';
import { Monitor, type MonitorDeps } from './monitor.ts';

const RETENTION_MS = 30 * 86_400_000;

export type Report<Type extends EventType = EventType> = Readonly<{ event: PairEvent & { type: Type } }>;

/** Released servers read the note, so each keeps its `form`: a JSON list of reports, or a line for each event. */
type Note<R extends Report> = Readonly<{
  name: string;
  form: 'list' | 'lines';
  type: R['event']['type'];
  /** The field that names the subject. */
  key: keyof R['event']['fields'] & string;
}>;

export type ConditionMonitorDeps = MonitorDeps &
  Readonly<{
    metadata: Readonly<{
      read: (name: string) => string | null;
      write: (name: string, text: string, forMs: number, done: () => void) => void;
    }>;
    recorder: Readonly<{ inherit: (type: EventType, events: readonly PairEvent[]) => void }>;
  }>;

export abstract class ConditionMonitor<R extends Report> extends Monitor {
  /** By subject. Only a change through `remember` is worth saving. */
  protected readonly reported = new Map<string, R>();
  readonly #deps: ConditionMonitorDeps;
  readonly #note: Note<R>;
  #hasNews = false;

  constructor(deps: ConditionMonitorDeps, note: Note<R>) {
    super(deps, note.name);
    this.#deps = deps;
    this.#note = note;
  }

  /** Compares the subjects with their reports. Returns the pause before the next poll. */
  protected abstract check(): SlicedWork<number>;

  /** `report`: null to forget the subject. */
  protected remember(subject: string, report: R | null): void {
    if (report === null) this.reported.delete(subject);
    else this.reported.set(subject, report);
    this.#hasNews = true;
  }

  protected reset(): void {
    const { name, form, type, key } = this.#note;
    const text = (this.isRunning ? this.#deps.metadata.read(name) : null) ?? '';
    const stored = form === 'list' ? parseJson(text) : parseEvents(text).map((event) => ({ event }));
    this.reported.clear();
    this.#hasNews = false;
    // Leaves out what another release wrote in a different form.
    for (const report of Array.isArray(stored) ? (stored as (R | null)[]) : []) {
      const event = parseEvent(report?.event);
      if (report !== null && event?.type === type)
        this.reported.set(String(Reflect.get(event.fields, key)), { ...report, event });
    }
    this.updateConditions();
  }

  protected *poll(): SlicedWork<number> {
    const pauseMs = yield* this.check();
    if (!this.#hasNews) return pauseMs;
    this.#hasNews = false;
    const { name, form } = this.#note;
    const parts: string[] = [];
    for (const report of this.reported.values()) {
      parts.push(form === 'list' ? JSON.stringify(report) : eventLine(report.event));
      yield;
    }
    const text = form === 'list' ? `[${parts.join()}]` : parts.join('');
    this.#deps.metadata.write(name, text, RETENTION_MS, () => undefined);
    return pauseMs;
  }

  /** Makes the reports that are not over the recorder's current conditions. */
  protected updateConditions(): void {
    const events = Array.from(this.reported.values(), ({ event }) => event);
    this.#deps.recorder.inherit(
      this.#note.type,
      events.filter((event) => !endsCondition(event)),
    );
  }
}
