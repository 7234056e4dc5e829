/** The memory that the lasting state takes, and how much a server has for it. Source: docs/reference/limits.md, "Memory". */

export const STATE_KINDS = [
  'retained',
  'sessions',
  'subscriptions',
  'wills',
  'queues',
  'durableSubscriptions',
  'failures',
  'duplicateIds',
  'access',
  'xaBranches',
] as const;
export type StateKind = (typeof STATE_KINDS)[number];

export type StateUse = Readonly<{ count: number; bytes: number }>;

/** What a server may use, and what sets that limit. `heapBytes`: the limit of Node's heap. */
export type MemoryLimit = Readonly<{
  bytes: number;
  source: 'machine' | 'controlGroup' | 'profile';
  heapBytes: number;
}>;

/** The most state that a server can hold, and the most of it on Node's heap, where everything but payloads is. */
export type StateCapacity = Readonly<{ bytes: number; heapBytes: number }>;

/** `scarce`: this is a problem. `full`: the active server refuses what would add to the state. */
export const MEMORY_LEVELS = ['ample', 'scarce', 'full'] as const;
export type MemoryLevel = (typeof MEMORY_LEVELS)[number];

export type StateMemoryReport = Readonly<{
  level: MemoryLevel;
  bytes: number;
  bytesMax: number;
  /** True if the standby has less memory than this server, and so sets `bytesMax`. */
  isStandbyLimit: boolean;
  /** The largest first. A later release may have further kinds. */
  kinds: readonly (StateUse & Readonly<{ kind: string }>)[];
  /** Durable sessions whose clients are not connected. */
  offlineSessions: number;
}>;

export type MemoryReport = Readonly<{ limit: MemoryLimit; state: StateMemoryReport }>;

/** The memory for a name or topic, which can have two bytes for a character, and a copy as a key. */
export const textMemory = (text: string): number => 3 * text.length;
