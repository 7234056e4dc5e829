/** Sorts the connected members of a group into selections, and decides which of these has its turn. */
import type { SelectorFields } from '../../selector/index.ts';
import type { Consumer } from './consumer-capacity.ts';
import type { CursorReader, SearchBudget } from './cursor.ts';
import type { DispatchedQueue } from './dispatched-queue.ts';
import { IdleSelections } from './idle-selections.ts';
import { Selection } from './selection.ts';
import type { SuspendedSearches } from './suspended-searches.ts';
import type { GroupMember } from './unacked-deliveries.ts';

/**
 * Number of messages that may be skipped before other work has its turn: by all selectors and browsers of the server
 * together, and by the other consumers of one queue.
 */
export const SKIPS_MAX = { shared: 4_000, plain: 1_000 } as const;

/** A shorter queue is quickly searched again. */
const SUSPENDED_FROM = 32;

export type SelectionContext = Readonly<{
  /** For the cursors of all selectors and browsers. */
  search: SearchBudget;
  suspendedSearches: SuspendedSearches;
}>;

/** A selector's text, or a browser. */
type Key = string | Consumer;

const keyOf = (consumer: Consumer): Key =>
  consumer.isBrowser === true ? consumer : (consumer.selector?.text ?? '');

export class Selections {
  /** The members without a selector. It stays when it has none. */
  readonly plain = new Selection({}, { skipsLeft: SKIPS_MAX.plain });
  readonly #queue: DispatchedQueue;
  readonly #context: SelectionContext;
  /** The other selections with members; null while there are none. */
  #others: OtherSelections | null = null;

  constructor(queue: DispatchedQueue, context: SelectionContext) {
    this.#queue = queue;
    this.#context = context;
  }

  /** True if a member may have capacity. */
  get mayHaveCandidates(): boolean {
    return this.#others !== null || this.plain.candidates.size > 0;
  }

  /** True if no member has a selector or is a browser. */
  get areAllPlain(): boolean {
    return this.#others === null;
  }

  /** See `IdleSelections.reader`. */
  get idleReader(): CursorReader | null {
    return this.#others?.idle.reader ?? null;
  }

  /** The selection of a consumer that was added. */
  of(consumer: Consumer): Selection {
    return this.#others?.byKey.get(keyOf(consumer)) ?? this.plain;
  }

  add(consumer: Consumer): void {
    const key = keyOf(consumer);
    const selection = key === '' ? this.plain : (this.#others?.byKey.get(key) ?? this.#begin(key, consumer));
    if ((selection.members += 1) > 1) return;
    const { prioritizedMessages } = this.#queue.policy;
    if (selection.isPrioritized !== prioritizedMessages) this.#forget(selection);
    selection.isPrioritized = prioritizedMessages;
  }

  remove(consumer: Consumer): void {
    const [selection, others] = [this.of(consumer), this.#others];
    if ((selection.members -= 1) > 0 || selection === this.plain || others === null) return;
    others.byKey.delete(keyOf(consumer));
    others.active.delete(selection);
    others.round.delete(selection);
    others.idle.remove(selection);
    if (others.byKey.size === 0) this.#others = null;
    const { suspendedSearches } = this.#context;
    const isShort = (this.#queue.stored?.queue.length ?? 0) < SUSPENDED_FROM;
    if (isShort) suspendedSearches.endAll(this);
    // The index of the queue finds IDs without a search.
    if (isShort || selection.isBrowser || selection.selector?.ids !== undefined) this.#forget(selection);
    else suspendedSearches.add(this, selection, () => this.#forget(selection));
  }

  /** Call this when the member may have capacity. */
  offer(member: GroupMember, consumer: Consumer): void {
    const selection = this.of(consumer);
    selection.candidates.add(member);
    this.#wake(selection);
  }

  /** Call this with each message that `idleReader` finds, before it moves on. */
  wakeFor(fields: SelectorFields): void {
    for (const selection of this.#others?.idle.selecting(fields) ?? []) this.#wake(selection);
  }

  /** Call this when the durable queue has forgotten its cursors. */
  onReset(): void {
    this.#context.suspendedSearches.endAll(this);
    for (const selection of this.#others?.byKey.values() ?? []) this.#wake(selection);
  }

  /** Calls `dispatch` for the selections in turn, until it returns true. Returns false if it never does. */
  takeTurn(dispatch: (selection: Selection) => boolean): boolean {
    const others = this.#others;
    if (others === null) return dispatch(this.plain);
    if (this.#visit(others, dispatch)) return true;
    for (const selection of others.active) others.round.add(selection);
    return this.#visit(others, dispatch);
  }

  /** A selection that has dispatched or searched comes last, so that the others get the next budget. */
  #visit({ active, round, idle }: OtherSelections, dispatch: (selection: Selection) => boolean): boolean {
    for (const selection of round) {
      const { skipsLeft } = selection.budget;
      const hasWork = selection.candidates.size > 0 || selection === this.plain;
      const hasDispatched = hasWork && dispatch(selection);
      round.delete(selection);
      if (!hasWork || (!hasDispatched && idle.admit(selection, this.#queue.stored ?? undefined)))
        active.delete(selection);
      else if ((hasDispatched || selection.budget.skipsLeft < skipsLeft) && active.delete(selection))
        active.add(selection);
      if (!hasDispatched) continue;
      round.add(selection);
      return true;
    }
    return false;
  }

  #begin(key: Key, consumer: Consumer): Selection {
    const { search, suspendedSearches } = this.#context;
    const others = (this.#others ??= {
      byKey: new Map(),
      active: new Set([this.plain]),
      round: new Set(),
      idle: new IdleSelections(search),
    });
    const selection =
      (typeof key === 'string' ? suspendedSearches.take(this, key) : null) ?? new Selection(consumer, search);
    selection.search = 'open';
    others.byKey.set(key, selection);
    others.idle.add(selection);
    return selection;
  }

  #wake(selection: Selection): void {
    const others = this.#others;
    if (others === null || others.active.has(selection)) return;
    others.idle.wake(selection);
    others.active.add(selection);
    others.round.add(selection);
  }

  #forget(selection: Selection): void {
    this.#queue.source.forget(selection);
  }
}

type OtherSelections = Readonly<{
  byKey: Map<Key, Selection>;
  /** Those that have candidates and are not idle, and `plain`. The next in turn comes first. */
  active: Set<Selection>;
  /** Those of them that may have more to dispatch in this round, so that the others are not asked for each message. */
  round: Set<Selection>;
  idle: IdleSelections;
}>;
