/** The events that a server keeps, in a file beside its stores. */
export { readEventFile, lastAliveAt, openEventFile, touchEventFile } from './event-file.ts';
