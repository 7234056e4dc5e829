/** The rows of one index file, while they are collected. */
import type { Actor } from '../broker/index.ts';
import { hashOf } from './message-ids.ts';
import { ROW_KINDS, Rows, TABLES, WIDTHS, type Key, type RowKind, type TableName } from './rows.ts';

/** They limit the reader's memory to about 150 MiB beyond the pair's state, unless a single entry has more. */
const [ROWS_MAX, TEXT_BYTES_MAX, BYTES_PER_TEXT] = [1_000_000, 16 * 1024 * 1024, 100] as const;

const KIND_NUMBERS = new Map(ROW_KINDS.map((kind, n) => [kind, n]));
const NO_KEY: Key = [0, 0, 0];

export class IndexPart {
  readonly tables = {
    ids: new Rows(WIDTHS.ids),
    messages: new Rows(WIDTHS.messages),
    places: new Rows(WIDTHS.places),
  };
  texts = [''];
  /** The entry of the following events, and their time; 0 if it is not known. */
  entry = 0;
  at = 0;
  readonly #numbers = new Map<string, number>();
  #actors = new WeakMap<Actor, number>();
  #textBytes = 0;

  get rows(): number {
    const { ids, messages, places } = this.tables;
    return ids.length + messages.length + places.length;
  }

  get isFull(): boolean {
    return this.rows >= ROWS_MAX || this.#textBytes >= TEXT_BYTES_MAX;
  }

  get lengths(): Record<TableName, number> {
    const { ids, messages, places } = this.tables;
    return { ids: ids.length, messages: messages.length, places: places.length };
  }

  clear(): void {
    for (const name of TABLES) this.tables[name].length = 0;
    this.texts = [''];
    this.#numbers.clear();
    this.#actors = new WeakMap();
    this.#textBytes = 0;
  }

  addId(id: string, key: Key): void {
    const at = this.tables.ids.add();
    const { cells } = this.tables.ids;
    cells[at] = hashOf(id);
    cells[at + 1] = key[0];
    cells[at + 2] = key[1];
    cells[at + 3] = key[2];
  }

  add(
    table: 'messages' | 'places',
    key: Key,
    kind: RowKind,
    actor: Actor | null,
    text = '',
    other = NO_KEY,
  ): void {
    const rows = this.tables[table];
    const at = rows.add();
    const { cells } = rows;
    for (let n = 0; n < 3; n += 1) {
      cells[at + n] = key[n] ?? 0;
      cells[at + 8 + n] = other[n] ?? 0;
    }
    cells[at + 3] = KIND_NUMBERS.get(kind) ?? 0;
    cells[at + 4] = this.entry;
    cells[at + 5] = this.at;
    cells[at + 6] = actor === null ? 0 : (this.#actors.get(actor) ?? this.#addActor(actor));
    cells[at + 7] = this.#numberOf(text);
  }

  #addActor(actor: Actor): number {
    const number = this.#numberOf(JSON.stringify(actor));
    this.#actors.set(actor, number);
    return number;
  }

  #numberOf(text: string): number {
    const known = text === '' ? 0 : this.#numbers.get(text);
    if (known !== undefined) return known;
    this.#textBytes += BYTES_PER_TEXT + text.length;
    this.#numbers.set(text, this.texts.length);
    return this.texts.push(text) - 1;
  }
}
