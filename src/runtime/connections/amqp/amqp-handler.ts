/**
 * Handles one AMQP connection: it passes bytes to the engine, admits the client, and ends the connection. The client's
 * links are in `connected-client.ts`. Source: AMQP 1.0 §2.4.
 */
import { required, type Cancel } from '../../../base/index.ts';
import {
  amqp,
  AmqpConnection,
  CONDITION,
  type AmqpFields,
  type AmqpHandler as EngineHandler,
  type AmqpOpen,
} from '../../../core/amqp/index.ts';
import type { LoginRefusal } from '../../access/index.ts';
import type { Admitted } from '../client-admission.ts';
import type { Connection } from '../connection.ts';
import type { CloseAction, DisconnectReason } from '../disconnect-reason.ts';
import type { ProtocolHandler } from '../protocol-handler.ts';
import { exceptionsFor } from './client-exceptions.ts';
import { ConnectedClient } from './connected-client.ts';
import type { Containers } from './containers.ts';
import type { AmqpContext } from './context.ts';
import { quoted, refusal, type Refusal } from './errors.ts';
import { MemoryBudget } from './memory-budget.ts';
import { partingAfter, partingFor, type Parting } from './parting.ts';
import { SaslLogin } from './sasl-login.ts';
import { serverOpen, SOLE_CONNECTION } from './server-open.ts';

const NO_BYTES = Buffer.alloc(0);
/** Each of the client's messages is stored with its container ID. */
const CONTAINER_ID_LENGTH_MAX = 256;
/** Qpid JMS throws InvalidClientIDException for this, and retries with a failover URL. */
const CONTAINER_IN_USE: AmqpFields = new Map([['invalid-field', amqp.symbol('container-id')]]);
/**
 * A channel or handle beyond what the server announces must close the connection. Many clients don't check, and would
 * reconnect for ever. So the server announces more than its limits.
 */
const [SPARE_CHANNELS, NUMBER_MAX] = [1024, 0xffff] as const;

export type AmqpHandlerDeps = Readonly<{
  context: AmqpContext;
  containers: Containers;
  /** Until the stores have the format for AMQP, clients wait for a moment, or are turned away if there is a `whyNot`. */
  gate: Readonly<{ isOpen: boolean; whyNot: string | null }>;
  /** The connections that wait for the gate. */
  waiting: Set<Connection>;
  /** Called when an engine has output that waits for its `flush`. */
  onOutput: (engine: AmqpConnection) => void;
  /** The server's container ID. */
  containerId: () => string;
  version: string;
  /** As in `MqttProtocolDeps`. */
  peerReference: (connection: Connection) => string | null;
}>;

export class AmqpHandler implements ProtocolHandler {
  readonly hasFlowControl = true;
  readonly #connection: Connection;
  readonly #deps: AmqpHandlerDeps;
  readonly #budget: MemoryBudget;
  readonly #engine: AmqpConnection;
  readonly #sasl: SaslLogin;
  #client: ConnectedClient | null = null;
  #cancelHeartbeat: Cancel | null = null;
  /** This server is no longer active, so nothing more may be delivered. */
  #isStopping = false;

  constructor(connection: Connection, deps: AmqpHandlerDeps) {
    const { context } = deps;
    const { frameSizeMax, sessionsMax, linksMax, messageSizeMax, idleTimeout } = context.amqp;
    this.#connection = connection;
    this.#deps = deps;
    this.#budget = new MemoryBudget(context);
    this.#engine = new AmqpConnection({
      containerId: deps.containerId(),
      limits: {
        frameSizeMax,
        channelMax: Math.min(sessionsMax + SPARE_CHANNELS - 1, NUMBER_MAX),
        handleMax: NUMBER_MAX,
        sessionsMax,
        linksMax,
        messageSizeMax,
        idleTimeout,
      },
      budget: this.#budget,
      write: (bytes) => connection.write(bytes),
      onOutput: () => deps.onOutput(this.#engine),
      handler: this.#engineHandler(),
    });
    this.#sasl = new SaslLogin(context, connection, this.#engine);
    if (!deps.gate.isOpen) deps.waiting.add(connection);
  }

  get mustWait(): boolean {
    const { gate } = this.#deps;
    return this.#engine.isWaiting || (!gate.isOpen && gate.whyNot === null);
  }

  get bufferedBytes(): number {
    return this.#engine.bufferedBytes;
  }

  get isReceiver(): boolean {
    return this.#client !== null && this.#client.consumers > 0;
  }

  get nextInput(): 'message' | 'control' | 'other' {
    return this.#engine.peek();
  }

  get delivered(): number {
    return this.#client?.delivered ?? 0;
  }

  get undelivered(): number {
    return this.#client?.furthestBehind?.undelivered ?? 0;
  }

  get workMs(): number {
    return this.#client?.workMs ?? 0;
  }

  receive(bytes: Buffer): void {
    if (this.#client !== null) this.#client.heardAt = this.#deps.context.clock.now();
    this.#engine.receive(bytes);
  }

  read(): void {
    const connection = this.#connection;
    const engine = this.#engine;
    if (!connection.isOpen) return;
    // Without an answer, clients try again.
    if (this.#deps.gate.whyNot !== null) return connection.end({ finalBytes: null, error: null });
    if (this.#client === null) this.#sasl.proceed();
    this.#client?.beginRead();
    while (!engine.isClosed && !connection.mustWait && engine.step());
    this.#client?.endRead();
    engine.flush();
  }

  deliver(): void {
    this.#client?.deliver();
    this.#engine.flush();
  }

  closeActionFor(reason: DisconnectReason): CloseAction {
    this.#isStopping = reason.type === 'serverStops' || reason.type === 'movedToPeer';
    if (reason.type === 'silent') this.#client?.onTimedOut();
    if (reason.type !== 'lost') return this.#part(partingFor(reason, this.#client !== null));
    this.#engine.flush();
    this.#client?.onLost();
    this.#engine.lose();
    return { finalBytes: NO_BYTES, error: null };
  }

  ended(): void {
    const { context, containers, waiting } = this.#deps;
    waiting.delete(this.#connection);
    this.#cancelHeartbeat?.();
    this.#engine.lose();
    if (this.#client === null) return this.#isStopping ? undefined : this.#sasl.ended();
    containers.remove(this.#client);
    this.#client.endRead();
    if (!this.#isStopping) context.deliverReady();
  }

  #engineHandler(): EngineHandler {
    const connection = this.#connection;
    const client = (): ConnectedClient => required(this.#client, 'the client of an open connection');
    return {
      saslMechanisms: () => this.#sasl.mechanisms(),
      saslInit: (mechanism, response) => this.#sasl.init(mechanism, response),
      saslResponse: (response) => this.#sasl.respond(response),
      open: (open) => this.#open(open),
      incomingLink: (link) => client().incomingLink(link),
      outgoingLink: (link) => client().outgoingLink(link),
      transactionBroken: (transactionId) => client().transactionBroken(transactionId),
      violated: ({ code, message }) => this.#deps.context.warn(connection, { code, text: message }),
      closed: (violation) =>
        connection.end({
          finalBytes: NO_BYTES,
          error: violation && { code: violation.code, text: violation.message },
        }),
    };
  }

  /** `isConfirmed`: this server has committed something since the open arrived. */
  #open(open: AmqpOpen, isConfirmed = false): void {
    const { context, containers } = this.#deps;
    const connection = this.#connection;
    if (!connection.isOpen) return;
    const containerId = open.containerId === '' ? `auto-${context.random.id()}` : open.containerId;
    if (containerId.length > CONTAINER_ID_LENGTH_MAX) {
      const why = `has ${containerId.length} characters, but the limit is ${CONTAINER_ID_LENGTH_MAX}`;
      const condition = exceptionsFor(open).stopsOnlyIfUnauthorised
        ? CONDITION.unauthorizedAccess
        : CONDITION.invalidField;
      return this.#refuse(refusal('LS_AMQP_CONTAINER', condition, why));
    }
    const admitted = this.#admit(containerId);
    if (admitted.type === 'refused')
      return connection.end(this.#part(partingAfter(CONDITION.unauthorizedAccess, admitted)));
    // A server that was replaced without noticing can't commit. It would deliver unmarked what the client has seen.
    if (!isConfirmed) return context.propose({ type: 'barrier' }, () => this.#resumeOpen(open));
    if (!this.#takeContainer(open, containerId, admitted)) return;
    const { identity } = admitted;
    const siblings = (): readonly ConnectedClient[] => containers.of(containerId);
    const [engine, budget] = [this.#engine, this.#budget];
    this.#client = new ConnectedClient({ context, connection, engine, identity, open, budget, siblings });
    if (this.#client.exceptions.stopsOnlyIfUnauthorised)
      engine.channelCondition = CONDITION.unauthorizedAccess;
    this.#client.beginRead();
    containers.add(this.#client);
    const { idleTimeout } = context.amqp;
    connection.identify(containerId, { protocol: 'AMQP 1.0', keepAliveSeconds: open.idleTimeout / 1000 });
    connection.setKeepAliveTimeout(2 * idleTimeout);
    context.traffic.connects += 1;
    this.#engine.open(serverOpen(this.#deps.version, this.#deps.peerReference(connection)));
    this.#scheduleHeartbeat();
  }

  #resumeOpen(open: AmqpOpen): void {
    this.#open(open, true);
    this.#connection.read();
  }

  /** A client without SASL is anonymous, or has the name of its certificate. Neither check takes time. */
  #admit(clientId: string): Admitted | LoginRefusal {
    const { login } = this.#connection;
    if (login.identity === null) {
      login.authenticate({ clientId: '', userName: null, password: null }, null);
      const result = required(login.takeResult(), 'the result of a login without a password');
      if (result.type === 'refused') return result;
    }
    const identity = { ...required(login.identity, 'the identity of a client that has logged in'), clientId };
    return login.setIdentity(this.#deps.context.clientAdmission.admitWithoutSession(identity));
  }

  /** Returns true if the client can have its container ID now. Otherwise it is refused, or tries again later. */
  #takeContainer(open: AmqpOpen, containerId: string, { identity }: Admitted): boolean {
    const { context, containers } = this.#deps;
    const findRival = (): ConnectedClient | null =>
      containers.rivalOf(containerId, open.desired.includes(SOLE_CONNECTION));
    // A client can return before everything from its last connection was processed.
    findRival()?.connection.readFirst();
    for (let rival = findRival(); rival !== null; rival = findRival()) {
      if (rival.connection.isLeaving) {
        // By the next turn it is known whether the server is closing all connections.
        rival.connection.afterClose(() => context.clock.soon(() => this.#resumeOpen(open)));
        return false;
      }
      // Its time for work keeps a silent client connected, but does not protect its ID.
      const silenceMax = (rival.owner.user === identity.user ? 1 : 2) * context.amqp.idleTimeout;
      const rankOf = (user: string | null): number => context.clientAdmission.rankOf(containerId, user);
      const makesWay = rankOf(identity.user) > rankOf(rival.owner.user);
      if (!makesWay && context.clock.now() - rival.heardAt <= silenceMax) {
        const why = `${quoted(containerId)} is in use by another connection. Give each connection its own ID`;
        this.#refuse(refusal('LS_AMQP_CONTAINER', CONDITION.invalidField, why), CONTAINER_IN_USE);
        return false;
      }
      rival.connection.close({ type: 'takenOver' });
    }
    return true;
  }

  #scheduleHeartbeat(): void {
    const ms = this.#engine.heartbeatMs;
    if (ms === 0) return;
    this.#cancelHeartbeat = this.#deps.context.clock.after(ms, () => {
      if (!this.#connection.isBacklogged) this.#engine.heartbeat();
      this.#scheduleHeartbeat();
    });
  }

  #refuse(refused: Refusal, info?: AmqpFields): void {
    const logged = { code: refused.code, text: `was refused: ${refused.text}` };
    this.#connection.end(this.#part({ told: refused.toError(info), logged }));
  }

  #part({ told, logged }: Parting): CloseAction {
    this.#engine.close(told);
    return { finalBytes: NO_BYTES, error: logged };
  }
}
