/**
 * Non-blocking output: passes log lines on without ever waiting for their reader. A terminal may be paused with
 * Ctrl-S, and a pipe may have a reader that hangs. Lines then wait in memory, up to a limit. Further lines are
 * dropped, and the log shows their number as soon as it is read again.
 */
import { Writable } from 'node:stream';

/** Maximum size of the lines that wait for the reader. */
const WAITING_BYTES_MAX = 1024 * 1024;
/** When the stream ends, the remaining lines are dropped once the reader has taken nothing for this long. */
const DRAIN_TIMEOUT_MS = 3_000;

/**
 * `missing` makes the line that shows how many were dropped. Ending the stream waits for the reader; `output`
 * stays open.
 */
export function nonBlockingOutput(output: Writable, missing: (count: number) => string): Writable {
  let dropped = 0;
  const reportDropped = (): void => {
    if (dropped === 0) return;
    const count = dropped;
    dropped = 0;
    output.write(missing(count));
  };
  output.on('drain', reportDropped);
  return new Writable({
    write: (line: Buffer, _encoding, next) => {
      if (output.writableLength >= WAITING_BYTES_MAX) dropped += 1;
      else {
        reportDropped();
        output.write(line);
      }
      next();
    },
    final: (next) => {
      void drained(output).then(() => {
        reportDropped();
        output.off('drain', reportDropped);
        next();
      });
    },
  });
}

/** Fulfils when the reader has taken everything, or nothing for `DRAIN_TIMEOUT_MS`. */
function drained(output: Writable): Promise<void> {
  if (output.writableLength === 0) return Promise.resolve();
  return new Promise((resolve) => {
    let left = output.writableLength;
    const timer = setInterval(() => {
      const now = output.writableLength;
      if (now >= left) done();
      left = now;
    }, DRAIN_TIMEOUT_MS);
    const done = (): void => {
      clearInterval(timer);
      resolve();
    };
    // The callback runs after everything written before it, or when the reader is gone.
    output.write('', done);
  });
}

type Blocking = Readonly<{ _handle?: Readonly<{ setBlocking?: (isBlocking: boolean) => unknown }> }>;

/**
 * Stops Node from waiting until a terminal has taken each line, because a paused terminal would then stop the
 * whole process. Returns a function that restores the waiting.
 */
export function setNonBlocking(streams: readonly Writable[]): () => void {
  const set = (isBlocking: boolean): void => {
    // Pipes and files have no such switch, or don't need it.
    for (const stream of streams) (stream as Blocking)._handle?.setBlocking?.(isBlocking);
  };
  set(false);
  return () => set(true);
}
