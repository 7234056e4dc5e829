/**
 * Checks that a line that is only slow neither ends the connection nor splits the pair. Rule Progress wins, so both
 * may happen once an entry has waited for nearly `ackDelayMax`.
 */
import type { Checker, CheckerView } from './checker.ts';

/** The shrink must be over by `ackDelayMax`, so it begins earlier. */
const NEARLY = 0.9;

export function slowNotDead({ pair }: CheckerView): Checker {
  const { network, timing, clock } = pair;
  let drops = Infinity;
  let wasWhole = false;
  let excusedUntil = 0;
  return {
    guarantee: 'a slow line is not taken for a dead server',
    onLastingSample: ({ isOnlySlow, entryWaitMs }) => {
      const drop = network.drops[drops];
      const hasSplit = wasWhole && pair.active === null;
      drops = network.drops.length;
      wasWhole = pair.active !== null;
      if (entryWaitMs > NEARLY * timing.ackDelayMax) excusedUntil = clock.now() + timing.peerTimeout;
      if (!isOnlySlow || clock.now() < excusedUntil) return null;
      if (drop !== undefined) return `the ${drop.server} ended the connection: ${drop.why}`;
      return hasSplit ? `the pair became ${pair.states} while bytes were getting through` : null;
    },
  };
}
