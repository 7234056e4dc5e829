/**
 * Digests of the state, one for each range of keys with the same first byte. A value's own checksum can't show that it
 * is missing, or that a lost write has left an earlier version in its place. A digest is a sum over the checksums of all
 * keys and values in its range, so a checkpoint updates it from its changes alone. Source: PROTOCOL.md §2 Repair.
 */
import { crc32 } from 'node:zlib';
import { DamageError, type ByteReader, type ByteWriter } from '../../base/index.ts';
import { CRC_BYTES, FIRST_KEY } from './stored-key.ts';

const RANGES = 256;

/** All keys here are stored keys, and all values are stored values. */
export const rangeOf = (key: Buffer): number => key[FIRST_KEY.length] ?? 0;

/** Needs only the start of the value. */
export const checksumIn = (value: Buffer): number => (value.length < CRC_BYTES ? 0 : value.readUInt32LE(0));

/** Returns what an entry adds to the digest of its range. */
export const digestOf = (key: Buffer, value: Buffer): number => crc32(key) + checksumIn(value);

export class StateDigests {
  readonly #sums = new Uint32Array(RANGES);

  static decode(reader: ByteReader): StateDigests {
    const digests = new StateDigests();
    for (let count = reader.u16(); count > 0; count -= 1) digests.add(reader.u8(), reader.u32());
    return digests;
  }

  /** u16 count, and for each range that is not empty: u8 range, u32 digest. */
  encode(writer: ByteWriter): ByteWriter {
    const used = [...this.#sums.entries()].filter(([, sum]) => sum !== 0);
    writer.u16(used.length);
    for (const [range, sum] of used) writer.u8(range).u32(sum);
    return writer;
  }

  /** `amount` is negative for an entry that is removed. */
  add(range: number, amount: number): void {
    this.#sums[range] = (this.#sums[range] ?? 0) + amount;
  }

  copy(): StateDigests {
    const copy = new StateDigests();
    copy.#sums.set(this.#sums);
    return copy;
  }

  /** Throws `DamageError` unless these digests, of what was read, equal those of what was written. */
  verify(written: StateDigests, skipped: ReadonlySet<number> = new Set()): void {
    const range = this.#sums.findIndex((sum, at) => sum !== written.#sums[at] && !skipped.has(at));
    if (range >= 0)
      throw new DamageError(
        `the entries that begin with ${Buffer.of(...FIRST_KEY, range).toString('hex')} are not those that were written`,
      );
  }
}
