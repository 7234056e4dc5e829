/**
 * Handles one AMQP connection: it passes bytes to the engine, admits the client, and ends the connection. The client's
 * links are in `connected-client.ts`. Source: AMQP 1.0 §2.4.
 */
import { required } from '../../../base/index.ts';
import {
  amqp,
  AmqpConnection,
  CONDITION,
  amqpError,
  type AmqpFields,
  type AmqpHandler as EngineHandler,
  type AmqpOpen,
} from '../../../core/amqp/index.ts';
import { AMQP_091_HEADER, isAmqp091Header } from '../../../core/amqp091/index.ts';
import type { ProtocolHandler } from '../protocol-handler.ts';
import type { Connection } from '../connection.ts';
import type { CloseAction, DisconnectReason } from '../disconnect-reason.ts';
import { JmsHandler, type JmsHandlerDeps } from '../jms/jms-handler.ts';
import { connectionLimitKey } from '../memory-budget.ts';
import { exceptionsFor } from './client-exceptions.ts';
import { ConnectedClient } from './connected-client.ts';
import { Refusal } from '../jms/errors.ts';
import { partingAfter, partingFor, type Parting } from './parting.ts';
import { SaslLogin } from './sasl-login.ts';
import { serverOpen, SOLE_CONNECTION } from './server-open.ts';

const NO_BYTES = Buffer.alloc(0);
/** Qpid JMS throws InvalidClientIDException for this, and retries with a failover URL. */
const CONTAINER_IN_USE: AmqpFields = new Map([['invalid-field', amqp.symbol('container-id')]]);
/**
 * A channel or handle beyond what the server announces must close the connection. Many clients don't check, and would
 * reconnect for ever. So the server announces more than its limits.
 */
const [SPARE_CHANNELS, NUMBER_MAX] = [1024, 0xffff] as const;

export class AmqpHandler extends JmsHandler<ConnectedClient> {
  readonly hasFlowControl = true;
  readonly #engine: AmqpConnection;
  readonly #sasl: SaslLogin;
  /** The parts of messages whose last frames have not arrived. */
  #unfinishedBytes = 0;

  /** The first bytes, until they show the version. */
  #opening: Buffer | null = NO_BYTES;
  readonly #earlierVersion: () => ProtocolHandler;

  /** `onOutput`: called when the engine has output that waits for its `flush`. `earlierVersion`: creates the handler for AMQP 0-9-1. */
  constructor(
    connection: Connection,
    deps: JmsHandlerDeps,
    onOutput: (engine: AmqpConnection) => void,
    earlierVersion: () => ProtocolHandler,
  ) {
    super(connection, deps);
    this.#earlierVersion = earlierVersion;
    const { context } = deps;
    const { frameSizeMax, sessionsMax, linksMax, messageSizeMax, idleTimeout } = context.amqp;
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
      budget: {
        take: (bytes) => this.#takeUnfinished(bytes),
        giveBack: (bytes) => void (this.#unfinishedBytes -= bytes),
        whyNoLink: (bytes) => this.budget.whyNoLink(bytes),
        addLink: (bytes) => this.budget.addLink(bytes),
      },
      write: (bytes) => connection.write(bytes),
      onOutput: () => onOutput(this.#engine),
      handler: this.#engineHandler(),
    });
    this.#sasl = new SaslLogin(context, connection, this.#engine);
  }

  protected get isWaiting(): boolean {
    return this.#engine.isWaiting;
  }

  get bufferedBytes(): number {
    return this.#engine.bufferedBytes;
  }

  get uploadBytes(): number {
    return this.bufferedBytes + this.#unfinishedBytes;
  }

  get nextInput(): 'message' | 'control' | 'other' {
    return this.#engine.peek();
  }

  get workMs(): number {
    return this.client?.workMs ?? 0;
  }

  protected push(bytes: Buffer): void {
    this.#engine.receive(bytes);
    if (this.#opening === null) return;
    const start = Buffer.concat([this.#opening, bytes]);
    const { length } = AMQP_091_HEADER;
    this.#opening = start.length < length ? start : null;
    if (!isAmqp091Header(start.subarray(0, length))) return;
    const handler = this.#earlierVersion();
    this.connection.handOver(handler);
    handler.receive(start.subarray(length));
  }

  protected readFrames(): void {
    const engine = this.#engine;
    if (this.client === null) this.#sasl.proceed();
    while (!engine.isClosed && !this.connection.mustWait && engine.step());
  }

  override read(): void {
    super.read();
    this.#engine.flush();
  }

  override deliver(): void {
    super.deliver();
    this.#engine.flush();
  }

  protected part(reason: DisconnectReason): CloseAction {
    if (reason.type !== 'lost') return this.#close(partingFor(reason, this.client !== null));
    this.#engine.flush();
    this.#engine.lose();
    return { finalBytes: NO_BYTES, error: null };
  }

  override ended(): void {
    this.#engine.lose();
    super.ended();
    if (this.client === null && !this.isStopping) this.#sasl.ended();
  }

  /** A client can send on many links in turn, and waiting would finish none of those messages. */
  #takeUnfinished(bytes: number): string | null {
    const { amqp: limits } = this.deps.context;
    const key = connectionLimitKey(limits);
    if (this.#unfinishedBytes + bytes > limits[key]) return `amqp.${key} is ${limits[key]}`;
    this.#unfinishedBytes += bytes;
    return null;
  }

  #engineHandler(): EngineHandler {
    const connection = this.connection;
    const client = (): ConnectedClient => required(this.client, 'the client of an open connection');
    return {
      saslMechanisms: () => this.#sasl.mechanisms(),
      saslInit: (mechanism, response) => this.#sasl.init(mechanism, response),
      saslResponse: (response) => this.#sasl.respond(response),
      open: (open) => this.#open(open),
      incomingLink: (link) => client().incomingLink(link),
      outgoingLink: (link) => client().outgoingLink(link),
      transactionBroken: (transactionId) => client().transactionBroken(transactionId),
      violated: ({ code, message }) => this.deps.context.warn(connection, { code, text: message }),
      closed: (violation) =>
        connection.end({
          finalBytes: NO_BYTES,
          error: violation && { code: violation.code, text: violation.message },
        }),
    };
  }

  #open(open: AmqpOpen): void {
    const { context, containers, version, peerReference } = this.deps;
    const [engine, connection] = [this.#engine, this.connection];
    this.connect(
      { clientId: open.containerId, isSole: open.desired.includes(SOLE_CONNECTION) },
      {
        create: (deps) =>
          new ConnectedClient({
            ...deps,
            engine,
            open,
            siblings: () => containers.of(deps.identity.clientId),
          }),
        accept: ({ exceptions, containerId }) => {
          if (exceptions.stopsOnlyIfUnauthorised) engine.channelCondition = CONDITION.unauthorizedAccess;
          connection.identify(containerId, {
            protocol: 'AMQP 1.0',
            keepAliveSeconds: open.idleTimeout / 1000,
          });
          connection.setKeepAliveTimeout(2 * context.amqp.idleTimeout);
          engine.open(serverOpen(version, peerReference(connection)));
          this.sendHeartbeats(engine.heartbeatMs, () => engine.heartbeat());
        },
        refuse: (why) =>
          connection.end(
            this.#close(
              why instanceof Refusal
                ? partingOverId(why, open)
                : partingAfter(CONDITION.unauthorizedAccess, why),
            ),
          ),
      },
    );
  }

  #close({ told, logged }: Parting): CloseAction {
    this.#engine.close(told);
    return { finalBytes: NO_BYTES, error: logged };
  }
}

function partingOverId({ code, reason, text, description }: Refusal, open: AmqpOpen): Parting {
  const isInUse = reason === 'inUse';
  const condition =
    !isInUse && exceptionsFor(open).stopsOnlyIfUnauthorised
      ? CONDITION.unauthorizedAccess
      : CONDITION.invalidField;
  return {
    told: amqpError(condition, description, isInUse ? CONTAINER_IN_USE : undefined),
    logged: { code, text: `was refused: ${text}` },
  };
}
