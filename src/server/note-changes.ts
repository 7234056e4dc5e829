/**
 * Updates the metadata that both servers store. Updates of one key run one after the other, so that two operators at
 * the same time don't undo each other's changes.
 */
import type { Refusal } from '../admin/index.ts';
import type { Clock } from '../base/index.ts';
import type { SharedNotes } from '../runtime/notes/index.ts';
import { inTime, unconfirmed } from './commits.ts';

export class NoteChanges {
  readonly #notes: Pick<SharedNotes, 'write'>;
  readonly #clock: Clock;
  readonly #last = new Map<string, Promise<unknown>>();

  constructor(notes: Pick<SharedNotes, 'write'>, clock: Clock) {
    this.#notes = notes;
    this.#clock = clock;
  }

  /** Runs `change`, which reads and writes the value, after every earlier one for that key. */
  inTurn<T>(note: string, change: () => Promise<T>): Promise<T> {
    const changed = (this.#last.get(note) ?? Promise.resolve()).then(change);
    this.#last.set(
      note,
      changed.catch(() => undefined),
    );
    return changed;
  }

  /** Returns null when both servers have stored the text. `forMs`: see `SharedNotes`. */
  async write(note: string, text: string, forMs: number | null = null): Promise<Refusal | null> {
    const written = new Promise<void>((done) => this.#notes.write(note, text, forMs, done));
    return (await inTime(this.#clock, written)) === 'unconfirmed' ? unconfirmed() : null;
  }
}
