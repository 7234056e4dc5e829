/**
 * The endpoint of a destination that takes batches, as the port shows it: a database or an HTTP service. A request
 * takes time for each message, and continues even if the server has stopped waiting. Source: ports/forwarding.ts.
 */
import type { Clock } from '../../base/index.ts';
import { comparePositions, type Position, type Trouble } from '../../core/forwards/index.ts';
import type { FarPosition, FarSide, Forwarding, Outbound, PutResult, Target } from '../../ports/index.ts';
import type { LocalClock } from '../time/local-clock.ts';
import type { SimRandom } from '../time/sim-random.ts';
import { arrivalOf, type Destination, type Response } from './destination.ts';
import type { Endpoint } from './endpoint.ts';

export type BatchTerms = Readonly<{
  /** A database keeps a position. Kafka answers for each message; the others take all messages or none. */
  kind: 'database' | 'http' | 'kafka';
  msPerMessage: number;
}>;

const ROUND_TRIP_MS = 2;

const trouble = (kind: Trouble['kind'], what: string): Trouble => ({
  kind,
  why: `the destination ${what}`,
  todo: '',
});

const TIMEOUT = trouble('timeout', 'has not answered in time');
const CLOSED = trouble('unclear', 'has closed the connection');
const UNREACHABLE = trouble('later', 'is not responding');

/** Null: no answer. */
const TROUBLES: Readonly<Record<Exclude<Response, 'accept'>, Trouble | null>> = {
  busy: trouble('later', 'asks for a pause'),
  unavailable: trouble('unavailable', 'is unavailable'),
  silence: null,
  refuse: trouble('message', 'refuses a message'),
  unclear: trouble('unclear', 'reports an error'),
  close: CLOSED,
};

/** The connection of one `FarSide`. */
type Connection = {
  isOpen: boolean;
  inFlight: number;
  readonly process: LocalClock;
  readonly timeoutMs: number;
};

type Request = Readonly<{ expiresAt: number; abort: () => void }>;

export class BatchEndpoint implements Endpoint {
  inFlight = 0;
  readonly #clock: Clock;
  readonly #random: SimRandom;
  readonly #destination: Destination;
  readonly #terms: BatchTerms;
  readonly #requests = new Set<Request>();
  #through: Position = { epoch: 0, seq: 0, index: 0 };
  #refused: readonly Position[] = [];

  constructor(clock: Clock, random: SimRandom, destination: Destination, terms: BatchTerms) {
    this.#clock = clock;
    this.#random = random;
    this.#destination = destination;
    this.#terms = terms;
  }

  port(process: LocalClock): Pick<Forwarding, 'farSide'> {
    return { farSide: (target) => this.#farSide(process, target) };
  }

  hangUp(): void {
    for (const { abort } of this.#requests) abort();
  }

  get #isDatabase(): boolean {
    return this.#terms.kind === 'database';
  }

  #farSide(process: LocalClock, { forward }: Target): FarSide {
    const connection: Connection = { isOpen: false, inFlight: 0, process, timeoutMs: forward.ackTimeout };
    const dryRun = (message: Outbound): Promise<PutResult> =>
      this.#request(connection, 1, () => this.#firstTrouble([message]));
    return {
      open: () => this.#open(connection),
      put: (batch, after, refused) =>
        this.#request(connection, batch.length, () =>
          this.#isDatabase ? this.#insert(batch, after, refused) : this.#post(batch),
        ),
      ...(this.#isDatabase ? { dryRun } : {}),
      test: () => Promise.resolve({ kind: 'works', warnings: [] }),
      close: () => {
        connection.isOpen = false;
        return Promise.resolve();
      },
    };
  }

  #open(connection: Connection): Promise<FarPosition | Trouble> {
    const { process, timeoutMs } = connection;
    const { outage } = this.#destination;
    // The kernel of a silent HTTP service still accepts connections.
    const isSilent = outage === 'silence' && this.#isDatabase;
    return new Promise((settle) => {
      this.#clock.after(isSilent ? timeoutMs : ROUND_TRIP_MS, () => {
        const answer = isSilent ? UNREACHABLE : this.#opened();
        connection.isOpen = answer.kind === 'open';
        process.whenAwake(() => settle(answer));
      });
    });
  }

  #opened(): FarPosition | Trouble {
    const { outage } = this.#destination;
    if (outage === 'unreachable') return UNREACHABLE;
    if (outage === 'unauthorised') return trouble('setUp', 'refuses the password');
    if (!this.#isDatabase) return { kind: 'open', through: null, refused: [] };
    // The port ends transactions that have lasted longer than the timeout.
    for (const { expiresAt, abort } of this.#requests) if (expiresAt <= this.#clock.now()) abort();
    return { kind: 'open', through: this.#through, refused: this.#refused };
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
      const answer = (given: PutResult | null): void => {
        this.#requests.delete(request);
        cancel();
        if (given !== null) process.whenAwake(() => settle(given));
      };
      const request = { expiresAt: this.#clock.now() + timeoutMs, abort: () => answer(CLOSED) };
      const cancel = this.#clock.after(ROUND_TRIP_MS + messages * this.#terms.msPerMessage, () => {
        const given = handle();
        if (!destination.losesAnswer()) answer(given);
        else answer(this.#random.chance(0.5) ? CLOSED : null);
      });
      this.#requests.add(request);
    });
    connection.inFlight -= messages;
    if (this.#isDatabase && (result === TIMEOUT || result === CLOSED)) connection.isOpen = false;
    return result;
  }

  /** One transaction, which moves the position only from the expected one. */
  #insert(
    batch: readonly Outbound[],
    after: Position | null,
    refused: readonly Position[],
  ): PutResult | null {
    if (after === null || comparePositions(after, this.#through) !== 0) return { kind: 'moved' };
    const result = this.#allOrNone(batch);
    if (result?.kind !== 'taken') return result;
    const last = batch.at(-1)?.position ?? after;
    if (comparePositions(last, after) > 0) this.#through = last;
    this.#refused = refused;
    return result;
  }

  #post(batch: readonly Outbound[]): PutResult | null {
    if (this.#terms.kind !== 'kafka') return this.#allOrNone(batch);
    const stored: number[] = [];
    let first: Trouble | null = null;
    for (const [index, { mapped, payload }] of batch.entries()) {
      const arrival = arrivalOf(mapped, payload);
      const response = this.#destination.respond(arrival);
      if (response === 'silence' || response === 'close') return TROUBLES[response];
      if (response === 'accept') {
        this.#destination.store(arrival);
        stored.push(index);
      } else first ??= TROUBLES[response];
    }
    return first === null ? { kind: 'taken' } : { ...first, stored };
  }

  #allOrNone(batch: readonly Outbound[]): PutResult | null {
    const result = this.#firstTrouble(batch);
    if (result?.kind === 'taken')
      for (const { mapped, payload } of batch) this.#destination.store(arrivalOf(mapped, payload));
    return result;
  }

  #firstTrouble(batch: readonly Outbound[]): PutResult | null {
    for (const { mapped, payload } of batch) {
      const response = this.#destination.respond(arrivalOf(mapped, payload));
      if (response !== 'accept') return TROUBLES[response];
    }
    return { kind: 'taken' };
  }
}
