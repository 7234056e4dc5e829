/** Delays a start until the machine has what an earlier start has used, such as an address or a mount. */
import type { Clock, Log } from '../base/index.ts';

const RETRY_MS = 500;

export type ResourceWait = Readonly<{
  clock: Clock;
  log: Log;
  /** Returns what is missing and what to do about it; null if the start can continue. */
  missing: () => Promise<string | null>;
}>;

/** Logs each reason once. */
export async function waitForResources({ clock, log, missing }: ResourceWait): Promise<void> {
  let logged: string | null = null;
  for (let why = await missing(); why !== null; why = await missing()) {
    if (why !== logged)
      log.write({ level: 'warn', code: 'LS_START_WAITS', text: `Waiting to start: ${why}` });
    logged = why;
    await new Promise<void>((resolve) => clock.after(RETRY_MS, resolve));
  }
}
