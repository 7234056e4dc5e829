/**
 * Knows which formats may be written now, and puts higher ones into use. A store first records that it uses a
 * format, and only then is anything of this format written there. The active server also waits until the other
 * server's store has recorded it. Source: PROTOCOL.md §2 Formats.
 */
import { assert, type Feature } from '../../base/index.ts';
import {
  covers,
  higherOf,
  isVirgin,
  formatsOf,
  hasFeature,
  type FormatTable,
  type Release,
  type StoreFormats,
} from '../../core/pair/index.ts';
import type { Replica } from './replica.ts';

/** `isForFounder`: a store that joins does not take them, because it may be a new store of an existing pair. */
export type InitialFormats = StoreFormats & Readonly<{ isForFounder?: boolean }>;

export type FormatsInUseDeps = Readonly<{
  table: FormatTable;
  replica: Replica;
  /** The formats that the profile needs, highest first. A new store starts with the first that both servers know. */
  initial: readonly InitialFormats[];
  /** What the other server has announced, including its last heartbeat; null if it is not connected. */
  peer: () => Release | null;
}>;

type Raising = Readonly<{ to: StoreFormats; from: StoreFormats; agreed: Promise<void>; done: () => void }>;

export class FormatsInUse {
  readonly #deps: FormatsInUseDeps;
  #raising: Raising | null = null;
  /** What the other server announced last; null if it was never connected to this process. */
  #lastPeer: Release | null = null;

  constructor(deps: FormatsInUseDeps) {
    this.#deps = deps;
  }

  /** The formats that may be written into journal and state now. */
  get current(): StoreFormats {
    return this.#raising?.from ?? this.#deps.replica.store.uses;
  }

  has(feature: Feature): boolean {
    return hasFeature(this.current, feature);
  }

  /** Returns false if another operation must be proposed instead. Must be called before proposing. */
  mayPropose(operation: string): boolean {
    const number = this.#deps.table.operations[operation];
    return number === undefined || number <= this.current.journal;
  }

  /**
   * Returns null if the feature's formats are in use or can be put into use now, otherwise the reason and the remedy.
   * `isAtFounding`: a new pair starts with them, even without the other server, unless that is known to be older.
   */
  whyNotRaise(feature: Feature, isAtFounding = false): string | null {
    const wanted = formatsOf(feature);
    const { replica } = this.#deps;
    if (covers(this.current, wanted)) return null;
    if (this.#raising !== null)
      return covers(this.#raising.to, wanted) ? null : 'another change of formats is in progress';
    const isFounding = isAtFounding && replica.store.journal.epochs.length === 1;
    const peer = this.#deps.peer() ?? (isFounding ? this.#lastPeer : null);
    if (peer === null) return isFounding ? null : 'the other server is not connected. Start it';
    return covers(peer.knows, wanted)
      ? null
      : `the other server has release ${peer.program}, which does not support this. Upgrade it`;
  }

  /**
   * Puts the feature's formats into use permanently. From then on, a server whose release does not know them can't join
   * this pair. Resolves with null when they may be written, otherwise as `whyNotRaise`.
   */
  async raise(feature: Feature, isAtFounding = false): Promise<string | null> {
    const wanted = formatsOf(feature);
    assert(covers(this.#deps.table.knows, wanted), 'a server raises to what it knows');
    const whyNot = this.whyNotRaise(feature, isAtFounding);
    if (whyNot !== null || covers(this.current, wanted)) return whyNot;
    if (this.#raising === null) await this.#beginRaise(wanted);
    await this.#raising?.agreed;
    return null;
  }

  /** Called before each claim, so that a new pair has its initial formats even if this server fails at once. */
  async raiseToInitial(): Promise<void> {
    const initial = this.#initial();
    if (initial !== null && this.#raising === null) await this.#beginRaise(initial);
  }

  /** Returns the formats that a virgin store starts with, or null if the other server is known to be too old. */
  #initial(initial = this.#deps.initial): StoreFormats | null {
    const { replica } = this.#deps;
    const peer = this.#deps.peer() ?? this.#lastPeer;
    if (initial.length === 0 || !isVirgin(replica.view())) return null;
    return initial.find((one) => peer === null || covers(peer.knows, one)) ?? null;
  }

  /** Resolves when this store has recorded the formats. */
  async #beginRaise(wanted: StoreFormats): Promise<void> {
    const { replica } = this.#deps;
    const to = higherOf(replica.store.uses, wanted);
    let done = (): void => undefined;
    const agreed = new Promise<void>((resolve) => (done = resolve));
    this.#raising = { to, from: this.current, agreed, done };
    await replica.uses(to);
    this.peerChanged();
  }

  /**
   * Called when the other server has connected, announced something new about its store, or disconnected. If it
   * comes back, it announces the formats of its store again before it joins, and then uses those of this store.
   */
  peerChanged(): void {
    const peer = this.#deps.peer();
    const raising = this.#raising;
    this.#lastPeer = peer ?? this.#lastPeer;
    if (raising === null || !covers(this.#deps.replica.store.uses, raising.to)) return;
    if (peer !== null && !covers(peer.uses, raising.to)) return;
    this.#raising = null;
    raising.done();
  }

  /**
   * The active server's store uses these formats, or is about to, so this store uses them from now on. A virgin
   * store takes its initial formats too, because the active server may fail before it has announced them.
   */
  async follow(uses: StoreFormats): Promise<void> {
    const { replica, table, initial } = this.#deps;
    const own = this.#initial(initial.filter(({ isForFounder }) => isForFounder !== true));
    if (covers(table.knows, uses)) await replica.uses(higherOf(uses, own ?? uses));
  }
}
