/** What the handlers of the JMS layer share: admitting the client under its ID, and its end. */
import { LIMITS, required, type Cancel } from '../../../base/index.ts';
import type { LoginRefusal } from '../../access/index.ts';
import type { Admitted } from '../client-admission.ts';
import type { Connection } from '../connection.ts';
import type { CloseAction, DisconnectReason } from '../disconnect-reason.ts';
import type { ProtocolHandler } from '../protocol-handler.ts';
import type { Containers } from './containers.ts';
import type { JmsContext } from './context.ts';
import { quoted, refusal, type Refusal } from './errors.ts';
import type { ClientTerms, JmsClient, JmsClientDeps } from './jms-client.ts';
import type { ResourceManager } from './resource-manager.ts';
import { MemoryBudget } from '../memory-budget.ts';

export type JmsHandlerDeps = Readonly<{
  context: JmsContext;
  containers: Containers;
  xa: ResourceManager;
  /** The name under which clients see the pair. */
  containerId: () => string;
  version: string;
  /** As in `MqttProtocolDeps`. */
  peerReference: (connection: Connection) => string | null;
}>;

/** One of these is called, unless the connection ends first. A `Refusal` is about the client ID. */
type Greeting<Client> = Readonly<{
  create: (deps: JmsClientDeps) => Client;
  accept: (client: Client) => void;
  refuse: (why: Refusal | LoginRefusal) => void;
}>;

export abstract class JmsHandler<Client extends JmsClient> implements ProtocolHandler {
  protected readonly connection: Connection;
  protected readonly deps: JmsHandlerDeps;
  protected readonly budget: MemoryBudget;
  protected client: Client | null = null;
  /** This server is no longer active, so nothing more may be delivered. */
  protected isStopping = false;
  #cancelHeartbeat: Cancel | null = null;

  constructor(connection: Connection, deps: JmsHandlerDeps) {
    this.connection = connection;
    this.deps = deps;
    this.budget = new MemoryBudget(deps.context, connection);
  }

  abstract get bufferedBytes(): number;
  /** True until the client's last frame has its answer. */
  protected abstract get isWaiting(): boolean;
  protected abstract push(bytes: Buffer): void;
  protected abstract readFrames(): void;
  /** Tells the client why the connection ends. */
  protected abstract part(reason: DisconnectReason): CloseAction;

  get mustWait(): boolean {
    return this.isWaiting;
  }

  get isReceiver(): boolean {
    return this.client !== null && this.client.consumers > 0;
  }

  get delivered(): number {
    return this.client?.delivered ?? 0;
  }

  get undelivered(): number {
    return this.client?.furthestBehind?.undelivered ?? 0;
  }

  receive(bytes: Buffer): void {
    if (this.client !== null) this.client.heardAt = this.deps.context.clock.now();
    this.push(bytes);
  }

  read(): void {
    if (!this.connection.isOpen) return;
    this.client?.beginRead();
    this.readFrames();
    this.client?.endRead();
  }

  deliver(): void {
    this.client?.deliver();
  }

  closeActionFor(reason: DisconnectReason): CloseAction {
    this.isStopping = reason.type === 'serverStops' || reason.type === 'movedToPeer';
    if (reason.type === 'silent') this.client?.onTimedOut();
    if (reason.type === 'lost') this.client?.onLost();
    return this.part(reason);
  }

  ended(): void {
    this.#cancelHeartbeat?.();
    this.leave();
    this.budget.endLinks();
  }

  /** Frees the client ID. Close the client's links first. */
  protected leave(): void {
    const { client } = this;
    if (client === null) return;
    this.deps.containers.remove(client);
    for (const transaction of client.committing) transaction.stopWaiting();
    client.endRead();
  }

  /** Calls `send` at this interval until the connection ends; 0: never. `ifSilent`: each write starts the interval again. */
  protected sendHeartbeats(ms: number, send: () => void, when: 'always' | 'ifSilent' = 'always'): void {
    if (ms === 0) return;
    const { clock } = this.deps.context;
    let writtenAt = -Infinity;
    if (when === 'ifSilent') this.connection.onWrite = () => void (writtenAt = clock.now());
    const check = (): void => {
      const restMs = Math.ceil(writtenAt + ms - clock.now());
      this.#cancelHeartbeat = clock.after(restMs > 0 ? restMs : ms, check);
      if (restMs <= 0 && !this.connection.isBacklogged) send();
    };
    this.#cancelHeartbeat = clock.after(ms, check);
  }

  /** Call this after the login. `isConfirmed`: this server has committed something since the first call. */
  protected connect(terms: ClientTerms, greeting: Greeting<Client>, isConfirmed = false): void {
    const { context, containers } = this.deps;
    const { connection, budget } = this;
    if (!connection.isOpen) return;
    const clientId = terms.clientId === '' ? `auto-${context.random.id()}` : terms.clientId;
    if (clientId.length > LIMITS.jmsClientIdLength) {
      const why = `has ${clientId.length} characters, but the limit is ${LIMITS.jmsClientIdLength}`;
      return greeting.refuse(refusal('LS_AMQP_CONTAINER', 'invalid', why));
    }
    const admitted = this.#admit(clientId);
    if (admitted.type === 'refused') return greeting.refuse(admitted);
    const resume = (): void => {
      this.connect(terms, greeting, true);
      connection.read();
    };
    // A server that was replaced without noticing can't commit. It would deliver unmarked what the client has seen.
    if (!isConfirmed) return context.propose({ type: 'barrier' }, resume);
    const rival = this.#displaceRivals(terms, admitted);
    // By the next turn it is known whether the server is closing all connections.
    if (rival?.connection.isLeaving === true)
      return rival.connection.afterClose(() => context.clock.soon(resume));
    if (rival !== null) {
      const why = `${quoted(clientId)} is in use by another connection. Give each connection its own ID`;
      return greeting.refuse(refusal('LS_AMQP_CONTAINER', 'inUse', why));
    }
    this.client = greeting.create({ context, connection, identity: admitted.identity, budget, terms });
    this.client.beginRead();
    containers.add(this.client);
    context.traffic.connects += 1;
    greeting.accept(this.client);
  }

  /** A client without a login is anonymous, or has the name of its certificate. Neither check takes time. */
  #admit(clientId: string): Admitted | LoginRefusal {
    const { login } = this.connection;
    if (login.identity === null) {
      login.authenticate({ clientId: '', userName: null, password: null }, null);
      const result = required(login.takeResult(), 'the result of a login without a password');
      if (result.type === 'refused') return result;
    }
    const identity = { ...required(login.identity, 'the identity of a client that has logged in'), clientId };
    return login.setIdentity(this.deps.context.clientAdmission.admitWithoutSession(identity));
  }

  /** Closes the connections that must give up the client ID. Returns one that keeps it for now; null if it is free. */
  #displaceRivals(
    { isSole, connectionId }: ClientTerms,
    { identity: { clientId, user } }: Admitted,
  ): JmsClient | null {
    const { context, containers } = this.deps;
    const findRival = (): JmsClient | null => containers.rivalOf(clientId, isSole);
    const rankOf = (one: string | null): number => context.clientAdmission.rankOf(clientId, one);
    // A client can return before everything from its last connection was processed.
    findRival()?.connection.readFirst();
    for (let rival = findRival(); rival !== null; rival = findRival()) {
      const isSameUser = rival.owner.user === user;
      const isOwn = isSameUser && connectionId !== undefined && rival.terms.connectionId === connectionId;
      // Its time for work keeps a silent client connected, but does not protect its ID.
      const silenceMax = Math.max(
        (isSameUser ? 1 : 2) * context.amqp.idleTimeout,
        2 * (rival.terms.heartbeatMs ?? 0),
      );
      const isSilent = context.clock.now() - rival.heardAt > silenceMax && rival.whyNotRead() === null;
      if (!isOwn && (rival.connection.isLeaving || (!isSilent && rankOf(user) <= rankOf(rival.owner.user))))
        return rival;
      rival.connection.close({ type: 'takenOver' });
    }
    return null;
  }
}
