/**
 * Counts the messages that were dropped on their way to clients, outside of declared queues. A message counts once for each
 * client or shared subscription that misses it. The counts are not part of the replicated state.
 */

/**
 *     full      the queue had reached its limit, or all queues in memory had
 *     backlog   it had QoS 0, and the client was not reading fast enough
 *     tooLarge  it is larger than the client accepts
 *     expired   the expiry that its publisher set has passed
 *     failed    the consumer has rejected it or failed too often, and there are no dead letters
 *     ended     its durable session has ended, or the last one of its shared subscription
 */
export const CLIENT_DROP_REASONS = ['full', 'backlog', 'tooLarge', 'expired', 'failed', 'ended'] as const;
export type ClientDropReason = (typeof CLIENT_DROP_REASONS)[number];

/** `lastClient`: null if the last message was not for one known client. */
export type ClientDropCount = Readonly<{ messages: number; lastClient: string | null }>;

export class ClientDrops {
  onCount: ((reason: ClientDropReason) => void) | null = null;
  readonly #counts = new Map<ClientDropReason, ClientDropCount>();

  count(reason: ClientDropReason, messages: number, lastClient: string | null = null): void {
    if (messages === 0) return;
    this.#counts.set(reason, { messages: this.of(reason).messages + messages, lastClient });
    this.onCount?.(reason);
  }

  of(reason: ClientDropReason): ClientDropCount {
    return this.#counts.get(reason) ?? { messages: 0, lastClient: null };
  }

  total(reasons: readonly ClientDropReason[] = CLIENT_DROP_REASONS): number {
    return reasons.reduce((sum, reason) => sum + this.of(reason).messages, 0);
  }
}
