/**
 * One client's connection over a stream, in any protocol, with its client ID and timers. The server sends nothing
 * more to a client that does not read, and reads nothing more from one that sends too fast. It processes
 * everything that a client has sent before the connection ends, even if the client is gone by then. The
 * protocol handler knows what the bytes mean. Source: PROTOCOL.md §2 Ack.
 */
import type { Session } from '../../core/broker/index.ts';
import type { ByteStream, StreamEvents, Transport } from '../../ports/index.ts';
import type { Identity } from '../access/index.ts';
import type { Connection, Manner } from './connection.ts';
import type { Conversation, Protocol } from './conversation.ts';
import type { Ending, Parting } from './ending.ts';
import { connectionFaults } from './faults.ts';
import type { Lane } from './line.ts';
import { Login } from './login.ts';
import { Silence } from './silence.ts';
import { Stall } from './stall.ts';
import type { Surroundings } from './surroundings.ts';

/**
 * Number of bytes to read ahead while the client has to wait. This way, the end of the connection is noticed,
 * and a reset loses nothing.
 */
const AHEAD_BYTES = 16 * 1024;
/**
 * Maximum size for all clients that have left, including the overhead of a connection. Above it, clients are
 * forgotten when they leave.
 */
const [LEFT_BYTES_MAX, CONNECTION_BYTES] = [64 * 1024 * 1024, 4 * 1024] as const;

export class StreamConnection implements Connection {
  readonly login: Login;
  readonly listener: Connection['listener'];
  readonly #stream: ByteStream;
  readonly #around: Surroundings;
  readonly #conversation: Conversation;
  readonly #silence: Silence;
  readonly #stall: Stall;
  #isOpen = true;
  #isPaused = false;
  /** The client has closed its side of the connection. */
  #hasLeft = false;
  /** Nothing can be written any more. */
  #isClosed = false;
  /** The part of `ConnectionContext.unprocessed` that belongs to this connection. */
  #leftBytes = 0;
  #afterwards: (() => void)[] = [];
  /** The item for the queue of connections to be read. */
  readonly #readNow = (): void => this.#read();
  #clientId: string | null = null;
  #session: Session | null = null;
  #manner: Connection['manner'] = null;
  /** Null unless the server ends the connection. */
  #ending: Ending['type'] | null = null;

  constructor(
    stream: ByteStream,
    listener: Connection['listener'],
    { around, protocol }: Readonly<{ around: Surroundings; protocol: Protocol }>,
  ) {
    const { options, clock, entrance } = around;
    this.#stream = stream;
    this.listener = listener;
    this.#around = around;
    this.login = new Login({
      entrance,
      certificateName: stream.certificateName,
      address: stream.remote.replace(/:\d+$/, ''),
      isWanted: () => this.#isOpen,
      judged: () => this.read(),
    });
    this.#silence = new Silence({
      clock,
      isExcused: () => this.#isUnheard(),
      tooLong: (ms) => this.close({ type: 'silent', ms }),
    });
    this.#stall = new Stall({
      clock,
      ms: options.stallTimeout,
      backlog: () => stream.backlog(),
      stalled: (ms) => {
        const text = connectionFaults.LS_STALLED(ms);
        this.close({ type: 'stalled', fault: { code: 'LS_STALLED', text } });
      },
    });
    this.#conversation = protocol.converse(this);
    this.#silence.allow(options.connectTimeout);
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

  get identity(): Identity | null {
    return this.login.identity;
  }

  get session(): Session | null {
    return this.#session;
  }

  get manner(): Connection['manner'] {
    return this.#manner;
  }

  get isBacklogged(): boolean {
    return this.#hasLeft || this.#isFull;
  }

  get isLeaving(): boolean {
    return this.#hasLeft && this.#isOpen;
  }

  get mustWait(): boolean {
    const around = this.#around;
    return this.#conversation.mustWait || around.isHoldingBack() || this.#isFull || around.reading.isOver;
  }

  /** A subscriber gets more messages only when its acknowledgements are read, so they must not wait behind a crowd. */
  get #lane(): Lane {
    return this.#session?.isReceiver === true ? 'express' : 'usual';
  }

  get #isFull(): boolean {
    return !this.#isClosed && this.#stream.backlog() >= this.#around.options.backlogSizeMax;
  }

  /** Returns the handlers for the stream. */
  events(): StreamEvents {
    return {
      data: (bytes) => {
        if (!this.#isOpen) return;
        this.#around.traffic.bytesIn += bytes.length;
        // A client without a name does not reset the timer. Otherwise a trickle of bytes could keep the
        // connection open endlessly.
        if (this.#clientId !== null) this.#silence.heard();
        this.#conversation.take(bytes);
        this.read();
      },
      drained: () => {
        // The client reads again, so its keep-alive starts now.
        if (this.#isPaused) this.#silence.heard();
        this.deliver();
        this.read();
      },
      ended: () => this.#leave(),
      closed: () => {
        this.#isClosed = true;
        this.#leave();
        this.#keep();
      },
    };
  }

  read(): void {
    const { reading } = this.#around;
    reading.take(this.#readNow, this.#lane);
    if (reading.has(this.#readNow)) this.#pauseOrResume();
  }

  readFirst(): void {
    const { reading } = this.#around;
    if (!reading.has(this.#readNow)) return;
    reading.drop(this.#readNow);
    this.#read();
  }

  #read(): void {
    this.#conversation.read();
    // Most devices only publish.
    if (this.#session?.isReceiver !== false) this.deliver();
    this.#around.deliverReady();
    if (!this.#isOpen) return;
    if (this.#hasLeft && this.#isDone) return this.close({ type: 'lost' });
    if (this.#around.reading.isOver) this.#around.reading.putOff(this.#readNow, this.#lane);
    this.#pauseOrResume();
  }

  deliver(): void {
    if (!this.#isOpen) return;
    this.#conversation.deliver();
    this.#stall.see(this.#isFull);
  }

  claim(clientId: string): void {
    this.#clientId = clientId;
    this.#around.clients.claim(clientId, this);
  }

  attach(session: Session, manner: Manner): void {
    this.#session = session;
    this.#manner = { since: this.#around.pairClock.now(), ...manner };
    this.#around.attached(session, this);
  }

  allowSilence(ms: number): void {
    if (!this.#hasLeft) this.#silence.allow(ms);
  }

  afterwards(act: () => void): void {
    this.#afterwards.push(act);
  }

  hangUp(): void {
    if (!this.#isClosed) this.#stream.end();
  }

  write(bytes: Uint8Array): void {
    if (this.#isClosed) return;
    this.#around.traffic.bytesOut += bytes.length;
    this.#stream.write(bytes);
  }

  close(ending: Ending): void {
    if (!this.#isOpen) return;
    this.#ending = ending.type;
    this.end(this.#conversation.partingAt(ending));
  }

  end({ lastWord, fault }: Parting): void {
    this.#isOpen = false;
    this.#silence.stop();
    this.#stall.stop();
    this.#around.left.bytes -= this.#leftBytes;
    if (lastWord === null && !this.#isClosed) this.#stream.destroy();
    else if (lastWord !== null && lastWord !== 'answers') {
      if (lastWord.length > 0) this.#sayLast(lastWord);
      this.hangUp();
    }
    if (this.#clientId !== null) this.#around.clients.release(this.#clientId, this);
    this.#around.closed(this, this.#ending, fault);
    this.#conversation.ended();
    for (const act of this.#afterwards.splice(0)) act();
  }

  /** The client has left. Processes what it has sent, and does not wait for more. */
  #leave(): void {
    if (!this.#isOpen) return;
    this.#hasLeft = true;
    this.#silence.stop();
    // Nothing is read during a drain, which waits for messages that a group gave to this client.
    if (this.#around.isDraining()) this.#read();
    else this.read();
  }

  /** True if everything that the client sent was processed, or never will be. */
  get #isDone(): boolean {
    const { held, mustWait } = this.#conversation;
    // While a password waits to be checked, a client that has gone looks the same as one that is merely
    // silent.
    const isStranger = this.identity === null && (this.#isClosed || this.login.isWaiting);
    if (this.#around.isDraining() || (isStranger && held === 0)) return true;
    return !mustWait && (held === 0 || !this.mustWait);
  }

  /** Limits the memory for clients that have left, because the system no longer counts their connections. */
  #keep(): void {
    if (!this.#isOpen) return;
    this.#stall.stop();
    const { left } = this.#around;
    this.#leftBytes = this.#conversation.held + CONNECTION_BYTES;
    left.bytes += this.#leftBytes;
    if (left.bytes > LEFT_BYTES_MAX) this.close({ type: 'lost' });
  }

  #sayLast(lastWord: Uint8Array): void {
    this.#around.traffic.packetsOut += 1;
    this.write(lastWord);
  }

  #pauseOrResume(): void {
    if (!this.#isOpen || this.#isClosed) return;
    this.#stall.see(this.#isFull);
    const isAhead = this.#conversation.held >= AHEAD_BYTES;
    // Each of these reasons ends with a call of `read`, which resumes the stream.
    const mustPause =
      this.#around.isHoldingBack() ||
      this.#isFull ||
      (isAhead && (this.#conversation.mustWait || this.#around.reading.has(this.#readNow)));
    if (mustPause === this.#isPaused) return;
    this.#isPaused = mustPause;
    if (mustPause) this.#stream.pause();
    else this.#stream.resume();
  }

  /**
   * Returns true if the server itself is not reading, because of backpressure or a full backlog. This time
   * does not count towards the keep-alive.
   */
  #isUnheard(): boolean {
    return this.#clientId === null ? this.#conversation.mustWait : this.mustWait;
  }
}
