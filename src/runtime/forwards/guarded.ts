/** Returns a function that passes an error of `act` to `failed` instead of throwing it. */
export const guarded =
  <Given extends readonly unknown[]>(act: (...given: Given) => void, failed: (error: unknown) => void) =>
  (...given: Given): void => {
    try {
      act(...given);
    } catch (error) {
      failed(error);
    }
  };
