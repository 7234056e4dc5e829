/** An HTTP service or a REST bridge of Kafka as the destination of a forward. Source: ports/forwarding.ts. */
import type { Trouble } from '../../core/forwards/index.ts';
import type { FarPosition, FarSide, Outbound, PutResult, Target, TestResult } from '../../ports/index.ts';
import { connected, placeOf, tlsFiles, type Place } from './connecting.ts';
import { contentOf } from './http-body.ts';
import { HttpClient, type Answer } from './http-client.ts';
import { loginFor, type Login } from './http-login.ts';
import { pauseIn, statusTrouble } from './http-status.ts';
import { inTime, requestMs, TimedOut } from './in-time.ts';
import { isRetriable, kafkaResult } from './kafka.ts';
import type { Payloads } from './payload.ts';
import { connectionTrouble, fileTrouble, later, pause, refusal } from './trouble.ts';

/** How much of a response is read. A Kafka bridge lists every record in it. */
const [READ_MAX, READ_PER_MESSAGE] = [256 * 1024, 1024];

const [HEADERS_TOO_LARGE, SERVER_ERROR] = [431, 500];

type Opened = Readonly<{ kind: 'opened'; client: HttpClient; login: Login }>;

export class HttpSide implements FarSide {
  readonly #target: Target;
  readonly #place: Place;
  readonly #payloads: Payloads;
  /** See `openForwarding`. */
  readonly #pauses: Map<string, number>;
  #opened: Opened | null = null;

  constructor(target: Target, payloads: Payloads, pauses: Map<string, number>) {
    this.#target = target;
    this.#place = placeOf(target.address);
    this.#payloads = payloads;
    this.#pauses = pauses;
  }

  async open(): Promise<FarPosition | Trouble> {
    const opened = await this.#open();
    return opened.kind === 'opened' ? { kind: 'open', through: null, refused: [] } : opened;
  }

  async put(batch: readonly Outbound[]): Promise<PutResult> {
    const opened = this.#opened;
    if (opened === null) return { kind: 'moved' };
    if (batch.length === 0) return { kind: 'taken' };
    const answer = await this.#post(opened, batch);
    return answer.kind === 'answer' ? this.#judged(opened, answer, batch.length) : answer;
  }

  async test(): Promise<TestResult> {
    const opened = await this.#open();
    if (opened.kind !== 'opened') return opened;
    const works = (...more: string[]): TestResult => ({
      kind: 'works',
      warnings: [...opened.login.warnings, ...more],
    });
    if (this.#target.forward.http.body === 'single')
      return works('the path and the login were not checked, because every request would be a message');
    const answer = await this.#post(opened, []);
    if (answer.kind !== 'answer') return answer;
    const result = await this.#judged(opened, answer, 0);
    if (!('why' in result)) return works();
    if (result.kind === 'message' || (result.kind === 'unclear' && answer.status <= SERVER_ERROR))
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

  async #open(): Promise<Opened | Trouble> {
    const { forward, address } = this.#target;
    const place = this.#place;
    const until = this.#pauses.get(address) ?? 0;
    if (until > Date.now())
      return pause(`${place.name} has asked for a pause until ${new Date(until).toISOString()}`);
    const reading = Promise.all([place.isSecured ? tlsFiles(forward) : null, loginFor(this.#target)]);
    const files = await inTime(forward.ackTimeout, reading).catch((error: unknown) =>
      error instanceof TimedOut
        ? later("the files of this forward can't be read in time")
        : fileTrouble(error),
    );
    if ('kind' in files) return files;
    const [tls, login] = files;
    try {
      // Shows whether the service is there, without sending anything.
      (await connected(place, { tls, timeoutMs: forward.ackTimeout })).destroy();
    } catch (error) {
      return connectionTrouble(place.name, error);
    }
    this.#opened?.client.close();
    this.#opened = { kind: 'opened', client: new HttpClient(address, tls, forward.ackTimeout), login };
    return this.#opened;
  }

  async #post({ client, login }: Opened, batch: readonly Outbound[]): Promise<Answer | Trouble> {
    const { http, ackTimeout } = this.#target.forward;
    const { body, headers } = await contentOf(batch, http.body, this.#payloads);
    if (this.#opened?.client !== client) return later('the connection was closed');
    return client.post(
      { body, headers: { ...headers, ...login.headers } },
      {
        timeoutMs: requestMs(ackTimeout, batch.length, body.length),
        bytesMax: READ_MAX + READ_PER_MESSAGE * batch.length,
      },
    );
  }

  async #judged({ login }: Opened, answer: Answer, count: number): Promise<PutResult> {
    const { address, forward } = this.#target;
    const form = forward.http.body;
    const service = { name: this.#place.name, shown: login.shown };
    const trouble = statusTrouble(answer, service);
    if (trouble === null)
      return form === 'kafka' ? kafkaResult(answer.body, count, service) : { kind: 'taken' };
    const pauseMs = pauseIn(answer.headers['retry-after'], Date.now());
    if (pauseMs !== null) this.#pauses.set(address, Date.now() + pauseMs);
    // The topic is one of the headers.
    else if (form === 'single' && answer.status === HEADERS_TOO_LARGE) return refusal(trouble.why);
    else if (form === 'kafka' && trouble.kind === 'unclear' && (await isRetriable(answer.body)))
      return { ...trouble, kind: 'unavailable' };
    return trouble;
  }
}
