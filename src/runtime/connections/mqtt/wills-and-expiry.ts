/**
 * Publishes the will messages of clients that are offline, and ends their sessions when these expire. Each happens
 * when its time comes, unless the client has returned. Source: MQTT 3.1.1 §3.1.2.5; MQTT 5.0
 * §3.1.2.5, §3.1.2.11.2, §3.1.3.2.2, §3.1.4.
 */
import { turnsOf, type Cancel, type Clock, type SlicedWork } from '../../../base/index.ts';
import type { Broker, Op } from '../../../core/broker/index.ts';
import { OfflineTimers } from '../offline-timers.ts';
import type { Disconnection } from './disconnection.ts';
import { FailoverWills } from './failover-wills.ts';
import type { PairClock } from '../pair-clock.ts';

export type WillsAndExpiryDeps = Readonly<{
  broker: Broker;
  clock: Clock;
  pairClock: PairClock;
  propose: (op: Op, done: (() => void) | null) => void;
  /** Returns true while nothing may be proposed. */
  isDraining: () => boolean;
  isConnected: (clientId: string) => boolean;
  isCurrent: () => boolean;
}>;

export const willOperation = (
  { isCurrent }: Pick<WillsAndExpiryDeps, 'isCurrent'>,
  clientId: string,
  at: number,
): Op => ({ type: isCurrent() ? 'publishWill' : 'fireWill', clientId, at });

export class WillsAndExpiry {
  readonly #deps: WillsAndExpiryDeps;
  readonly #willTimers: OfflineTimers;
  readonly #expiryTimers: OfflineTimers;
  readonly #failoverWills: FailoverWills;
  /**
   * Clients that left during a drain, when nothing may be proposed. They are handled after an `undrain`, or
   * by the next active server.
   */
  #deferred: (() => void)[] = [];
  #cancelScheduling: Cancel | null = null;

  constructor(deps: WillsAndExpiryDeps) {
    const { clock, pairClock } = deps;
    this.#deps = deps;
    this.#failoverWills = new FailoverWills(deps.broker);
    this.#willTimers = new OfflineTimers(clock, pairClock, (clientId) => this.#fireWill(clientId));
    this.#expiryTimers = new OfflineTimers(clock, pairClock, (clientId) => this.#endSession(clientId));
  }

  disconnected(clientId: string, disconnection: Disconnection, at = this.#deps.pairClock.now()): void {
    if (this.#deps.isDraining()) this.#deferred.push(() => this.#disconnected(clientId, disconnection, at));
    else this.#disconnected(clientId, disconnection, at);
  }

  /** Cancels the timers of a client that is about to open a session. */
  reconnected({ clientId, isClean }: Readonly<{ clientId: string; isClean: boolean }>): void {
    const { broker } = this.#deps;
    this.#willTimers.cancel(clientId);
    this.#expiryTimers.cancel(clientId);
    // A will waits no longer than its session, which ends here. Without a durable session the will ends with the
    // connection. If it still exists, the other server lost that connection and the client has come to us.
    if (isClean && broker.sessionOf(clientId) !== null && broker.willOf(clientId) !== null)
      this.#fireWill(clientId);
  }

  /**
   * Called before the CONNECT of a client is proposed. Returns what to do after that. If the client was here
   * under another name, it is not dead, so its old will is removed.
   */
  matchPreviousId(op: Extract<Op, { type: 'openSession' }>): () => void {
    const previous = this.#failoverWills.previousIdOf(op);
    return () => {
      if (previous === null) return;
      this.#willTimers.cancel(previous);
      this.#deps.propose({ type: 'dropWill', clientId: previous }, null);
    };
  }

  /** This server has become active: see `FailoverWills`. */
  claimed(): void {
    this.#failoverWills.scan();
    this.scheduleAll();
  }

  /** Starts the timers for all clients that are not connected here. */
  scheduleAll(): void {
    this.#cancelScheduling?.();
    this.#cancelScheduling = turnsOf(this.#deps.clock).start(this.#scheduleEach());
  }

  /** Called after a drain that led to no switchover. */
  undrained(): void {
    for (const callback of this.#deferred.splice(0)) callback();
    this.scheduleAll();
  }

  /** This server is no longer active. */
  clear(): void {
    this.#cancelScheduling?.();
    this.#willTimers.clear();
    this.#expiryTimers.clear();
    this.#failoverWills.clear();
    this.#deferred = [];
  }

  #disconnected(clientId: string, { isDurable, expirySeconds, will }: Disconnection, at: number): void {
    const { propose } = this.#deps;
    if (will === 'forgotten') propose({ type: 'dropWill', clientId }, null);
    if (will === 'at once') propose(willOperation(this.#deps, clientId, at), null);
    if (isDurable)
      propose({ type: 'closeSession', clientId, at, expirySeconds }, () => this.#schedule(clientId));
  }

  *#scheduleEach(): SlicedWork<void> {
    const { broker } = this.#deps;
    for (const clients of [broker.dueWills(), broker.sessions()])
      for (const { clientId } of clients) {
        this.#schedule(clientId);
        yield;
      }
  }

  #schedule(clientId: string): void {
    const { broker, isConnected } = this.#deps;
    if (isConnected(clientId)) return;
    const dueAt = broker.willOf(clientId)?.dueAt ?? null;
    if (dueAt !== null) this.#willTimers.set(clientId, dueAt);
    const endsAt = broker.sessionOf(clientId)?.expiresAt ?? null;
    if (endsAt !== null) this.#expiryTimers.set(clientId, endsAt);
  }

  /** Publishes a will. During a drain, it stays for the next active server or until `undrained`. */
  #fireWill(clientId: string): void {
    const { broker, propose, pairClock, isDraining } = this.#deps;
    if (isDraining()) return;
    if (this.#failoverWills.isOutdated(clientId)) return propose({ type: 'dropWill', clientId }, null);
    const address = broker.willOf(clientId)?.will.address ?? null;
    propose(willOperation(this.#deps, clientId, pairClock.now()), () => {
      if (address !== null) this.#failoverWills.published(address);
    });
  }

  #endSession(clientId: string): void {
    const { broker, propose, isDraining } = this.#deps;
    const detachedAt = broker.sessionOf(clientId)?.detachedAt ?? null;
    if (detachedAt === null || isDraining()) return;
    // Source: MQTT 5.0 §3.1.3.2.2: a will waits no longer than its session.
    this.#fireWill(clientId);
    propose({ type: 'endSession', clientId, detachedAt }, null);
  }
}
