/**
 * Finds out how many messages ActiveMQ's client needs before it acknowledges any. With `optimizeAcknowledge`, and for a topic with
 * `DUPS_OK_ACKNOWLEDGE`, that is a part of its prefetch. The client does not report its acknowledge mode, so a subscriber counts as
 * lazy if it has never acknowledged a single message. Source: docs/reference/limits.md, "Memory for clients".
 */
import type { Clock } from '../../../base/index.ts';
import { ACK, type CommandOf } from '../../../core/openwire/index.ts';

/** The part of the prefetch at which the client acknowledges. */
const PART = { optimized: 0.65, dupsOk: 0.5 } as const;
/** The time that a subscriber has to show that it is not lazy. */
const SILENCE_MS = 5_000;

export class LazyAcks {
  readonly #clock: Clock;
  #mode: keyof typeof PART | 'eager';
  /** When `batchSize` was first called. */
  #heldAt: number | null = null;

  constructor(clock: Clock, { optimizesAcks, destination }: CommandOf<'ConsumerInfo'>) {
    this.#clock = clock;
    this.#mode = optimizesAcks ? 'optimized' : destination.kind === 'topic' ? 'dupsOk' : 'eager';
  }

  onAck({ ackType, count }: CommandOf<'MessageAck'>, prefetch: number): void {
    if (this.#mode !== 'dupsOk') return;
    if (ackType === ACK.individual || (ackType === ACK.standard && count === 1 && prefetch > 2))
      this.#mode = 'eager';
  }

  /** Call this repeatedly while the consumer waits for memory. */
  batchSize(prefetch: number): number {
    if (this.#mode === 'eager') return 0;
    const now = this.#clock.now();
    if (this.#mode === 'dupsOk' && now - (this.#heldAt ??= now) < SILENCE_MS) return 0;
    return Math.ceil(PART[this.#mode] * prefetch);
  }
}
