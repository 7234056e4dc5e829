/**
 * Keeps the operations of one client in sequence. Some take effect when they are committed, and others
 * immediately, so these may have to wait. A subscription that only this server stores waits for messages that
 * the client published before. A message that is not stored waits for subscriptions that are. Source:
 * MQTT-3.3.1-8 of 3.1.1; MQTT 5.0 §3.3.1.3 (Retain Handling), §4.6.
 */
import type { Op } from '../../../core/broker/index.ts';
import type { SessionEffect } from '../../../core/mqtt/index.ts';

export class OperationSequencer {
  /** Numbers of operations that were proposed but not committed yet. */
  #messages = 0;
  #subscriptions = 0;
  #held: SessionEffect | null = null;

  /** An operation of this client is waiting, so all later ones must wait too. */
  get mustWait(): boolean {
    return this.#held !== null && this.#isEarly(this.#held);
  }

  proposed({ type }: Op): void {
    this.#count(type, 1);
  }

  /** Returns true if the waiting operation may take effect now. */
  committed({ type }: Op): boolean {
    const hadToWait = this.mustWait;
    this.#count(type, -1);
    return hadToWait && !this.mustWait;
  }

  /** Returns false if the effect may happen now. Otherwise keeps it until its turn, and returns true. */
  holds(effect: SessionEffect): boolean {
    if (!this.#isEarly(effect)) return false;
    this.#held = effect;
    return true;
  }

  /** Returns the waiting effect once; null if there is none. Call it only if `mustWait` is false. */
  take(): SessionEffect | null {
    const held = this.#held;
    this.#held = null;
    return held;
  }

  #isEarly({ type }: SessionEffect): boolean {
    if (type === 'subscribeLocal' || type === 'unsubscribeLocal') return this.#messages > 0;
    return type === 'pass' && this.#subscriptions > 0;
  }

  #count(type: Op['type'], by: 1 | -1): void {
    if (type === 'publish' || type === 'receive') this.#messages += by;
    else if (type === 'subscribe' || type === 'unsubscribe') this.#subscriptions += by;
  }
}
