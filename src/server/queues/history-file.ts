/**
 * Keeps the history in a file beside the stores, so that it outlasts a restart of both servers. Each line has a checksum and
 * some intervals of one queue. Lines merge by their maximum, so changes are appended, and damage costs only its own line.
 */
import { join } from 'node:path';
import {
  errorText,
  nullIfMissing,
  textHash,
  turnsOf,
  type Cancel,
  type Clock,
  type Log,
  type SlicedWork,
} from '../../base/index.ts';
import { PRIVATE_FILE } from '../../io/platform/index.ts';
import { open, rename, rm, statfs } from '../../io/side-process/index.ts';
import { resourceErrors } from '../errors.ts';
import { seriesCopySchema, type QueueHistory, type SeriesCopy } from './queue-history.ts';

/** The pause between two writes grows with their size, so that thousands of queues leave the disk to the messages. */
const [PAUSE_MS_MIN, PAUSE_MS_MAX, PAUSE_MS_PER_BYTE] = [5_000, 300_000, 0.1] as const;
const RETRY_MS = 60_000;
/** The file is replaced when more than this, and more than its own size, has been appended. */
const APPENDED_BYTES_MIN = 1024 * 1024;
/** The last space of a disk is for the journal. */
const FREE_BYTES_MIN = 128 * 1024 * 1024;
const PIECE_BYTES = 256 * 1024;
const COPY_STEPS = 10;

export type HistoryFileDeps = Readonly<{ history: QueueHistory; directory: string; clock: Clock; log: Log }>;

export class HistoryFile {
  readonly #deps: HistoryFileDeps;
  readonly #path: string;
  /** The bytes that may be appended before the file is replaced. */
  #spare = 0;
  #hasFailed = false;
  /** The read or write in progress. It never rejects. */
  #work: Promise<void>;
  #cancel: Cancel = () => undefined;

  constructor(deps: HistoryFileDeps) {
    this.#deps = deps;
    this.#path = join(deps.directory, 'rates.log');
    this.#work = this.#load()
      .catch((error: unknown) => this.#warn(`it can't be read: ${errorText(error)}`))
      .then(() => this.#saveAfter(PAUSE_MS_MIN));
  }

  /** Fulfils when the file has been read, and no write is in progress. */
  idle(): Promise<void> {
    return this.#work;
  }

  /** Appends the last changes. */
  async close(): Promise<void> {
    await this.#work;
    this.#cancel();
    await this.#write('changed').catch((error: unknown) => this.#fail(error));
  }

  async #load(): Promise<void> {
    const { history, clock } = this.#deps;
    const file = await open(this.#path, 'r').catch(nullIfMissing);
    if (file === null) return;
    const turns = turnsOf(clock);
    let [rest, damaged] = [Buffer.alloc(0), 0];
    try {
      for (let piece = await file.read(PIECE_BYTES); piece.length > 0; piece = await file.read(PIECE_BYTES)) {
        const bytes = Buffer.concat([rest.subarray(-PIECE_BYTES), piece]);
        const end = bytes.lastIndexOf('\n') + 1;
        rest = bytes.subarray(end);
        await turns.each(bytes.toString('utf8', 0, end).split('\n'), (line) => {
          const copy = parseLine(line);
          if (copy !== null) history.merge(copy);
          else if (line !== '') damaged += 1;
          turns.count(COPY_STEPS);
        });
      }
    } finally {
      await file.close();
    }
    if (damaged > 0) this.#warn(`${damaged} of its lines are damaged`);
  }

  #saveAfter(ms: number): void {
    this.#cancel = this.#deps.clock.after(ms, () => {
      this.#work = this.#save().then((pauseMs) => this.#saveAfter(pauseMs));
    });
  }

  /** Returns the pause before the next write. */
  async #save(): Promise<number> {
    try {
      const isReplaced = this.#spare <= 0;
      const bytes = await this.#write(isReplaced ? 'all' : 'changed');
      this.#spare = isReplaced ? Math.max(APPENDED_BYTES_MIN, bytes) : this.#spare - bytes;
      this.#hasFailed = false;
      return Math.min(PAUSE_MS_MAX, Math.max(PAUSE_MS_MIN, bytes * PAUSE_MS_PER_BYTE));
    } catch (error) {
      this.#fail(error);
      return RETRY_MS;
    }
  }

  /** Returns the number of bytes. */
  async #write(which: 'all' | 'changed'): Promise<number> {
    const { history, directory, clock } = this.#deps;
    const copies = history.unsaved(which);
    const nextPiece = (): Promise<Buffer> => turnsOf(clock).run(pieceOf(copies));
    let piece = await nextPiece();
    if (piece.length === 0) return 0;
    const { bavail, blocks, bsize } = await statfs(directory);
    if (bavail * bsize < Math.min(FREE_BYTES_MIN, (blocks * bsize) / 8))
      throw new Error('the disk is almost full');
    const path = which === 'all' ? `${this.#path}.tmp` : this.#path;
    const file = await open(path, which === 'all' ? 'w' : 'a', PRIVATE_FILE);
    let bytes = 0;
    try {
      for (; piece.length > 0; piece = await nextPiece()) {
        await file.appendFile(piece);
        bytes += piece.length;
        // One large sync would hold up the journal.
        if (which === 'all') await file.sync();
      }
    } catch (error) {
      if (which === 'all') await rm(path, { force: true });
      throw error;
    } finally {
      await file.close();
    }
    if (which === 'all') await rename(path, this.#path);
    return bytes;
  }

  #fail(error: unknown): void {
    if (!this.#hasFailed) this.#warn(`it can't be written: ${errorText(error)}`);
    this.#hasFailed = true;
    this.#spare = 0;
  }

  #warn(why: string): void {
    const text = resourceErrors.LS_RATES_FILE(this.#path, why);
    this.#deps.log.write({ level: 'warn', code: 'LS_RATES_FILE', text });
  }
}

/** Returns no bytes at the end. A piece starts with a line feed, because a power cut may have cut the last line short. */
function* pieceOf(copies: Iterator<SeriesCopy | null, void>): SlicedWork<Buffer> {
  let text = '';
  while (text.length < PIECE_BYTES) {
    const { done, value } = copies.next();
    if (done === true) break;
    if (value !== null) {
      const json = JSON.stringify(value);
      text += `${textHash(json)} ${json}\n`;
    }
    yield value === null ? 1 : COPY_STEPS;
  }
  return Buffer.from(text === '' ? '' : `\n${text}`);
}

/** Returns null if the line is damaged. */
function parseLine(line: string): SeriesCopy | null {
  const space = line.indexOf(' ');
  const json = line.slice(space + 1);
  if (space < 0 || line.slice(0, space) !== String(textHash(json))) return null;
  return seriesCopySchema.safeParse(JSON.parse(json)).data ?? null;
}
