/**
 * The two entries that each transaction writes before all keys of the state.
 * Source: PROTOCOL.md §1 (state), §2 Repair.
 *
 *     0     u64 appliedSeq
 *     0 0   the checkpoint record: u32 CRC-32 of key and rest, appliedSeq again, u64 the transaction that wrote it, the
 *           digests. 0.6.0 writes it without digests. Earlier releases neither see nor update it
 */
import { ByteReader, ByteWriter } from '../../base/index.ts';
import { seq, type Seq } from '../../core/pair/index.ts';
import { StateDigests } from './state-digests.ts';
import { corruptEntry, decodeStored, storedValue } from './stored-key.ts';

export const APPLIED_KEY = Buffer.from([0]);
export const RECORD_KEY = Buffer.from([0, 0]);
const SEQ_BYTES = 8;

export type CheckpointRecord = Readonly<{ appliedSeq: Seq; transaction: number; digests: StateDigests }>;
type StoredRecord = Omit<CheckpointRecord, 'digests'> & Readonly<{ digests: StateDigests | null }>;

export const appliedValue = (value: Seq): Buffer => new ByteWriter(SEQ_BYTES).u64(value).take();

export function appliedSeqIn(value: Buffer | undefined): Seq {
  if (value === undefined) return seq(0);
  if (value.length !== SEQ_BYTES) throw corruptEntry(APPLIED_KEY);
  return seq(value.readUInt32LE(0) + value.readUInt32LE(4) * 2 ** 32);
}

export const recordValue = ({ appliedSeq, transaction, digests }: CheckpointRecord): Buffer =>
  storedValue(
    RECORD_KEY,
    digests.encode(new ByteWriter().u64(appliedSeq).u64(transaction)).take(),
    RECORD_KEY,
  );

export function recordIn(value: Buffer | undefined): StoredRecord | null {
  if (value === undefined) return null;
  const reader = new ByteReader(decodeStored({ key: RECORD_KEY, value }).value);
  return {
    appliedSeq: seq(reader.u64()),
    transaction: reader.u64(),
    digests: reader.left > 0 ? StateDigests.decode(reader) : null,
  };
}
