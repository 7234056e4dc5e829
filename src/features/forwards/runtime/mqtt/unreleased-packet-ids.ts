/**
 * The unreleased packet identifiers of messages with QoS 2. The other broker may still hold them, even from earlier
 * connections. They count towards its limit. Above that limit, a broker refuses messages, or with MQTT 3.1.1 confirms
 * and drops them.
 */
import { packetIdOf } from '../../../../core/mqtt/index.ts';
import type { ForwardReader } from '../forward-link.ts';

type Reader = Pick<ForwardReader, 'queue' | 'qos2' | 'unsentFrom'>;

export class UnreleasedPacketIds {
  readonly #queue: Reader['queue'];
  readonly #packetIds = new Set<number>();
  /** True if the broker's last answer was that its quota is exceeded. */
  isOverQuota = false;

  /** Starts with all messages that an earlier active server may have sent. */
  constructor({ queue, qos2, unsentFrom }: Reader) {
    this.#queue = queue;
    const through = Math.min(unsentFrom, qos2.assignedThrough);
    for (const { number } of queue.since(0)) {
      if (number >= through) break;
      this.#packetIds.add(packetIdOf(number));
    }
  }

  sent(packetId: number): void {
    this.#packetIds.add(packetId);
  }

  completed(packetId: number): void {
    this.#packetIds.delete(packetId);
  }

  /** Returns all except those of the next `count` messages, from the number `first` on. */
  except(first: number, count: number): number[] {
    const others = new Set(this.#packetIds);
    let left = count;
    for (const { number } of this.#queue.since(first)) {
      if (left === 0 || others.size === 0) break;
      others.delete(packetIdOf(number));
      left -= 1;
    }
    return [...others];
  }
}
