/** Handles one OpenWire connection: the negotiation, the login, heartbeats and its end. Source: docs/clients/openwire.md. */
import type { ConsumerEnd } from '../../../core/broker/index.ts';
import {
  encodeCommand,
  malformed,
  OpenWireDecoder,
  wireFormatInfo,
  wireFormatOf,
  type Command,
  type CommandDraft,
  type CommandOf,
  type WireFormat,
} from '../../../core/openwire/index.ts';
import type { Connection } from '../connection.ts';
import { CommandHandler } from '../jms/command-handler.ts';
import { refusal, Refusal, unsupported } from '../jms/errors.ts';
import type { JmsClient } from '../jms/jms-client.ts';
import type { JmsHandlerDeps } from '../jms/jms-handler.ts';
import { workTimeoutOf } from '../jms/options.ts';
import type { PartingWords } from '../jms/parting.ts';
import type { Advisories } from './advisories.ts';
import { answerTo, connectionError, type Request } from './answers.ts';
import { ConnectedClient } from './connected-client.ts';
import type { Switchover } from './switchover.ts';

/** The lower time wins, so this shortens every client's wait after a power cut. */
const INACTIVITY_MS = 5_000;
const HEARTBEAT_MS_MIN = 50;
/** Java logs in only when its program first uses the connection. Heartbeats keep it for this many connect timeouts. */
const UNUSED_TIMEOUTS = 6;
/** The pauses before a socket is closed: so that the client has handled an answer, and so that it does not retry in a loop. */
const [SETTLE_MS, RETRY_MS] = [200, 1_000] as const;
const SEQUENCES_PER_MS = 1_000;

const KEEP_ALIVE: CommandDraft = { kind: 'KeepAliveInfo' };
const NO_DUPLEX = unsupported(
  'duplex bridges',
  'Set duplex="false" and staticBridge="true" in the networkConnector',
);
const NO_SHARING = unsupported('several connections on one socket', 'Open a socket for each');
const LOGGED_OUT = refusal('LS_JMS_LOGIN', 'illegalState', 'the client has closed this connection');

type Shared = Readonly<{ advisories: Advisories; switchover: Switchover }>;

export class OpenWireHandler extends CommandHandler<Command> {
  protected readonly decoder = new OpenWireDecoder();
  readonly #shared: Shared;
  readonly #since = this.deps.context.clock.now();
  #format: WireFormat | null = null;
  #connected: ConnectedClient | null = null;
  #isBridge = false;
  #hasFailover = false;
  /** The answer to all commands after a refused login. The client closes the socket when it has read that. */
  #refusal: Refusal | null = null;

  constructor(connection: Connection, deps: JmsHandlerDeps, shared: Shared) {
    super(connection, deps);
    this.#shared = shared;
  }

  /** A JVM may pause for as long as ActiveMQ would have let it. */
  get workMs(): number {
    return this.client === null
      ? 0
      : Math.min(this.#format?.inactivityMs ?? 0, workTimeoutOf(this.deps.context.amqp));
  }

  protected handle(command: Command): void {
    const format = this.#format;
    if (format === null && command.kind === 'WireFormatInfo') return this.#negotiate(wireFormatOf(command));
    if (format === null || command.kind === 'WireFormatInfo') throw malformed('a second WireFormatInfo');
    if (command.kind === 'KeepAliveInfo') this.#keepAlive(command);
    switch (command.kind) {
      case 'ConnectionInfo':
        return this.#open(command, format);
      case 'ConnectionControl':
        return this.#answer(command);
      case 'BrokerInfo':
        this.#isBridge = true;
        return command.isDuplex ? this.fail(NO_DUPLEX) : this.#answer(command);
      case 'ShutdownInfo':
        this.#logOut();
        this.#answer(command);
        return this.close(null, null);
      case 'RemoveInfo':
        if (this.#connected === null) return this.#answer(command);
        if (command.id.kind === 'ConnectionId') return this.#remove(command);
        break;
      default:
    }
    if (this.#connected !== null) return this.#connected.handle(command);
    if (command.kind === 'KeepAliveInfo') return;
    if (this.#refusal === null) throw malformed(`a ${command.kind} before ConnectionInfo`);
    if (command.responseRequired) this.#write(answerTo(command, this.#refusal));
  }

  protected fail(why: Refusal): void {
    this.close(this.#format && encodeCommand(connectionError(why)), why);
  }

  /** An error would reach the program, which must not notice a failover. */
  protected partingFrame({ isFinal, logged }: PartingWords): Buffer | null {
    return isFinal && logged !== null
      ? encodeCommand(connectionError(new Refusal(logged.code, 'denied', `the client ${logged.text}`)))
      : null;
  }

  protected closeLinks(end: ConsumerEnd): void {
    this.#connected?.close(end, this.#hasFailover || this.isStopping);
  }

  readonly #write = (command: CommandDraft | null, size?: number): void => {
    if (command !== null && this.connection.isOpen) this.connection.write(encodeCommand(command, size));
  };

  readonly #answer = (request: Request, refused: Refusal | null = null): void => {
    if (refused !== null) this.report(refused);
    this.#write(answerTo(request, refused));
  };

  #agreedMs({ inactivityMs }: WireFormat): number {
    return Math.floor(Math.min(inactivityMs, INACTIVITY_MS, this.deps.context.amqp.idleTimeout));
  }

  #negotiate(format: WireFormat): void {
    const ms = this.#agreedMs(format);
    const name = this.deps.containerId();
    this.#format = format;
    this.#write(wireFormatInfo(ms));
    this.#write({ kind: 'BrokerInfo', brokerId: { kind: 'BrokerId', value: `ID:${name}` }, name, url: '' });
    this.sendHeartbeats(ms && Math.max(Math.floor(ms / 3), HEARTBEAT_MS_MIN), () => this.#write(KEEP_ALIVE));
  }

  #keepAlive({ responseRequired }: Request): void {
    const { clock, options } = this.deps.context;
    if (responseRequired) this.#write(KEEP_ALIVE);
    if (
      this.connection.clientId === null &&
      this.#refusal === null &&
      clock.now() - this.#since < (UNUSED_TIMEOUTS - 1) * options.connectTimeout
    )
      this.connection.setKeepAliveTimeout(options.connectTimeout);
  }

  #open(info: CommandOf<'ConnectionInfo'>, format: WireFormat): void {
    const { connection: connectionId } = info.connectionId;
    if (this.client !== null)
      return this.#answer(info, this.client.terms.connectionId === connectionId ? null : NO_SHARING);
    // Each connection may try one password.
    if (this.#refusal?.reason === 'denied') return this.#write(answerTo(info, this.#refusal));
    this.logIn({
      userName: info.userName,
      password: info.password,
      terms: {
        clientId: info.clientId || connectionId,
        isSole: true,
        isActiveMq: true,
        connectionId,
        heartbeatMs: this.#agreedMs(format) === 0 ? Infinity : 0,
      },
      accept: (client) => this.#accept(client, info, format),
      refuse: (why, mayRetry) => {
        this.#refusal = why;
        // A client that replays its login ignores the answer, and would wait for ever.
        if (!info.isReconnect && !(mayRetry && info.isFaultTolerant)) return this.#answer(info, why);
        this.report(why);
        this.pause();
        this.#closeAfter(RETRY_MS);
      },
    });
  }

  #accept(
    client: JmsClient,
    { connectionId, isFaultTolerant, isReconnect, ...request }: CommandOf<'ConnectionInfo'>,
    format: WireFormat,
  ): void {
    const { advisories, switchover } = this.#shared;
    const { amqp, pairClock } = this.deps.context;
    const ms = this.#agreedMs(format);
    let sequence = Math.floor(pairClock.now()) * SEQUENCES_PER_MS;
    this.#hasFailover = isFaultTolerant;
    this.#connected = new ConnectedClient(
      {
        client,
        flow: this,
        info: { connectionId, isReconnect },
        format,
        isBridge: this.#isBridge,
        write: this.#write,
        answer: this.#answer,
        nextSequence: () => (sequence += 1),
        reconnect: () => this.#closeAfter(SETTLE_MS),
        announce: (address) => advisories.announce(client.owner.user, address),
        switchover,
      },
      advisories,
    );
    this.connection.identify(client.containerId, {
      protocol: `OpenWire ${format.version}`,
      keepAliveSeconds: ms / 1000,
    });
    this.connection.setKeepAliveTimeout(ms && 2 * amqp.idleTimeout);
    this.#answer(request);
  }

  /** The program's `close` returns when its messages and acknowledgements are committed. A pool may then log in again. */
  #remove(command: CommandOf<'RemoveInfo'>): void {
    const hasConsumed = this.delivered > 0;
    this.#connected?.remove(command.id, command.lastDelivered);
    this.afterSends(() => {
      this.#logOut();
      if (hasConsumed) this.deps.context.propose({ type: 'barrier' }, () => this.#answer(command));
      else this.#answer(command);
    }, true);
  }

  #logOut(): void {
    this.#connected?.close('cancelled', false);
    this.leave();
    this.#connected = this.client = null;
    this.#refusal = LOGGED_OUT;
  }

  #closeAfter(ms: number): void {
    this.deps.context.clock.after(ms, () => this.close(null, null));
  }
}
