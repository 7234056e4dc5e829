/**
 * The machine's clock and random numbers, for the ports of `base`, and the resources that it has left for
 * this process.
 */
export { nameSourcesOfUncaughtErrors, sourceAt, stackOf, withSources } from './bundle.ts';
export { isForeign } from './foreign-file.ts';
export { madeDirectory } from './made-directory.ts';
export { closeToOthers, madePrivateDirectory, PRIVATE_DIRECTORY, PRIVATE_FILE } from './private-files.ts';
export { openFiles } from './open-files.ts';
export { forOwnPair, INSTANCE, ownInstance, ownPairVariables } from './own-pair.ts';
export { writeSteadily } from './steady-file.ts';
export { SystemClock } from './system-clock.ts';
export { SystemRandom } from './system-random.ts';
export { fileLocks } from './file-locks.ts';
export { askForStopTime } from './stop-time.ts';
export { warmsUp } from './warm-up.ts';
