/** Subscribes to the topics of `back.from`, with as many packets as the other broker needs. */
import { DIALECTS, type Trouble } from '../../../core/forwards/index.ts';
import { subscribePacket, type Level } from '../../../core/mqtt/index.ts';
import type { Target } from '../../../ports/index.ts';
import { hostOf } from './broker-connection.ts';

export class Subscriptions {
  readonly #target: Target;
  readonly #level: Level;
  /** Those that the broker has not answered yet. */
  #filters: readonly string[];
  readonly refused: string[] = [];

  constructor(target: Target, level: Level, filters: readonly string[] = target.forward.back.from) {
    this.#target = target;
    this.#level = level;
    this.#filters = filters;
  }

  /** Returns the next SUBSCRIBE; null if all filters are answered. */
  packet(packetId: number): Buffer | null {
    const qos = this.#target.forward.back.qos === '2' ? 2 : 1;
    return this.#filters.length === 0 ? null : subscribePacket(this.#level, packetId, this.#asked, qos);
  }

  /** Handles a SUBACK. Returns null if the broker has granted all filters so far. */
  answered(reasons: readonly number[]): Trouble | null {
    this.refused.push(...this.#asked.filter((_, n) => (reasons[n] ?? Infinity) > 2));
    this.#filters = this.#filters.slice(this.#asked.length);
    if (this.refused.length === 0) return null;
    return {
      kind: 'setUp',
      why: `${hostOf(this.#target.address)} refuses the subscription to ${this.refused.join(', ')}`,
      todo: 'Check back.from, and the permissions of this client at the other broker.',
    };
  }

  get #asked(): readonly string[] {
    return this.#filters.slice(0, DIALECTS[this.#target.forward.mqtt.dialect].filtersMax);
  }
}
