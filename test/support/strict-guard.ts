/** For monitors under test, whose exceptions must fail the test. */
import type { MonitorDeps } from '../../src/runtime/monitor/index.ts';

export const guard: MonitorDeps['guard'] = {
  clear: () => undefined,
  fail: (_, failure) => {
    throw failure;
  },
};
