/**
 * Sorts the connected members of a group into selections: all members without a selector, those with the same selector,
 * and each browser. A selection has one cursor in the queue, and its members take turns.
 */
import type { Selector } from '../../selector/index.ts';
import type { Consumer } from './consumer-capacity.ts';
import type { CursorReader } from './cursor.ts';
import type { GroupMember } from './unacked-deliveries.ts';

/** Number of messages that a cursor may skip before other work has its turn. */
export const SKIPS_MAX = 1_000;

export class Selection implements CursorReader {
  readonly selector: Selector | null;
  readonly isBrowser: boolean;
  /** Members that may have capacity. The next in turn comes first. */
  readonly candidates = new Set<GroupMember>();
  skipsLeft = SKIPS_MAX;
  /** True if the last search ended because the queue had nothing more for the candidates. */
  isExhausted = false;
  members = 0;

  constructor({ selector, isBrowser = false }: Pick<Consumer, 'selector' | 'isBrowser'>) {
    this.selector = selector ?? null;
    this.isBrowser = isBrowser;
  }

  hasCandidate(member: object): boolean {
    const candidates: ReadonlySet<object> = this.candidates;
    return candidates.has(member);
  }
}

/** A selector's text, or a browser. */
type Key = string | Consumer;

const keyOf = (consumer: Consumer): Key =>
  consumer.isBrowser === true ? consumer : (consumer.selector?.text ?? '');

export class Selections {
  /** The members without a selector. It stays when it has none. */
  readonly plain = new Selection({});
  /** All selections, with the next in turn first; null while there is only `plain`. */
  #byKey: Map<Key, Selection> | null = null;

  /** True if a member may have capacity. */
  get mayHaveCandidates(): boolean {
    return this.#byKey !== null || this.plain.candidates.size > 0;
  }

  /** The selection of a consumer that was added. */
  of(consumer: Consumer): Selection {
    return this.#byKey?.get(keyOf(consumer)) ?? this.plain;
  }

  add(consumer: Consumer): void {
    const key = keyOf(consumer);
    if (key === '') return;
    this.#byKey ??= new Map([['', this.plain]]);
    const selection = this.#byKey.get(key) ?? new Selection(consumer);
    selection.members += 1;
    this.#byKey.set(key, selection);
  }

  /** Returns true if the consumer's selection has ended. */
  remove(consumer: Consumer): boolean {
    const selection = this.of(consumer);
    if (selection === this.plain || (selection.members -= 1) > 0) return false;
    this.#byKey?.delete(keyOf(consumer));
    if (this.#byKey?.size === 1) this.#byKey = null;
    return true;
  }

  /** Calls `dispatch` for the selections in turn, until it returns true. Returns false if it never does. */
  takeTurn(dispatch: (selection: Selection) => boolean): boolean {
    if (this.#byKey === null) return dispatch(this.plain);
    for (const [key, selection] of this.#byKey) {
      const hasDispatched =
        (selection.candidates.size > 0 || selection === this.plain) && dispatch(selection);
      if (!hasDispatched) continue;
      this.#byKey.delete(key);
      this.#byKey.set(key, selection);
      return true;
    }
    return false;
  }
}
