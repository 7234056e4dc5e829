/** The memory that the server holds for clients. */

/** For the producers and consumers of one connection. */
export const ALL_LINKS_BYTES_MAX = 32 * 1024 * 1024;
