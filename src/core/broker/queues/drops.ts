/**
 * Counts the messages that declared queues have dropped, by reason. The counts are not part of the replicated state.
 */

/** `drop-rules.ts` explains them. */
export const DROP_REASONS = [
  'full',
  'tooLarge',
  'expired',
  'age',
  'disk',
  'purged',
  'abandoned',
  'deleted',
  'selectors',
  'rejected',
] as const;
export type DropReason = (typeof DROP_REASONS)[number];
export type Drops = Readonly<Record<DropReason, number>>;

/** The name under which drops are counted for subscriptions that have no declared queue. No queue can have it. */
export const SUBSCRIPTION_DROPS = 'subscription#';
/** The same for all temporary queues. */
export const TEMPORARY_DROPS = 'temp/#';

/** The reasons that only some names can have. The end of a queue is counted under a name that ends with `#`. */
const APPLIES_TO: Partial<Record<DropReason, (name: string) => boolean>> = {
  abandoned: (name) => name.endsWith('#'),
  deleted: (name) => name.endsWith('#'),
  selectors: (name) => name.startsWith(SUBSCRIPTION_DROPS),
};

/** Returns the reasons that can be counted under this name. */
export const dropReasonsOf = (name: string): DropReason[] =>
  DROP_REASONS.filter((reason) => APPLIES_TO[reason]?.(name) ?? true);

export const NO_DROPS: Drops = {
  full: 0,
  tooLarge: 0,
  expired: 0,
  age: 0,
  disk: 0,
  purged: 0,
  abandoned: 0,
  deleted: 0,
  selectors: 0,
  rejected: 0,
};

export const totalOf = (drops: Drops): number => DROP_REASONS.reduce((sum, reason) => sum + drops[reason], 0);

export class DropCounter {
  /** By the name of the queue. */
  #counts = new Map<string, Record<DropReason, number>>();

  count(queue: string, reason: DropReason, messages: number): void {
    if (messages === 0) return;
    const counts = this.#counts.get(queue) ?? { ...NO_DROPS };
    counts[reason] += messages;
    this.#counts.set(queue, counts);
  }

  forget(queue: string): void {
    this.#counts.delete(queue);
  }

  /** Returns the counts since the last call. */
  take(): ReadonlyMap<string, Drops> {
    const counts = this.#counts;
    if (counts.size > 0) this.#counts = new Map();
    return counts;
  }
}
