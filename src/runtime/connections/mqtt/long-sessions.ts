/**
 * Caps the expiry of sessions that existed before `mqtt.sessionExpiryMax` was reduced. If the client is offline, its
 * session ends this long after the server became active. The log shows how many sessions are affected,
 * and when they end. The session of a connected client is shortened when the client connects. There can be a
 * million sessions, so each turn checks only some.
 */
import type { Cancel, Clock, Log } from '../../../base/index.ts';
import { NEVER_EXPIRES, type Broker } from '../../../core/broker/index.ts';
import type { Departure } from './departure.ts';

/** Sessions to check in one turn, and sessions to shorten in one turn, with one operation each. */
const [LOOKED_MAX, SHORTENED_MAX] = [10_000, 500] as const;

const HELD_BACK_MS = 100;

export type LongSessionsParts = Readonly<{
  broker: Broker;
  clock: Clock;
  log: Log;
  secondsMax: number;
  isConnected: (clientId: string) => boolean;
  /** Returns true while nothing may be proposed. */
  isHoldingBack: () => boolean;
  departed: (clientId: string, departure: Departure) => void;
}>;

export class LongSessions {
  readonly #parts: LongSessionsParts;
  #cancel: Cancel | null = null;

  constructor(parts: LongSessionsParts) {
    this.#parts = parts;
  }

  /** Called when this server has become active and this is committed. */
  shorten(): void {
    this.clear();
    if (this.#parts.secondsMax < NEVER_EXPIRES) this.#goOn(this.#longOnes(), 0);
  }

  /** This server is no longer active. */
  clear(): void {
    this.#cancel?.();
    this.#cancel = null;
  }

  #goOn(found: Iterator<string | null, void>, before: number): void {
    const { clock, departed, isHoldingBack, secondsMax } = this.#parts;
    let shortened = 0;
    for (let looked = 0; looked < LOOKED_MAX && shortened < SHORTENED_MAX && !isHoldingBack(); looked += 1) {
      const { value: clientId, done } = found.next();
      if (done === true) return this.#tell(before + shortened);
      if (clientId === null) continue;
      departed(clientId, { isDurable: true, expirySeconds: secondsMax, will: 'none' });
      shortened += 1;
    }
    const pauseMs = isHoldingBack() ? HELD_BACK_MS : 1;
    this.#cancel = clock.after(pauseMs, () => this.#goOn(found, before + shortened));
  }

  /** Returns null if the session can stay as it is. */
  *#longOnes(): Generator<string | null> {
    const { broker, isConnected, secondsMax } = this.#parts;
    for (const { clientId, detachedAt, expirySeconds } of broker.sessions())
      yield detachedAt !== null && expirySeconds > secondsMax && !isConnected(clientId) ? clientId : null;
  }

  #tell(count: number): void {
    if (count === 0) return;
    const { clock, log, secondsMax } = this.#parts;
    const at = new Date(clock.wall() + secondsMax * 1000).toISOString();
    const text = `${count} sessions of offline clients will expire by ${at}, because mqtt.sessionExpiryMax is ${secondsMax} s; clients that reconnect before then keep their sessions`;
    log.say({ level: 'info', text });
  }
}
