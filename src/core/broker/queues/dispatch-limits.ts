/** Limits for the messages that a queue passes over and keeps in memory. At a limit, all later messages wait too. */
export const DISPATCH_LIMITS = {
  /** Those that wait for the consumer of their message group. */
  held: 10_000,
  /** Those that wait for their redelivery, and the others of their groups. */
  waiting: 100_000,
  /** Those that are too large for the consumers with capacity. They are checked again and again. */
  oversized: 64,
};

export type DispatchLimits = Readonly<typeof DISPATCH_LIMITS>;
