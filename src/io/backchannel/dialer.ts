/**
 * One attempt to dial the peer: connect, reconnect with TLS if both servers use it, answer the challenge
 * and check the welcome. It ends exactly once, and reports nothing once it has been abandoned.
 * Source: handshake.ts for the messages.
 */
import { connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { WebSocket } from 'ws';
import { isLoopbackHost, type Cancel, type Clock, type Random } from '../../base/index.ts';
import { keyedClient, secretsOf } from '../tls-port/index.ts';
import {
  respondToChallenge,
  nonceIn,
  REFUSALS,
  refusalOfCloseCode,
  type ChallengeResponse,
  type PairCredentials,
  type HandshakeRefusal,
} from './handshake.ts';
import { generationIn, withGeneration, type Generations } from './generation.ts';
import { HANDSHAKE_TIMEOUT_MS, UNAUTHENTICATED_BYTES_MAX } from './unauthenticated-sockets.ts';
import { nonceWith, tlsIn, negotiateEncryption, type TlsMode, type Encryption } from './encryption.ts';
import {
  webSocketText,
  webSocketOptions,
  type BackchannelAddress,
  type ProvenConnection,
} from './web-socket.ts';

export type DialResult = Readonly<
  /** The welcome has arrived, and frames may follow it. The receiver owns the socket from now on. */
  | ({ kind: 'proven' } & ProvenConnection)
  /** The machine at the peer's address has been replaced. */
  | { kind: 'oldMachine' }
  /** One server refused the other. */
  | { kind: 'refused'; refusal: HandshakeRefusal }
  /** The machine answers, but nothing is listening on the port, or not yet. */
  | { kind: 'nobody' }
  | { kind: 'unreachable' }
  | { kind: 'unknownHost' }
  /** Something other than a backchannel is listening there. */
  | { kind: 'notLockstep' }
>;

export type DialDeps = PairCredentials &
  Readonly<{ peer: BackchannelAddress; generations: Generations; clock: Clock; random: Random }>;

export class Dial {
  readonly #deps: DialDeps;
  readonly #tls: TlsMode;
  readonly #ended: (result: DialResult) => void;
  readonly #cancelDeadline: Cancel;
  /** Starts without TLS. If both servers use TLS, a second connection replaces this one. */
  #encryption: Encryption = 'plain';
  #tcp: Socket;
  #socket: WebSocket;
  #isProving = false;
  #isStopped = false;

  constructor(self: DialDeps, tls: TlsMode, ended: (result: DialResult) => void) {
    this.#deps = self;
    this.#tls = tls;
    this.#ended = ended;
    const { host, port } = self.peer;
    this.#tcp = connect({ host, port });
    this.#socket = this.#open(this.#tcp);
    this.#cancelDeadline = self.clock.after(HANDSHAKE_TIMEOUT_MS, () => {
      this.#fail({ kind: 'unreachable' });
      this.#socket.terminate();
    });
  }

  /**
   * True once the peer's listener has answered and this server has sent its proof. The peer may then accept
   * this connection at any moment.
   */
  get isProving(): boolean {
    return this.#isProving && !this.#isStopped;
  }

  abort(): void {
    this.#isStopped = true;
    this.#socket.terminate();
  }

  #open(tcp: Socket): WebSocket {
    // The name in the URL is never looked up. The peer's real name may be one that a URL can't contain.
    const socket = new WebSocket('ws://peer/lockstep', {
      ...webSocketOptions,
      createConnection: () => tcp,
      generateMask: unmasked,
    });
    const isCurrent = (): boolean => tcp === this.#tcp;
    // Counts before every other listener, and only once `ws` has put back the data that came with the upgrade.
    socket.on('open', () => tcp.prependListener('data', this.#count));
    socket.on('unexpected-response', () => this.#fail({ kind: 'notLockstep' }));
    socket.on('error', (error) => {
      if (isCurrent()) this.#fail(resultOf(error, this.#encryption));
    });
    socket.on('close', (code) => {
      if (!isCurrent()) return;
      this.#cancelDeadline();
      const refusal = refusalOfCloseCode(code);
      this.#fail(refusal === null ? { kind: 'unreachable' } : { kind: 'refused', refusal });
    });
    socket.once('message', (challenge, isBinary) => {
      if (!this.#isStopped) this.#onChallenge(isBinary ? '' : webSocketText(challenge));
    });
    return socket;
  }

  #onChallenge(challenge: string): void {
    const isLocal = isLoopbackHost(this.#tcp.remoteAddress);
    const nonce = nonceWith(withGeneration(this.#deps.random.id(), this.#deps.generations), this.#tls);
    const response = respondToChallenge(challenge, this.#deps, nonce);
    if (response.kind === 'refused') {
      this.#refuse(response.refusal);
      return;
    }
    const generation = generationIn(nonceIn(challenge));
    const peerTls = tlsIn(nonceIn(challenge));
    if (peerTls === null) return this.#refuse('version');
    const encryption = negotiateEncryption(this.#tls, peerTls, isLocal);
    if (encryption === 'none') this.#refuse('tls');
    else if (this.#isOld(generation)) this.#fail({ kind: 'oldMachine' });
    else if (encryption === 'tls' && this.#encryption === 'plain') this.#redialWithTls();
    else this.#prove(response, generation);
  }

  #isOld(generation: number): boolean {
    return generation < this.#deps.generations.peer;
  }

  #redialWithTls(): void {
    const { peer, pairName: name, secret } = this.#deps;
    const previous = this.#socket;
    this.#encryption = 'tls';
    const { host, port } = peer;
    this.#tcp = connectTls({
      host,
      port,
      ...keyedClient({ use: 'backchannel', name, ...secretsOf(secret) }),
    });
    this.#socket = this.#open(this.#tcp);
    previous.terminate();
  }

  #prove(response: Extract<ChallengeResponse, { kind: 'answer' }>, generation: number): void {
    this.#isProving = true;
    this.#socket.once('message', (welcome, isBinary) => {
      if (this.#isStopped) return;
      if (isBinary || !response.isWelcomedBy(webSocketText(welcome))) {
        this.#refuse('secret');
        return;
      }
      // The machine may have been replaced since its challenge.
      if (this.#isOld(generation)) return this.#fail({ kind: 'oldMachine' });
      this.#tcp.off('data', this.#count);
      this.#cancelDeadline();
      this.#isStopped = true;
      this.#ended({
        kind: 'proven',
        socket: this.#socket,
        stream: this.#tcp,
        encryption: this.#encryption,
        generation,
      });
    });
    this.#socket.send(response.text);
  }

  /** Tells the peer the reason. The deadline closes the socket even if the peer doesn't respond. */
  #refuse(refusal: HandshakeRefusal): void {
    this.#isStopped = true;
    this.#socket.close(REFUSALS[refusal]);
    this.#ended({ kind: 'refused', refusal });
  }

  #fail(result: DialResult): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    this.#socket.terminate();
    this.#ended(result);
  }

  readonly #count = (): void => {
    if (this.#tcp.bytesRead > UNAUTHENTICATED_BYTES_MAX) this.#fail({ kind: 'notLockstep' });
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

function resultOf(error: NodeJS.ErrnoException, encryption: Encryption): DialResult {
  const code = error.code ?? '';
  // The TLS alerts with which the peer refuses a wrong key, and a key of another pair. They are in the code or in
  // the text, depending on OpenSSL's version and on when they arrive.
  const alert = encryption === 'tls' ? `${code} ${error.message}` : '';
  if (/illegal.parameter|decrypt.error/i.test(alert)) return { kind: 'refused', refusal: 'secret' };
  if (/handshake.failure/i.test(alert)) return { kind: 'refused', refusal: 'pairName' };
  if (code === 'ENOTFOUND' || code === 'EAI_AGAIN') return { kind: 'unknownHost' };
  // HPE_: the answer is not HTTP. WS_ERR_: it is not WebSocket. No code: HTTP, but not a valid upgrade.
  if (code === '' || code.startsWith('HPE_') || code.startsWith('WS_ERR_')) return { kind: 'notLockstep' };
  return { kind: code === 'ECONNREFUSED' ? 'nobody' : 'unreachable' };
}
