/** An HTTP service or a REST bridge of Kafka as the destination of a forward. Source: features/forwards/ports.ts. */
import { exposedLogin, type ForwardFailure } from '../core/index.ts';
import type {
  DestinationPosition,
  BatchDestination,
  OutboundMessage,
  PutResult,
  ForwardTarget,
  ConnectionTestResult,
} from '../ports.ts';
import { connectToDestination, hostPortOf, readForwardTlsFiles, type HostPort } from './connect.ts';
import { httpContentOf } from './http-body.ts';
import { HttpClient, type HttpResponse } from './http-client.ts';
import { httpLoginFor, type HttpLogin } from './http-login.ts';
import { retryAfterMs, httpStatusFailure } from './http-status.ts';
import { withRequestTimeout, requestTimeoutMs, DestinationTimeoutError } from './timeouts.ts';
import { isRetriable, kafkaResult } from './kafka.ts';
import type { PayloadEncoder } from './payload-encoder.ts';
import {
  connectionFailure,
  fileFailure,
  temporaryFailure,
  throttledFailure,
  messageFailure,
} from './failures.ts';

/** How much of a response is read. A Kafka bridge lists every record in it. */
const [READ_MAX, READ_PER_MESSAGE] = [256 * 1024, 1024];

const [HEADERS_TOO_LARGE, SERVER_ERROR] = [431, 500];

type Opened = Readonly<{ kind: 'opened'; client: HttpClient; login: HttpLogin }>;

export class HttpDestination implements BatchDestination {
  readonly #target: ForwardTarget;
  readonly #hostPort: HostPort;
  readonly #payloads: PayloadEncoder;
  /** See `openForwarding`. */
  readonly #pausedUntil: Map<string, number>;
  #opened: Opened | null = null;

  constructor(target: ForwardTarget, payloads: PayloadEncoder, pausedUntil: Map<string, number>) {
    this.#target = target;
    this.#hostPort = hostPortOf(target.address);
    this.#payloads = payloads;
    this.#pausedUntil = pausedUntil;
  }

  async open(): Promise<DestinationPosition | ForwardFailure> {
    const opened = await this.#open();
    return opened.kind === 'opened' ? { kind: 'open', through: null, refused: [] } : opened;
  }

  async put(batch: readonly OutboundMessage[]): Promise<PutResult> {
    const opened = this.#opened;
    if (opened === null) return { kind: 'moved' };
    if (batch.length === 0) return { kind: 'taken' };
    const response = await this.#post(opened, batch);
    return response.kind === 'answer' ? this.#evaluate(opened, response, batch.length) : response;
  }

  async test(): Promise<ConnectionTestResult> {
    const opened = await this.#open();
    if (opened.kind !== 'opened') return opened;
    const works = (...doubts: string[]): ConnectionTestResult => ({
      kind: 'works',
      warnings: [...opened.login.warnings, ...doubts],
      ...(doubts.length > 0 && { isUnproven: true }),
    });
    if (this.#target.forward.http.body === 'single')
      return works('the path and the login were not checked, because every request would be a message');
    const response = await this.#post(opened, []);
    if (response.kind !== 'answer') return response;
    const result = await this.#evaluate(opened, response, 0);
    if (!('why' in result)) return works();
    if (result.kind === 'message' || (result.kind === 'unclear' && response.status <= SERVER_ERROR))
      return works(
        `an empty list was not accepted, so only a message can show whether it works: ${result.why}`,
      );
    // A warning may be the cause.
    return { ...result, todo: [...opened.login.warnings, result.todo].filter(Boolean).join('. ') };
  }

  async close(): Promise<void> {
    this.#opened?.client.close();
    this.#opened = null;
  }

  async #open(): Promise<Opened | ForwardFailure> {
    const { forward, address } = this.#target;
    const hostPort = this.#hostPort;
    const until = this.#pausedUntil.get(address) ?? 0;
    if (until > Date.now())
      return throttledFailure(
        `${hostPort.name} has asked for a pause until ${new Date(until).toISOString()}`,
      );
    const reading = Promise.all([
      hostPort.isSecured ? readForwardTlsFiles(forward) : null,
      httpLoginFor(this.#target),
    ]);
    const files = await withRequestTimeout(forward.ackTimeout, reading).catch((error: unknown) =>
      error instanceof DestinationTimeoutError
        ? temporaryFailure("the files of this forward can't be read in time")
        : fileFailure(error),
    );
    if ('kind' in files) return files;
    const [tls, login] = files;
    const exposed = exposedLogin(forward, address, Object.keys(login.headers));
    if (exposed !== null) return exposed;
    try {
      // Shows whether the service is there, without sending anything.
      (await connectToDestination(hostPort, { tls, timeoutMs: forward.ackTimeout })).destroy();
    } catch (error) {
      return connectionFailure(hostPort.name, error);
    }
    this.#opened?.client.close();
    this.#opened = { kind: 'opened', client: new HttpClient(address, tls, forward.ackTimeout), login };
    return this.#opened;
  }

  async #post(
    { client, login }: Opened,
    batch: readonly OutboundMessage[],
  ): Promise<HttpResponse | ForwardFailure> {
    const { http, ackTimeout } = this.#target.forward;
    const { body, headers } = await httpContentOf(batch, http.body, this.#payloads);
    if (this.#opened?.client !== client) return temporaryFailure('the connection was closed');
    return client.post(
      { body, headers: { ...headers, ...login.headers } },
      {
        timeoutMs: requestTimeoutMs(ackTimeout, batch.length, body.length),
        bytesMax: READ_MAX + READ_PER_MESSAGE * batch.length,
      },
    );
  }

  async #evaluate({ login }: Opened, response: HttpResponse, count: number): Promise<PutResult> {
    const { address, forward } = this.#target;
    const form = forward.http.body;
    const service = { name: this.#hostPort.name, redact: login.redact };
    const failure = httpStatusFailure(response, service);
    if (failure === null)
      return form === 'kafka' ? kafkaResult(response.body, count, service) : { kind: 'taken' };
    const pauseMs = retryAfterMs(response.headers['retry-after'], Date.now());
    if (pauseMs !== null) this.#pausedUntil.set(address, Date.now() + pauseMs);
    // The topic is one of the headers.
    else if (form === 'single' && response.status === HEADERS_TOO_LARGE) return messageFailure(failure.why);
    else if (form === 'kafka' && failure.kind === 'unclear' && (await isRetriable(response.body)))
      return { ...failure, kind: 'unavailable' };
    return failure;
  }
}
