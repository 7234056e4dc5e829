/** Timeouts for calls to other systems. */

/** The slowest line on which a large message still arrives (bytes per ms). */
const SLOWEST = 10;

/** Returns the timeout for a request. A request with one message can't be split, so it gets more time. */
export const requestMs = (ackTimeout: number, messages: number, bytes: number): number =>
  ackTimeout + (messages === 1 ? Math.floor(bytes / SLOWEST) : 0);

export class TimedOut extends Error {
  override name = 'TimedOut';
  readonly code = 'ETIMEDOUT';

  constructor(ms: number) {
    super(`did not respond within ${Math.round(ms / 1000)} s`);
  }
}

/** Rejects with `TimedOut` if `work` takes longer. */
export async function inTime<T>(ms: number, answer: Promise<T>): Promise<T> {
  let timer: NodeJS.Timeout | undefined;
  const end = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new TimedOut(ms)), ms);
  });
  try {
    return await Promise.race([answer, end]);
  } finally {
    clearTimeout(timer);
  }
}
