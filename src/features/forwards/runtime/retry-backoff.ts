/**
 * The backoff before a forward retries after a failure. The next address is tried soon. After all of them have failed,
 * the wait doubles with each round.
 */
import type { Random } from '../../../base/index.ts';

const NEXT_ADDRESS_MS = 100;
/**
 * The backoff between two rounds through all addresses: the first, the longest, and the longest if bad messages may be
 * holding up good ones.
 */
const [BACKOFF_MS, BACKOFF_MS_MAX, SEARCH_BACKOFF_MS_MAX] = [1_000, 60_000, 30_000] as const;

type Attempts = Readonly<{
  /** Failures in a row, at least 1. */
  failures: number;
  /** Number of addresses that the forward has. */
  addresses: number;
  /** True if bad messages may be holding up good ones. */
  isSearching: boolean;
}>;

/** The result has a jitter of 25 % in either direction. */
export function retryBackoffMs({ failures, addresses, isSearching }: Attempts, random: Random): number {
  const longest = isSearching ? SEARCH_BACKOFF_MS_MAX : BACKOFF_MS_MAX;
  const ms =
    failures % addresses === 0
      ? Math.min(BACKOFF_MS * 2 ** (failures / addresses - 1), longest)
      : NEXT_ADDRESS_MS;
  return ms * (0.75 + random.unit() / 2);
}
