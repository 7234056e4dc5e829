/**
 * Collects the damage that checks, deliveries, backups and copies find in this server's store, and keeps it across
 * restarts. Source: PROTOCOL.md §2 Repair.
 */
import { DamageError, damageIn, errorCode, errorText, type Damage } from '../../base/index.ts';
import { EMPTY_STATE, type Broker } from '../../core/broker/index.ts';
import { UNCHECKED, type FailedEntry, type IntegrityRecord, type Store } from '../../ports/index.ts';

/** Further damage is found again when this is resolved. */
const DAMAGE_MAX = 200;
const REPAIRS_MAX = 10;

const nameOf = ({ key, why }: Damage): string => key ?? why;

/**
 * What damage has left of the state for this run. `readOnly`: a checkpoint has failed on it, so the broker keeps all later
 * changes in memory. `unusable`: it can't be loaded, or has half of an entry.
 */
type Condition = 'usable' | 'readOnly' | 'unusable';

export class StoreIntegrity {
  /** Called for new damage, possibly while an entry is being applied. */
  onFound: (() => void) | null = null;
  readonly #broker: Broker;
  #store: Store | null = null;
  #record = UNCHECKED;
  /** What reads fail on. A check can find more, while the system's cache still has the right bytes. */
  readonly #unreadable = new Map<string, Damage>();
  #condition: Condition = 'usable';
  #saving: Promise<void> = Promise.resolve();

  constructor(broker: Broker, store: Store) {
    this.#broker = broker;
    this.load(store, store.integrity);
  }

  /** Loads the state of the store into the broker. If it is too damaged for that, the broker stays empty. */
  load(store: Store, record: IntegrityRecord): void {
    this.#store = store;
    this.#record = record;
    this.#condition = 'usable';
    this.#unreadable.clear();
    try {
      this.#broker.load(store.state);
    } catch (error) {
      this.#broker.load(EMPTY_STATE);
      this.giveUpStore(damageIn(error));
    }
    this.#broker.damage.accuracy = record.accuracy;
    this.#broker.damage.onFound = (damage) => this.report(damage);
    this.readAgain();
  }

  /** Returns false once this store is about to be closed. */
  isFor(store: Store): boolean {
    return store === this.#store;
  }

  get record(): IntegrityRecord {
    return this.#record;
  }

  /** False if no new entry may be applied, and nothing checkpointed. The store then counts as incomplete. */
  get isUsable(): boolean {
    return this.isLoaded && this.#record.failedEntry === undefined;
  }

  /** False if damage has left no state to apply entries to. */
  get isLoaded(): boolean {
    return this.#condition !== 'unusable';
  }

  get isReadOnly(): boolean {
    return this.#condition === 'readOnly';
  }

  /** True if only the other store can repair this one. */
  get isDamaged(): boolean {
    const isComplete = this.isLoaded && this.#store?.identity.isComplete !== false;
    return (
      this.#record.damage.some(({ isOutsideState }) => !isOutsideState || !isComplete) ||
      this.#broker.damage.accuracy === 'estimated'
    );
  }

  /** True if a bug, and not the disk, is why `isDamaged` is true. */
  get isOnlyBug(): boolean {
    const { damage } = this.#record;
    return damage.length > 0 && damage.every(({ isBug }) => isBug);
  }

  get hasDamageOutsideState(): boolean {
    return this.#record.damage.some(({ isOutsideState }) => isOutsideState);
  }

  /** True if the same entries give the same state here as in a whole store. */
  get canFollow(): boolean {
    return this.isUsable && this.#broker.damage.accuracy !== 'diverged';
  }

  /** A copy of the state would fail on these. */
  get unreadable(): readonly Damage[] {
    return [...this.#unreadable.values()];
  }

  /** Records the damage that a read has failed on. */
  report(damage: Damage): void {
    if (!damage.isOutsideState && this.#unreadable.size < DAMAGE_MAX)
      this.#unreadable.set(nameOf(damage), damage);
    this.add(damage);
  }

  /** The same for any error. Returns null if it has another cause. */
  reportError(error: unknown): Damage | null {
    const inJournal =
      errorCode(error) === 'LS_JOURNAL_DAMAGED'
        ? ({ key: null, why: errorText(error), isOutsideState: true } as const)
        : null;
    const damage = error instanceof DamageError ? error.damage : inJournal;
    if (damage !== null) this.report(damage);
    return damage;
  }

  /** The same for a read that may fail on damage. Throws any other error again. */
  readonly nullIfDamaged = (error: unknown): null => {
    if (this.reportError(error) === null) throw error;
    return null;
  };

  /** Records damage that a check has found. */
  add(found: Damage): void {
    const { damage } = this.#record;
    if (damage.length >= DAMAGE_MAX || damage.some((one) => nameOf(one) === nameOf(found))) return;
    this.change({ damage: [...damage, found] });
    this.onFound?.();
  }

  /** The state can't be loaded or changed. This lasts until the next start. */
  giveUpStore(damage: Damage): void {
    this.#condition = 'unusable';
    this.report(damage);
    this.onFound?.();
  }

  /** Records the entry that can't be applied, or that a replay has passed. */
  setFailedEntry(failedEntry: FailedEntry | undefined): void {
    this.change({ failedEntry });
    this.onFound?.();
  }

  /** A checkpoint has met damage or a bug. This lasts until the next start. */
  stopWriting(damage: Damage): void {
    if (this.isUsable) this.#condition = 'readOnly';
    this.report({ ...damage, key: null });
  }

  /** A check is complete. `gone`: what was known before it, and was not found again. */
  checked(gone: readonly Damage[], at: number): void {
    if (this.#condition !== 'usable') return;
    for (const one of gone) if (one.key === null) this.#unreadable.delete(nameOf(one));
    const damage = this.#record.damage.filter(
      (one) => !gone.includes(one) || this.#unreadable.has(nameOf(one)),
    );
    this.change({ damage, ...(damage.length === 0 ? { wholeAt: at } : {}) });
  }

  /** Tries each damaged key. It tells the broker about those that fail, and forgets those that were deleted or written again. */
  readAgain(): void {
    if (!this.isUsable || this.#store === null) return;
    const failing: Buffer[] = [];
    const resolved = new Set<string | null>();
    for (const name of new Set([...this.#record.damage, ...this.unreadable].map(({ key }) => key))) {
      if (name === null) continue;
      const key = Buffer.from(name, 'hex');
      try {
        this.#store.state.last(key, key);
        if (!this.#broker.damagedQueues.isWaitingFor(key) && this.#unreadable.delete(name))
          resolved.add(name);
      } catch (error) {
        this.report(damageIn(error));
        if (damageIn(error).key !== null && !this.#broker.damagedQueues.isWaitingFor(key)) failing.push(key);
      }
    }
    this.#broker.damagedQueues.mark(failing);
    if (resolved.size > 0)
      this.change({ damage: this.#record.damage.filter(({ key }) => !resolved.has(key)) });
  }

  /** Saves in the background. If that fails, the next check finds the damage again. */
  change(fields: Partial<IntegrityRecord>): void {
    const record = (this.#record = { ...this.#record, ...fields });
    // Changes that come together share one write.
    this.#save(() => record === this.#record).catch(() => undefined);
  }

  /** Must be durable before a checkpoint stores a state that is less accurate. Returns null if nothing has changed. */
  saveAccuracy(): Promise<void> | null {
    const { accuracy } = this.#broker.damage;
    if (accuracy === this.#record.accuracy) return null;
    this.#record = { ...this.#record, accuracy };
    return this.#save();
  }

  /** The other server has replaced its store by a copy of this one, so both have the same state again. */
  copied(): void {
    if (this.#broker.damage.accuracy !== 'diverged') return;
    this.#broker.damage.accuracy = 'exact';
    this.change({ accuracy: 'exact' });
  }

  /** Returns the record for the store that replaces this one. */
  successor(at: number): IntegrityRecord {
    return {
      ...UNCHECKED,
      repairs: [...this.#record.repairs, ...(this.isDamaged && !this.isOnlyBug ? [at] : [])].slice(
        -REPAIRS_MAX,
      ),
    };
  }

  /** Call this before the store is closed. Nothing uses it afterwards. */
  release(): Promise<void> {
    this.#store = null;
    return this.#saving;
  }

  #save(isNeeded = (): boolean => true): Promise<void> {
    const store = this.#store;
    // The next run may have a release without the bug.
    const record = { ...this.#record, damage: this.#record.damage.filter(({ isBug }) => !isBug) };
    const saved = this.#saving.then(() => (isNeeded() ? store?.saveIntegrity(record) : undefined));
    this.#saving = saved.catch(() => undefined);
    return saved;
  }
}
