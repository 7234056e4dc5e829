/**
 * One attempt to dial the peer: connect, reconnect with TLS if both servers use it, answer the challenge
 * and check the welcome. It ends exactly once, and reports nothing once it has been abandoned.
 * Source: proof.ts for the messages.
 */
import { connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { WebSocket } from 'ws';
import type { Cancel, Clock, Random } from '../../base/index.ts';
import { keyedClient } from '../tls-port/index.ts';
import {
  answerTo,
  nonceIn,
  REFUSALS,
  refusalOf,
  type Answering,
  type Credentials,
  type Refusal,
} from './proof.ts';
import { PROOF_TIMEOUT_MS, UNPROVEN_BYTES_MAX } from './unproven.ts';
import { nonceWith, tlsIn, wayBetween, type TlsMode, type Way } from './way.ts';
import { isLoopback, textOf, webSocketOptions, type Address } from './web-socket.ts';

export type DialEnding = Readonly<
  /** The welcome has arrived, and frames may follow it. The receiver owns the socket from now on. */
  | { kind: 'proven'; socket: WebSocket; way: Way }
  /** One server refused the other. */
  | { kind: 'refused'; refusal: Refusal }
  /** The machine answers, but nothing is listening on the port, or not yet. */
  | { kind: 'nobody' }
  | { kind: 'unreachable' }
  | { kind: 'unknownHost' }
  /** Something other than a backchannel is listening there. */
  | { kind: 'notLockstep' }
>;

export type DialParts = Credentials & Readonly<{ peer: Address; clock: Clock; random: Random }>;

export class Dial {
  readonly #parts: DialParts;
  readonly #tls: TlsMode;
  readonly #ended: (ending: DialEnding) => void;
  readonly #cancelDeadline: Cancel;
  /** Starts without TLS. If both servers use TLS, a second connection replaces this one. */
  #way: Way = 'plain';
  #tcp: Socket;
  #socket: WebSocket;
  #isProving = false;
  #isOver = false;

  constructor(self: DialParts, tls: TlsMode, ended: (ending: DialEnding) => void) {
    this.#parts = self;
    this.#tls = tls;
    this.#ended = ended;
    const { host, port } = self.peer;
    this.#tcp = connect({ host, port });
    this.#socket = this.#open(this.#tcp);
    this.#cancelDeadline = self.clock.after(PROOF_TIMEOUT_MS, () => {
      this.#fail({ kind: 'unreachable' });
      this.#socket.terminate();
    });
  }

  /**
   * True once the peer's listener has answered and this server has sent its proof. The peer may then accept
   * this connection at any moment.
   */
  get isProving(): boolean {
    return this.#isProving && !this.#isOver;
  }

  giveUp(): void {
    this.#isOver = true;
    this.#socket.terminate();
  }

  #open(tcp: Socket): WebSocket {
    // The name in the URL is never looked up. The peer's real name may be one that a URL can't contain.
    const socket = new WebSocket('ws://peer/lockstep', {
      ...webSocketOptions,
      createConnection: () => tcp,
      generateMask: unmasked,
    });
    const isPresent = (): boolean => tcp === this.#tcp;
    // Counts before every other listener, and only once `ws` has put back the data that came with the upgrade.
    socket.on('open', () => tcp.prependListener('data', this.#count));
    socket.on('unexpected-response', () => this.#fail({ kind: 'notLockstep' }));
    socket.on('error', (error) => {
      if (isPresent()) this.#fail(endingOf(error, this.#way));
    });
    socket.on('close', (code) => {
      if (!isPresent()) return;
      this.#cancelDeadline();
      const refusal = refusalOf(code);
      this.#fail(refusal === null ? { kind: 'unreachable' } : { kind: 'refused', refusal });
    });
    socket.once('message', (challenge, isBinary) => {
      if (!this.#isOver) this.#take(isBinary ? '' : textOf(challenge));
    });
    return socket;
  }

  #take(challenge: string): void {
    const isNear = isLoopback(this.#tcp.remoteAddress);
    const answering = answerTo(challenge, this.#parts, nonceWith(this.#parts.random.id(), this.#tls));
    if (answering.kind === 'refused') {
      this.#refuse(answering.refusal);
      return;
    }
    const way = wayBetween(this.#tls, tlsIn(nonceIn(challenge)), isNear);
    if (way === 'none') this.#refuse('tls');
    else if (way === 'tls' && this.#way === 'plain') this.#comeWithTls();
    else this.#prove(answering);
  }

  #comeWithTls(): void {
    const { peer, pairName: name, secret } = this.#parts;
    const former = this.#socket;
    this.#way = 'tls';
    const { host, port } = peer;
    this.#tcp = connectTls({ host, port, ...keyedClient({ use: 'backchannel', name, secret }) });
    this.#socket = this.#open(this.#tcp);
    former.terminate();
  }

  #prove(answer: Extract<Answering, { kind: 'answer' }>): void {
    this.#isProving = true;
    this.#socket.once('message', (welcome, isBinary) => {
      if (this.#isOver) return;
      if (isBinary || !answer.isWelcomedBy(textOf(welcome))) {
        this.#refuse('secret');
        return;
      }
      this.#tcp.off('data', this.#count);
      this.#cancelDeadline();
      this.#isOver = true;
      this.#ended({ kind: 'proven', socket: this.#socket, way: this.#way });
    });
    this.#socket.send(answer.text);
  }

  /** Tells the peer the reason. The deadline closes the socket even if the peer doesn't respond. */
  #refuse(refusal: Refusal): void {
    this.#isOver = true;
    this.#socket.close(REFUSALS[refusal]);
    this.#ended({ kind: 'refused', refusal });
  }

  #fail(ending: DialEnding): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#socket.terminate();
    this.#ended(ending);
  }

  readonly #count = (): void => {
    if (this.#tcp.bytesRead > UNPROVEN_BYTES_MAX) this.#fail({ kind: 'notLockstep' });
  };
}

/**
 * A mask of zeros changes no byte, so no pass over the data is needed. Masks prevent attacks on proxies by an
 * attacker who controls the content (RFC 6455 §10.3). Two servers that have authenticated each other send nothing
 * that an attacker chose.
 */
const unmasked = (mask: Buffer): void => {
  mask.fill(0);
};

function endingOf(error: NodeJS.ErrnoException, way: Way): DialEnding {
  const code = error.code ?? '';
  // The TLS alerts with which the peer refuses a wrong key, and a key of another pair. They are in the code or in
  // the text, depending on OpenSSL's version and on when they arrive.
  const told = way === 'tls' ? `${code} ${error.message}` : '';
  if (/illegal.parameter|decrypt.error/i.test(told)) return { kind: 'refused', refusal: 'secret' };
  if (/handshake.failure/i.test(told)) return { kind: 'refused', refusal: 'pairName' };
  if (code === 'ENOTFOUND' || code === 'EAI_AGAIN') return { kind: 'unknownHost' };
  // HPE_: the answer is not HTTP. WS_ERR_: it is not WebSocket. No code: HTTP, but not a valid upgrade.
  if (code === '' || code.startsWith('HPE_') || code.startsWith('WS_ERR_')) return { kind: 'notLockstep' };
  return { kind: code === 'ECONNREFUSED' ? 'nobody' : 'unreachable' };
}
