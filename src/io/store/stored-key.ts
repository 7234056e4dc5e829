/**
 * Encodes keys and values of the state for LMDB. LMDB's keys have at most 1978 bytes, but a client ID or
 * topic may have 65,535. A key that is too long is stored under its beginning and its hash, with the whole
 * key in front of the value. LMDB does not notice if a disk returns other bytes than were written, and queued
 * messages may be read long after that. So every value has a checksum of itself and its key.
 *
 *     1 key                a key of up to 1024 bytes; u32 CRC-32 of stored key and rest, then its value as it is
 *     1 key[0..1024] hash  a longer one (SHA-256, so no two collide); u32 CRC-32 of stored key and rest, size, key, value
 *
 * Keys that begin with 0 are in checkpoint-record.ts. The order of keys is preserved, except for long ones
 * with the same beginning, which `inKeyOrder` sorts.
 */
import { createHash } from 'node:crypto';
import { crc32 } from 'node:zlib';
import { ByteReader, ByteWriter, DamageError } from '../../base/index.ts';

export type KeyValue = Readonly<{ key: Buffer; value: Buffer }>;

/** Sorts before every stored key of the state. */
export const FIRST_KEY = Buffer.from([1]);
const HEAD_BYTES = 1024;
export const CRC_BYTES = 4;
const NO_KEY = Buffer.alloc(0);

export const corruptEntry = (stored: Buffer): DamageError =>
  new DamageError(
    `the entry ${stored.toString('hex', 0, 32)} is corrupt`,
    stored[0] === FIRST_KEY[0] && !isLong(stored) ? stored.toString('hex', FIRST_KEY.length) : null,
  );

export function storedKey(key: Uint8Array): Buffer {
  if (key.length > HEAD_BYTES)
    return Buffer.concat([FIRST_KEY, key.subarray(0, HEAD_BYTES), createHash('sha256').update(key).digest()]);
  const stored = Buffer.allocUnsafe(FIRST_KEY.length + key.length);
  stored.set(FIRST_KEY);
  stored.set(key, FIRST_KEY.length);
  return stored;
}

/** The value as it is stored. `stored`: the key as it is stored. */
export function storedValue(key: Uint8Array, value: Uint8Array, stored: Buffer): Buffer {
  const longKey = key.length > HEAD_BYTES ? new ByteWriter(4 + key.length).bytes(key).take() : NO_KEY;
  // Small values share blocks of memory. A checkpoint can have hundreds of thousands, such as duplicate IDs.
  const bytes = Buffer.allocUnsafe(CRC_BYTES + longKey.length + value.length);
  bytes.set(longKey, CRC_BYTES);
  bytes.set(value, CRC_BYTES + longKey.length);
  bytes.writeUInt32LE(crc32(bytes.subarray(CRC_BYTES), crc32(stored)), 0);
  return bytes;
}

const isLong = (stored: Buffer): boolean => stored.length > FIRST_KEY.length + HEAD_BYTES;

/** Returns the original key and value. Throws if the disk returned something else. */
export function decodeStored(stored: KeyValue): KeyValue {
  const value = stored.value.subarray(CRC_BYTES);
  if (stored.value.length < CRC_BYTES || crc32(value, crc32(stored.key)) !== stored.value.readUInt32LE(0))
    throw corruptEntry(stored.key);
  return unverifiedPair(stored, value);
}

/** The same without the checksum, for which all of the value must be read. */
export function unverifiedPair(stored: KeyValue, value = stored.value.subarray(CRC_BYTES)): KeyValue {
  if (!isLong(stored.key)) return { key: stored.key.subarray(FIRST_KEY.length), value };
  const reader = new ByteReader(value);
  const key = reader.bytes();
  return { key, value: value.subarray(reader.at) };
}

/** Returns the original pairs, in the order of their keys. */
export function* inKeyOrder(stored: Iterable<KeyValue>): Generator<KeyValue> {
  let samePrefix: KeyValue[] = [];
  let head: Buffer | null = null;
  for (const pair of stored) {
    const its = isLong(pair.key) ? pair.key.subarray(0, FIRST_KEY.length + HEAD_BYTES) : null;
    if (head === null || its === null || !its.equals(head)) {
      yield* sorted(samePrefix);
      samePrefix = [];
      head = its;
    }
    if (its === null) yield decodeStored(pair);
    else samePrefix.push(decodeStored(pair));
  }
  yield* sorted(samePrefix);
}

const sorted = (pairs: KeyValue[]): KeyValue[] => pairs.sort((a, b) => a.key.compare(b.key));
