/**
 * Keeps the events of both servers in a file beside the stores, so that they outlive either machine. While the disk
 * refuses or hangs, they are kept in memory, and written with a later event.
 */
import { join } from 'node:path';
import { errorText, nullIfMissing, type Clock, type Log } from '../../base/index.ts';
import { PairLog } from '../../core/events/index.ts';
import { open, readFile, writeDurably } from '../side-process/index.ts';
import { PRIVATE_FILE } from '../platform/index.ts';
import { eventFileErrors } from './errors.ts';
import { readEventFile } from './event-file.ts';

/** After a failure the whole file is written again, which a full disk should not have to refuse all the time. */
const RETRY_MS = 10_000;

export const pairLogPath = (directory: string): string => join(directory, 'pair-events.log');

/** Returns the events of both servers that are kept in `directory`. Rejects if they can't be read. */
export async function readPairLog(directory: string): Promise<PairLog> {
  const pairLog = new PairLog();
  pairLog.add(await savedLines(directory));
  pairLog.add(linesOf(await readEventFile(directory)));
  return pairLog;
}

const savedLines = async (directory: string): Promise<string[]> =>
  linesOf(await readFile(pairLogPath(directory)).catch(nullIfMissing));

const linesOf = (bytes: Uint8Array | null): string[] =>
  Buffer.from(bytes ?? [])
    .toString('utf8')
    .split('\n');

export const textOfLines = (lines: readonly string[]): string => lines.map((line) => `${line}\n`).join('');

export type PairLogFileDeps = Readonly<{ directory: string; clock: Pick<Clock, 'now'>; log: Log }>;

export class PairLogFile {
  readonly #deps: PairLogFileDeps;
  readonly #pairLog = new PairLog();
  readonly #loaded: Promise<void>;
  /** `all`: the file has to be replaced. */
  #unwritten: string[] | 'all' = [];
  /** False while the file may have lines that are not in memory. It must not be replaced then. */
  #isLoaded = false;
  /** The last write that was started or is waiting. */
  #writing: Promise<void>;
  #isWaiting = false;
  #failedAt: number | null = null;

  constructor(deps: PairLogFileDeps) {
    this.#deps = deps;
    this.#loaded = this.#load().catch((error: unknown) => this.#fail(error));
    this.#writing = this.#loaded;
  }

  /** Fulfils when the file has been read, or could not be. */
  async read(): Promise<Pick<PairLog, 'lines' | 'digests' | 'differingFrom'>> {
    await this.#loaded;
    return this.#pairLog;
  }

  /** Fulfils when these and all earlier lines are written, or could not be. */
  add(lines: readonly string[]): Promise<void> {
    this.#remember(lines);
    if (!this.#isWaiting) this.#writing = this.#writing.then(() => this.#write());
    this.#isWaiting = true;
    return this.#writing;
  }

  #remember(lines: readonly string[]): void {
    const added = this.#pairLog.add(lines);
    if (this.#pairLog.trim()) this.#unwritten = 'all';
    else if (this.#unwritten !== 'all') for (const line of added) this.#unwritten.push(line);
  }

  async #load(): Promise<void> {
    const { directory } = this.#deps;
    this.#pairLog.add(await savedLines(directory));
    this.#isLoaded = true;
    // An earlier release writes only the server's own event log, whose failures are reported there.
    this.#remember(linesOf(await readEventFile(directory).catch(() => null)));
  }

  async #write(): Promise<void> {
    this.#isWaiting = false;
    const { directory, clock } = this.#deps;
    if (this.#failedAt !== null && clock.now() - this.#failedAt < RETRY_MS) return;
    try {
      if (!this.#isLoaded) await this.#load();
      const lines = this.#unwritten;
      this.#unwritten = [];
      if (lines === 'all') await writeDurably(pairLogPath(directory), textOfLines(this.#pairLog.lines()));
      else if (lines.length > 0) await append(pairLogPath(directory), lines);
    } catch (error) {
      this.#fail(error);
    }
  }

  #fail(error: unknown): void {
    const { directory, clock, log } = this.#deps;
    const text = eventFileErrors.LS_EVENTS_FILE(pairLogPath(directory), errorText(error));
    if (this.#failedAt === null) log.write({ level: 'warn', code: 'LS_EVENTS_FILE', text });
    this.#failedAt = clock.now();
    this.#unwritten = 'all';
  }
}

async function append(path: string, lines: readonly string[]): Promise<void> {
  const file = await open(path, 'a', PRIVATE_FILE);
  try {
    // The line feed comes first, because a power cut may have cut the last line short.
    await file.appendFile(Buffer.from(`\n${lines.join('\n')}`));
  } finally {
    await file.close();
  }
}
