/**
 * Monitors the queues that the profile declares, and reports those that fill up or have dead letters, and those that
 * have recovered. Both servers remember what was reported, so that a failover does not report it again.
 */
import type { Cancel, Clock } from '../../base/index.ts';
import { eventLine, eventsIn, isEnd, type EventFields, type PairEvent } from '../../core/events/index.ts';
import { FULL_FROM, type QueueReport } from '../../core/verdict/index.ts';
import type { SharedNotes } from '../../runtime/notes/index.ts';
import type { Chronicle } from './chronicle.ts';

const LOOK_MS = 10_000;
const NOTE = 'named queues';
const KEPT_MS = 30 * 86_400_000;
/** A level is reached when the queue is filled to `from`, and lasts until it is below `until`. */
const LEVELS = [
  { present: 'full', from: FULL_FROM, until: 0.75 },
  { present: 'half full', from: 0.5, until: 0.25 },
] as const;

type Fields = EventFields<'named-queue'>;
type Told = PairEvent & Readonly<{ type: 'named-queue' }>;

export type NamedQueueWatchParts = Readonly<{
  queues: () => readonly QueueReport[];
  notes: Pick<SharedNotes, 'read' | 'write'>;
  chronicle: Pick<Chronicle, 'tell' | 'inherit'>;
  clock: Clock;
}>;

export class NamedQueueWatch {
  readonly #parts: NamedQueueWatchParts;
  #told: readonly Told[] = [];
  /** Null if this server is not active. */
  #next: Cancel | null = null;

  constructor(parts: NamedQueueWatchParts) {
    this.#parts = parts;
  }

  /** Must be called after every step of the pair. */
  see(isServing: boolean): void {
    if (isServing === (this.#next !== null)) return;
    const { notes, chronicle, clock } = this.#parts;
    this.#next?.();
    this.#next = isServing ? clock.after(LOOK_MS, () => this.#look()) : null;
    this.#told = isServing ? eventsIn(notes.read(NOTE) ?? '').filter(isTold) : [];
    chronicle.inherit('named-queue', this.#told);
  }

  #look(): void {
    const { queues, notes, chronicle, clock } = this.#parts;
    const rows = new Map(queues().map((row) => [row.name, row]));
    const formers = new Map(this.#told.map((event) => [event.fields.queue, event]));
    const told = [...new Set([...rows.keys(), ...formers.keys()])].flatMap((queue) => {
      const former = formers.get(queue);
      const was = former?.fields ?? { present: 'well', deadLetters: 0 };
      const fields = fieldsOf(queue, rows.get(queue), was.present);
      const isSame = fields.present === was.present && fields.deadLetters > 0 === was.deadLetters > 0;
      return isSame ? (former ?? []) : chronicle.tell({ type: 'named-queue', fields });
    });
    const before = this.#told.map(eventLine).join('');
    this.#told = told.filter(isTold).filter((event) => !isEnd(event));
    const text = this.#told.map(eventLine).join('');
    if (text !== before) notes.write(NOTE, text, KEPT_MS, () => undefined);
    this.#next = clock.after(LOOK_MS, () => this.#look());
  }
}

const isTold = (event: PairEvent): event is Told => event.type === 'named-queue';

/** `row`: absent if the queue was removed. `was`: the level that was reported last. */
function fieldsOf(queue: string, row: QueueReport | undefined, was: string): Fields {
  const { fill = 0, messages = 0, readers = 0, deadLetters = 0 } = row ?? {};
  const highest = LEVELS.findIndex(({ present }) => present === was);
  const level = LEVELS.find(({ from, until }, n) => fill >= (highest >= 0 && n >= highest ? until : from));
  return { queue, present: level?.present ?? 'well', messages, readers, deadLetters };
}
