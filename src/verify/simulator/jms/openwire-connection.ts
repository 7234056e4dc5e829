/**
 * A connection with failover, as ActiveMQ's client has it. On each new socket it replays its state, its open transaction
 * and the requests without an answer, so that its program goes on as if nothing had happened.
 */
import { otherServer, type Cancel, type ServerName } from '../../../base/index.ts';
import {
  encodeCommand,
  OpenWireDecoder,
  wireFormatInfo,
  type Command,
  type CommandDraft,
  type CommandOf,
} from '../../../core/openwire/index.ts';
import type { ClientSocket } from '../network/sim-listener.ts';
import { HEARTBEAT_MS, reconnectMs, RESPONSE_TIMEOUT_MS, type JmsDeps } from './failover-connection.ts';

export type Request = Exclude<CommandDraft, { kind: 'WireFormatInfo' }>;
/** `refusal`: the class and text of the exception; null for none. */
type OnAnswer = (refusal: string | null, answer?: Command) => void;
/** `repeated`: sent again after the replay. `replayed`: sent again with its transaction. `inDoubt`: not sent again. */
type AfterCut = 'repeated' | 'replayed' | 'inDoubt';

/** The answer to a request that is not repeated. */
export const IN_DOUBT = 'in doubt';

export class OpenWireConnection {
  readonly id: string;
  /** Temporary destinations and consumers, and then the start and the sends of an open transaction. */
  readonly replayed: Record<'state' | 'transaction', Request[]> = { state: [], transaction: [] };
  onDispatch: (dispatch: CommandOf<'MessageDispatch'>) => void = () => undefined;
  onInterrupted: () => void = () => undefined;
  /** Called when the server has taken the replayed state, with the time since a server last had it. */
  onOpen: (awayMs: number) => void = () => undefined;
  /** Returns true if the next replay seems to be over before its transactions, as after a pause of the program. */
  pausesReplay: () => boolean = () => false;
  isOpen = false;
  readonly #deps: JmsDeps;
  readonly #requests = new Map<
    number,
    Readonly<{ create: () => Request; onAnswer: OnAnswer; afterCut: AfterCut }>
  >();
  #server: ServerName = 'primary';
  #socket: ClientSocket | null = null;
  #timer: Cancel | null = null;
  #commands = 0;
  #openUntil = 0;
  #hasSentState = false;
  #isReconnect = false;

  constructor(deps: JmsDeps) {
    this.#deps = deps;
    this.id = `ID:${deps.clientId}`;
  }

  start(): void {
    const { clock, ports, isSilent } = this.#deps;
    const decoder = new OpenWireDecoder();
    let heardAt = clock.now();
    decoder.messageSizeMax = Infinity;
    const data = (bytes: Buffer): void => {
      heardAt = clock.now();
      if (this.isOpen) this.#openUntil = heardAt;
      decoder.push(bytes);
      for (let next = decoder.next(); next !== null && this.#socket === socket; next = decoder.next())
        this.#receive(next);
    };
    const socket: ClientSocket = (this.#socket = ports[this.#server].connect(
      { data, closed: () => this.drop() },
      'openwire',
    ));
    const beat = (): void => {
      if (clock.now() - heardAt > RESPONSE_TIMEOUT_MS) return this.drop();
      if (isSilent?.() !== true) this.write({ kind: 'KeepAliveInfo' });
      this.#timer = clock.after(HEARTBEAT_MS, beat);
    };
    socket.send(encodeCommand(wireFormatInfo(30_000)));
    beat();
  }

  stop(): void {
    this.#timer?.();
    this.#socket?.close();
    this.#socket = null;
    this.isOpen = this.#hasSentState = false;
  }

  /** Closes only the socket, and returns later. */
  drop(): void {
    if (this.#socket === null) return;
    const hadSentState = this.#hasSentState;
    this.stop();
    this.#server = otherServer(this.#server);
    this.#timer = this.#deps.clock.after(reconnectMs(this.#deps.random), () => this.start());
    if (!hadSentState) return;
    this.onInterrupted();
    for (const [id, { afterCut }] of [...this.#requests])
      if (afterCut === 'inDoubt') this.#answer(id, IN_DOUBT);
  }

  /** It is lost if there is no socket. */
  write(command: Request): void {
    if (this.#hasSentState) this.#socket?.send(encodeCommand(command));
  }

  /** Returns the command with the next number. */
  numbered(command: Request): Request {
    return { ...command, commandId: (this.#commands += 1) };
  }

  /** Sends a command of a transaction, which is replayed until the caller removes it. */
  track(command: Request): void {
    this.replayed.transaction.push(command);
    this.write(command);
  }

  /** `create`: called each time that the request is sent. */
  request(create: () => Request, onAnswer: OnAnswer, afterCut: AfterCut = 'repeated'): void {
    const commandId = (this.#commands += 1);
    this.#requests.set(commandId, { create, onAnswer, afterCut });
    if (afterCut === 'replayed') this.track({ ...create(), commandId, responseRequired: true });
    else if (this.#hasSentState) this.write({ ...create(), commandId, responseRequired: true });
  }

  #receive(command: Command): void {
    const { clientId, log } = this.#deps;
    if (command.kind === 'WireFormatInfo') this.#replay();
    else if (command.kind === 'MessageDispatch') this.onDispatch(command);
    else if (command.kind === 'ExceptionResponse')
      this.#answer(command.correlationId, `${command.exception?.className}: ${command.exception?.message}`);
    else if ('correlationId' in command && typeof command.correlationId === 'number')
      this.#answer(command.correlationId, null, command);
    else if (command.kind === 'ConnectionError')
      log.events.reportViolation(`${clientId} gets an error: ${command.exception?.message}`);
  }

  #answer(id: number, refusal: string | null, answer?: Command): void {
    const request = this.#requests.get(id);
    this.#requests.delete(id);
    request?.onAnswer(refusal, answer);
  }

  #replay(): void {
    const { clientId, clock } = this.#deps;
    const waiting = [...this.#requests].filter(([, { afterCut }]) => afterCut !== 'replayed');
    this.#hasSentState = true;
    this.write({
      kind: 'ConnectionInfo',
      connectionId: { kind: 'ConnectionId', connection: this.id },
      clientId,
      isFaultTolerant: true,
      isReconnect: this.#isReconnect,
    });
    this.#isReconnect = true;
    if (this.pausesReplay()) this.write({ kind: 'KeepAliveInfo' });
    for (const command of [...this.replayed.state, ...this.replayed.transaction]) this.write(command);
    const opened: OnAnswer = (refusal) => {
      this.isOpen = refusal === null;
      if (!this.isOpen) return;
      this.onOpen(clock.now() - this.#openUntil);
      this.#openUntil = clock.now();
    };
    this.request(() => ({ kind: 'FlushCommand' }), opened, 'inDoubt');
    for (const [commandId, { create }] of waiting)
      this.write({ ...create(), commandId, responseRequired: true });
  }
}
