/**
 * Measures how busy this machine is, to extend the timeouts of tests that start processes. These timeouts end
 * tests that are stuck, and a busy machine must not exceed them. The time to start a process is measured once
 * per test process.
 */
import { spawnSync } from 'node:child_process';

/** The start time of Node on an idle machine. */
const IDLE_MS = 50;
/** Times in a profile have their own limits, and each test has a timeout. */
const PACE_MAX = 10;
/** Two files run at a time, and the other one may become busy after the measurement. */
const PACE_MIN = 2;

function measureScale(): number {
  const begun = performance.now();
  spawnSync(process.execPath, ['-e', '0']);
  const ms = performance.now() - begun;
  return Math.min(PACE_MAX, Math.max(PACE_MIN, Math.round(ms / IDLE_MS)));
}

/** A whole number from 2 to 10: the factor for all timeouts. */
export const timeoutScale = measureScale();

/** Returns the timeout for this many milliseconds on an idle machine. */
export const scaledTimeout = (ms: number): number => ms * timeoutScale;
