/** Subscribes to the topics of `back.from`, with as many packets as the other broker needs. */
import { CLOUD_LIMITS, type ForwardFailure } from '../../core/index.ts';
import { subscribePacket, type ProtocolLevel } from '../../../../core/mqtt/index.ts';
import type { ForwardTarget } from '../../ports.ts';
import { hostOf } from '../remote-stream.ts';

export class RemoteSubscriptions {
  readonly #target: ForwardTarget;
  readonly #level: ProtocolLevel;
  /** Those that the broker has not answered yet. */
  #filters: readonly string[];
  readonly refused: string[] = [];

  constructor(
    target: ForwardTarget,
    level: ProtocolLevel,
    filters: readonly string[] = target.forward.back.from,
  ) {
    this.#target = target;
    this.#level = level;
    this.#filters = filters;
  }

  /** Returns the next SUBSCRIBE; null if all filters are answered. */
  packet(packetId: number): Buffer | null {
    const qos = this.#target.forward.back.qos === '2' ? 2 : 1;
    return this.#filters.length === 0 ? null : subscribePacket(this.#level, packetId, this.#requested, qos);
  }

  /** Handles a SUBACK. Returns null if the broker has granted all filters so far. */
  onSuback(reasons: readonly number[]): ForwardFailure | null {
    this.refused.push(...this.#requested.filter((_, n) => (reasons[n] ?? Infinity) > 2));
    this.#filters = this.#filters.slice(this.#requested.length);
    if (this.refused.length === 0) return null;
    return {
      kind: 'setUp',
      why: `${hostOf(this.#target.address)} refuses the subscription to ${this.refused.join(', ')}`,
      todo: 'Check back.from, and the permissions of this client at the other broker.',
    };
  }

  get #requested(): readonly string[] {
    return this.#filters.slice(0, CLOUD_LIMITS[this.#target.forward.mqtt.dialect].filtersMax);
  }
}
