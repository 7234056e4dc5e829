/** For monitors under test, whose exceptions must fail the test. */
import type { CheckGuard } from '../../src/runtime/monitor/index.ts';

export const guard: Pick<CheckGuard, 'run' | 'fail' | 'clear'> = {
  run: async (_, check) => (await check()) ?? null,
  clear: () => undefined,
  fail: (_, failure) => {
    throw failure;
  },
};
