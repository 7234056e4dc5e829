/** The events that a server keeps, in a file beside its stores. */
export { readEventFile, lastAliveAt, openEventFile, touchEventFile, type EventFile } from './event-file.ts';
