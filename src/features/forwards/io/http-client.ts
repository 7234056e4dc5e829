/**
 * An HTTP client that posts to one address over a kept connection, with limits for the time and the size of each
 * response.
 */
import {
  Agent,
  request as requestHttp,
  type ClientRequest,
  type IncomingHttpHeaders,
  type OutgoingHttpHeaders,
} from 'node:http';
import { Agent as SecureAgent, request as requestHttps, type RequestOptions } from 'node:https';
import type { Duplex } from 'node:stream';
import { errorCode } from '../../../base/index.ts';
import type { ForwardFailure } from '../core/index.ts';
import type { TlsFiles } from '../../../io/postgres/index.ts';
import type { ForwardRequestBody } from './request-body.ts';
import { connectToDestination, hostPortOf, type HostPort } from './connect.ts';
import { DestinationTimeoutError } from './timeouts.ts';
import { connectionFailure, forwardFailure } from './failures.ts';

export type HttpContent = Readonly<{ body: ForwardRequestBody; headers: OutgoingHttpHeaders }>;

/** `body`: its start, if it is longer than the limit. */
export type HttpResponse = Readonly<{
  kind: 'answer';
  status: number;
  headers: IncomingHttpHeaders;
  body: Buffer;
}>;

export type HttpLimits = Readonly<{ timeoutMs: number; bytesMax: number }>;

export const isHttpSuccess = (status: number): boolean => status >= 200 && status < 300;

/** `isStale`: the connection was kept from an earlier request and turned out to be closed. */
type Outcome = HttpResponse | Readonly<{ kind: 'failed'; failure: ForwardFailure; isStale: boolean }>;

export class HttpClient {
  readonly #address: string;
  readonly #hostPort: HostPort;
  readonly #agent: Agent;
  #request: ClientRequest | null = null;
  #isClosed = false;

  constructor(address: string, tls: TlsFiles | null, connectMs: number) {
    this.#address = address;
    this.#hostPort = hostPortOf(address);
    this.#agent = new (tls === null ? Agent : SecureAgent)({ keepAlive: true, maxSockets: 1 });
    const createConnection = (
      { servername: serverName }: RequestOptions,
      done: (error: unknown, socket?: Duplex) => void,
    ): void =>
      void connectToDestination(this.#hostPort, {
        tls,
        serverName,
        awaitsTicket: false,
        timeoutMs: connectMs,
      })
        .then((socket) => {
          if (!this.#isClosed) return socket;
          socket.destroy();
          throw new Error('it was closed');
        })
        .then((socket) => done(null, socket), done);
    Object.assign(this.#agent, { createConnection });
  }

  async post(content: HttpContent, limits: HttpLimits): Promise<HttpResponse | ForwardFailure> {
    const until = performance.now() + limits.timeoutMs;
    let outcome = await this.#post(content, limits, until);
    // The service may have closed the kept connection at the same moment.
    if (outcome.kind === 'failed' && outcome.isStale && !this.#isClosed)
      outcome = await this.#post(content, limits, until);
    return outcome.kind === 'failed' ? outcome.failure : outcome;
  }

  close(): void {
    this.#isClosed = true;
    this.#request?.destroy();
    this.#agent.destroy();
  }

  #post(
    { body, headers }: HttpContent,
    { timeoutMs, bytesMax }: HttpLimits,
    until: number,
  ): Promise<Outcome> {
    return new Promise((settle) => {
      const request = (this.#hostPort.isSecured ? requestHttps : requestHttp)(this.#address, {
        method: 'POST',
        agent: this.#agent,
        headers: { 'user-agent': 'lockstep', ...headers, 'content-length': body.length },
      });
      this.#request = request;
      const pieces: Buffer[] = [];
      let head: Pick<HttpResponse, 'status' | 'headers'> | null = null;
      let [isConnected, isSent, isRead, isDone] = [false, false, false, false];
      let size = 0;
      const end = (error: unknown = null): void => {
        if (isDone) return;
        isDone = true;
        clearTimeout(timer);
        if (!isSent || !isRead || size > bytesMax) request.destroy();
        // The status of a failure counts even if the rest is missing.
        if (head !== null && (error === null || !isHttpSuccess(head.status)))
          return settle({ kind: 'answer', ...head, body: Buffer.concat(pieces) });
        const isClosed = ['ECONNRESET', 'EPIPE'].includes(errorCode(error) ?? '');
        settle({
          kind: 'failed',
          failure: isConnected ? this.#failureFor(error) : connectionFailure(this.#hostPort.name, error),
          isStale: request.reusedSocket && head === null && isClosed,
        });
      };
      // A service may confirm before it has read the whole request.
      const proceed = (): void => {
        if (isRead && (isSent || !isHttpSuccess(head?.status ?? 0))) end();
      };
      const timer = setTimeout(
        () => end(new DestinationTimeoutError(timeoutMs)),
        Math.max(0, until - performance.now()),
      );
      request.on('error', end);
      request.on('upgrade', (response, socket) => {
        socket.destroy();
        head = { status: response.statusCode ?? 0, headers: response.headers };
        end();
      });
      request.on('response', (response) => {
        head = { status: response.statusCode ?? 0, headers: response.headers };
        const read = (): void => {
          isRead = true;
          proceed();
        };
        response.on('data', (piece: Buffer) => {
          pieces.push(piece);
          // Each piece also costs memory for itself.
          size += Math.max(piece.length, 16);
          if (size <= bytesMax) return;
          response.pause();
          read();
        });
        response.on('end', read);
        response.on('error', end);
      });
      request.once('socket', () => {
        isConnected = true;
        body
          .writeTo(request)
          .then((isWritten) => {
            if (!isWritten || isDone) return;
            request.end();
            isSent = true;
            proceed();
          })
          .catch(end);
      });
      // Node closes the request without an error if the response was complete.
      request.on('close', () => setImmediate(() => end(new Error('closed'))));
    });
  }

  /** For an error after the connection was opened. */
  #failureFor(error: unknown): ForwardFailure {
    const { name } = this.#hostPort;
    if (error instanceof DestinationTimeoutError)
      return forwardFailure('timeout', `${name} ${error.message}`);
    const code = errorCode(error) ?? '';
    if (code.startsWith('HPE_'))
      return forwardFailure(
        'unclear',
        `${name} did not respond with valid HTTP (${code})`,
        'Check protocol and port in `to`',
      );
    // Refused certificates and broken routes are not caused by a message.
    if (/^(ERR_SSL_.*ALERT|ETIMEDOUT|E(HOST|NET)(UNREACH|DOWN))/.test(code))
      return connectionFailure(name, error);
    return forwardFailure('unclear', `${name} closed the connection before its response was complete`);
  }
}
