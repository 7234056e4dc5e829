/** Guards a callback: the result passes an error of `callback` to `onError` instead of throwing it. */
export const guardCallback =
  <Args extends readonly unknown[]>(callback: (...args: Args) => void, onError: (error: unknown) => void) =>
  (...args: Args): void => {
    try {
      callback(...args);
    } catch (error) {
      onError(error);
    }
  };
