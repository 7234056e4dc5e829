/** The files of one pair: two copies, each replaced in place and synced before the other is touched. */
import { constants } from 'node:fs';
import { access, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { errorCode, nullIfMissing } from '../../base/index.ts';
import {
  decodeWitnessCopy,
  encodeWitnessCopy,
  newestCopy,
  WITNESS_COPY_BYTES,
  type FoundCopy,
  type StoredPairState,
  type WitnessCopy,
} from '../../core/witness/index.ts';
import { platform, PRIVATE_FILE, writeFileDurably } from '../platform/index.ts';

type CopyNumber = 1 | 2;
const COPIES = [1, 2] as const;

export type Loaded = Readonly<{
  copy: WitnessCopy;
  isSettled: boolean;
  /** The files that are damaged or missing. */
  bad: readonly string[];
}>;

export class PairCopies {
  readonly home: string;
  #serial = 0;
  /** The copy that may be torn or old. It is written first, while the other one is good. */
  #doubtful: CopyNumber = 1;

  constructor(home: string) {
    this.home = home;
  }

  get files(): string[] {
    return COPIES.map((number) => this.#file(number));
  }

  /** Changes nothing. Rejects if a copy may be good but can't be opened. */
  async load(): Promise<Loaded> {
    const found = [await this.#read(1), await this.#read(2)] as const;
    const { copy, behind } = newestCopy(...found);
    this.#serial = copy.serial;
    this.#doubtful = behind ?? 1;
    const bad = this.files.filter((_, index) => typeof found[index] === 'string');
    return { copy, isSettled: behind === null, bad };
  }

  /** Both copies are durable when this fulfils. */
  async store(stored: StoredPairState, askedAt: number | null): Promise<void> {
    this.#serial += 1;
    const bytes = encodeWitnessCopy({ serial: this.#serial, askedAt, stored });
    await this.#write(this.#doubtful, bytes);
    this.#doubtful = this.#doubtful === 1 ? 2 : 1;
    await this.#write(this.#doubtful, bytes);
  }

  /** Rejects if permissions or a read-only file system would make `store` fail. Writes nothing. */
  async checkWritable(): Promise<void> {
    await access(this.home, constants.W_OK);
    for (const file of this.files) await access(file, constants.W_OK).catch(nullIfMissing);
  }

  /** Returns how long the disk takes to store 4 KiB. */
  async measure(): Promise<number> {
    const file = join(this.home, 'trial');
    const began = performance.now();
    try {
      await writeFile(file, Buffer.alloc(4096), { mode: PRIVATE_FILE, flush: true });
      return performance.now() - began;
    } finally {
      await platform.remove(file, { force: true });
    }
  }

  #file(number: CopyNumber): string {
    return join(this.home, `copy-${number}`);
  }

  async #read(number: CopyNumber): Promise<FoundCopy> {
    const file = await platform.open(this.#file(number), 'r').catch(nullIfMissing);
    if (file === null) return 'missing';
    try {
      const { buffer, bytesRead } = await file.read(
        Buffer.alloc(WITNESS_COPY_BYTES),
        0,
        WITNESS_COPY_BYTES,
        0,
      );
      return decodeWitnessCopy(buffer.subarray(0, bytesRead));
    } catch (error) {
      if (errorCode(error) === 'EIO') return 'bad';
      throw error;
    } finally {
      await file.close();
    }
  }

  async #write(number: CopyNumber, bytes: Buffer): Promise<void> {
    const file = await platform.open(this.#file(number), 'r+').catch(nullIfMissing);
    // A new copy gets its name only when it is complete. Otherwise a power cut would leave damage behind.
    if (file === null) return writeFileDurably(this.#file(number), bytes.toString());
    try {
      await file.writeFile(bytes);
      await file.datasync();
    } finally {
      await file.close();
    }
  }
}
