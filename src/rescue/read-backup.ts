/** Reads and checks the file of a backup, for commands. `backup-format.ts` describes its format. */
import { createReadStream } from 'node:fs';
import { crc32 } from 'node:zlib';
import { errorText } from '../base/index.ts';
import type { Bytes } from '../ports/index.ts';
import {
  CHUNK,
  END,
  FILES,
  HEAD,
  headSchema,
  PART_HEAD_BYTES,
  TITLE,
  type BackupHead,
} from './backup-format.ts';
import { RescueError, rescueErrors } from './errors.ts';
import { machineFilesSchema, type MachineFiles } from './machine-files.ts';

/** A chunk ends with the key and value that fill it, and the value may be a message of any size. */
const BODY_BYTES_MAX = 600 * 1024 * 1024;

const damaged = (file: string, why: string): RescueError =>
  new RescueError('LS_BACKUP_DAMAGED', rescueErrors.LS_BACKUP_DAMAGED(file, why));

type TakeChunk = (chunk: Buffer) => Promise<void>;

/**
 * Reads the head, then passes on each chunk. Rejects with `LS_BACKUP_DAMAGED` if the backup is corrupt or
 * incomplete.
 */
export const readBackup = (file: string, take: TakeChunk): Promise<BackupHead> =>
  withReader(file, (reader) => readStore(file, reader, take));

const skip: TakeChunk = () => Promise.resolve();

export const checkBackup = (file: string): Promise<BackupHead> => readBackup(file, skip);

/** Reads and checks only the head. */
export const readBackupHead = (file: string): Promise<BackupHead> =>
  withReader(file, async (reader) => (await readHead(file, reader)).head);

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
  const stream = createReadStream(file);
  try {
    return await read(new PartReader(stream));
  } catch (error) {
    if (error !== stream.errored) throw error;
    throw new RescueError('LS_BACKUP_FILE', rescueErrors.LS_BACKUP_FILE(file, errorText(error)));
  } finally {
    stream.destroy();
  }
}

async function readHead(
  file: string,
  reader: PartReader,
): Promise<Readonly<{ head: BackupHead; checksum: number }>> {
  const title = await reader.next(TITLE.length);
  if (title === null || !title.equals(TITLE)) throw damaged(file, 'it does not start like a backup');
  const { kind, body, checksum } = await readPart(file, reader, 0);
  if (kind !== HEAD) throw damaged(file, 'its parts are in the wrong order');
  const head = headSchema.safeParse(JSON.parse(body.toString('utf8'))).data;
  if (head === undefined) throw damaged(file, 'its header has another format');
  return { head, checksum };
}

async function readStore(file: string, reader: PartReader, take: TakeChunk): Promise<BackupHead> {
  const { head, checksum: first } = await readHead(file, reader);
  for (let before = first; ;) {
    const { kind, body, checksum } = await readPart(file, reader, before);
    before = checksum;
    if (kind === END) return head;
    if (kind !== CHUNK) throw damaged(file, 'its parts are in the wrong order');
    await take(body);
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
