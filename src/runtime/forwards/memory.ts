/** The metadata of a forward, which both servers store. */
import type { SharedNotes } from '../notes/index.ts';

export type Pause = Readonly<{ by: string; why: string; at: number }>;

export type Remembered = Readonly<{
  /** The epoch in which a server of this pair was last connected to the other system; 0: never. */
  epoch: number;
  pause: Pause | null;
  /** True if the retained messages that are older than the forward were sent. */
  isFilled: boolean;
  /** What the session at the other broker has subscribed to; null if that is not known. */
  subscribed: string | null;
}>;

const NOTHING: Remembered = { epoch: 0, pause: null, isFilled: false, subscribed: null };

/** The metadata entry that records how far a database has confirmed. */
export const confirmedNote = (forward: string): string => `forward/${forward}/confirmed`;

/** Used by one active server. The other one may change everything later. */
export class ForwardMemory {
  readonly #notes: Pick<SharedNotes, 'read' | 'write'>;
  readonly #name: string;
  readonly #forward: string;
  /** What this server has changed. Some of it may not be committed yet. */
  #changed: Partial<Remembered> = {};

  constructor(notes: Pick<SharedNotes, 'read' | 'write'>, name: string) {
    this.#notes = notes;
    this.#name = `forward/${name}`;
    this.#forward = name;
  }

  /** What both servers have. */
  get content(): Remembered {
    try {
      // Written by `update`, perhaps of another release.
      return { ...NOTHING, ...(JSON.parse(this.#notes.read(this.#name) ?? '{}') as Partial<Remembered>) };
    } catch {
      return NOTHING;
    }
  }

  /** Fulfils when both servers have stored it. */
  change(change: Partial<Remembered>): Promise<void> {
    this.#changed = { ...this.#changed, ...change };
    const text = JSON.stringify({ ...this.content, ...this.#changed });
    return new Promise((resolve) => this.#notes.write(this.#name, text, null, resolve));
  }

  forget(): void {
    this.#changed = {};
    for (const note of [this.#name, confirmedNote(this.#forward)])
      this.#notes.write(note, '', null, () => undefined);
  }
}
