/**
 * The selections of a queue that have read all of it, and wait for a message with one of their keys, such as a correlation
 * ID. One cursor reads for all of them, so a message costs the same however many wait.
 */
import { keyTextOf, type SelectorFields, type SelectorKey } from '../../selector/index.ts';
import type { CursorReader, SearchBudget } from './cursor.ts';
import type { DispatchQueue } from './dispatch-queue.ts';
import type { Selection } from './selection.ts';
import type { UnackedDelivery } from './unacked-deliveries.ts';

/** A key with more texts is not indexed, because the limit for selectors does not count the memory of this index. */
const TEXTS_MAX = 16;

type Source = DispatchQueue<UnackedDelivery>;

export class IdleSelections {
  readonly #reader: CursorReader;
  /** All selections that can become idle, with their keys, and the same by the names and texts of these. */
  readonly #keys = new Map<Selection, SelectorKey>();
  readonly #byName = new Map<string, Map<string, Set<Selection>>>();
  readonly #idle = new Set<Selection>();
  /** The queue in which `reader` has a cursor. */
  #source: Source | null = null;

  constructor(budget: SearchBudget) {
    this.#reader = {
      ...{ selector: null, isBrowser: false, isPrioritized: false },
      ...{ candidates: new Set(), budget, search: 'open' },
    };
  }

  /** Finds each message that has become available since a selection became idle. Null if none is idle. */
  get reader(): CursorReader | null {
    return this.#source === null ? null : this.#reader;
  }

  /** Indexes the selection by the one of its keys that the fewest others share. */
  add(selection: Selection): void {
    const usable = (selection.isBrowser ? [] : (selection.selector?.keys ?? [])).filter(
      (key) => key.reduce((count, { texts }) => count + texts.size, 0) <= TEXTS_MAX,
    );
    const sharers = (key: SelectorKey): number =>
      entriesOf(key).reduce(
        (count, [name, text]) => count + (this.#byName.get(name)?.get(text)?.size ?? 0),
        0,
      );
    const [key] = usable.sort((a, b) => sharers(a) - sharers(b));
    if (key === undefined) return;
    this.#keys.set(selection, key);
    for (const [name, text] of entriesOf(key)) {
      const byText = this.#byName.get(name) ?? new Map<string, Set<Selection>>();
      this.#byName.set(name, byText.set(text, (byText.get(text) ?? new Set<Selection>()).add(selection)));
    }
  }

  remove(selection: Selection): void {
    this.wake(selection);
    for (const [name, text] of entriesOf(this.#keys.get(selection) ?? [])) {
      const byText = this.#byName.get(name);
      const sharers = byText?.get(text);
      sharers?.delete(selection);
      if (sharers?.size === 0) byText?.delete(text);
      if (byText?.size === 0) this.#byName.delete(name);
    }
    this.#keys.delete(selection);
  }

  /** Makes the selection idle, if it has a key and has read the whole queue. Returns true if so. */
  admit(selection: Selection, source: Source | undefined): boolean {
    if (
      selection.search !== 'exhausted' ||
      !this.#keys.has(selection) ||
      source?.hasReadAll(selection) !== true
    )
      return false;
    if (this.#source === null) {
      this.#source = source;
      this.#reader.search = 'open';
      source.cursorOf(this.#reader).skipTo(source.queue.next);
    }
    this.#idle.add(selection);
    return true;
  }

  /** An idle selection continues where `reader` is, because no earlier message had its key. */
  wake(selection: Selection): void {
    const source = this.#source;
    if (source === null || !this.#idle.delete(selection)) return;
    source.cursorOf(selection).skipTo(source.cursorOf(this.#reader).position);
    if (this.#idle.size > 0) return;
    source.forget(this.#reader);
    this.#source = null;
  }

  /** Returns the selections whose key a message has. */
  *selecting(fields: SelectorFields): Iterable<Selection> {
    for (const [name, byText] of this.#byName) {
      const text = keyTextOf(fields(name));
      if (text !== null) yield* byText.get(text) ?? [];
    }
  }
}

const entriesOf = (key: SelectorKey): (readonly [name: string, text: string])[] =>
  key.flatMap(({ name, texts }) => Array.from(texts, (text) => [name, text] as const));
