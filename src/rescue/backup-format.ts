/**
 * The format of a backup: the state of a store at one entry, and the position of that entry in the journal.
 * A backup is a sequence of parts:
 *
 *     'LOCKSTEP BACKUP 1\n'
 *     u8 kind, u32 size, u32 checksum, body     kind 1: the head as JSON, once and first; 2: a chunk of a
 *                                               snapshot; 3: the end marker
 *
 * The checksum is the CRC-32 of the body, seeded with the previous part's checksum, so that missing or repeated
 * parts are detected. A backup without the end part is incomplete.
 *
 * A part of kind 4 may follow the end: the files of the machines as JSON, with a checksum that starts at 0. A restore
 * stops reading at the end part, so every release can restore such a backup.
 */
import { crc32 } from 'node:zlib';
import * as z from 'zod';
import { SERVERS } from '../base/index.ts';
import { claimId, epoch, pairId, seq } from '../core/pair/index.ts';
import type { Bytes } from '../ports/index.ts';
import type { MachineFiles } from './machine-files.ts';

export const TITLE = Buffer.from('LOCKSTEP BACKUP 1\n');
/** The first bytes of every backup, complete or not. */
export const BACKUP_START = /^LOCKSTEP BACKUP /;
export const PART_HEAD_BYTES = 9;
export const [HEAD, CHUNK, END, FILES] = [1, 2, 3, 4] as const;

const integer = z.int().nonnegative();
export const headSchema = z.object({
  /** The time of the backup (ms since 1970), followed by the pair, server and release that it came from. */
  at: integer,
  pair: z.string(),
  server: z.enum(SERVERS),
  program: z.string(),
  uses: z.object({ journal: integer, store: integer }),
  pairId: z.string().min(1).transform(pairId),
  origin: z.object({
    last: z.object({ epoch: integer.transform(epoch), seq: integer.transform(seq) }),
    chain: integer,
    epochs: z.array(
      z.object({
        epoch: integer.transform(epoch),
        claimId: z.string().transform(claimId),
        firstSeq: integer.transform(seq),
      }),
    ),
  }),
});
export type BackupHead = Readonly<z.infer<typeof headSchema>>;

export async function* backupOf(head: BackupHead, chunks: Bytes): Bytes {
  let before = 0;
  const part = (kind: number, body: Uint8Array): Buffer => {
    before = crc32(body, before);
    return partOf(kind, body, before);
  };
  yield Buffer.concat([TITLE, part(HEAD, Buffer.from(JSON.stringify(head)))]);
  for await (const chunk of chunks) yield part(CHUNK, chunk);
  // The end part needs a body, because the checksum of no bytes is sometimes the seed and sometimes 0.
  yield part(END, Buffer.from('end'));
}

function partOf(kind: number, body: Uint8Array, checksum: number): Buffer {
  const start = Buffer.alloc(PART_HEAD_BYTES);
  start.writeUInt8(kind, 0);
  start.writeUInt32LE(body.length, 1);
  start.writeUInt32LE(checksum, 5);
  return Buffer.concat([start, body]);
}

export async function* withMachineFiles(backup: Bytes, files: MachineFiles): Bytes {
  yield* backup;
  const body = Buffer.from(JSON.stringify(files));
  yield partOf(FILES, body, crc32(body));
}
