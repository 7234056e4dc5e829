/** Guards a callback: the result passes an error of `callback` to `onError` instead of throwing it. */
export const guarded =
  <Given extends readonly unknown[]>(act: (...given: Given) => void, failed: (error: unknown) => void) =>
  (...given: Given): void => {
    try {
      act(...given);
    } catch (error) {
      failed(error);
    }
  };
