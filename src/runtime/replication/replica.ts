/**
 * One server's copy of the data: its store, the broker's state derived from it, and the position of each. The
 * state changes only here, by applying committed entries in order, in the same way on both servers. Source:
 * PROTOCOL.md §1 (state), §2 Ack, §5.
 */
import {
  assert,
  countText,
  errorText,
  isBug,
  LIMITS,
  turnsOf,
  visibleText,
  type Clock,
  type Log,
  type TurnBudget,
} from '../../base/index.ts';
import {
  MESSAGE_MEMORY_BYTES,
  OperationError,
  type Broker,
  type OpOutcome,
} from '../../core/broker/index.ts';
import {
  covers,
  higherOf,
  withKnownFields,
  seq,
  type ArbitrationRecord,
  type PairId,
  type Seq,
  type Stamp,
  type StoreFormats,
  type StoreView,
} from '../../core/pair/index.ts';
import { readEntries, type Entry } from '../../core/replication/index.ts';
import {
  JournalError,
  type CutTail,
  type StoreIdentity,
  type JournalOrigin,
  type Store,
  type StoreRoot,
} from '../../ports/index.ts';
import { EntryCache } from './entry-cache.ts';
import { StoreIntegrity } from './store-integrity.ts';

const CACHE_BYTES = 32 * 1024 * 1024;
const READ_BYTES = 1024 * 1024;
const BUG_TEXT_MAX = 200;
/** Time for the log to write a line, before a step that may end the process. */
const LOG_MS = 500;

export type ReplicaEvents = Readonly<{
  /**
   * An entry was applied; `outcomes` holds one for each of its operations. Called in order, within the turn that
   * applies.
   */
  applied: (entry: Entry, outcomes: readonly OpOutcome[]) => void;
  /** Asked between entries. Returns null if there is memory to apply another; otherwise ask again when it has resolved. */
  waitForMemory?: () => Promise<void> | null;
  /** An append to the journal begins. Returns false if it must not block the process. */
  appending?: () => boolean;
  /** An append to the journal is durable, and has taken this long. */
  appended?: ((ms: number) => void) | undefined;
  /** Damage has kept an entry from having the same effect as in a whole store. Called before `applied`. */
  diverged?: () => void;
  /** A bug has thrown while this entry was applied. The handler must record that (rule Halt). */
  applyFailed: (entry: Entry, error: OperationError) => void;
  /** The disk failed, so this store must not be used for clients any more. */
  diskFailed: (why: string) => void;
}>;

export type ReplicaDeps = Readonly<{
  root: StoreRoot;
  broker: Broker;
  log: Log;
  clock: Clock;
  /** The release of this program. */
  program: string;
  /** Returns the stack trace that a bug report needs. */
  stackOf?: ((error: unknown) => string) | undefined;
  events: ReplicaEvents;
}>;

export class Replica {
  readonly #root: StoreRoot;
  readonly #log: Log;
  readonly #clock: Clock;
  readonly #program: string;
  readonly #stackOf: (error: unknown) => string;
  readonly #budget: TurnBudget;
  readonly #events: ReplicaEvents;
  readonly cache = new EntryCache(CACHE_BYTES);
  readonly broker: Broker;
  readonly integrity: StoreIntegrity;
  /** The epochs that this process has claimed, so that it knows each of their commits. */
  readonly ownEpochs = new Set<number>();
  #store: Store;
  #lastSeq: Seq;
  #appliedSeq: Seq;
  #committedSeq: Seq;
  /** The last entry whose sync has returned. */
  #durable: Stamp;
  #applying: Promise<void> | null = null;
  /** The append in progress, or the last one. Never rejects. */
  #appending: Promise<void> = Promise.resolve();
  /** The last change of the identity; the next one waits for it. */
  #identifying: Promise<void> = Promise.resolve();
  #hasFailed = false;
  #isClosing = false;
  readonly #pins = new Map<object, Seq>();

  private constructor({ root, broker, log, clock, program, stackOf, events }: ReplicaDeps, store: Store) {
    this.#root = root;
    this.#program = program;
    this.#stackOf = stackOf ?? errorText;
    this.#clock = clock;
    const turns = turnsOf(clock);
    turns.meter = () => broker.work;
    this.#budget = turns.apply;
    this.#store = store;
    this.broker = broker;
    this.integrity = new StoreIntegrity(broker, store);
    this.#log = log;
    this.#events = events;
    this.#appliedSeq = store.state.appliedSeq;
    this.#committedSeq = store.state.appliedSeq;
    this.#durable = store.journal.last;
    this.#lastSeq = store.journal.last.seq;
  }

  /**
   * Opens the store and loads the state of the last checkpoint. Later entries are applied once they are known to
   * be committed.
   */
  static async open(deps: ReplicaDeps): Promise<Replica> {
    return new Replica(deps, await deps.root.open());
  }

  get store(): Store {
    return this.#store;
  }

  get appliedSeq(): Seq {
    return this.#appliedSeq;
  }

  get committedSeq(): Seq {
    return this.#committedSeq;
  }

  /** The newest entry passed to the journal, even if it is still being written. */
  get lastSeq(): Seq {
    return this.#lastSeq;
  }

  /** Returns the store in the form that the rules need. Its stamp is the last durable entry. */
  view(): StoreView {
    const { identity, journal, clearedOf } = this.#store;
    const { failedEntry } = this.integrity.record;
    return {
      storeId: identity.storeId,
      pairId: identity.pairId,
      isComplete: identity.isComplete && this.integrity.isUsable,
      recordSeen: identity.recordSeen,
      stamp: this.#durable,
      epochs: journal.epochs,
      ...(clearedOf === undefined || identity.pairId !== null ? {} : { clearedOf }),
      ...(failedEntry && { failedSeq: failedEntry.seq }),
    };
  }

  /**
   * Appends and syncs entries. They are durable when the promise resolves, and the caller must wait for that
   * before it appends more. A failure is reported to `diskFailed` and never retried. The promise then stays
   * pending, so that the caller can't continue.
   */
  append(entries: readonly Entry[], bytes: Uint8Array, mayBlock = false): Promise<void> {
    if (this.#hasFailed) return never();
    for (const entry of entries) this.cache.push(entry);
    const newest = entries.at(-1);
    if (newest !== undefined) this.#lastSeq = newest.seq;
    const began = this.#clock.now();
    const isFast = this.#events.appending?.() ?? true;
    const append = this.#store.journal.append(bytes, mayBlock && isFast);
    this.#appending = append.then(
      () => {
        this.#events.appended?.(this.#clock.now() - began);
        if (newest !== undefined) this.#durable = { epoch: newest.epoch, seq: newest.seq };
      },
      (failure: unknown) => this.fail(failure),
    );
    return this.#appending.then(() => (this.#hasFailed ? never() : undefined));
  }

  fail(failure: unknown): void {
    if (this.#hasFailed) return;
    this.#hasFailed = true;
    const what = `use its store after entry ${this.#appliedSeq}`;
    this.#events.diskFailed(isBug(failure) ? this.logBug(what, failure) : errorText(failure));
  }

  /** Logs an error that does not come from the disk. `what` completes "can't". Returns one line for the status. */
  logBug(what: string, error: unknown): string {
    const message = visibleText(errorText(error).slice(0, BUG_TEXT_MAX));
    const why = `release ${this.#program} can't ${what}, because of a bug (${message})`;
    this.#log.write({
      level: 'error',
      code: 'LS_STORE_BUG',
      text: `${why}. Run lockstep to see what to do, and report the bug with this trace: ${this.#stackOf(error)}`,
    });
    return why;
  }

  /** Resolves when the journal has all entries up to the current `lastSeq`. */
  written(): Promise<void> {
    return this.#appending;
  }

  /** Resolves when the changes of the identity so far are durable. */
  identitySaved(): Promise<void> {
    return this.#identifying;
  }

  /** Waits for the append in progress, and makes the whole journal durable. */
  async quiesce(): Promise<void> {
    await this.#appending;
    if (this.#hasFailed) return never();
    await this.#orNever(this.#store.journal.quiesce());
  }

  /** As `Store.testWrite`. */
  testWrite(): Promise<string | null> {
    return this.#orNever(this.#store.testWrite());
  }

  /** Reports a failure to `diskFailed` and leaves the promise pending. Disk operations are never retried (rule Ack). */
  #orNever<T>(work: Promise<T>): Promise<T> {
    return work.catch((failure: unknown) => {
      this.fail(failure);
      return never();
    });
  }

  /** Saves a record as `recordSeen` if it is newer and belongs to this pair. Resolves after the fsync. */
  saveRecordSeen(record: ArbitrationRecord): Promise<void> {
    return this.#changeIdentity((identity) => {
      const { pairId, recordSeen, storeId } = identity;
      const isOwnPair = pairId === null ? isNamed(record, storeId) : pairId === record.pairId;
      const isNewer = recordSeen?.pairId !== record.pairId || recordSeen.version < record.version;
      return isOwnPair && isNewer
        ? { ...identity, pairId: record.pairId, recordSeen: withKnownFields(record) }
        : null;
    });
  }

  /** Assigns a virgin store to this pair. Resolves after the fsync. */
  joinPair(pairId: PairId): Promise<void> {
    return this.#changeIdentity((identity) => {
      assert(identity.pairId === null || identity.pairId === pairId, 'a store of another pair never joins');
      return identity.pairId === null ? { ...identity, pairId } : null;
    });
  }

  /** Records that the store may contain these formats from now on. Never lowers a format. Resolves after the fsync. */
  uses(formats: StoreFormats): Promise<void> {
    this.#identifying = this.#identifying.then(async () => {
      const { uses } = this.#store;
      if (!covers(uses, formats)) await this.#orNever(this.#store.saveUses(higherOf(uses, formats)));
    });
    return this.#identifying;
  }

  /**
   * Applies changes in sequence, each to the result of the previous one. If `change` returns null, nothing is
   * saved.
   */
  #changeIdentity(change: (identity: StoreIdentity) => StoreIdentity | null): Promise<void> {
    this.#identifying = this.#identifying.then(async () => {
      const changed = change(this.#store.identity);
      if (changed !== null) await this.#orNever(this.#store.saveIdentity(changed));
    });
    return this.#identifying;
  }

  /**
   * Marks everything through `to` as committed. Applies one turn's worth of cached entries immediately, and the
   * rest later.
   */
  commitThrough(to: Seq): void {
    if (to <= this.#committedSeq || !this.integrity.isUsable) return;
    assert(to <= this.lastSeq, "a commit index beyond the journal's end", to);
    this.#committedSeq = to;
    if (this.#applying === null && !this.#budget.isSpent) this.#budget.charge(this.#applyFromMemory);
    if (this.#appliedSeq < this.#committedSeq) void this.applied();
  }

  /** Resolves when all committed entries are applied. */
  applied(): Promise<void> {
    if (this.#appliedSeq >= this.#committedSeq) return Promise.resolve();
    this.#applying ??= this.#replayJournal()
      .catch((failure: unknown) => this.#stopApplying(failure))
      .catch((failure: unknown) => this.fail(failure))
      .finally(() => {
        this.#applying = null;
      });
    return this.#applying;
  }

  /**
   * Discards the state in memory, and derives it again from the last checkpoint and the committed entries through
   * `through`. No checkpoint may be in progress.
   */
  async replay(through: Seq): Promise<void> {
    const store = this.#store;
    await this.#appending;
    await this.#applying;
    if (!this.integrity.isFor(store)) return;
    this.integrity.load(store, this.integrity.record);
    this.#appliedSeq = store.state.appliedSeq;
    this.#committedSeq = this.integrity.isLoaded ? through : this.#appliedSeq;
    await this.applied();
  }

  readonly #applyFromMemory = (): void => {
    while (this.#appliedSeq < this.#committedSeq) {
      const entry = this.cache.at(this.#appliedSeq + 1);
      if (entry === null || this.#waitForMemory() !== null) return;
      this.#apply(entry);
      if (this.#budget.isSpent) return;
    }
  };

  async #replayJournal(): Promise<void> {
    while (this.#appliedSeq < this.#committedSeq && !this.#isStopped()) {
      const from = seq(this.#appliedSeq + 1);
      if (this.cache.at(from) !== null) {
        await this.#nextTurn();
        this.#budget.charge(this.#applyFromMemory);
        continue;
      }
      const store = this.#store;
      const bytes = await store.journal.read(from, READ_BYTES);
      const entries = bytes === null ? null : readEntries(bytes);
      if (entries === null)
        return this.fail(new JournalError(`entry ${from} can't be read from the journal`));
      for (const entry of entries) {
        if (this.#budget.isSpent || this.#waitForMemory() !== null) await this.#nextTurn();
        if (this.#warnIfLarge(entry))
          await new Promise<void>((resolve) => this.#clock.after(LOG_MS, resolve));
        // The store may have been replaced in the meantime.
        if (store !== this.#store || this.#isStopped()) break;
        if (entry.seq === this.#appliedSeq + 1 && entry.seq <= this.#committedSeq)
          this.#budget.charge(() => this.#apply(entry));
      }
    }
  }

  #isStopped(): boolean {
    return this.#hasFailed || this.#isClosing;
  }

  /** A pair that is upgrading commits a prepared branch in one entry, whatever that costs. Returns true if it has logged that. */
  #warnIfLarge(entry: Entry): boolean {
    const copies = entry.kind === 'batch' ? this.broker.copiesOfCommits(entry.body) : 0;
    if (copies <= 2 * LIMITS.copiesPerTransaction) return false;
    const mib = Math.ceil((copies * MESSAGE_MEMORY_BYTES) / 2 ** 20) + 256;
    this.#log.write({
      level: 'warn',
      code: 'LS_STORE_LARGE_ENTRY',
      text: `Entry ${entry.seq} commits an XA branch with about ${countText(Math.round(copies))} copies of messages, which needs ${mib} MiB of memory once. If this server runs out of memory now, start it with at least that much and with NODE_OPTIONS=--max-old-space-size=${mib}`,
    });
    return true;
  }

  #waitForMemory(): Promise<void> | null {
    return this.#events.waitForMemory?.() ?? null;
  }

  /** Resolves in a turn that has time and memory for an entry. */
  async #nextTurn(): Promise<void> {
    for (let wait = this.#waitForMemory(); wait !== null; wait = this.#waitForMemory()) await wait;
    await new Promise<void>((resolve) => this.#budget.later(resolve));
  }

  #apply(entry: Entry): void {
    assert(entry.seq === this.#appliedSeq + 1, 'entries are applied densely');
    const { divergences } = this.broker.damage;
    let outcomes: readonly OpOutcome[];
    try {
      outcomes = entry.kind === 'batch' ? this.broker.apply(entry.body, entry.seq) : [];
    } catch (failure) {
      if (!(failure instanceof OperationError)) return this.#stopApplying(failure);
      this.#events.applyFailed(entry, failure);
      this.#committedSeq = this.#appliedSeq;
      return;
    }
    this.#appliedSeq = entry.seq;
    this.cache.applied(entry.seq);
    if (this.broker.damage.divergences > divergences) this.#events.diverged?.();
    this.#events.applied(entry, outcomes);
  }

  /** After damage, the state may have half of an entry, so it is not used any more. Throws any other failure again. */
  #stopApplying(failure: unknown): void {
    const damage = this.integrity.reportError(failure);
    if (damage === null) throw failure;
    this.integrity.giveUpStore(damage);
    this.#committedSeq = this.#appliedSeq;
    this.#events.diverged?.();
  }

  /**
   * Cuts all entries after `common`, none of which may have been applied (rule Tail). The cut is durable when the
   * promise resolves. Rejects if they are damaged.
   */
  async cut(common: Seq, note?: string): Promise<CutTail | null> {
    assert(common >= this.#appliedSeq, `a cut at ${common} below what is applied (${this.#appliedSeq})`);
    const tail = await this.#store.journal.cut(common, note).catch((failure: unknown) => {
      if (this.integrity.reportError(failure) !== null) throw failure;
      this.fail(failure);
      return never();
    });
    this.#durable = this.#store.journal.last;
    this.#lastSeq = this.#durable.seq;
    this.cache.clear();
    return tail;
  }

  /** As `Store.repairInPlace`. The store may be replaced or closed meanwhile. */
  repairInPlace(store: Store, through: Seq): Promise<void> {
    return store.repairInPlace(this.trimmable(through)).catch((failure: unknown) => {
      if (this.integrity.isFor(store)) this.fail(failure);
    });
  }

  /** Creates the store into which a full synchronisation is installed. */
  async beginInstall(origin: JournalOrigin, pairId: PairId): Promise<Store> {
    const next = await this.#root.begin(origin, pairId);
    const { uses } = this.#store;
    if (!covers(next.uses, uses)) await next.saveUses(uses);
    return next;
  }

  /** Removes a partly installed store. */
  async abandonInstall(next: Store): Promise<void> {
    await this.#orNever(this.#root.abandon(next));
  }

  /** Replaces the current store with the installed one. `keep`: the reason to set the previous store aside, or null. */
  adopt(next: Store, keep: string | null, source = 'a full synchronisation'): Promise<void> {
    // Formats that are raised meanwhile must be recorded in the new store, so they wait.
    const adopted = this.#identifying.then(() => this.#replaceStore(next, keep, source));
    this.#identifying = adopted.catch(() => undefined);
    return adopted;
  }

  async #replaceStore(next: Store, keep: string | null, source: string): Promise<void> {
    const previous = this.#store;
    // The formats may have been raised during the installation.
    if (!covers(next.uses, previous.uses)) await next.saveUses(previous.uses);
    const { recordSeen } = previous.identity;
    const own = next.identity;
    const isOfPair = recordSeen !== null && recordSeen.pairId === own.pairId;
    await next.saveIdentity({ ...own, isComplete: true, recordSeen: isOfPair ? recordSeen : null });
    const integrity = this.integrity.successor(this.#clock.wall());
    if (integrity.repairs.length > 0) await next.saveIntegrity(integrity);
    await this.integrity.release();
    await this.#orNever(this.#root.swap(previous, next, keep));
    this.#store = next;
    this.cache.clear();
    this.integrity.load(next, integrity);
    this.#appliedSeq = next.state.appliedSeq;
    this.#committedSeq = next.state.appliedSeq;
    this.#durable = next.journal.last;
    this.#lastSeq = this.#durable.seq;
    this.#log.write({
      level: 'info',
      text: `The store was replaced by ${this.#lastSeq === 0 ? 'an empty one' : source} (${own.storeId})`,
    });
  }

  /** Protects the entries after `from` from trimming until `holder` calls `unpin`. */
  pin(holder: object, from: Seq): void {
    this.#pins.set(holder, from);
  }

  unpin(holder: object): void {
    this.#pins.delete(holder);
  }

  /** Returns the last entry that may be trimmed, given a checkpoint through `durable`. */
  trimmable(durable: Seq): Seq {
    return seq(Math.min(durable, ...this.#pins.values()));
  }

  /** Deletes the entries that the stored state has already. A damaged store keeps them. */
  async trimJournal(): Promise<void> {
    const { journal, state } = this.#store;
    if (!this.integrity.isDamaged)
      await this.#orNever(journal.trim(this.trimmable(state.appliedSeq), 'everything'));
  }

  /** Leaves the entries that are not applied yet for the next start. */
  async close(): Promise<void> {
    this.#isClosing = true;
    await this.#appending;
    await this.#applying;
    await this.integrity.release();
    await this.#store.close();
  }
}

const isNamed = (record: ArbitrationRecord, storeId: string): boolean =>
  record.inSync.primary === storeId || record.inSync.secondary === storeId;

/**
 * Returns a promise that never settles, because the process is about to stop. Each caller gets its own, since a
 * shared one would keep all callers in memory.
 */
const never = (): Promise<never> => new Promise<never>(() => undefined);
