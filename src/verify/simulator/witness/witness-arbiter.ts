/**
 * The arbiter (lock keeper) of a simulated server whose pair has a witness. It runs the keeper's decisions of
 * `core/witness`, one call at a time. It exits if a result is uncertain, and the next call starts another keeper.
 * Source: PROTOCOL.md §2 Witness, Keeper.
 */
import type { Cancel, Clock, ServerName } from '../../../base/index.ts';
import {
  hold as holdNumber,
  isNewer,
  noStamp,
  type Hold,
  type JournalEnd,
  type Stamp,
} from '../../../core/pair/index.ts';
import {
  beatRequest,
  leaseAfter,
  holdTimes,
  setRequest,
  describeWitnessFailure,
  WITNESS_KNOWS,
  writeResultOf,
  type WitnessResponse,
  type WitnessLease,
  type HoldTimes,
  type WitnessRequest,
} from '../../../core/witness/index.ts';
import type {
  Arbiter,
  ArbiterEvents,
  LockOutcome,
  ReadOutcome,
  WriteOutcome,
  WriteRequest,
} from '../../../ports/index.ts';
import type { SimWitnessConnection } from './witness-route.ts';
import type { SimWitness } from './sim-witness.ts';

const POLL_MS = 5;
const BROKEN: WitnessResponse = {
  type: 'failed',
  why: 'the connection to the witness was refused or has broken',
};

/** Creates the arbiter for a new server process. */
export function createSimWitnessArbiter(
  witness: SimWitness,
  server: ServerName,
  events: ArbiterEvents,
): Arbiter {
  const clock = witness.clockOf(server);
  const committed = { stamp: noStamp };
  /** Ends each call in progress: with a reason, or without a result. */
  const calls = new Set<(why: string | null) => void>();
  const newKeeper = (): KeeperRun => new KeeperRun({ witness, server, clock, committed, lose });
  let keeper = newKeeper();

  function end(why: string | null, closes: boolean): void {
    const wasHeld = keeper.isHolding;
    keeper.end(closes);
    keeper = newKeeper();
    if (wasHeld && why !== null) events.lockLost(why);
    for (const fail of [...calls]) fail(why);
  }
  function lose(why: string): void {
    end(why, true);
  }
  const call = <T>(work: (by: KeeperRun) => Promise<T>, failed: (why: string) => T, lockTimeoutMs = 0) =>
    new Promise<T>((resolve, reject) => {
      const ms = witness.settings.timing.keeperTimeout + lockTimeoutMs;
      const cancel = clock.after(ms, () => lose('the witness has not answered'));
      const fail = (why: string | null): void => {
        cancel();
        calls.delete(fail);
        if (why !== null) resolve(failed(why));
      };
      calls.add(fail);
      keeper.serialised(work).then((outcome) => {
        if (!calls.has(fail)) return;
        fail(null);
        resolve(outcome);
      }, reject);
    });
  const unreachable = (why: string) => ({ kind: 'unreachable', why }) as const;
  const nothing = (): void => undefined;

  witness.begin(server, { lose, crash: () => end(null, true), vanish: () => end(null, false) });
  return {
    read: () => call((by) => by.read(), unreachable),
    lock: (lockTimeoutMs) => call((by) => by.lock(clock.now() + lockTimeoutMs), unreachable, lockTimeoutMs),
    write: (request) =>
      call<WriteOutcome>(
        (by) => by.write(request),
        (why) => ({ kind: 'unresolved', why }),
      ),
    release: () => call((by) => by.release(), nothing),
    committed: (stamp) => {
      if (isNewer(stamp, committed.stamp)) committed.stamp = stamp;
    },
    close: async (journalEnd) => {
      await call((by) => by.release(journalEnd), nothing);
      end(null, true);
    },
  };
}

type KeeperDeps = Readonly<{
  witness: SimWitness;
  server: ServerName;
  clock: Clock;
  committed: { stamp: Stamp };
  /** Ends this keeper and fails its calls. */
  lose: (why: string) => void;
}>;

/** A connection, and the receiver of each answer that is still to come on it. */
type OpenConnection = Readonly<{
  connection: SimWitnessConnection;
  waiting: ((response: WitnessResponse) => void)[];
}>;

/** One keeper process. After its end it sends and receives nothing, so its work never continues. */
class KeeperRun {
  readonly #deps: KeeperDeps;
  readonly #times: HoldTimes;
  readonly #run: string;
  #openConnection: OpenConnection | null = null;
  #lease: WitnessLease | null = null;
  /** The server's number of the hold. A witness that was emptied reuses its own numbers. */
  #hold: Hold = holdNumber(0);
  #timers: Readonly<{ beat: Cancel; end: Cancel }> = { beat: () => undefined, end: () => undefined };
  #queue: Promise<unknown> = Promise.resolve();
  #isStopped = false;

  constructor(deps: KeeperDeps) {
    this.#deps = deps;
    this.#times = holdTimes(deps.witness.settings.timing);
    this.#run = `keeper-${deps.witness.nextNumber()}`;
  }

  get isHolding(): boolean {
    return this.#lease !== null;
  }

  serialised<T>(work: (by: KeeperRun) => Promise<T>): Promise<T> {
    const done = this.#queue.then(() => work(this));
    this.#queue = done;
    return done;
  }

  /** `closes`: false if the machine has failed, so that the witness is not told. */
  end(closes: boolean): void {
    this.#isStopped = true;
    this.#unlock();
    if (closes) this.#openConnection?.connection.request(null);
  }

  async read(): Promise<ReadOutcome> {
    const response = await this.#request({ type: 'read' });
    if (response.type === 'read') return { kind: 'read', reading: response.reading };
    return { kind: 'unreachable', why: describeWitnessFailure(response) };
  }

  async lock(until: number): Promise<LockOutcome> {
    const { clock, witness, committed } = this.#deps;
    if (this.#lease !== null) {
      const outcome = await this.read();
      return outcome.kind === 'read' ? { kind: 'held', hold: this.#hold, reading: outcome.reading } : outcome;
    }
    const request = { type: 'hold', forMs: this.#times.forMs } as const;
    let response = await this.#request(request);
    while (response.type === 'refused' && clock.now() < until) {
      await new Promise<void>((resolve) => clock.after(POLL_MS, resolve));
      response = await this.#request(request);
    }
    if (response.type === 'refused') return { kind: 'refused', holder: response.holder };
    if (response.type !== 'held') return { kind: 'unreachable', why: describeWitnessFailure(response) };
    const { reading } = response;
    if (reading.mark !== null && isNewer(reading.mark.stamp, committed.stamp))
      committed.stamp = reading.mark.stamp;
    this.#hold = holdNumber(witness.nextNumber());
    this.#beatLater();
    return { kind: 'held', hold: this.#hold, reading };
  }

  async write(request: WriteRequest): Promise<WriteOutcome> {
    const lease = request.hold === this.#hold ? this.#lease : null;
    const response = await this.#request(lease === null ? { type: 'read' } : setRequest(lease, request));
    if (response.type === 'read') return { kind: 'movedOn', reading: response.reading };
    const result = writeResultOf(response);
    if (result.kind === 'unresolved') this.#deps.lose(result.why);
    return result;
  }

  /** `end`: the note of rule Stop. */
  async release(end?: JournalEnd): Promise<void> {
    if (this.#lease === null) return;
    const { hold } = this.#lease;
    this.#unlock();
    if (end !== undefined) await this.#request({ type: 'leave', hold, end });
    await this.#request({ type: 'release', hold });
  }

  #unlock(): void {
    this.#lease = null;
    this.#timers.beat();
    this.#timers.end();
  }

  #beatLater(): void {
    const { clock, server, committed } = this.#deps;
    const beat = clock.after(this.#times.beatMs, () => {
      if (this.#lease === null) return;
      const mark = { holder: server, stamp: committed.stamp, at: new Date(clock.wall()).toISOString() };
      void this.#request(beatRequest(this.#lease, mark));
      this.#beatLater();
    });
    this.#timers = { ...this.#timers, beat };
  }

  #request(request: WitnessRequest): Promise<WitnessResponse> {
    return new Promise((resolve) => {
      if (this.#isStopped) return;
      const { clock, lose } = this.#deps;
      const sentAt = clock.now();
      const { connection, waiting } = (this.#openConnection ??= this.#dial());
      connection.request(request);
      waiting.push((response) => {
        const lease = leaseAfter(this.#lease, { request, sentAt, response });
        if (lease === null && this.#lease !== null) return lose(describeWitnessFailure(response));
        this.#lease = lease;
        this.#timers.end();
        if (lease !== null) {
          const ms = Math.max(0, lease.until - clock.now());
          const end = clock.after(ms, () => lose('the witness has not confirmed the lock in time'));
          this.#timers = { ...this.#timers, end };
        }
        resolve(response);
      });
    });
  }

  #dial(): OpenConnection {
    const { witness, server } = this.#deps;
    // The first answer is the welcome.
    const waiting: ((response: WitnessResponse) => void)[] = [() => undefined];
    const connection = witness.dial(server, (response) => {
      if (this.#isStopped) return;
      if (response !== null) return waiting.shift()?.(response);
      this.#openConnection = null;
      for (const onResponse of waiting.splice(0)) onResponse(BROKEN);
    });
    connection.request({ type: 'hello', pair: 'simulated', server, run: this.#run, knows: WITNESS_KNOWS });
    return { connection, waiting };
  }
}
