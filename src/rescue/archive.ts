/**
 * The format of a backup archive: the state of a store at one entry, and the position of that entry in the journal.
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
import { constants, createReadStream } from 'node:fs';
import { access } from 'node:fs/promises';
import { crc32 } from 'node:zlib';
import * as z from 'zod';
import { errorText, SERVERS } from '../base/index.ts';
import { claimId, epoch, pairId, seq } from '../core/pair/index.ts';
import type { Bytes } from '../ports/index.ts';
import { RescueError, rescueErrors } from './errors.ts';
import { machineFilesSchema, type MachineFiles } from './machine-files.ts';

const TITLE = Buffer.from('LOCKSTEP BACKUP 1\n');
/** The first bytes of every backup, complete or not. */
export const BACKUP_START = /^LOCKSTEP BACKUP /;
const PART_HEAD_BYTES = 9;
const [HEAD, CHUNK, END, FILES] = [1, 2, 3, 4] as const;
/** A chunk ends with the key and value that fill it, and the value may be a message of any size. */
const BODY_BYTES_MAX = 600 * 1024 * 1024;

const integer = z.int().nonnegative();
const headSchema = z.object({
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

export async function* archiveOf(head: BackupHead, chunks: Bytes): Bytes {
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

export async function* withMachineFiles(archive: Bytes, files: MachineFiles): Bytes {
  yield* archive;
  const body = Buffer.from(JSON.stringify(files));
  yield partOf(FILES, body, crc32(body));
}

const damaged = (file: string, why: string): RescueError =>
  new RescueError('LS_BACKUP_DAMAGED', rescueErrors.LS_BACKUP_DAMAGED(file, why));

type TakeChunk = (chunk: Buffer) => Promise<void>;

/**
 * Reads the head, then passes on each chunk. Rejects with `LS_BACKUP_DAMAGED` if the backup is corrupt or
 * incomplete.
 */
export const readArchive = (file: string, take: TakeChunk): Promise<BackupHead> =>
  withReader(file, (reader) => readStore(file, reader, take));

const skip: TakeChunk = () => Promise.resolve();

export const checkBackup = (file: string): Promise<BackupHead> => readArchive(file, skip);

/** Checks the whole backup. `saved`: null if it has only the store. */
export const readMachineFiles = (
  file: string,
): Promise<Readonly<{ head: BackupHead; saved: MachineFiles | null }>> =>
  withReader(file, async (reader) => {
    const head = await readStore(file, reader, skip);
    if (await reader.isAtEnd()) return { head, saved: null };
    const { kind, body } = await readPart(file, reader, 0);
    const saved =
      kind === FILES ? machineFilesSchema.safeParse(JSON.parse(body.toString('utf8'))).data : undefined;
    if (saved === undefined) throw damaged(file, 'its profiles have another format');
    return { head, saved };
  });

async function withReader<T>(file: string, read: (reader: PartReader) => Promise<T>): Promise<T> {
  const unreadable = (error: unknown): never => {
    throw new RescueError('LS_BACKUP_FILE', rescueErrors.LS_BACKUP_FILE(file, errorText(error)));
  };
  await access(file, constants.R_OK).catch(unreadable);
  const stream = createReadStream(file);
  try {
    return await read(new PartReader(stream));
  } catch (error) {
    if (error === stream.errored) unreadable(error);
    throw error;
  } finally {
    stream.destroy();
  }
}

async function readStore(file: string, reader: PartReader, take: TakeChunk): Promise<BackupHead> {
  const title = await reader.next(TITLE.length);
  if (title === null || !title.equals(TITLE)) throw damaged(file, 'it does not start like a backup');
  let head: BackupHead | null = null;
  for (let before = 0; ;) {
    const { kind, body, checksum } = await readPart(file, reader, before);
    before = checksum;
    if (kind === HEAD && head === null) {
      head = headSchema.safeParse(JSON.parse(body.toString('utf8'))).data ?? null;
      if (head === null) throw damaged(file, 'its header has another format');
    } else if (head === null || (kind !== CHUNK && kind !== END))
      throw damaged(file, 'its parts are in the wrong order');
    else if (kind === END) return head;
    else await take(body);
  }
}

async function readPart(
  file: string,
  reader: PartReader,
  seed: number,
): Promise<Readonly<{ kind: number; body: Buffer; checksum: number }>> {
  const start = await reader.next(PART_HEAD_BYTES);
  if (start === null) throw damaged(file, 'its end is missing');
  const [kind, size, checksum] = [start.readUInt8(0), start.readUInt32LE(1), start.readUInt32LE(5)];
  if (size > BODY_BYTES_MAX) throw damaged(file, 'a part has an impossible size');
  const body = await reader.next(size);
  if (body === null) throw damaged(file, 'its end is missing');
  if (crc32(body, seed) !== checksum) throw damaged(file, 'a checksum is wrong');
  return { kind, body, checksum };
}

/** Reads a stream in pieces of the requested size, regardless of how the bytes arrive. */
class PartReader {
  readonly #bytes: AsyncIterator<Uint8Array>;
  #rest: Uint8Array[] = [];
  #length = 0;

  constructor(bytes: Bytes) {
    this.#bytes = bytes[Symbol.asyncIterator]();
  }

  async isAtEnd(): Promise<boolean> {
    return !(await this.#fill(1));
  }

  async #fill(size: number): Promise<boolean> {
    while (this.#length < size) {
      const more = await this.#bytes.next();
      if (more.done === true) return false;
      this.#rest.push(more.value);
      this.#length += more.value.length;
    }
    return true;
  }

  /** Returns null if the stream ends before this many bytes. */
  async next(size: number): Promise<Buffer | null> {
    if (!(await this.#fill(size))) return null;
    const all = Buffer.concat(this.#rest);
    this.#rest = [all.subarray(size)];
    this.#length = all.length - size;
    return all.subarray(0, size);
  }
}
