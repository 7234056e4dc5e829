/**
 * Backpressure on publishers: decides when the server stops reading from all clients, and when it refuses messages
 * because a disk is full. Each connection pauses its own stream: see `read-gate.ts`.
 */
import type { Broker } from '../../core/broker/index.ts';
import type { Proposals } from '../proposals.ts';
import type { ConnectionOptions } from './options.ts';

/** Maximum number of broker steps, mostly queued messages, that may be ahead of delivery. */
const LAG_STEPS_MAX = 250_000;

export type BackpressureDeps = Readonly<{
  broker: Broker;
  proposals: Proposals;
  options: ConnectionOptions;
  isDraining: () => boolean;
  /** Returns true if no ready message is waiting for its delivery. */
  isDelivered: () => boolean;
  isPluginThrottling: () => boolean;
}>;

export class Backpressure {
  readonly #deps: BackpressureDeps;
  /** The broker's step counter when all ready messages were last delivered. */
  #deliveredAt = 0;
  #wasThrottling = false;
  #wasDiskFull = false;
  #wasCongested = false;
  #congestions = 0;

  constructor(deps: BackpressureDeps) {
    this.#deps = deps;
  }

  /** Returns true while nothing may be accepted from clients. */
  isThrottling(): boolean {
    const { proposals, options, isDraining, isPluginThrottling } = this.#deps;
    const isThrottling =
      isDraining() ||
      proposals.pendingBytes() >= options.pendingSizeMax ||
      proposals.isBehind() ||
      this.#isLagging() ||
      isPluginThrottling();
    if (isThrottling) this.#wasThrottling = true;
    return isThrottling;
  }

  /**
   * Returns true while even acknowledgements and clients with flow control are not read. Until then those only get no
   * credit, so that their acknowledgements don't wait behind their messages.
   */
  isOverloaded(): boolean {
    const { proposals, options, isDraining, isPluginThrottling } = this.#deps;
    const isOverloaded =
      isDraining() || proposals.pendingBytes() >= 2 * options.pendingSizeMax || isPluginThrottling();
    if (isOverloaded) this.#wasThrottling = true;
    return isOverloaded;
  }

  /**
   * Returns a number for the present congestion of the way to the standby or to the disk; null if there is none. Each
   * client may send only a little during each congestion, whatever its credit, because credit doesn't count bytes.
   * That little keeps the busy ones from shutting out the others.
   */
  congestion(): number | null {
    if (!this.#isCongested()) return null;
    if (!this.#wasCongested) this.#congestions += 1;
    this.#wasCongested = true;
    return this.#congestions;
  }

  /** Returns true while messages that must be stored can't be accepted. */
  isDiskFull(): boolean {
    const isFull = this.#deps.proposals.isDiskFull();
    if (isFull) this.#wasDiskFull = true;
    return isFull;
  }

  /** Returns true if a caller was throttled since the last `resumed`, and the reason is gone. */
  hasThrottlingEnded(): boolean {
    if (this.#wasCongested && !this.#isCongested()) {
      this.#wasCongested = false;
      this.#wasThrottling = true;
    }
    return this.#wasThrottling && !this.isThrottling();
  }

  /** The same for a full disk. */
  hasDiskRecovered(): boolean {
    return this.#wasDiskFull && !this.isDiskFull();
  }

  /** Called before all connections are read again. */
  resumed(): void {
    this.#wasThrottling = false;
    this.#wasDiskFull = false;
  }

  #isCongested(): boolean {
    const { proposals } = this.#deps;
    return proposals.isCongested() || proposals.isBehind();
  }

  /**
   * Returns true if messages arrive faster than they are delivered. Without acknowledgements, nothing else
   * would limit their number.
   */
  #isLagging(): boolean {
    const { steps } = this.#deps.broker;
    if (this.#deps.isDelivered()) this.#deliveredAt = steps;
    return steps - this.#deliveredAt >= LAG_STEPS_MAX;
  }
}
