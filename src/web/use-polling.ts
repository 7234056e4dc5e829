/** A hook that polls a server while the page is visible. */
import { signal, useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import { ApiError, NoResponseError } from './api.ts';
import { isStale } from './state.ts';

const POLL_MS = 5_000;
/** For numbers that a server updates every ten seconds, and for lists that are expensive to produce. */
export const SLOW_POLL_MS = 10_000;
/** A short delay, because the user may still be typing. */
const DEBOUNCE_MS = 150;

/** True once a page has had an answer to each of its requests. */
export const isFirstPageComplete = signal(false);
let unanswered = 0;

/**
 * `isStale`: the last request got no answer, or no server is responding.
 * `requestKey`: the request that was answered. `refresh` repeats it immediately, for example after a command.
 */
type PollResult<T> = Readonly<{ data: T | null; requestKey: string; isStale: boolean; refresh: () => void }>;

/**
 * `requestKey`: if it changes, a new request is sent immediately. The last answer stays until the new one arrives.
 * `everyMs`: pause before an answered request is repeated.
 */
export function usePolling<T>(
  requestKey: string,
  request: () => Promise<T>,
  everyMs = POLL_MS,
): PollResult<T> {
  const result = useSignal<Omit<PollResult<T>, 'refresh'>>({ data: null, requestKey, isStale: false });
  const round = useSignal(0);
  useEffect(() => {
    let isWanted = true;
    let timer = setTimeout(() => void poll(), result.value.data === null ? 0 : DEBOUNCE_MS);
    const poll = async (): Promise<void> => {
      if (!document.hidden)
        try {
          unanswered += 1;
          const data = await request();
          if (isWanted) result.value = { data, requestKey, isStale: false };
        } catch (error) {
          if (!(error instanceof ApiError || error instanceof NoResponseError)) throw error;
          if (isWanted) result.value = { ...result.value, isStale: true };
        } finally {
          unanswered -= 1;
          if (unanswered === 0) isFirstPageComplete.value = true;
        }
      if (isWanted) timer = setTimeout(() => void poll(), result.value.isStale ? POLL_MS : everyMs);
    };
    return () => {
      isWanted = false;
      clearTimeout(timer);
    };
  }, [requestKey, round.value]);
  return {
    ...result.value,
    isStale: result.value.isStale || isStale.value,
    refresh: () => (round.value += 1),
  };
}
