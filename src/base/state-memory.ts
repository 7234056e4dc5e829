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

/** What a server may use, and what sets that limit. `heapBytes`: what Node's heap has for lasting objects. */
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

/** With garbage. `processBytes`: all that the system can't reclaim. */
export type MemorySample = Readonly<{ heapBytes: number; bufferBytes: number; processBytes: number }>;

export const ALARM_STEPS = ['off', 'pausing', 'disconnecting'] as const;
export type AlarmStep = (typeof ALARM_STEPS)[number];

/** `recent`: the highest step of the last minute. `alarms`, `disconnects`: since the process started. */
export type MemoryAlarmReport = Readonly<{
  step: AlarmStep;
  recent: AlarmStep;
  usedBytes: number;
  heapBytes: number;
  alarms: number;
  disconnects: number;
}>;

/** The last release reports only `limit` and `state`. */
export type MemoryReport = Readonly<{
  limit: MemoryLimit;
  state: StateMemoryReport;
  alarm?: MemoryAlarmReport | undefined;
  deliveries?: Readonly<{ bytes: number; bytesMax: number; waiting: number }> | undefined;
}>;

/** With less, the budgets for the largest message and transaction leave too little for the rest. */
export const MEMORY_BYTES_MIN = 512 * 1024 * 1024;

/** The memory for a name or topic, which can have two bytes for a character, and a copy as a key. */
export const textMemory = (text: string): number => 3 * text.length;
