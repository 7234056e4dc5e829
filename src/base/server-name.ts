/** The names of the two servers of a pair. */

export const SERVERS = ['primary', 'secondary'] as const;
export type ServerName = (typeof SERVERS)[number];

export const otherServer = (name: ServerName): ServerName => (name === 'primary' ? 'secondary' : 'primary');

/** The states of a server. Source: PROTOCOL.md §3. */
export type StateName =
  | 'STOPPED'
  | 'WAITING'
  | 'ACTIVE_SYNC'
  | 'PASSIVE_SYNC'
  | 'ACTIVE'
  | 'PASSIVE'
  | 'STANDALONE';
