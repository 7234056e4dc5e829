/**
 * Keeps about ten thousand events in a file beside the stores. The oldest are dropped first. Each file begins with
 * the events that still apply, because many commands would otherwise push out the one that says which server is
 * active. Nothing waits for the disk. If the disk refuses a line, it is lost, the log reports that once, and the
 * rest of the file stays readable.
 */
import { join } from 'node:path';
import { errorText, nullIfMissing, type Log } from '../../base/index.ts';
import { eventLine, eventTypes, endsCondition, subjectOf, type PairEvent } from '../../core/events/index.ts';
import { rotatingFile } from '../log/index.ts';
import { open, stat, utimes } from '../side-process/index.ts';
import { eventFileErrors } from './errors.ts';

const NAME = 'events.log';
/** Two files, with about 200 bytes a line. */
const [SIZE_MAX, FILES] = [1_500_000, 2] as const;
/** Maximum size of the lines that wait in memory while the disk hangs. */
const WAITING_BYTES_MAX = 256 * 1024;
const CLOSE_MS_MAX = 1_000;

export type EventFile = Readonly<{
  /** Never throws, and returns immediately. */
  add: (event: PairEvent) => void;
  /** Fulfils when everything is written, or if the disk does not respond for a second. */
  close: () => Promise<void>;
}>;

/** Opens the file in `directory`, which is created if it is missing. */
export function openEventFile(directory: string, log: Log): EventFile {
  const path = join(directory, NAME);
  let isCutShort = false;
  let isReported = false;
  const failed = (error: unknown): void => {
    isCutShort = true;
    if (isReported) return;
    isReported = true;
    const text = eventFileErrors.LS_EVENTS_FILE(path, errorText(error));
    log.write({ level: 'warn', code: 'LS_EVENTS_FILE', text });
  };
  /** The last line about each lasting condition that still applies, and about the server itself. */
  const current = new Map<string, string>();
  const head = (): string => [...current.values()].join('');
  const file = rotatingFile({ path, sizeMax: SIZE_MAX, filesMax: FILES, failed, head });
  return {
    add: (event) => {
      const line = eventLine(event);
      // Deleting the entry first moves it to the end, so that the lines stay in the order of their events.
      current.delete(subjectOf(event));
      if ((eventTypes[event.type].isLasting && !endsCondition(event)) || event.type === 'server')
        current.set(subjectOf(event), line);
      if (file.writableLength > WAITING_BYTES_MAX) return failed(new Error('the disk is not responding'));
      file.write(isCutShort ? `\n${line}` : line);
      isCutShort = false;
    },
    close: () =>
      new Promise((settle) => {
        const timer = setTimeout(settle, CLOSE_MS_MAX);
        file.end(() => {
          clearTimeout(timer);
          settle();
        });
      }),
  };
}

/**
 * Returns the last `bytesMax` bytes of the events kept in `directory`, oldest first. Rejects if they can't be
 * read; a missing file counts as empty.
 */
export async function readEventFile(directory: string, bytesMax = Infinity): Promise<Buffer> {
  const path = join(directory, NAME);
  const current = await readTail(path, bytesMax);
  const left = bytesMax - current.length;
  return left <= 0 ? current : Buffer.concat([await readTail(`${path}.1`, left), current]);
}

/**
 * Updates the file's modification time, which shows that the server is alive. Nothing waits for it, and other
 * alerts report a disk that refuses.
 */
export function touchEventFile(directory: string): void {
  const now = new Date();
  utimes(join(directory, NAME), now, now).catch(() => undefined);
}

/** Time of the last sign of life or event, in ms since 1970. Null if there is no file. */
export async function lastAliveAt(directory: string): Promise<number | null> {
  const found = await stat(join(directory, NAME)).catch(() => null);
  return found === null ? null : Math.floor(found.mtimeMs);
}

/** Returns only whole lines. */
async function readTail(path: string, bytesMax: number): Promise<Buffer> {
  const handle = await open(path, 'r').catch(nullIfMissing);
  if (handle === null) return Buffer.alloc(0);
  try {
    const { size } = await handle.stat();
    const from = Math.max(0, size - bytesMax);
    const found = await handle.read(size - from, from);
    return from === 0 ? found : found.subarray(found.indexOf('\n') + 1);
  } finally {
    await handle.close();
  }
}
