/**
 * Keeps a connection to the active server. A dead or frozen server closes no connections, so the other server is also
 * tried whenever the current one is not responding. That is harmless, because a standby accepts no clients.
 */
import { PINGREQ, REASON, REASONS, type Connack, type ServerPacket } from '../core/mqtt/index.ts';
import { ServerConnection, type ServerEndpoint } from './connection.ts';
import { refusedError, type FailoverClientError } from './errors.ts';

export type FailoverOptions = Readonly<{
  endpoints: readonly ServerEndpoint[];
  /** The other server is tried if the current one has sent nothing for this long. */
  suspectMs: number;
}>;

export type FailoverEvents = Readonly<{
  connected: (connection: ServerConnection, connack: Connack) => void;
  packet: (packet: ServerPacket) => void;
  disconnected: (endpoint: ServerEndpoint, why: string) => void;
  /** Another attempt would fail too. */
  failed: (error: FailoverClientError) => void;
}>;

export const KEEP_ALIVE_SECONDS = 20;
/** A connection that is silent for this long is replaced, even by one to the same server. */
const KEEP_ALIVE_TIMEOUT_MS = KEEP_ALIVE_SECONDS * 1_500;
const CONNECT_MS = 5_000;
/** Pause between two attempts. */
const RETRY_MS = 20;
/** Pause before the next attempt at a server that was reached, but did not accept the client. */
const BACKOFF_MS = 500;

/** Reasons of CONNACK and DISCONNECT after which a later attempt can succeed. */
const TEMPORARY: readonly number[] = [
  REASON.serverUnavailable,
  REASON.serverBusy,
  REASON.serverShuttingDown,
  REASON.keepAliveTimeout,
  REASON.quotaExceeded,
  REASON.useAnotherServer,
  REASON.serverMoved,
  REASON.connectionRateExceeded,
];

const REMEDIES: Readonly<Record<number, string>> = {
  [REASON.badUserNameOrPassword]: '. Check --user and the password',
  [REASON.notAuthorized]: '. Check --user, and `lockstep rule list`',
  [REASON.topicNameInvalid]: '. Check the topic; `lockstep queue list` shows all queues',
  [REASON.administrativeAction]: '. `lockstep log --orders` shows what an operator has done',
  [REASON.sessionTakenOver]: '. Give each client its own --client-id',
};

/** Returns a reason code in words, with the server's own explanation. */
export function reasonText(reason: number, explanation: string): string {
  const name = REASONS.disconnect.get(reason) ?? REASONS.connack.get(reason) ?? `reason code ${reason}`;
  return `${name.toLowerCase()}${explanation === '' ? '' : ` (${explanation})`}${REMEDIES[reason] ?? ''}`;
}

export class Failover {
  /** Null while no server has accepted the client. */
  current: ServerConnection | null = null;
  readonly #options: FailoverOptions;
  readonly #connect: Buffer;
  readonly #events: FailoverEvents;
  readonly #attempts = new Map<ServerEndpoint, ServerConnection>();
  /** The last failure of each server, and the earliest time for its next attempt. */
  readonly #failures = new Map<ServerEndpoint, Readonly<{ why: string; retryAt: number }>>();
  #nextEndpoint = 0;
  #pingedAt = 0;
  /** When an attempt that had reached a server was last cancelled. */
  #cancelledAt = -Infinity;
  #timer: NodeJS.Timeout | undefined;

  /** `connect`: the first packet of each connection. */
  constructor(options: FailoverOptions, connect: Buffer, events: FailoverEvents) {
    this.#options = options;
    this.#connect = connect;
    this.#events = events;
    this.#check();
  }

  /** Says for each server why the client is not connected to it. */
  get whyNotConnected(): string {
    return this.#options.endpoints
      .map((endpoint) => `${endpoint.name}: ${this.#failures.get(endpoint)?.why ?? 'it is not responding'}`)
      .join('; ');
  }

  /** Makes no more attempts. Returns the current connection, which the caller must end. */
  stop(): ServerConnection | null {
    clearTimeout(this.#timer);
    this.#cancelAttempts();
    const { current } = this;
    this.current = null;
    return current;
  }

  #check(): void {
    const { suspectMs } = this.#options;
    const now = performance.now();
    for (const attempt of this.#attempts.values())
      if (now - attempt.receivedAt > CONNECT_MS) attempt.fail('it is not responding');
    const { current } = this;
    if (current !== null && now - this.#pingedAt >= suspectMs / 3) {
      this.#pingedAt = now;
      current.write(PINGREQ);
    }
    const silentMs = now - (current?.receivedAt ?? -Infinity);
    if (silentMs > suspectMs) this.#tryNext(now);
    this.#checkIn(silentMs > suspectMs ? RETRY_MS : suspectMs / 6);
    if (silentMs > KEEP_ALIVE_TIMEOUT_MS) current?.fail('it is not responding');
  }

  #checkIn(ms: number): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.#check(), ms);
  }

  #tryNext(now: number): void {
    const free = this.#options.endpoints.filter(
      (one) =>
        one !== this.current?.endpoint &&
        !this.#attempts.has(one) &&
        now >= (this.#failures.get(one)?.retryAt ?? 0),
    );
    const endpoint = free[this.#nextEndpoint++ % free.length];
    if (endpoint === undefined) return;
    const connection: ServerConnection = new ServerConnection(endpoint, this.#connect, {
      packet: (packet) => this.#received(connection, packet),
      closed: (why) => this.#closed(connection, why),
    });
    this.#attempts.set(endpoint, connection);
  }

  #received(connection: ServerConnection, packet: ServerPacket): void {
    if (packet.type === 'disconnect') this.#refused(connection, packet.reason, packet.reasonString);
    else if (connection === this.current) this.#events.packet(packet);
    else if (packet.type !== 'connack') connection.fail('it sent no CONNACK');
    else if (packet.code !== REASON.success) this.#refused(connection, packet.code, packet.reasonString);
    else this.#accepted(connection, packet);
  }

  #accepted(connection: ServerConnection, connack: Connack): void {
    this.#attempts.delete(connection.endpoint);
    this.#failures.delete(connection.endpoint);
    this.#cancelAttempts();
    this.current?.fail('it is not responding');
    this.current = connection;
    this.#events.connected(connection, connack);
  }

  #refused(connection: ServerConnection, reason: number, explanation: string): void {
    const why = reasonText(reason, explanation);
    // Both addresses may lead to the same server, where this client then replaces its own connection.
    const hasOtherAttempt =
      performance.now() - this.#cancelledAt < CONNECT_MS ||
      [...this.#attempts.values()].some(({ wasReached }) => wasReached);
    const isTemporary = TEMPORARY.includes(reason) || (reason === REASON.sessionTakenOver && hasOtherAttempt);
    const what = connection === this.current ? 'ended the connection' : 'refused the connection';
    connection.fail(isTemporary ? why : refusedError(connection.endpoint.name, what, why));
  }

  #closed(connection: ServerConnection, why: string | FailoverClientError): void {
    const { endpoint, wasReached } = connection;
    const wasCurrent = connection === this.current;
    if (wasCurrent) this.current = null;
    else this.#attempts.delete(endpoint);
    if (typeof why !== 'string') {
      this.stop()?.destroy();
      return this.#events.failed(why);
    }
    this.#failures.set(endpoint, { why, retryAt: wasReached ? performance.now() + BACKOFF_MS : 0 });
    if (!wasCurrent) return;
    this.#checkIn(0);
    this.#events.disconnected(endpoint, why);
  }

  #cancelAttempts(): void {
    for (const attempt of this.#attempts.values()) {
      if (attempt.wasReached) this.#cancelledAt = performance.now();
      attempt.destroy();
    }
    this.#attempts.clear();
  }
}
