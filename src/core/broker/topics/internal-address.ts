/** Tells the servers' own addresses from those of clients. Everything that shows or changes messages asks here. */

/** The start of a note's address, which clients can't name. */
export const NOTE_PREFIX = '$\u0000lockstep/';

/**
 * True for the addresses of notes (see `runtime/metadata`), which contain a character that no client can send, and for
 * those below `$SYS`. A branch or a filter is internal if this is true for its text.
 */
export const isInternalAddress = (address: string): boolean =>
  address.includes('\u0000') || address === '$SYS' || address.startsWith('$SYS/');
