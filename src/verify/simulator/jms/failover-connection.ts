/**
 * A connection with failover, as Qpid JMS has it. It detects silence, tries the two servers in turn with the same client
 * ID, and gives its owner a new session each time.
 */
import { otherServer, type Cancel, type ServerName } from '../../../base/index.ts';
import { AmqpClient, CONDITION, type AmqpError, type ClientLinkEvents } from '../../../core/amqp/index.ts';
import type { SimClientDeps } from '../clients/sim-client.ts';
import type { ClientSocket, SimListener } from '../network/sim-listener.ts';
import type { JmsLog } from './jms-log.ts';

/** Both sides announce this. */
export const IDLE_TIMEOUT_MS = 2_000;
export const HEARTBEAT_MS = 1_000;
export const RESPONSE_TIMEOUT_MS = 2_500;
const HANG_MS_MAX = 8_000;
export const reconnectMs = (random: JmsDeps['random']): number => 20 + random.unit() * 280;
/** Valid reasons for a server to close: it stops, it has received nothing, or it still has the previous connection. */
const CLOSE_CONDITIONS: readonly string[] = [CONDITION.connectionForced, CONDITION.invalidField];

export type JmsDeps = Pick<SimClientDeps, 'clientId' | 'clock' | 'random' | 'isSilent'> &
  Readonly<{
    ports: Readonly<Record<ServerName, Pick<SimListener, 'connect'>>>;
    log: JmsLog;
    /** The name of the client library, if it is not Qpid JMS. */
    product?: string;
  }>;

/** One connection. */
export type JmsSession = JmsDeps &
  Readonly<{
    client: AmqpClient;
    /** The events that every link needs. */
    linkEvents: ClientLinkEvents;
    /** Returns when the client last received anything on this connection. */
    heardAt: () => number;
    /** Returns the latest time at which a server can have found this connection lost or silent; null if none can have. */
    lostAt: () => number | null;
    /** Runs `action` after a random time below `msMax`, unless the connection has ended by then. */
    later: (msMax: number, action: () => void) => void;
  }>;

/** `end`: how the client has left a server that still had the connection. */
type Current = {
  readonly socket: ClientSocket;
  readonly client: AmqpClient;
  end: 'closed' | 'dropped' | null;
};

export class FailoverConnection {
  readonly #deps: JmsDeps;
  readonly #onOpen: (session: JmsSession) => void;
  #server: ServerName;
  #current: Current | null = null;
  #isOpen = false;
  #shouldConnect = false;
  #timer: Cancel | null = null;

  constructor(deps: JmsDeps, onOpen: (session: JmsSession) => void) {
    this.#deps = deps;
    this.#onOpen = onOpen;
    this.#server = deps.random.chance(0.5) ? 'primary' : 'secondary';
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** Connects, and reconnects from now on. */
  start(): void {
    this.#shouldConnect = true;
    this.#dial();
  }

  /** Closes cleanly. */
  stop(): void {
    this.#shouldConnect = false;
    this.#sendClose();
    this.#close();
  }

  /** Closes cleanly, and returns later. */
  leave(): void {
    this.#sendClose();
    this.drop();
  }

  /** Sends no more heartbeats, until the server closes or a watchdog restarts the program. */
  hang(): void {
    this.#timer?.();
    this.#timer = this.#deps.clock.after(HANG_MS_MAX, () => this.drop());
  }

  /** Closes only the socket, and returns later. */
  drop(): void {
    if (this.#current === null) return;
    const { clock, random } = this.#deps;
    this.#close();
    this.#server = otherServer(this.#server);
    clock.after(reconnectMs(random), () => {
      if (this.#shouldConnect) this.#dial();
    });
  }

  #dial(): void {
    const { clientId, clock, ports, random, product = 'QpidJMS' } = this.#deps;
    let heardAt = clock.now();
    const isCurrent = (): boolean => this.#current?.socket === socket;
    const data = (bytes: Buffer): void => {
      heardAt = clock.now();
      client.receive(bytes);
    };
    const socket: ClientSocket = ports[this.#server].connect({ data, closed: () => this.drop() }, 'amqp');
    const client: AmqpClient = new AmqpClient({
      containerId: clientId,
      open: {
        desired: ['sole-connection-for-container'],
        properties: new Map([['product', product]]),
        idleTimeout: IDLE_TIMEOUT_MS,
      },
      write: (bytes) => socket.send(Buffer.from(bytes)),
      onOpen: () => this.#opened(session),
      onClose: (error) => {
        if (!CLOSE_CONDITIONS.includes(error?.condition ?? '')) this.#report('its connection', error);
        this.leave();
      },
    });
    const session: JmsSession = {
      ...this.#deps,
      client,
      linkEvents: { onDetach: (error) => this.#report('a link', error) },
      heardAt: () => heardAt,
      lostAt: () => {
        const { closedAt, silentMs } = socket.atServer();
        return current.end === 'dropped' || silentMs >= IDLE_TIMEOUT_MS ? (closedAt ?? clock.now()) : null;
      },
      later: (msMax, action) =>
        void clock.after(random.unit() * msMax, () => {
          if (!isCurrent()) return;
          action();
          client.flush();
        }),
    };
    const current: Current = { socket, client, end: null };
    this.#current = current;
    client.flush();
    this.#scheduleHeartbeat(session);
  }

  #opened(session: JmsSession): void {
    this.#isOpen = true;
    this.#onOpen(session);
  }

  #report(what: string, error: AmqpError | null): void {
    const { clientId, log } = this.#deps;
    log.events.reportViolation(`${clientId} loses ${what}: ${error?.description ?? 'no reason is given'}`);
  }

  #scheduleHeartbeat(session: JmsSession): void {
    const { clock, isSilent } = this.#deps;
    this.#timer = clock.after(HEARTBEAT_MS, () => {
      if (clock.now() - session.heardAt() > RESPONSE_TIMEOUT_MS) return this.drop();
      if (this.#isOpen && isSilent?.() !== true) session.client.heartbeat();
      this.#scheduleHeartbeat(session);
    });
  }

  #sendClose(): void {
    if (this.#current === null) return;
    this.#current.end = 'closed';
    this.#current.client.close();
  }

  #close(): void {
    if (this.#current?.socket.atServer().closedAt === null) this.#current.end ??= 'dropped';
    this.#timer?.();
    this.#current?.socket.close();
    this.#current = null;
    this.#isOpen = false;
  }
}
