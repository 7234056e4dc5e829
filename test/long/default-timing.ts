/** The default timing of a pair. The tests in test/system use shorter times. */
import { pairOptions } from '../../src/core/pair/index.ts';

export const defaultTiming: readonly string[] = Object.entries(pairOptions).map(
  ([key, option]) => `timing.${key}=${option.default}`,
);
