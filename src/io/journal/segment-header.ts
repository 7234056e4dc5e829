/**
 * The header of a segment file, its first block. It states where in the journal the segment starts, and carries the
 * epoch table up to there, so that the table outlives the earlier segments.
 *
 *     0  8 bytes  'LSJSEG', format version (u16)
 *     8  u32      CRC-32 of everything after it, up to the end of the header
 *    12  u32      size of the header: a multiple of 4096, where the first entry begins
 *    16  text     JSON { before: { epoch, seq }, chain, epochs, terminator }, preceded by its size and followed by zeros
 *
 * The terminator is unique to the segment: 16 random bytes that always follow its last entry. The file may
 * have belonged to another segment before, so anything after the terminator is meaningless.
 *
 * Source: PROTOCOL.md §1 (epoch table); REASONS.md C7.
 */
import { randomBytes } from 'node:crypto';
import { crc32 } from 'node:zlib';
import * as z from 'zod';
import { ByteReader, ByteWriter } from '../../base/index.ts';
import { claimId, epoch, seq } from '../../core/pair/index.ts';
import type { JournalPosition } from '../../core/replication/index.ts';

/** Size of a disk block, and of a memory page. */
export const DISK_BLOCK_BYTES = 4096;
const FIXED_BYTES = 16;
const MAGIC = Buffer.from('LSJSEG\x02\x00', 'latin1');

export const TERMINATOR_BYTES = 16;
export const newTerminator = (): Buffer => randomBytes(TERMINATOR_BYTES);

const integer = z.int().nonnegative();
const contentSchema = z.strictObject({
  before: z.strictObject({ epoch: integer.transform(epoch), seq: integer.transform(seq) }),
  chain: integer.max(0xffff_ffff),
  epochs: z.array(
    z.strictObject({
      epoch: integer.transform(epoch),
      claimId: z.string().transform(claimId),
      firstSeq: integer.transform(seq),
    }),
  ),
  terminator: z.hex().length(2 * TERMINATOR_BYTES),
});

export type SegmentHeader = Readonly<{
  /** The position before the first entry. */
  start: JournalPosition;
  terminator: Buffer;
}>;

export type HeaderReading = Readonly<
  | { kind: 'header'; header: SegmentHeader; size: number }
  /** The bytes end before the header, which has `size` bytes. */
  | { kind: 'short'; size: number; why: string }
  | { kind: 'bad'; why: string }
>;

export function encodeSegmentHeader({ start, terminator }: SegmentHeader): Buffer {
  const { last: before, chain, epochs } = start;
  const content = new ByteWriter()
    .text(JSON.stringify({ before, chain, epochs, terminator: terminator.toString('hex') }))
    .take();
  const size = Math.ceil((FIXED_BYTES + content.length) / DISK_BLOCK_BYTES) * DISK_BLOCK_BYTES;
  const header = Buffer.alloc(size);
  header.set(MAGIC, 0);
  header.writeUInt32LE(size, 12);
  header.set(content, FIXED_BYTES);
  header.writeUInt32LE(crc32(header.subarray(12)), 8);
  return header;
}

/**
 * Reads the header at the start of `bytes`, which may continue after it. The header has more than one block
 * if the epoch table is long.
 */
export function readSegmentHeader(bytes: Buffer): HeaderReading {
  const why = 'it ends within its header';
  if (bytes.length < DISK_BLOCK_BYTES) return { kind: 'short', size: DISK_BLOCK_BYTES, why };
  if (!bytes.subarray(0, MAGIC.length).equals(MAGIC)) return { kind: 'bad', why: 'no segment starts here' };
  const size = bytes.readUInt32LE(12);
  if (size === 0 || size % DISK_BLOCK_BYTES !== 0) return { kind: 'bad', why: `a header of ${size} bytes` };
  if (size > bytes.length) return { kind: 'short', size, why };
  if (crc32(bytes.subarray(12, size)) !== bytes.readUInt32LE(8))
    return { kind: 'bad', why: "the header's checksum is wrong" };
  const text = new ByteReader(bytes.subarray(FIXED_BYTES, size)).text();
  const read = contentSchema.safeParse(JSON.parse(text));
  if (!read.success) return { kind: 'bad', why: 'the header has another format' };
  const { before, chain, epochs, terminator } = read.data;
  const start = { last: before, chain, epochs };
  return { kind: 'header', header: { start, terminator: Buffer.from(terminator, 'hex') }, size };
}
