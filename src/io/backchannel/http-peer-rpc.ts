/**
 * Implements the port `PeerRpc` over HTTP, on the port of the backchannel. Each request uses a
 * connection of its own, beside the one for frames.
 *
 *     POST /questions/<subject>      the payload as JSON
 *     authorization: Lockstep <number> <digest> <proof>
 *
 * The digest is that of the payload. The proof is an HMAC with the pair's secret. It covers the number, the
 * subject, the digest and the processes on both sides, and no number is accepted twice. An eavesdropper
 * therefore can't repeat a request. Requests are encrypted if the frames are, or if their subject is confidential.
 * Without encryption, nothing authenticates a response.
 */
import { createHash, createHmac } from 'node:crypto';
import {
  request as httpRequest,
  type IncomingMessage,
  type RequestOptions,
  type ServerResponse,
} from 'node:http';
import { connect as connectTls, type TLSSocket } from 'node:tls';
import { pipeline, Readable } from 'node:stream';
import { errorText } from '../../base/index.ts';
import type { Incarnation } from '../../core/pair/index.ts';
import type { RpcResult, RpcHandler, Bytes, LineProbe, PeerRpc } from '../../ports/index.ts';
import {
  isSameSecret,
  isSecure,
  keyedClient,
  acceptedSecrets,
  secretsOf,
  type SecretSource,
} from '../tls-port/index.ts';
import type { Encryption } from './encryption.ts';
import { answerLineProbe, LINE_PATH, LINE_SUBJECT, openLineProbe } from './http-line-probe.ts';
import { paced } from './pacing.ts';
import type { BackchannelAddress } from './web-socket.ts';

const PATH = '/questions/';
const REQUEST_BYTES_MAX = 16 * 1024 * 1024;
const RESPONSE_TIMEOUT_MS = 10_000;
/**
 * Requests that are sent at the same time may arrive out of order. This limits how far behind the highest
 * number one may be.
 */
const REPLAY_WINDOW = 1_000;

/** What the connected peer reported in its hello. */
type PeerInfo = Readonly<{ incarnation: Incarnation; answers: readonly string[] }>;

export type HttpPeerRpcDeps = Readonly<{
  incarnation: Incarnation;
  pairName: string;
  secret: SecretSource;
  peer: BackchannelAddress;
  /** Null while the peer is not connected. */
  peerInfo: () => PeerInfo | null;
}>;

export class HttpPeerRpc implements PeerRpc {
  readonly #deps: HttpPeerRpcDeps;
  readonly #handlers = new Map<string, RpcHandler>();
  readonly #confidential = new Set<string>();
  #lastNumber = 0;
  /** The request numbers received so far from the peer's current process. */
  #received: Readonly<{ of: Incarnation; numbers: Set<number> }> | null = null;
  #highest = 0;
  #encryption: Encryption = 'plain';

  constructor(deps: HttpPeerRpcDeps) {
    this.#deps = deps;
  }

  /** The subjects that this server lists in its hello. */
  get subjects(): readonly string[] {
    return [...this.#handlers.keys(), LINE_SUBJECT];
  }

  handle(subject: string, handler: RpcHandler, { isConfidential } = { isConfidential: false }): void {
    this.#handlers.set(subject, handler);
    if (isConfidential) this.#confidential.add(subject);
  }

  /** Called when the two servers have connected. Requests then use TLS if that connection does. */
  setEncryption(encryption: Encryption): void {
    this.#encryption = encryption;
  }

  async request(
    subject: string,
    payload: unknown,
    timeoutMs = RESPONSE_TIMEOUT_MS,
  ): Promise<RpcResult<unknown>> {
    const result = await this.fetch(subject, payload, timeoutMs);
    if (result.kind !== 'answered') return result;
    try {
      return { kind: 'answered', value: JSON.parse(await textOf(result.value)) };
    } catch (failure) {
      return { kind: 'silent', why: `the other server's response was interrupted: ${errorText(failure)}` };
    }
  }

  fetch(subject: string, payload: unknown, timeoutMs = RESPONSE_TIMEOUT_MS): Promise<RpcResult<Bytes>> {
    const { incarnation, peer, peerInfo, secret } = this.#deps;
    const info = peerInfo();
    if (info === null) return Promise.resolve({ kind: 'silent', why: 'the other server is not connected' });
    if (!info.answers.includes(subject))
      return Promise.resolve({
        kind: 'unknown',
        why: `the other server takes no requests about ${subject}. Compare the profiles and releases of both servers`,
      });
    const body = Buffer.from(JSON.stringify(payload ?? null));
    const number = ++this.#lastNumber;
    const digest = digestOf(body);
    const proof = proofOf(
      { from: incarnation, to: info.incarnation, number, subject, digest },
      secretsOf(secret).secret,
    );
    return new Promise((settle) => {
      const silent = (failure: Error): void => settle({ kind: 'silent', why: failure.message });
      const outgoing = httpRequest(
        {
          ...peer,
          method: 'POST',
          path: PATH + subject,
          ...this.#connection(subject),
          headers: { authorization: `Lockstep ${number} ${digest} ${proof}`, 'content-length': body.length },
        },
        (response) => {
          if (response.statusCode === 200) return settle({ kind: 'answered', value: response });
          void textOf(response).then((why) => settle({ kind: 'refused', why }), silent);
        },
      );
      outgoing.setTimeout(timeoutMs, () =>
        outgoing.destroy(new Error(`the other server has not responded for ${timeoutMs} ms`)),
      );
      outgoing.once('error', silent);
      outgoing.end(body);
    });
  }

  openLineProbe(): LineProbe {
    return openLineProbe(() => this.#connectTls());
  }

  /** Opens a new connection for each request. A reused one could lead to a process that has ended. */
  #connection(subject: string): RequestOptions {
    if (this.#encryption === 'plain' && !this.#confidential.has(subject)) return { agent: false };
    return { createConnection: () => this.#connectTls() };
  }

  #connectTls(): TLSSocket {
    const { peer, pairName: name, secret } = this.#deps;
    return connectTls({ ...peer, ...keyedClient({ use: 'backchannel', name, ...secretsOf(secret) }) });
  }

  /**
   * Returns false if the request is not an RPC. Calls `authenticated` once the peer has proven itself; from then
   * on, its deadline no longer applies.
   */
  accept(request: IncomingMessage, response: ServerResponse, authenticated: () => void): boolean {
    const { url = '', method, headers } = request;
    if (method !== 'POST' || !url.startsWith(PATH) || headers.authorization === undefined) return false;
    this.#handle(request, response, authenticated).catch((failure: unknown) =>
      refuse(response, 500, errorText(failure)),
    );
    return true;
  }

  async #handle(
    request: IncomingMessage,
    response: ServerResponse,
    authenticated: () => void,
  ): Promise<void> {
    if (request.url === LINE_PATH && isSecure(request.socket)) {
      authenticated();
      return answerLineProbe(request, response);
    }
    const subject = (request.url ?? '').slice(PATH.length);
    const [, number = '', digest = '', proof = ''] = (request.headers.authorization ?? '').split(' ');
    const from = this.#deps.peerInfo()?.incarnation ?? null;
    if (from === null)
      return refuse(response, 403, 'this server is not connected to the one that sent the request');
    const fields = { from, to: this.#deps.incarnation, number: Number(number), subject, digest };
    const isProven = acceptedSecrets(this.#deps.secret).some((one) =>
      isSameSecret(proof, proofOf(fields, one)),
    );
    if (!isProven || !this.#isNew(from, fields.number))
      return refuse(response, 403, 'the request does not prove that it comes from the other server');
    if (this.#confidential.has(subject) && !isSecure(request.socket))
      return refuse(response, 403, `requests about ${subject} must be encrypted`);
    authenticated();
    const body = await bytesOf(request, REQUEST_BYTES_MAX);
    if (digestOf(body) !== digest) return refuse(response, 400, 'the request was modified in transit');
    const handler = this.#handlers.get(subject);
    if (handler === undefined)
      return refuse(response, 404, `this server has no information about ${subject}`);
    const result = await handler(JSON.parse(body.toString('utf8')));
    response.writeHead(200, { connection: 'close' });
    if (!isBytes(result)) response.end(JSON.stringify(result ?? null));
    // An error ends the connection, which shows the other server that the answer is incomplete.
    else pipeline(Readable.from(paced(result, this.openLineProbe())), response, () => undefined);
  }

  #isNew(of: Incarnation, number: number): boolean {
    if (this.#received?.of !== of) {
      this.#received = { of, numbers: new Set() };
      this.#highest = 0;
    }
    const { numbers } = this.#received;
    if (number <= this.#highest - REPLAY_WINDOW || numbers.has(number)) return false;
    numbers.add(number);
    this.#highest = Math.max(this.#highest, number);
    numbers.delete(this.#highest - REPLAY_WINDOW);
    return true;
  }
}

function proofOf({ from, to, number, subject, digest }: SignedFields, secret: string): string {
  const signed = JSON.stringify(['lockstep question 1', from, to, number, subject, digest]);
  return createHmac('sha256', secret).update(signed).digest('hex');
}

type SignedFields = Readonly<{
  from: Incarnation;
  to: Incarnation;
  number: number;
  subject: string;
  digest: string;
}>;

const digestOf = (body: Uint8Array): string => createHash('sha256').update(body).digest('hex');

const isBytes = (value: unknown): value is Bytes =>
  typeof value === 'object' && value !== null && Symbol.asyncIterator in value;

function refuse(response: ServerResponse, status: number, why: string): void {
  if (response.headersSent) {
    response.destroy();
    return;
  }
  response.writeHead(status, { connection: 'close', 'content-type': 'text/plain; charset=utf-8' });
  response.end(why);
}

async function bytesOf(stream: Bytes, bytesMax: number): Promise<Buffer> {
  const pieces: Uint8Array[] = [];
  let length = 0;
  for await (const piece of stream) {
    length += piece.length;
    if (length > bytesMax) throw new Error(`more than ${bytesMax} bytes`);
    pieces.push(piece);
  }
  return Buffer.concat(pieces);
}

const textOf = async (stream: Bytes): Promise<string> => (await bytesOf(stream, Infinity)).toString('utf8');
