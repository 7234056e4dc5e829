/** Handles one OpenWire connection: the negotiation, the login, heartbeats and its end. Source: docs/clients/openwire.md. */
import type { ConsumerEnd } from '../../../core/broker/index.ts';
import {
  commandPieces,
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
import type { CloseAction, DisconnectReason } from '../disconnect-reason.ts';
import { CommandHandler } from '../jms/command-handler.ts';
import { refusal, Refusal, unsupported } from '../jms/errors.ts';
import type { JmsClient } from '../jms/jms-client.ts';
import type { JmsHandlerDeps } from '../jms/jms-handler.ts';
import { workTimeoutOf } from '../jms/options.ts';
import type { PartingWords } from '../jms/parting.ts';
import type { OpenWireHost } from './host.ts';
import type { Advisories } from './advisories.ts';
import { answerTo, connectionError, type Request } from './answers.ts';
import { ConnectedClient } from './connected-client.ts';
import { Replay } from './replay.ts';
import { LastSends, type SwitchingClient } from '../jms/switchover.ts';

/** The lower time wins. So a client that has kept its default gets a shorter one, and waits less after a power cut. */
const INACTIVITY_MS = { clientDefault: 30_000, instead: 5_000 } as const;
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

type Shared = Readonly<{ advisories: Advisories }> &
  Pick<OpenWireHost, 'singlyRead' | 'earlierPrefetches' | 'switchover'>;

export class OpenWireHandler extends CommandHandler<Command> implements SwitchingClient {
  protected readonly decoder = new OpenWireDecoder();
  readonly #shared: Shared;
  readonly #since = this.deps.context.clock.now();
  #format: WireFormat | null = null;
  #connected: ConnectedClient | null = null;
  #isBridge = false;
  #hasFailover = false;
  #hasSentUnawaited = false;
  readonly #lastSends = new LastSends();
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

  get unsettled(): number {
    return this.client?.unsettled ?? 0;
  }

  protected override get isWaiting(): boolean {
    return super.isWaiting || (this.#format === null && this.#shared.switchover.isCollecting);
  }

  collectSends(): boolean {
    const { client } = this;
    const maySend = this.#hasSentUnawaited || (this.#hasFailover && (client?.producers ?? 0) > 0);
    if (client === null || (!maySend && this.#lastSends.step === 'sending')) return false;
    return this.#lastSends.collect(client, this.bufferedBytes, () => this.connection.endStream());
  }

  onCancelled(): void {
    if (this.#lastSends.step !== 'sending') this.connection.close({ type: 'serverStops' });
  }

  /** The messages of its consumers have not failed if the server has ended the connection. */
  override closeActionFor(reason: DisconnectReason): CloseAction {
    return super.closeActionFor(this.#lastSends.step === 'sending' ? reason : { type: 'serverStops' });
  }

  override ended(): void {
    this.#shared.switchover.clients.delete(this);
    super.ended();
  }

  protected handle(command: Command): void {
    const format = this.#format;
    if (command.kind === 'WireFormatInfo')
      return format === null ? this.#negotiate(wireFormatOf(command)) : undefined;
    if (format === null) throw malformed(`a ${command.kind} before WireFormatInfo`);
    const isTransacted = 'transactionId' in command && command.transactionId !== null;
    // Without an answer, the client takes its transaction for rolled back, and asks the next server to unsubscribe.
    if (this.#lastSends.step !== 'sending' && (isTransacted || command.kind === 'RemoveSubscriptionInfo'))
      return;
    this.#hasSentUnawaited ||= 'content' in command && !isTransacted && !command.responseRequired;
    if (command.kind === 'KeepAliveInfo') this.#keepAlive(command, format);
    switch (command.kind) {
      case 'ConnectionInfo':
        return this.#open(command, format);
      // The client's replay can end with a Response. ActiveMQ does nothing with any of these.
      case 'ConnectionControl':
      case 'ConnectionError':
      case 'ControlCommand':
      case 'DataArrayResponse':
      case 'ExceptionResponse':
      case 'Ignored':
      case 'IntegerResponse':
      case 'MessageDispatch':
      case 'ProducerAck':
      case 'Response':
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
    this.close(
      this.#lastSends.step === 'closed' ? null : this.#format && encodeCommand(connectionError(why)),
      why,
    );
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
    if (command !== null && this.connection.isOpen && this.#lastSends.step !== 'closed')
      this.connection.writePieces(commandPieces(command, size));
  };

  readonly #answer = (request: Request, refused: Refusal | null = null): void => {
    if (refused !== null) this.report(refused);
    this.#write(answerTo(request, refused));
  };

  #agreedMs({ inactivityMs }: WireFormat): number {
    const { clientDefault, instead } = INACTIVITY_MS;
    return Math.floor(
      inactivityMs === clientDefault ? Math.min(instead, this.deps.context.amqp.idleTimeout) : inactivityMs,
    );
  }

  #negotiate(format: WireFormat): void {
    const ms = this.#agreedMs(format);
    const name = this.deps.containerId();
    this.#format = format;
    this.#write(wireFormatInfo(ms));
    this.#write({ kind: 'BrokerInfo', brokerId: { kind: 'BrokerId', value: `ID:${name}` }, name, url: '' });
    this.#awaitLogin(format);
    this.sendHeartbeats(ms && Math.max(Math.floor(ms / 3), HEARTBEAT_MS_MIN), () => this.#write(KEEP_ALIVE));
  }

  #keepAlive({ responseRequired }: Request, format: WireFormat): void {
    if (responseRequired) this.#write(KEEP_ALIVE);
    if (this.connection.clientId === null && this.#refusal === null) this.#awaitLogin(format);
  }

  /** The time covers the pause until its next heartbeat, however long that is. */
  #awaitLogin(format: WireFormat): void {
    const { clock, options } = this.deps.context;
    const left = this.#since + UNUSED_TIMEOUTS * options.connectTimeout - clock.now();
    if (left > options.connectTimeout)
      this.connection.setKeepAliveTimeout(
        Math.min(Math.max(this.#agreedMs(format), options.connectTimeout), Math.floor(left)),
      );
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
        heartbeatMs: this.#agreedMs(format) / 2 || Infinity,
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
    const { advisories, ...shared } = this.#shared;
    const { amqp, clock, pairClock } = this.deps.context;
    const ms = this.#agreedMs(format);
    let sequence = Math.floor(pairClock.now()) * SEQUENCES_PER_MS;
    this.#hasFailover = isFaultTolerant;
    this.#connected = new ConnectedClient(
      {
        client,
        flow: this,
        info: { connectionId, isFaultTolerant, isReconnect },
        replay: new Replay(isReconnect, {
          clock,
          hasUnreadInput: () => this.bufferedBytes > 0,
          knowsBranch: (xid) => this.deps.xa.knows(xid),
        }),
        format,
        isBridge: this.#isBridge,
        write: this.#write,
        answer: this.#answer,
        nextSequence: () => (sequence += 1),
        reconnect: () => this.#closeAfter(SETTLE_MS),
        announce: (address) => advisories.announce(client.owner.user, address),
        ...shared,
        xa: this.deps.xa,
      },
      advisories,
    );
    this.connection.identify(client.containerId, {
      protocol: `OpenWire ${format.version}`,
      keepAliveSeconds: ms / 1000,
    });
    this.connection.setKeepAliveTimeout(
      2 * (format.inactivityMs === INACTIVITY_MS.clientDefault ? amqp.idleTimeout : ms),
    );
    shared.switchover.clients.add(this);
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
    }, 'stored');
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
