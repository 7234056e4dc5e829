/**
 * The machine's clock and random numbers, for the ports of `base`, and the resources that it has left for
 * this process.
 */
export { nameSourcesOfUncaughtErrors, sourceAt, stackOf, withSources } from './bundle.ts';
export { isForeignFile } from './safe-overwrite.ts';
export { openFiles } from './open-files.ts';
export { withLocalHints, INSTANCE_VARIABLE, ownInstance, instanceVariables } from './instance.ts';
export { writeWithIncrementalSync } from './incremental-sync.ts';
export { SystemClock } from './system-clock.ts';
export { SystemRandom } from './system-random.ts';
export { extendSystemdTimeout } from './systemd-timeout.ts';
export { isWarmUpEnabled } from './warm-up.ts';
export { waitWhileMissing } from './resource-wait.ts';
export { memoryLimit, memorySampler } from './memory-limit.ts';
export { readManual } from './manual-files.ts';
