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

/** The most state that a server can hold, and the most of it on Node's heap, where everything but payloads is. */
export type StateCapacity = Readonly<{ bytes: number; heapBytes: number }>;

/** `scarce`: this is a problem. `full`: the active server refuses what would add to the state. */
export const MEMORY_LEVELS = ['ample', 'scarce', 'full'] as const;
export type MemoryLevel = (typeof MEMORY_LEVELS)[number];

/** With garbage. `processBytes`: all that the system can't reclaim. */
export type MemorySample = Readonly<{ heapBytes: number; bufferBytes: number; processBytes: number }>;

export const ALARM_STEPS = ['off', 'pausing', 'disconnecting'] as const;
export type AlarmStep = (typeof ALARM_STEPS)[number];

/** With less, the budgets for the largest message and transaction leave too little for the rest. */
export const MEMORY_BYTES_MIN = 512 * 1024 * 1024;

/** The memory for a name or topic, which can have two bytes for a character, and a copy as a key. */
export const textMemory = (text: string): number => 3 * text.length;
