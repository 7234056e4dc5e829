/** Warms up the code of a takeover with dry runs on the standby, so that the first real one is fast. */
import type { Log } from '../base/index.ts';
import type { PairDriver } from '../runtime/pair/index.ts';

/** Enough rounds for V8 to have seen everything that a takeover looks up. */
const ROUNDS = 5;

/**
 * Returns a function that must be called at each step of the pair. The simulation runs once, as soon as this server
 * is the standby. Each turn of the event loop has one round, so that the server keeps responding to the active one.
 */
export function createTakeoverWarmUp(pair: () => PairDriver | null, log: Log): () => void {
  let hasStarted = false;
  return () => {
    const driver = pair();
    if (hasStarted || driver?.state !== 'PASSIVE') return;
    hasStarted = true;
    const run = (round: number): void => {
      if (round === ROUNDS || driver.state !== 'PASSIVE') return;
      try {
        driver.takeoverDryRun();
        setImmediate(run, round + 1);
      } catch (failure) {
        // A failed simulation must not stop the server.
        log.write({ level: 'debug', text: `A dry run of a takeover failed: ${String(failure)}` });
      }
    };
    setImmediate(run, 0);
  };
}
