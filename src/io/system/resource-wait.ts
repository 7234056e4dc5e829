/** Waits in real time for what a start needs. */
import type { Log } from '../../base/index.ts';
import { waitForResources } from '../../ports/index.ts';
import { SystemClock } from './system-clock.ts';

export const waitWhileMissing = (missing: () => Promise<string | null>, log: Log): Promise<void> =>
  waitForResources({ clock: new SystemClock(), log, missing });
