/**
 * The stores of a simulated server. They are created, opened, swapped and set aside as in `io/store`. There
 * is one object for each run of the server process, on the same disk. Source: PROTOCOL.md §1, §5.
 */
import { assert, required } from '../../../base/index.ts';
import {
  covers,
  LAST_RELEASE_FORMATS,
  storeId,
  seq,
  type PairId,
  type Seq,
  type StoreFormats,
  type StoreId,
} from '../../../core/pair/index.ts';
import { journalStart, type JournalPosition } from '../../../core/replication/index.ts';
import {
  UNCHECKED,
  type StoreIdentity,
  type Journal,
  type JournalOrigin,
  type DiskSpace,
  type StateStore,
  type Store,
  type StoreRoot,
  type CheckStep,
  type IntegrityRecord,
} from '../../../ports/index.ts';
import { JournalContent } from './journal-content.ts';
import type { SimDisk } from './sim-disk.ts';
import { SimJournal } from './sim-journal.ts';
import { SimState } from './sim-state.ts';
import { StateContent } from './state-content.ts';

export class SimStoreRoot implements StoreRoot {
  readonly #disk: SimDisk;
  readonly #run: number;

  /** For the process that currently uses the disk. */
  constructor(disk: SimDisk) {
    this.#disk = disk;
    this.#run = disk.run;
  }

  async open(): Promise<Store> {
    const { stores } = this.#disk;
    for (const id of stores.keys()) if (id !== this.#disk.current) stores.delete(id);
    if (this.#disk.current !== null) {
      await this.#disk.delay(this.#run);
      await this.#giveUpDamaged(this.#disk.current);
      return new SimStore(this.#disk, this.#disk.current);
    }
    const id = this.#freshId();
    await this.#make({ storeId: id, pairId: null, isComplete: true, recordSeen: null }, journalStart);
    await this.#disk.commit(this.#run, () => {
      this.#disk.current = id;
    });
    return new SimStore(this.#disk, id);
  }

  async begin(origin: JournalOrigin, pairId: PairId): Promise<Store> {
    const id = this.#freshId();
    await this.#make({ storeId: id, pairId, isComplete: false, recordSeen: null }, origin);
    return new SimStore(this.#disk, id);
  }

  async swap(previous: Store, next: Store, keep: string | null): Promise<void> {
    assert(next.identity.isComplete, 'an incomplete store never becomes the present one');
    await next.journal.quiesce();
    await previous.close();
    const [old, fresh] = [previous.identity.storeId, next.identity.storeId];
    await this.#disk.commit(this.#run, () => {
      this.#disk.current = fresh;
      this.#disk.stores.delete(old);
      if (keep !== null) this.#disk.setAside.push({ storeId: old, why: keep });
    });
  }

  async abandon(next: Store): Promise<void> {
    await next.close();
    await this.#disk.commit(this.#run, () => void this.#disk.stores.delete(next.identity.storeId), {
      needsSpace: false,
    });
  }

  /** As in `FileStore.open`: a journal is trimmed past its damage, or else set aside, and the store is incomplete. */
  async #giveUpDamaged(id: StoreId): Promise<void> {
    const content = this.#disk.contentOf(id);
    if (!content.journal.isDamaged) return;
    await this.#disk.commit(this.#run, () => {
      content.journal.trimDamage(content.state.appliedSeq);
      if (!content.journal.isDamaged) return;
      content.identity = { ...content.identity, isComplete: false };
      content.journal = new JournalContent(journalStart);
    });
  }

  #freshId(): StoreId {
    return storeId(this.#disk.deps.random.id());
  }

  #make(identity: StoreIdentity, start: JournalPosition): Promise<void> {
    const uses = LAST_RELEASE_FORMATS;
    const content = {
      identity,
      uses,
      integrity: UNCHECKED,
      journal: new JournalContent(start),
      state: new StateContent(),
    };
    return this.#disk.commit(this.#run, () => {
      this.#disk.stores.set(identity.storeId, content);
    });
  }
}

class SimStore implements Store {
  readonly journal: Journal;
  readonly state: StateStore;
  readonly integrity: IntegrityRecord;
  readonly #disk: SimDisk;
  readonly #run: number;
  #identity: StoreIdentity;
  #uses: StoreFormats;

  constructor(disk: SimDisk, id: StoreId) {
    const { identity, uses, integrity, journal, state } = required(disk.stores.get(id), `the store ${id}`);
    this.#disk = disk;
    this.#run = disk.run;
    this.#identity = identity;
    this.#uses = uses;
    this.integrity = integrity;
    this.journal = new SimJournal(disk, journal);
    this.state = new SimState(disk, state);
  }

  get identity(): StoreIdentity {
    return this.#identity;
  }

  get clearedOf(): PairId | undefined {
    return this.#disk.clearedOf;
  }

  get uses(): StoreFormats {
    return this.#uses;
  }

  async saveUses(uses: StoreFormats): Promise<void> {
    assert(covers(uses, this.#uses), 'the formats that a store uses never decrease');
    const content = this.#disk.contentOf(this.#identity.storeId);
    await this.#disk.commit(this.#run, () => {
      content.uses = uses;
    });
    this.#uses = uses;
  }

  async saveIdentity(identity: StoreIdentity): Promise<void> {
    assert(identity.storeId === this.#identity.storeId, 'a storeId never changes');
    const content = this.#disk.contentOf(identity.storeId);
    await this.#disk.commit(this.#run, () => {
      content.identity = identity;
    });
    this.#identity = identity;
  }

  async saveIntegrity(record: IntegrityRecord): Promise<void> {
    const content = this.#disk.contentOf(this.#identity.storeId);
    await this.#disk.commit(this.#run, () => void (content.integrity = record));
  }

  async *check(): AsyncIterable<CheckStep> {
    await this.#disk.delay(this.#run);
    yield* this.state.check();
    yield* this.journal.check();
  }

  repairInPlace(through: Seq): Promise<void> {
    return this.journal.trim(through, 'damaged');
  }

  async sizeOnDisk(): Promise<number> {
    return this.#disk.contentOf(this.#identity.storeId).state.bytes + this.journal.bytesAfter(seq(0));
  }

  reserveClaim(): Promise<void> {
    return this.journal.reserve();
  }

  async testWrite(): Promise<null> {
    await this.#disk.testWrite(this.#run);
    return null;
  }

  async diskSpace(): Promise<DiskSpace> {
    await this.#disk.delay(this.#run);
    return this.#disk.space;
  }

  async close(): Promise<void> {
    await this.journal.close();
    await this.state.close();
  }
}
