/** A hook that polls a server while the page is visible. */
import { useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import { Refused, Silent } from './api.ts';
import { isOld } from './state.ts';

const EVERY_MS = 5_000;
/** For numbers that a server updates every ten seconds, and for lists that are expensive to produce. */
export const SELDOM_MS = 10_000;
/** A short delay, because the user may still be typing. */
const PAUSE_MS = 150;

/**
 * `isOld`: the last request got no answer, or no server is responding.
 * `question`: the request that was answered. `again` repeats it immediately, for example after a command.
 */
type Found<T> = Readonly<{ answer: T | null; question: string; isOld: boolean; again: () => void }>;

/**
 * `question`: if it changes, a new request is sent immediately. The last answer stays until the new one arrives.
 * `everyMs`: pause before an answered request is repeated.
 */
export function useAnswer<T>(question: string, ask: () => Promise<T>, everyMs = EVERY_MS): Found<T> {
  const found = useSignal<Omit<Found<T>, 'again'>>({ answer: null, question, isOld: false });
  const round = useSignal(0);
  useEffect(() => {
    let isWanted = true;
    let timer = setTimeout(() => void look(), found.value.answer === null ? 0 : PAUSE_MS);
    const look = async (): Promise<void> => {
      if (!document.hidden)
        try {
          const answer = await ask();
          if (isWanted) found.value = { answer, question, isOld: false };
        } catch (error) {
          if (!(error instanceof Refused || error instanceof Silent)) throw error;
          if (isWanted) found.value = { ...found.value, isOld: true };
        }
      if (isWanted) timer = setTimeout(() => void look(), found.value.isOld ? EVERY_MS : everyMs);
    };
    return () => {
      isWanted = false;
      clearTimeout(timer);
    };
  }, [question, round.value]);
  return { ...found.value, isOld: found.value.isOld || isOld.value, again: () => (round.value += 1) };
}
