/**
 * A series of journal entries, as an active server would create them: each follows the previous one, and a
 * claim starts each epoch.
 */
import { ByteWriter } from '../../../src/base/index.ts';
import { claimId, epoch, seq } from '../../../src/core/pair/index.ts';
import {
  positionAfter,
  journalStart,
  openEntry,
  sealEntry,
  type Entry,
  type EntryKind,
  type JournalPosition,
} from '../../../src/core/replication/index.ts';

export class SampleEntries {
  position: JournalPosition;
  readonly all: Entry[] = [];
  #committed = 0;

  constructor(position: JournalPosition = journalStart) {
    this.position = position;
  }

  claim(number: number, id = `claim-${number}`): Entry {
    return this.#seal('claim', number, Buffer.from(claimId(id)));
  }

  batch(body: string | Buffer = `body of ${this.position.last.seq + 1}`): Entry {
    return this.#seal('batch', this.position.last.epoch, Buffer.from(body));
  }

  batches(count: number, bytes = 20): Entry[] {
    return Array.from({ length: count }, () =>
      this.batch(Buffer.alloc(bytes, `${this.position.last.seq + 1} `)),
    );
  }

  /** The commit index in later entries. */
  committed(at: number): this {
    this.#committed = at;
    return this;
  }

  #seal(kind: EntryKind, number: number, body: Buffer): Entry {
    const writer = new ByteWriter();
    openEntry(writer);
    writer.raw(body);
    const { last, chain } = this.position;
    const entry = sealEntry(writer, {
      kind,
      epoch: epoch(number),
      seq: seq(last.seq + 1),
      committed: seq(this.#committed),
      before: chain,
    });
    const next = positionAfter(this.position, entry);
    if (typeof next === 'string') throw new Error(next);
    this.position = next;
    this.all.push(entry);
    return entry;
  }
}

export const bytesOf = (entries: readonly Entry[]): Buffer =>
  Buffer.concat(entries.map(({ bytes }) => bytes));
