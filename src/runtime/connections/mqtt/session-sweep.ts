/**
 * Makes existing sessions follow the options, whether their clients are connected or not. There can be a million sessions, so
 * each turn checks only some.
 *
 * The limits of their queues change at once. A lower `mqtt.sessionExpiryMax` ends the session of an offline client that long
 * from now, and the log shows how many are affected. That of a connected client is shortened when the client connects.
 */
import { turnsOf, type Cancel, type SlicedWork } from '../../../base/index.ts';
import { NEVER_EXPIRES, type QueueBounds, type Session } from '../../../core/broker/index.ts';
import type { ConnectionContext } from '../connection-context.ts';
import type { Disconnection } from './disconnection.ts';
import { boundsOf, type MqttOptions } from './options.ts';

/** Checking a session is a part of a step, and changing it takes an operation. */
const STEPS = { checked: 0.2, changed: 3 } as const;

export type SessionSweepDeps = Pick<
  ConnectionContext,
  'broker' | 'clock' | 'pairClock' | 'log' | 'propose' | 'isThrottling' | 'throttled' | 'isCurrent'
> &
  Readonly<{
    options: MqttOptions;
    isConnected: (clientId: string) => boolean;
    disconnected: (clientId: string, disconnection: Disconnection, at: number) => void;
  }>;

const isSameBounds = (a: QueueBounds, b: QueueBounds): boolean =>
  a.messages === b.messages && a.bytes === b.bytes && a.whenFull === b.whenFull;

export class SessionSweep {
  readonly #deps: SessionSweepDeps;
  /** Null unless this server is active. */
  #cancel: Cancel | null = null;

  constructor(deps: SessionSweepDeps) {
    this.#deps = deps;
  }

  /** Called when this server has become active and this is committed. */
  start(): void {
    this.#proceed(this.#deps.broker.sessions()[Symbol.iterator](), 0);
  }

  optionsChanged(): void {
    if (this.#cancel !== null) this.start();
  }

  /** This server is no longer active. */
  clear(): void {
    this.#cancel?.();
    this.#cancel = null;
  }

  #proceed(sessions: Iterator<Session>, shortened: number): void {
    const { clock, throttled } = this.#deps;
    this.#cancel?.();
    let soFar = shortened;
    // It comes before the clients that have waited, so that their messages meet the new limits.
    const resume = (): void => this.#proceed(sessions, soFar);
    const cancelWork = turnsOf(clock).start(this.#checkAll(sessions, shortened), (count) => {
      if (count === null) return;
      soFar = count;
      throttled.add(resume);
    });
    this.#cancel = () => {
      cancelWork();
      throttled.delete(resume);
    };
  }

  /** Returns null at the end. If it has to wait, it returns the number of sessions that were shortened so far. */
  *#checkAll(sessions: Iterator<Session>, before: number): SlicedWork<number | null> {
    const { isThrottling, options } = this.#deps;
    const bounds = boundsOf(options);
    let shortened = before;
    while (!isThrottling()) {
      const next = sessions.next();
      if (next.done === true) {
        this.#logCount(shortened);
        return null;
      }
      const isChanged = this.#configure(next.value, bounds);
      const isShortened = this.#shorten(next.value, options.sessionExpiryMax);
      if (isShortened) shortened += 1;
      yield isChanged || isShortened ? STEPS.changed : STEPS.checked;
    }
    return shortened;
  }

  /** Returns false if it has proposed nothing. */
  #configure(session: Session, queue: QueueBounds): boolean {
    if (isSameBounds(session.bounds, queue)) return false;
    const { broker, propose, isCurrent, isConnected } = this.#deps;
    const { clientId, user, expirySeconds, detachedAt: at } = session;
    if (isCurrent()) {
      propose({ type: 'configureSession', clientId, queue }, null);
      return true;
    }
    // The last release changes the limits only when a client connects, which would cancel its will.
    if (at === null || isConnected(clientId) || broker.willOf(clientId) !== null) return false;
    if ((session.expiresAt ?? Infinity) <= this.#deps.pairClock.now()) return false;
    propose({ type: 'openSession', clientId, user, isClean: false, expirySeconds, queue, will: null }, null);
    propose({ type: 'closeSession', clientId, at, expirySeconds: null }, null);
    return true;
  }

  /** Returns false if the session can stay as it is. */
  #shorten({ clientId, detachedAt, expiresAt }: Session, secondsMax: number): boolean {
    if (secondsMax >= NEVER_EXPIRES || detachedAt === null) return false;
    const { pairClock, isConnected, disconnected } = this.#deps;
    if ((expiresAt ?? Infinity) <= pairClock.now() + secondsMax * 1000 || isConnected(clientId)) return false;
    // Keeps the time at which the client left, from which the expiry counts.
    const expirySeconds = Math.floor((pairClock.now() - detachedAt) / 1000) + secondsMax;
    disconnected(
      clientId,
      { isDurable: true, expirySeconds: Math.min(expirySeconds, NEVER_EXPIRES - 1), will: 'none' },
      detachedAt,
    );
    return true;
  }

  #logCount(shortened: number): void {
    if (shortened === 0) return;
    const { clock, log, options } = this.#deps;
    const secondsMax = options.sessionExpiryMax;
    const at = new Date(clock.wall() + secondsMax * 1000).toISOString();
    const text = `${shortened} sessions of offline clients will expire by ${at}, because mqtt.sessionExpiryMax is ${secondsMax} s; clients that reconnect before then keep their sessions`;
    log.write({ level: 'info', text });
  }
}
