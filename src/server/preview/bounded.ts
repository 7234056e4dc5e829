/** Runs a preview so that it can neither fail nor delay a change for long. */
import {
  errorText,
  noPreviewText,
  turnsOf,
  type Cancel,
  type Clock,
  type SlicedWork,
} from '../../base/index.ts';

const PREVIEW_MS_MAX = 5_000;

/** Never rejects. Without a result, it returns that of `otherwise` for a warning. `work` may first have to read files, or ask a directory. */
export function runPreview<T>(
  clock: Clock,
  work: SlicedWork<T> | ((isWanted: () => boolean) => Promise<SlicedWork<T>>),
  otherwise: (warning: string) => T,
): Promise<T> {
  return new Promise((resolve) => {
    let isWanted = true;
    let cancelWork: Cancel | null = null;
    const end = (result: T): void => {
      isWanted = false;
      cancelTimer();
      resolve(result);
    };
    const fail = (error: unknown): void =>
      end(otherwise(noPreviewText(`the preview failed (${errorText(error)})`)));
    const cancelTimer = clock.after(PREVIEW_MS_MAX, () => {
      cancelWork?.();
      end(otherwise(noPreviewText(`the preview took more than ${PREVIEW_MS_MAX / 1000} s`)));
    });
    const start = (steps: SlicedWork<T>): void => {
      if (isWanted) cancelWork = turnsOf(clock).start(steps, end, fail);
    };
    if (typeof work === 'function')
      work(() => isWanted)
        .then(start)
        .catch(fail);
    else start(work);
  });
}
