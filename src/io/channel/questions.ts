/**
 * Implements the port `PeerRpc` over HTTP, on the port of the backchannel. Each request uses a
 * connection of its own, beside the one for frames.
 *
 *     POST /questions/<subject>      the payload as JSON
 *     authorization: Lockstep <number> <digest> <proof>
 *
 * The digest is that of the payload. The proof is an HMAC with the pair's secret. It covers the number, the
 * subject, the digest and the processes on both sides, and no number is accepted twice. An eavesdropper
 * therefore can't repeat a request. Requests are encrypted if the frames are.
 */
import { createHash, createHmac } from 'node:crypto';
import {
  request as httpRequest,
  type IncomingMessage,
  type RequestOptions,
  type ServerResponse,
} from 'node:http';
import { connect as connectTls } from 'node:tls';
import { pipeline, Readable } from 'node:stream';
import { errorText } from '../../base/index.ts';
import type { Incarnation } from '../../core/pair/index.ts';
import type { Answer, Answerer, Bytes, PeerQuestions } from '../../ports/index.ts';
import { isSameText, keyedClient } from '../tls-port/index.ts';
import type { Way } from './way.ts';
import type { Address } from './web-socket.ts';

const PATH = '/questions/';
const QUESTION_BYTES_MAX = 16 * 1024 * 1024;
const ANSWER_MS_MAX = 10_000;
/**
 * Requests that are sent at the same time may arrive out of order. This limits how far behind the highest
 * number one may be.
 */
const DISORDER_MAX = 1_000;

/** What the connected peer reported in its hello. */
export type PeerKnown = Readonly<{ incarnation: Incarnation; answers: readonly string[] }>;

export type QuestionsParts = Readonly<{
  incarnation: Incarnation;
  pairName: string;
  secret: string;
  peer: Address;
  /** Null while the peer is not connected. */
  known: () => PeerKnown | null;
}>;

export class HttpQuestions implements PeerQuestions {
  readonly #parts: QuestionsParts;
  readonly #answerers = new Map<string, Answerer>();
  #asked = 0;
  /** The request numbers received so far from the peer's current process. */
  #heard: Readonly<{ of: Incarnation; numbers: Set<number> }> | null = null;
  #highest = 0;
  #way: Way = 'plain';

  constructor(parts: QuestionsParts) {
    this.#parts = parts;
  }

  /** The subjects that this server lists in its hello. */
  get subjects(): readonly string[] {
    return [...this.#answerers.keys()];
  }

  answer(subject: string, answerer: Answerer): void {
    this.#answerers.set(subject, answerer);
  }

  /** Called when the two servers have connected. Requests then use TLS if that connection does. */
  met(way: Way): void {
    this.#way = way;
  }

  async ask(subject: string, question: unknown, msMax = ANSWER_MS_MAX): Promise<Answer<unknown>> {
    const answer = await this.fetch(subject, question, msMax);
    if (answer.kind !== 'answered') return answer;
    try {
      return { kind: 'answered', value: JSON.parse(await textOf(answer.value)) };
    } catch (failure) {
      return { kind: 'silent', why: `the other server's response was interrupted: ${errorText(failure)}` };
    }
  }

  fetch(subject: string, question: unknown, msMax = ANSWER_MS_MAX): Promise<Answer<Bytes>> {
    const { incarnation, peer, known } = this.#parts;
    const there = known();
    if (there === null) return Promise.resolve({ kind: 'silent', why: 'the other server is not connected' });
    if (!there.answers.includes(subject))
      return Promise.resolve({
        kind: 'unknown',
        why: `the other server's release does not support requests about ${subject}. Upgrade it`,
      });
    const body = Buffer.from(JSON.stringify(question ?? null));
    const number = ++this.#asked;
    const digest = digestOf(body);
    const proof = this.#proof({ from: incarnation, to: there.incarnation, number, subject, digest });
    return new Promise((settle) => {
      const silent = (failure: Error): void => settle({ kind: 'silent', why: failure.message });
      const asking = httpRequest(
        {
          ...peer,
          method: 'POST',
          path: PATH + subject,
          ...this.#connection(),
          headers: { authorization: `Lockstep ${number} ${digest} ${proof}`, 'content-length': body.length },
        },
        (response) => {
          if (response.statusCode === 200) return settle({ kind: 'answered', value: response });
          void textOf(response).then((why) => settle({ kind: 'refused', why }), silent);
        },
      );
      asking.setTimeout(msMax, () =>
        asking.destroy(new Error(`the other server has not responded for ${msMax} ms`)),
      );
      asking.once('error', silent);
      asking.end(body);
    });
  }

  /** Opens a new connection for each request. A reused one could lead to a process that has ended. */
  #connection(): RequestOptions {
    const { peer, pairName: name, secret } = this.#parts;
    if (this.#way === 'plain') return { agent: false };
    const key = keyedClient({ use: 'backchannel', name, secret });
    return { createConnection: () => connectTls({ ...peer, ...key }) };
  }

  /**
   * Returns false if the request is not an RPC. Calls `authenticated` once the peer has proven itself; from then
   * on, its deadline no longer applies.
   */
  take(request: IncomingMessage, response: ServerResponse, proven: () => void): boolean {
    const { url = '', method, headers } = request;
    if (method !== 'POST' || !url.startsWith(PATH) || headers.authorization === undefined) return false;
    this.#answer(request, response, proven).catch((failure: unknown) =>
      refuse(response, 500, errorText(failure)),
    );
    return true;
  }

  async #answer(request: IncomingMessage, response: ServerResponse, proven: () => void): Promise<void> {
    const subject = (request.url ?? '').slice(PATH.length);
    const [, number = '', digest = '', proof = ''] = (request.headers.authorization ?? '').split(' ');
    const from = this.#parts.known()?.incarnation ?? null;
    if (from === null)
      return refuse(response, 403, 'this server is not connected to the one that sent the request');
    const matter = { from, to: this.#parts.incarnation, number: Number(number), subject, digest };
    if (!isSameText(proof, this.#proof(matter)) || !this.#isNew(from, matter.number))
      return refuse(response, 403, 'the request does not prove that it comes from the other server');
    proven();
    const body = await bytesOf(request, QUESTION_BYTES_MAX);
    if (digestOf(body) !== digest) return refuse(response, 400, 'the request was modified in transit');
    const answerer = this.#answerers.get(subject);
    if (answerer === undefined)
      return refuse(response, 404, `this server has no information about ${subject}`);
    const answer = await answerer(JSON.parse(body.toString('utf8')));
    response.writeHead(200, { connection: 'close' });
    if (!isBytes(answer)) response.end(JSON.stringify(answer ?? null));
    // An error ends the connection, which shows the other server that the answer is incomplete.
    else pipeline(Readable.from(answer), response, () => undefined);
  }

  #isNew(of: Incarnation, number: number): boolean {
    if (this.#heard?.of !== of) {
      this.#heard = { of, numbers: new Set() };
      this.#highest = 0;
    }
    const { numbers } = this.#heard;
    if (number <= this.#highest - DISORDER_MAX || numbers.has(number)) return false;
    numbers.add(number);
    this.#highest = Math.max(this.#highest, number);
    numbers.delete(this.#highest - DISORDER_MAX);
    return true;
  }

  #proof({ from, to, number, subject, digest }: Matter): string {
    const said = JSON.stringify(['lockstep question 1', from, to, number, subject, digest]);
    return createHmac('sha256', this.#parts.secret).update(said).digest('hex');
  }
}

type Matter = Readonly<{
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
