/** Timeouts for calls to other systems. */

/** The slowest line on which a large message still arrives (bytes per ms). */
const BYTES_PER_MS_MIN = 10;

/** Returns the timeout for a request. A request with one message can't be split, so it gets more time. */
export const requestTimeoutMs = (ackTimeout: number, messages: number, bytes: number): number =>
  ackTimeout + (messages === 1 ? Math.floor(bytes / BYTES_PER_MS_MIN) : 0);

type TimeoutCode = 'ETIMEDOUT' | 'LOOKUP_TIMEOUT' | 'HANDSHAKE_TIMEOUT';

export class DestinationTimeoutError extends Error {
  override name = 'DestinationTimeoutError';
  /** Names the step that was interrupted. */
  readonly code: TimeoutCode;

  constructor(ms: number, code: TimeoutCode = 'ETIMEDOUT') {
    super(`did not respond within ${Math.round(ms / 1000)} s`);
    this.code = code;
  }
}

/** Rejects with `DestinationTimeoutError` if `work` takes longer. */
export async function withRequestTimeout<T>(
  ms: number,
  work: Promise<T>,
  codeNow?: () => TimeoutCode,
): Promise<T> {
  let timer: NodeJS.Timeout | undefined;
  const end = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new DestinationTimeoutError(ms, codeNow?.())), ms);
  });
  try {
    return await Promise.race([work, end]);
  } finally {
    clearTimeout(timer);
  }
}
