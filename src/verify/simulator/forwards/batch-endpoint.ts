/**
 * The endpoint of a destination that takes batches, as the port shows it: a database or an HTTP service. A request
 * takes time for each message, and continues even if the server has stopped waiting. Source: features/forwards/ports.ts.
 */
import type { Clock } from '../../../base/index.ts';
import {
  comparePositions,
  type ForwardPosition,
  type ForwardFailure,
} from '../../../features/forwards/core/index.ts';
import type {
  DestinationPosition,
  BatchDestination,
  Forwarding,
  OutboundMessage,
  PutResult,
  ForwardTarget,
} from '../../../features/forwards/ports.ts';
import type { LocalClock } from '../time/local-clock.ts';
import type { SimRandom } from '../time/sim-random.ts';
import { arrivalOf, type SimDestination, type DestinationResponse } from './destination.ts';
import type { SimEndpoint } from './endpoint.ts';

export type BatchEndpointSettings = Readonly<{
  /** A database keeps a position. Kafka answers for each message; the others take all messages or none. */
  kind: 'database' | 'http' | 'kafka';
  msPerMessage: number;
}>;

const ROUND_TRIP_MS = 2;

const failure = (kind: ForwardFailure['kind'], what: string): ForwardFailure => ({
  kind,
  why: `the destination ${what}`,
  todo: '',
});

const TIMEOUT = failure('timeout', 'has not answered in time');
const CLOSED = failure('unclear', 'has closed the connection');
const UNREACHABLE = failure('later', 'is not responding');

/** Null: no answer. */
const FAILURES: Readonly<Record<Exclude<DestinationResponse, 'accept'>, ForwardFailure | null>> = {
  busy: failure('later', 'asks for a pause'),
  unavailable: failure('unavailable', 'is unavailable'),
  silence: null,
  refuse: failure('message', 'refuses a message'),
  unclear: failure('unclear', 'reports an error'),
  close: CLOSED,
};

/** The connection of one `BatchDestination`. */
type Connection = {
  isOpen: boolean;
  inFlight: number;
  readonly process: LocalClock;
  readonly timeoutMs: number;
};

type Request = Readonly<{ expiresAt: number; abort: () => void }>;

export class BatchEndpoint implements SimEndpoint {
  inFlight = 0;
  readonly #clock: Clock;
  readonly #random: SimRandom;
  readonly #destination: SimDestination;
  readonly #settings: BatchEndpointSettings;
  readonly #requests = new Set<Request>();
  #through: ForwardPosition = { epoch: 0, seq: 0, index: 0 };
  #refused: readonly ForwardPosition[] = [];
  #mark: string | undefined;

  constructor(clock: Clock, random: SimRandom, destination: SimDestination, settings: BatchEndpointSettings) {
    this.#clock = clock;
    this.#random = random;
    this.#destination = destination;
    this.#settings = settings;
  }

  port(process: LocalClock): Pick<Forwarding, 'batchDestination'> {
    return { batchDestination: (target) => this.#farSide(process, target) };
  }

  disconnect(): void {
    for (const { abort } of this.#requests) abort();
  }

  get #isDatabase(): boolean {
    return this.#settings.kind === 'database';
  }

  #farSide(process: LocalClock, { forward }: ForwardTarget): BatchDestination {
    const connection: Connection = { isOpen: false, inFlight: 0, process, timeoutMs: forward.ackTimeout };
    const dryRun = (message: OutboundMessage): Promise<PutResult> =>
      this.#request(connection, 1, () => this.#firstFailure([message]));
    return {
      open: () => this.#open(connection),
      put: (batch, after, refused, mark) =>
        this.#request(connection, batch.length, () =>
          this.#isDatabase ? this.#insert(batch, after, refused, mark) : this.#post(batch),
        ),
      ...(this.#isDatabase ? { dryRun } : {}),
      test: () => Promise.resolve({ kind: 'works', warnings: [] }),
      close: () => {
        connection.isOpen = false;
        return Promise.resolve();
      },
    };
  }

  #open(connection: Connection): Promise<DestinationPosition | ForwardFailure> {
    const { process, timeoutMs } = connection;
    const { outage } = this.#destination;
    // The kernel of a silent HTTP service still accepts connections.
    const isSilent = outage === 'silence' && this.#isDatabase;
    return new Promise((settle) => {
      this.#clock.after(isSilent ? timeoutMs : ROUND_TRIP_MS, () => {
        const result = isSilent ? UNREACHABLE : this.#opened();
        connection.isOpen = result.kind === 'open';
        process.whenAwake(() => settle(result));
      });
    });
  }

  #opened(): DestinationPosition | ForwardFailure {
    const { outage } = this.#destination;
    if (outage === 'unreachable') return UNREACHABLE;
    if (outage === 'unauthorised') return failure('setUp', 'refuses the password');
    if (!this.#isDatabase) return { kind: 'open', through: null, refused: [] };
    // The port ends transactions that have lasted longer than the timeout.
    for (const { expiresAt, abort } of this.#requests) if (expiresAt <= this.#clock.now()) abort();
    return { kind: 'open', through: this.#through, refused: this.#refused, mark: this.#mark };
  }

  /** `handle`: does the work once its time has passed, and returns the answer or null. */
  async #request(
    connection: Connection,
    messages: number,
    handle: () => PutResult | null,
  ): Promise<PutResult> {
    const { process, timeoutMs } = connection;
    const destination = this.#destination;
    if (!connection.isOpen) return { kind: 'moved' };
    connection.inFlight += messages;
    this.inFlight = Math.max(this.inFlight, connection.inFlight);
    const result = await new Promise<PutResult>((settle) => {
      process.after(timeoutMs, () => settle(TIMEOUT));
      const respond = (response: PutResult | null): void => {
        this.#requests.delete(request);
        cancel();
        if (response !== null) process.whenAwake(() => settle(response));
      };
      const request = { expiresAt: this.#clock.now() + timeoutMs, abort: () => respond(CLOSED) };
      const cancel = this.#clock.after(ROUND_TRIP_MS + messages * this.#settings.msPerMessage, () => {
        const response = handle();
        if (!destination.losesResponse()) respond(response);
        else respond(this.#random.chance(0.5) ? CLOSED : null);
      });
      this.#requests.add(request);
    });
    connection.inFlight -= messages;
    if (this.#isDatabase && (result === TIMEOUT || result === CLOSED)) connection.isOpen = false;
    return result;
  }

  /** One transaction, which moves the position only from the expected one. */
  #insert(
    batch: readonly OutboundMessage[],
    after: ForwardPosition | null,
    refused: readonly ForwardPosition[],
    mark: string,
  ): PutResult | null {
    if (after === null || comparePositions(after, this.#through) !== 0) return { kind: 'moved' };
    const result = this.#allOrNone(batch);
    if (result?.kind !== 'taken') return result;
    this.#through = batch.at(-1)?.position ?? after;
    this.#mark = mark;
    this.#refused = refused;
    return result;
  }

  #post(batch: readonly OutboundMessage[]): PutResult | null {
    if (this.#settings.kind !== 'kafka') return this.#allOrNone(batch);
    const stored: number[] = [];
    let first: ForwardFailure | null = null;
    for (const [index, { mapped, payload }] of batch.entries()) {
      const arrival = arrivalOf(mapped, payload);
      const response = this.#destination.respond(arrival);
      if (response === 'silence' || response === 'close') return FAILURES[response];
      if (response === 'accept') {
        this.#destination.store(arrival);
        stored.push(index);
      } else first ??= FAILURES[response];
    }
    return first === null ? { kind: 'taken' } : { ...first, stored };
  }

  #allOrNone(batch: readonly OutboundMessage[]): PutResult | null {
    const result = this.#firstFailure(batch);
    if (result?.kind === 'taken')
      for (const { mapped, payload } of batch) this.#destination.store(arrivalOf(mapped, payload));
    return result;
  }

  #firstFailure(batch: readonly OutboundMessage[]): PutResult | null {
    for (const { mapped, payload } of batch) {
      const response = this.#destination.respond(arrivalOf(mapped, payload));
      if (response !== 'accept') return FAILURES[response];
    }
    return { kind: 'taken' };
  }
}
