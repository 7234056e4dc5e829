/**
 * Publishes the will messages of clients that are offline, and ends their sessions when these expire. Each happens
 * when its time comes, unless the client has returned. Source: MQTT 3.1.1 §3.1.2.5; MQTT 5.0
 * §3.1.2.5, §3.1.2.11.2, §3.1.3.2.2, §3.1.4.
 */
import type { Clock } from '../../../base/index.ts';
import type { Broker, Op } from '../../../core/broker/index.ts';
import { Deadlines } from '../deadlines.ts';
import type { Departure } from './departure.ts';
import { DoubtedWills } from './doubted-wills.ts';
import type { PairClock } from '../pair-clock.ts';

export type AbsenteesParts = Readonly<{
  broker: Broker;
  clock: Clock;
  pairClock: PairClock;
  propose: (op: Op, done: (() => void) | null) => void;
  /** Returns true while nothing may be proposed. */
  isDraining: () => boolean;
  isConnected: (clientId: string) => boolean;
}>;

export class Absentees {
  readonly #parts: AbsenteesParts;
  readonly #wills: Deadlines;
  readonly #ends: Deadlines;
  readonly #doubted: DoubtedWills;
  /**
   * Clients that left during a drain, when nothing may be proposed. They are handled after an `undrain`, or
   * by the next active server.
   */
  #later: (() => void)[] = [];

  constructor(parts: AbsenteesParts) {
    const { clock, pairClock } = parts;
    this.#parts = parts;
    this.#doubted = new DoubtedWills(parts.broker);
    this.#wills = new Deadlines(clock, pairClock, (clientId) => this.#fireWill(clientId));
    this.#ends = new Deadlines(clock, pairClock, (clientId) => this.#endSession(clientId));
  }

  departed(clientId: string, departure: Departure): void {
    const at = this.#parts.pairClock.now();
    if (this.#parts.isDraining()) this.#later.push(() => this.#departed(clientId, departure, at));
    else this.#departed(clientId, departure, at);
  }

  /** Cancels the timers of a client that is about to open a session. */
  returned({ clientId, isClean }: Readonly<{ clientId: string; isClean: boolean }>): void {
    const { broker } = this.#parts;
    this.#wills.callOff(clientId);
    this.#ends.callOff(clientId);
    // A will waits no longer than its session, which ends here. Without a durable session the will ends with the
    // connection. If it still exists, the other server lost that connection and the client has come to us.
    if (isClean && broker.sessionOf(clientId) !== null && broker.willOf(clientId) !== null)
      this.#fireWill(clientId);
  }

  /**
   * Called before the CONNECT of a client is proposed. Returns what to do after that. If the client was here
   * under another name, it is not dead, so its old will is removed.
   */
  recognise(op: Extract<Op, { type: 'openSession' }>): () => void {
    const former = this.#doubted.formerOf(op);
    return () => {
      if (former === null) return;
      this.#wills.callOff(former);
      this.#parts.propose({ type: 'dropWill', clientId: former }, null);
    };
  }

  /** This server has become active: see `DoubtedWills`. */
  claimed(): void {
    this.#doubted.look();
    this.awaitAll();
  }

  /** Starts the timers for all clients that are not connected here. */
  awaitAll(): void {
    const { broker, isConnected } = this.#parts;
    for (const { clientId, dueAt } of broker.dueWills())
      if (!isConnected(clientId)) this.#wills.set(clientId, dueAt);
    for (const { clientId, endsAt } of broker.endingSessions())
      if (!isConnected(clientId)) this.#ends.set(clientId, endsAt);
  }

  /** Called after a drain that led to no switchover. */
  undrained(): void {
    for (const depart of this.#later.splice(0)) depart();
    this.awaitAll();
  }

  /** This server is no longer active. */
  clear(): void {
    this.#wills.clear();
    this.#ends.clear();
    this.#doubted.clear();
    this.#later = [];
  }

  #departed(clientId: string, { isDurable, expirySeconds, will }: Departure, at: number): void {
    const { propose } = this.#parts;
    if (will === 'forgotten') propose({ type: 'dropWill', clientId }, null);
    if (will === 'at once') propose({ type: 'fireWill', clientId, at }, null);
    if (isDurable)
      propose({ type: 'closeSession', clientId, at, expirySeconds }, () => this.#await(clientId));
  }

  #await(clientId: string): void {
    const { broker, isConnected } = this.#parts;
    if (isConnected(clientId)) return;
    const dueAt = broker.willOf(clientId)?.dueAt ?? null;
    if (dueAt !== null) this.#wills.set(clientId, dueAt);
    const endsAt = broker.sessionOf(clientId)?.endsAt ?? null;
    if (endsAt !== null) this.#ends.set(clientId, endsAt);
  }

  /** Publishes a will. During a drain, it stays for the next active server or until `undrained`. */
  #fireWill(clientId: string): void {
    const { broker, propose, pairClock, isDraining } = this.#parts;
    if (isDraining()) return;
    if (this.#doubted.isOutdated(clientId)) return propose({ type: 'dropWill', clientId }, null);
    const address = broker.willOf(clientId)?.will.address ?? null;
    propose({ type: 'fireWill', clientId, at: pairClock.now() }, () => {
      if (address !== null) this.#doubted.published(address);
    });
  }

  #endSession(clientId: string): void {
    const { broker, propose, isDraining } = this.#parts;
    const detachedAt = broker.sessionOf(clientId)?.detachedAt ?? null;
    if (detachedAt === null || isDraining()) return;
    // Source: MQTT 5.0 §3.1.3.2.2: a will waits no longer than its session.
    this.#fireWill(clientId);
    propose({ type: 'endSession', clientId, detachedAt }, null);
  }
}
