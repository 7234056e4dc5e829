/** Subscribes to the topics of `back.from`, with as many packets as the other broker needs. */
import { DIALECTS, type Trouble } from '../../../core/forwards/index.ts';
import { subscribePacket, type Level } from '../../../core/mqtt/index.ts';
import type { Target } from '../../../ports/index.ts';
import { hostOf } from './broker-connection.ts';

export class Subscriptions {
  readonly #target: Target;
  readonly #level: Level;
  /** Those that the broker has not granted yet. */
  #filters: readonly string[];

  constructor(target: Target, level: Level) {
    this.#target = target;
    this.#level = level;
    this.#filters = target.forward.back.from;
  }

  /** Returns the next SUBSCRIBE; null if all topics are subscribed. */
  packet(packetId: number): Buffer | null {
    const qos = this.#target.forward.back.qos === '2' ? 2 : 1;
    return this.#filters.length === 0 ? null : subscribePacket(this.#level, packetId, this.#asked, qos);
  }

  /** Handles a SUBACK. Returns null if it grants all filters of the last packet. */
  answered(reasons: readonly number[]): Trouble | null {
    const refused = this.#asked.find((_, n) => (reasons[n] ?? Infinity) > 2);
    this.#filters = this.#filters.slice(this.#asked.length);
    if (refused === undefined) return null;
    return {
      kind: 'setUp',
      why: `${hostOf(this.#target.address)} refuses the subscription to ${refused}`,
      todo: 'Check back.from, and the permissions of this client at the other broker.',
    };
  }

  get #asked(): readonly string[] {
    return this.#filters.slice(0, DIALECTS[this.#target.forward.mqtt.dialect].filtersMax);
  }
}
