/**
 * Counts the messages that were dropped on their way to clients, outside of declared queues. A message counts once for each
 * client or shared subscription that misses it. The counts are not part of the replicated state.
 */

/** `drop-rules.ts` explains them. */
export const CLIENT_DROP_REASONS = [
  'full',
  'slow',
  'backlog',
  'tooLarge',
  'expired',
  'failed',
  'ended',
] as const;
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
