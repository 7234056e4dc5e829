/**
 * The prefetch that consumers had on a connection that was lost. ActiveMQ's client may restore a consumer with a prefetch
 * of 0, and raise that when it has cleared its buffers. If its threads meet in the wrong order, it never does, and the
 * consumer waits for ever without asking for a message.
 */
import type { CommandOf } from '../../../core/openwire/index.ts';

type ConsumerId = CommandOf<'ConsumerInfo'>['consumerId'];

/** A client clears its buffers within milliseconds. */
export const RESTORE_MS = 2_000;
const [CONSUMERS_MAX, KEY_LENGTH_MAX] = [10_000, 200] as const;

const keyOf = ({ connection, session, value }: ConsumerId): string => `${connection}:${session}:${value}`;

export class EarlierPrefetches {
  /** The oldest first. */
  readonly #prefetches = new Map<string, number>();

  remember(consumer: ConsumerId, prefetch: number): void {
    const key = keyOf(consumer);
    if (key.length > KEY_LENGTH_MAX) return;
    this.#prefetches.delete(key);
    this.#prefetches.set(key, prefetch);
    const [oldest = key] = this.#prefetches.keys();
    if (this.#prefetches.size > CONSUMERS_MAX) this.#prefetches.delete(oldest);
  }

  /** Returns 0 if none is known. */
  of(consumer: ConsumerId): number {
    return this.#prefetches.get(keyOf(consumer)) ?? 0;
  }
}
