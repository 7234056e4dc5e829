/**
 * The keeper's backend for a witness. It keeps one connection, and sends heartbeats while it has a hold. A broken
 * connection does not mean a lost lock: the keeper reconnects, and the lock is lost only when the hold expires.
 * Source: PROTOCOL.md §2 Write, Stop, Keeper.
 */
import { randomUUID } from 'node:crypto';
import { setImmediate as nextTurn, setTimeout as pause } from 'node:timers/promises';
import { errorText, type ServerName } from '../../base/index.ts';
import type { JournalEnd, ShareReading } from '../../core/pair/index.ts';
import {
  beatRequest,
  endFits,
  leaseAfter,
  parseWitnessResponse,
  setRequest,
  describeWitnessFailure,
  WITNESS_KNOWS,
  writeResultOf,
  type WitnessResponse,
  type WitnessLease,
  type WitnessRequest,
} from '../../core/witness/index.ts';
import type { WriteOutcome, WriteRequest } from '../../ports/index.ts';
import { WitnessConnection, witnessErrors, witnessText, type WitnessKeys } from '../witness-client/index.ts';
import type { WitnessLock } from './keeper-messages.ts';
import type { LockAttempt, LockBackend, BackendCheck, BackendCallbacks } from './lock-backend.ts';

const RECONNECT_MS = 25;

type Settings = Readonly<{ server: ServerName; keeperTimeout: number }>;
type WitnessLink = Readonly<{ connection: WitnessConnection; welcomed: Promise<void> }>;

export class WitnessBackend implements LockBackend {
  readonly #settings: Settings;
  #witness: WitnessLock;
  readonly #keeper: BackendCallbacks;
  readonly #run = randomUUID();
  /**
   * Shorter than the keeper's own timeout for a call, because an unreachable witness is no reason for the keeper
   * to exit.
   */
  readonly #callMs: number;
  #link: WitnessLink | null = null;
  #lease: WitnessLease | null = null;
  #beats: NodeJS.Timeout | undefined;
  #expiry: NodeJS.Timeout | undefined;
  #beating: Promise<unknown> | null = null;
  /** Why the last heartbeat failed; null if it was answered. */
  #lastFailure: string | null = null;

  constructor(settings: Settings, witness: WitnessLock, keeper: BackendCallbacks) {
    this.#settings = settings;
    this.#witness = witness;
    this.#keeper = keeper;
    this.#callMs = settings.keeperTimeout * 0.45;
  }

  async prepare(): Promise<void> {
    this.#link ??= this.#dial();
  }

  setKeys(keys: WitnessKeys): void {
    this.#witness = { ...this.#witness, ...keys };
  }

  async checkHealth(): Promise<BackendCheck> {
    const response = await this.#request({ type: 'read' });
    if (response.type !== 'read') throw new Error(describeWitnessFailure(response));
    return { reading: response.reading, unwritable: response.unwritable ?? null };
  }

  async reading(): Promise<ShareReading> {
    return (await this.checkHealth()).reading;
  }

  async tryLock(): Promise<LockAttempt> {
    const response = await this.#request({ type: 'hold', forMs: this.#witness.forMs });
    if (response.type === 'refused') return { kind: 'refused', holder: response.holder };
    if (response.type !== 'held') throw new Error(describeWitnessFailure(response));
    return { kind: 'held', reading: response.reading };
  }

  async write(request: WriteRequest): Promise<WriteOutcome> {
    if (this.#lease === null || request.hold !== this.#keeper.hold())
      return { kind: 'movedOn', reading: await this.reading() };
    return writeResultOf(await this.#request(setRequest(this.#lease, request)));
  }

  /** Heartbeats carry the mark. They bypass the keeper's work queue. */
  async probe(): Promise<void> {}

  async advanceMark(): Promise<void> {
    // A heartbeat that is in flight has an older mark.
    await this.#beating;
    await this.#beat();
  }

  async writeStopNote(end: JournalEnd): Promise<void> {
    if (this.#lease !== null && endFits(end))
      await this.#request({ type: 'leave', hold: this.#lease.hold, end });
  }

  async recordHolder(): Promise<ServerName | null> {
    const reading = await this.reading();
    return reading.kind === 'record' ? reading.record.holder : null;
  }

  /** If the witness does not receive this, the hold ends when the connection closes or the hold expires. */
  async unlock(): Promise<void> {
    const lease = this.#lease;
    this.#hold(null);
    if (lease !== null) await this.#request({ type: 'release', hold: lease.hold }).catch(() => undefined);
  }

  abandon(): void {
    this.#hold(null);
    this.#link?.connection.close();
  }

  describeError(error: unknown): string {
    return errorText(error);
  }

  describeTimeout(): string {
    return witnessErrors.LS_WITNESS_SILENT(witnessText(this.#witness));
  }

  #dial(): WitnessLink {
    const { server, keeperTimeout } = this.#settings;
    let isWelcome = false;
    const connection = new WitnessConnection(this.#witness, () => {
      clearTimeout(timeout);
      this.#link = null;
      // The witness gives the lock to the other server until this one is back.
      if (isWelcome) void this.#beat();
    });
    const timeout = setTimeout(() => connection.close(), keeperTimeout);
    const hello: WitnessRequest = {
      type: 'hello',
      pair: this.#witness.pair,
      server,
      run: this.#run,
      knows: WITNESS_KNOWS,
    };
    const welcomed = connection
      .request(hello, (value) => (parseWitnessResponse(value)?.type === 'welcome' ? true : null))
      .then(() => {
        clearTimeout(timeout);
        isWelcome = true;
      });
    welcomed.catch(() => undefined);
    return { connection, welcomed };
  }

  /**
   * Sends a request with a timeout of `#callMs`. Reconnects if a connection breaks, and during a hold also if the
   * witness refuses connections, since it may be restarting. Never sends a write twice.
   */
  async #request(request: WitnessRequest): Promise<WitnessResponse> {
    const until = performance.now() + this.#callMs;
    while (true) {
      const wasDialled = this.#link !== null;
      const { connection, welcomed } = (this.#link ??= this.#dial());
      let isSent = false;
      try {
        await this.#withDeadline(welcomed, until);
        isSent = true;
        return await this.#withDeadline(this.#exchange(connection, request), until);
      } catch (error) {
        // A hold that the witness grants too late ends with the connection.
        if (isSent && this.#lease === null) connection.close();
        const isLate = performance.now() + RECONNECT_MS >= until;
        if (isLate || (isSent && request.type === 'set') || !(wasDialled || this.#lease !== null))
          throw error;
        await pause(RECONNECT_MS);
      }
    }
  }

  async #exchange(connection: WitnessConnection, request: WitnessRequest): Promise<WitnessResponse> {
    // A heartbeat that was waiting for a new connection would take the hold back.
    if ((request.type === 'set' || request.type === 'beat') && this.#keeper.isStopped())
      throw new Error('the lock was released');
    const sentAt = performance.now();
    const response = await connection.request(request, parseWitnessResponse);
    this.#keeper.reportLatency(performance.now() - sentAt);
    const before = this.#lease;
    this.#hold(leaseAfter(before, { request, sentAt, response }));
    if (before !== null && this.#lease === null) this.#keeper.lose(describeWitnessFailure(response));
    return response;
  }

  async #withDeadline<T>(work: Promise<T>, until: number): Promise<T> {
    const done = new AbortController();
    const late = pause(Math.max(0, until - performance.now()), null, { signal: done.signal }).then(
      async () => {
        // If this process itself was held up, the answer may have arrived. One turn of the event loop reads it.
        await nextTurn();
        throw new Error(this.describeTimeout());
      },
    );
    try {
      return await Promise.race([work, late]);
    } finally {
      done.abort();
    }
  }

  #hold(lease: WitnessLease | null): void {
    if (lease === this.#lease) return;
    this.#lease = lease;
    clearTimeout(this.#expiry);
    if (lease === null) {
      clearInterval(this.#beats);
      this.#beats = undefined;
      return;
    }
    this.#lastFailure = null;
    this.#beats ??= setInterval(() => void this.#beat(), this.#witness.beatMs);
    const expired = (): void => {
      if (this.#lease !== lease) return;
      const why = this.#lastFailure ?? this.describeTimeout();
      this.#hold(null);
      this.#keeper.lose(why);
    };
    this.#expiry = setTimeout(() => setImmediate(expired), Math.max(0, lease.until - performance.now()));
  }

  async #beat(): Promise<void> {
    if (this.#lease === null || this.#beating !== null || this.#keeper.isStopped()) return;
    const mark = {
      holder: this.#settings.server,
      stamp: this.#keeper.committed(),
      at: new Date().toISOString(),
    };
    this.#beating = this.#request(beatRequest(this.#lease, mark))
      .catch((error: unknown) => (this.#lastFailure = errorText(error)))
      .finally(() => (this.#beating = null));
    await this.#beating;
  }
}
