/**
 * One client's connection over a stream, in any protocol, with its client ID and timers. The server delivers nothing
 * more to a client that does not read, and reads nothing more from one that sends too fast. It processes
 * everything that a client has sent before the connection ends, even if the client is gone by then. The
 * protocol handler knows what the bytes mean. Source: PROTOCOL.md §2 Ack.
 */
import type { Actor, Session } from '../../core/broker/index.ts';
import type { ByteStream, StreamEvents, Transport } from '../../ports/index.ts';
import type { ClientIdentity } from '../access/index.ts';
import type { Connection, ConnectionInfo } from './connection.ts';
import type { ProtocolHandler } from './protocol-handler.ts';
import type { Protocol } from './protocol.ts';
import type { ClientTraffic } from './traffic/client-traffic.ts';
import type { DisconnectReason, CloseAction } from './disconnect-reason.ts';
import { LARGE_BYTES } from './delivery/delivery-budget.ts';
import { OutputAccount } from './delivery/output-account.ts';
import { connectionErrors } from './errors.ts';
import type { Lane } from './work-queue.ts';
import { ClientLogin } from './login.ts';
import { KeepAliveTimer } from './keep-alive-timer.ts';
import { ReadGate } from './read-gate.ts';
import { SlowConsumerDetector } from './slow-consumer-detector.ts';
import type { ConnectionContext } from './connection-context.ts';

/**
 * Number of bytes to read ahead while the client has to wait. This way, the end of the connection is noticed,
 * and a reset loses nothing.
 */
const READ_AHEAD_BYTES = 16 * 1024;
/** If more clients than this have to wait, their bytes stay with the system instead. */
const READ_AHEAD_CLIENTS_MAX = 256;
/**
 * Maximum size for all clients that have left, including the overhead of a connection. Above it, clients are
 * forgotten when they leave.
 */
const [UNPROCESSED_BYTES_MAX, CONNECTION_BYTES] = [64 * 1024 * 1024, 4 * 1024] as const;

/** A client with a full backlog is still read, until the answers have added this much to it. */
const ANSWER_BYTES_MAX = 256 * 1024;

export class StreamConnection implements Connection {
  readonly login: ClientLogin;
  traffic: ClientTraffic;
  readonly listener: Connection['listener'];
  readonly output: OutputAccount;
  onWrite: Connection['onWrite'] = null;
  readonly #stream: ByteStream;
  readonly #context: ConnectionContext;
  #handler: ProtocolHandler;
  readonly #gate: ReadGate;
  readonly #keepAlive: KeepAliveTimer;
  readonly #slowConsumer: SlowConsumerDetector;
  #isOpen = true;
  #isPaused = false;
  /** The client has closed its side of the connection. */
  #hasLeft = false;
  /** Nothing can be written any more. */
  #isClosed = false;
  /** The part of `ConnectionContext.unprocessed` that belongs to this connection. */
  #unprocessedBytes = 0;
  /** The size of the backlog when it became full, which one large message can make much more than the limit. */
  #fullAt: number | null = null;
  /** Bytes have arrived that the server has not come to yet. */
  #hasUnread = false;
  #waitsForOutput = false;
  #afterClose: (() => void)[] = [];
  /** The item for the queue of connections to be read. */
  readonly #readNow = (): void => this.#read();
  #clientId: string | null = null;
  #actor: Actor | null = null;
  #session: Session | null = null;
  #info: Connection['info'] = null;
  /** Null unless the server ends the connection. */
  #disconnectReason: DisconnectReason['type'] | null = null;

  constructor(
    stream: ByteStream,
    listener: Connection['listener'],
    { context, protocol }: Readonly<{ context: ConnectionContext; protocol: Protocol }>,
  ) {
    const { options, clock, clientAdmission } = context;
    this.#stream = stream;
    this.listener = listener;
    this.#context = context;
    this.traffic = context.trafficTable.unnamed;
    this.login = new ClientLogin({
      clientAdmission,
      origin: {
        certificateName: stream.certificateName,
        address: stream.remote.replace(/:\d+$/, ''),
        hasTls: stream.transport === 'tls' || stream.transport === 'wss',
        isRemote: stream.route?.isRemote === true,
      },
      isOpen: () => this.#isOpen,
      onResult: () => this.read(),
    });
    this.output = new OutputAccount({
      budget: context.deliveryBudget,
      holder: this,
      clock,
      backlog: () => this.backlog,
      onContended: () => (this.#isOpen ? this.#slowConsumer.onContended() : undefined),
    });
    const workMs = (): number => this.#handler.workMs ?? 0;
    this.#keepAlive = new KeepAliveTimer({
      clock,
      isSuspended: () => this.#isReadSuspended(),
      workMs,
      onTimeout: (ms) => this.close({ type: 'silent', ms }),
    });
    this.#slowConsumer = new SlowConsumerDetector({
      clock,
      options,
      sentBytes: () => this.output.sentBytes,
      workMs,
      onStall: (ms) => {
        const text = connectionErrors.LS_STALLED(ms);
        this.close({ type: 'stalled', error: { code: 'LS_STALLED', text } });
      },
    });
    this.#handler = protocol.createHandler(this);
    this.#gate = new ReadGate(context, this.#handler, this);
    this.#keepAlive.start(options.connectTimeout);
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  get transport(): Transport {
    return this.#stream.transport;
  }

  get remote(): string {
    return this.#stream.remote;
  }

  get route(): Connection['route'] {
    return this.#stream.route;
  }

  get clientId(): string | null {
    return this.#clientId;
  }

  get identity(): ClientIdentity | null {
    return this.login.identity;
  }

  get actor(): Actor {
    return (this.#actor ??= {
      kind: 'client',
      name: this.#clientId ?? '',
      user: this.identity?.user ?? '',
      address: this.remote,
      protocol: this.listener.protocol,
    });
  }

  get session(): Session | null {
    return this.#session;
  }

  get info(): Connection['info'] {
    return this.#info;
  }

  get backlog(): number {
    return this.#isClosed ? 0 : this.#stream.backlog();
  }

  get isBacklogged(): boolean {
    return this.#hasLeft || this.#isFull();
  }

  get isLeaving(): boolean {
    return this.#hasLeft && this.#isOpen;
  }

  get mustWait(): boolean {
    return (
      this.#handler.mustWait ||
      this.#gate.isThrottled ||
      this.#gate.isPaced ||
      this.#hasTooManyAnswers() ||
      this.#context.readQueue.shouldYield
    );
  }

  /** A subscriber gets more messages only when its acknowledgements are read, so they must not wait behind a crowd. */
  #lane(): Lane {
    return (this.#session ?? this.#handler).isReceiver === true ? 'express' : 'usual';
  }

  #isFull(): boolean {
    const { backlog } = this;
    const { options, deliveryBudget } = this.#context;
    const isFull =
      backlog >= options.backlogSizeMax || (backlog >= LARGE_BYTES && backlog >= deliveryBudget.backlogMax);
    this.#fullAt = isFull ? (this.#fullAt ?? backlog) : null;
    return this.#fullAt !== null;
  }

  #hasTooManyAnswers(): boolean {
    return this.#isFull() && this.#stream.backlog() >= (this.#fullAt ?? 0) + ANSWER_BYTES_MAX;
  }

  /** Returns the handlers for the stream. */
  events(): StreamEvents {
    return {
      data: (bytes) => {
        if (!this.#isOpen) return;
        this.#context.traffic.bytesIn += bytes.length;
        this.#gate.receivedBytes += bytes.length;
        this.#context.memoryAlarm.count(bytes.length);
        // A client without a name does not reset the timer. Otherwise a trickle of bytes could keep the
        // connection open endlessly.
        if (this.#clientId !== null) this.#keepAlive.refresh();
        const wasWaiting = this.#hasUnread;
        this.#handler.receive(bytes);
        this.read();
        if (wasWaiting || this.#isPaused) this.#stopReadingUnderLoad();
      },
      drained: () => {
        this.deliver();
        this.read();
      },
      ended: () => this.#onClientEnd(),
      closed: () => {
        this.#isClosed = true;
        this.#onClientEnd();
        this.#chargeMemory();
      },
    };
  }

  handOver(handler: ProtocolHandler): void {
    this.#handler = this.#gate.handler = handler;
  }

  read(): void {
    const { readQueue } = this.#context;
    readQueue.submit(this.#readNow, this.#lane());
    if (readQueue.has(this.#readNow)) this.#pauseOrResume();
  }

  readFirst(): void {
    const { readQueue } = this.#context;
    if (!readQueue.has(this.#readNow) && !this.#hasUnread) return;
    readQueue.remove(this.#readNow);
    this.#read(true);
  }

  #read(isLast = this.#hasLeft): void {
    this.#waitsForOutput = false;
    this.#gate.read(isLast);
    // Most devices only publish.
    if (this.#session?.isReceiver !== false) this.deliver();
    if (!this.#isOpen) return;
    if (this.#hasLeft && this.#isDone) return this.close({ type: 'lost' });
    if (this.#context.readQueue.shouldYield) this.#context.readQueue.defer(this.#readNow, this.#lane());
    this.#pauseOrResume();
  }

  deliver(): void {
    if (!this.#isOpen) return;
    this.#handler.deliver();
    this.#gate.delivered();
    this.#slowConsumer.update(this.#isFull());
    // A backlog that is filled again and again never reports that it has drained.
    if (this.#waitsForOutput && !this.#hasTooManyAnswers())
      this.#context.readQueue.defer(this.#readNow, this.#lane());
  }

  claim(clientId: string): void {
    this.#clientId = clientId;
    this.#context.clients.claim(clientId, this);
  }

  attach(session: Session, info: ConnectionInfo): void {
    this.#session = session;
    this.#info = { since: this.#context.pairClock.now(), ...info };
    this.traffic = this.#context.trafficTable.connected(
      'mqtt',
      session.clientId,
      this.identity?.user ?? null,
    );
    this.#context.attached(session, this);
  }

  identify(clientId: string, info: ConnectionInfo): void {
    this.#clientId = clientId;
    this.#info = { since: this.#context.pairClock.now(), ...info };
    this.traffic = this.#context.trafficTable.connected('jms', clientId, this.identity?.user ?? null);
    this.#context.identified(this);
  }

  setKeepAliveTimeout(ms: number): void {
    if (!this.#hasLeft) this.#keepAlive.start(ms);
  }

  afterClose(callback: () => void): void {
    this.#afterClose.push(callback);
  }

  endStream(): void {
    this.#gate.isCollecting = this.#isOpen;
    if (!this.#isClosed) this.#stream.end();
  }

  write(bytes: Uint8Array): void {
    if (this.#isClosed) return;
    this.#context.traffic.bytesOut += bytes.length;
    this.#stream.write(bytes);
    this.output.wrote(bytes);
    this.#context.memoryAlarm.count(bytes.length);
    this.onWrite?.();
  }

  writePieces(pieces: readonly Uint8Array[]): void {
    const [first] = pieces;
    if (pieces.length === 1 && first !== undefined) return this.write(first);
    if (pieces.every(({ length }) => length < LARGE_BYTES)) return this.write(Buffer.concat(pieces));
    if (!this.#isClosed) this.#stream.beginFrame?.(pieces);
    for (const piece of pieces) this.write(piece);
  }

  close(reason: DisconnectReason): void {
    if (!this.#isOpen) return;
    this.#disconnectReason = reason.type;
    this.end(this.#handler.closeActionFor(reason));
  }

  abort(reason: DisconnectReason): void {
    this.close(reason);
    if (this.backlog >= LARGE_BYTES) this.#stream.destroy();
  }

  end({ finalBytes, error }: CloseAction): void {
    this.#isOpen = false;
    this.#keepAlive.stop();
    this.#slowConsumer.stop();
    this.#gate.end();
    this.#context.unprocessed.bytes -= this.#unprocessedBytes;
    if (finalBytes === null && !this.#isClosed) this.#stream.destroy();
    else if (finalBytes !== null && finalBytes !== 'answers') {
      if (finalBytes.length > 0) this.#writeFinal(finalBytes);
      this.endStream();
    }
    if (this.#clientId !== null) this.#context.clients.release(this.#clientId, this);
    this.#context.closed(this, this.#disconnectReason, error);
    this.#handler.ended();
    for (const callback of this.#afterClose.splice(0)) callback();
  }

  /** The client has left. Processes what it has sent, and does not wait for more. */
  #onClientEnd(): void {
    if (!this.#isOpen) return;
    this.#hasLeft = true;
    this.#keepAlive.stop();
    // Nothing is read during a drain, which waits for messages that a group gave to this client.
    if (this.#context.isDraining()) this.#read();
    else this.read();
  }

  /** True if everything that the client sent was processed, or never will be. */
  get #isDone(): boolean {
    const { bufferedBytes, mustWait } = this.#handler;
    // While a password waits to be checked, a client that has gone looks the same as one that is merely
    // silent.
    const isUnauthenticated = this.identity === null && (this.#isClosed || this.login.isWaiting);
    if (this.#context.isDraining() || (isUnauthenticated && bufferedBytes === 0)) return true;
    return !mustWait && (bufferedBytes === 0 || !this.mustWait);
  }

  /** Limits the memory for clients that have left, because the system no longer counts their connections. */
  #chargeMemory(): void {
    if (!this.#isOpen) return;
    this.#slowConsumer.stop();
    const { unprocessed } = this.#context;
    this.#unprocessedBytes = this.#handler.bufferedBytes + CONNECTION_BYTES;
    unprocessed.bytes += this.#unprocessedBytes;
    if (unprocessed.bytes > UNPROCESSED_BYTES_MAX) this.close({ type: 'lost' });
  }

  #writeFinal(finalBytes: Uint8Array): void {
    this.#context.traffic.packetsOut += 1;
    this.write(finalBytes);
  }

  /**
   * A system call for each message of thousands of waiting producers would leave no time for the consumers. It would
   * also hold up the heartbeats: while 1,024 sockets have bytes, libuv polls up to 48 times before it runs a timer.
   */
  #stopReadingUnderLoad(): void {
    if (!this.#isOpen || !this.#hasUnread || this.#stream.stopReading === undefined) return;
    const { readQueue, throttled } = this.#context;
    if (!this.#gate.isPaced && readQueue.size + throttled.size <= READ_AHEAD_CLIENTS_MAX) return;
    this.#isPaused = true;
    this.#stream.stopReading();
  }

  #pauseOrResume(): void {
    if (!this.#isOpen || this.#isClosed) return;
    this.#slowConsumer.update(this.#isFull());
    const { bufferedBytes, mustWait } = this.#handler;
    this.#waitsForOutput = this.#hasTooManyAnswers();
    // Each of these reasons ends with a call of `read`, which resumes the stream.
    this.#hasUnread =
      bufferedBytes > 0 &&
      (this.#gate.enqueue() ||
        mustWait ||
        this.#waitsForOutput ||
        this.#context.readQueue.has(this.#readNow));
    const waitsForMemory = !this.#gate.mayUpload(!this.#hasUnread && !this.#context.isDraining());
    // A stream without unread bytes is not paused, because a silent client could not be told from the others.
    const mustPause =
      waitsForMemory ||
      this.#context.isDraining() ||
      (this.#hasUnread && (this.#isPaused || bufferedBytes >= READ_AHEAD_BYTES || this.#gate.isThrottled));
    if (mustPause === this.#isPaused) return;
    this.#isPaused = mustPause;
    if (mustPause) return this.#stream.pause();
    if (this.#clientId !== null) this.#keepAlive.refresh();
    this.#stream.resume();
  }

  /** Returns true if the client waits for the server, so that it must not be closed for its silence. */
  #isReadSuspended(): boolean {
    return this.#isPaused || this.#hasUnread || this.#handler.mustWait;
  }
}
