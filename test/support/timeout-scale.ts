/**
 * Extends the deadlines with which tests wait, by the time that this machine needs to start a process. Never use it for a
 * setting of the code under test, which must be the same on every machine.
 */
import { spawnSync } from 'node:child_process';

/** The start time of Node on an idle machine. */
const IDLE_MS = 50;
/** Each test has a timeout. */
const PACE_MAX = 10;
/** Two files run at a time, and the other one may become busy after the measurement. */
const PACE_MIN = 2;

function measureScale(): number {
  const begun = performance.now();
  spawnSync(process.execPath, ['-e', '0']);
  const ms = performance.now() - begun;
  return Math.min(PACE_MAX, Math.max(PACE_MIN, Math.round(ms / IDLE_MS)));
}

/** A whole number from 2 to 10: the factor for all deadlines. */
const timeoutScale = measureScale();

/** Returns the timeout for this many milliseconds on an idle machine. */
export const scaledTimeout = (ms: number): number => ms * timeoutScale;
