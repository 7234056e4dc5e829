/** Runs a preview so that it can neither fail nor delay a change for long. */
import { errorText, turnsOf, type Clock, type SlicedWork } from '../../base/index.ts';

const PREVIEW_MS_MAX = 5_000;

/** Never rejects. Without a result, it returns that of `otherwise` for a warning. */
export function runPreview<T>(
  clock: Clock,
  work: SlicedWork<T>,
  otherwise: (warning: string) => T,
): Promise<T> {
  return new Promise((resolve) => {
    const fail = (why: string): void =>
      resolve(otherwise(`it is not known whom this change cuts off, because ${why} [LS_PREVIEW_FAILED]`));
    const cancelTimer = clock.after(PREVIEW_MS_MAX, () => {
      cancelWork();
      fail(`the preview took more than ${PREVIEW_MS_MAX / 1000} s`);
    });
    const cancelWork = turnsOf(clock).start(
      work,
      (result) => {
        cancelTimer();
        resolve(result);
      },
      (error) => {
        cancelTimer();
        fail(`the preview failed (${errorText(error)})`);
      },
    );
  });
}
