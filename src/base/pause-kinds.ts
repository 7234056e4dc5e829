/** The pauses that a server measures, to judge its timeouts. */

/** Causes come before their effects: a process that pauses also measures the later kinds too long. */
export const PAUSE_KINDS = ['process', 'keeper', 'heartbeat', 'disk', 'lock'] as const;
export type PauseKind = (typeof PAUSE_KINDS)[number];
