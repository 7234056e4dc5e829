/** The events that a server keeps, in a file beside its stores. */
export { readEventFile, lastAliveAt, openEventFile, touchEventFile } from './event-file.ts';
export { PairLogFile, pairLogPath, readPairLog, textOfLines } from './pair-log-file.ts';
