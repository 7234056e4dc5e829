/**
 * The arbiter (lock keeper) of a simulated server whose pair has a witness. It runs the keeper's decisions of
 * `core/witness`, one call at a time. It exits if a result is uncertain, and the next call starts another keeper.
 * Source: PROTOCOL.md §2 Witness, Keeper.
 */
import type { Cancel, Clock } from '../../base/index.ts';
import {
  hold as holdNumber,
  isNewer,
  noStamp,
  type Hold,
  type JournalEnd,
  type ServerName,
  type Stamp,
} from '../../core/pair/index.ts';
import {
  beatOf,
  holdingAfter,
  holdTimes,
  setOf,
  whyNot,
  WITNESS_KNOWS,
  writeResultOf,
  type Answer,
  type Holding,
  type HoldTimes,
  type Question,
} from '../../core/witness/index.ts';
import type {
  Arbiter,
  ArbiterEvents,
  LockOutcome,
  ReadOutcome,
  WriteOutcome,
  WriteRequest,
} from '../../ports/index.ts';
import type { Connection } from './route.ts';
import type { SimWitness } from './sim-witness.ts';

const POLL_MS = 5;
const BROKEN: Answer = { type: 'failed', why: 'the connection to the witness was refused or has broken' };

/** Creates the arbiter for a new server process. */
export function beginWitnessArbiter(witness: SimWitness, server: ServerName, events: ArbiterEvents): Arbiter {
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
  const call = <T>(work: (by: KeeperRun) => Promise<T>, failed: (why: string) => T, patienceMs = 0) =>
    new Promise<T>((resolve, reject) => {
      const ms = witness.settings.timing.keeperTimeout + patienceMs;
      const cancel = clock.after(ms, () => lose('the witness has not answered'));
      const fail = (why: string | null): void => {
        cancel();
        calls.delete(fail);
        if (why !== null) resolve(failed(why));
      };
      calls.add(fail);
      keeper.inTurn(work).then((outcome) => {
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
    lock: (patienceMs) => call((by) => by.lock(clock.now() + patienceMs), unreachable, patienceMs),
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

type KeeperParts = Readonly<{
  witness: SimWitness;
  server: ServerName;
  clock: Clock;
  committed: { stamp: Stamp };
  /** Ends this keeper and fails its calls. */
  lose: (why: string) => void;
}>;

/** A connection, and the receiver of each answer that is still to come on it. */
type Line = Readonly<{ connection: Connection; waiting: ((answer: Answer) => void)[] }>;

/** One keeper process. After its end it sends and receives nothing, so its work never continues. */
class KeeperRun {
  readonly #parts: KeeperParts;
  readonly #times: HoldTimes;
  readonly #run: string;
  #line: Line | null = null;
  #holding: Holding | null = null;
  /** The server's number of the hold. A witness that was emptied reuses its own numbers. */
  #hold: Hold = holdNumber(0);
  #timers: Readonly<{ beat: Cancel; end: Cancel }> = { beat: () => undefined, end: () => undefined };
  #turn: Promise<unknown> = Promise.resolve();
  #isOver = false;

  constructor(parts: KeeperParts) {
    this.#parts = parts;
    this.#times = holdTimes(parts.witness.settings.timing);
    this.#run = `keeper-${parts.witness.nextNumber()}`;
  }

  get isHolding(): boolean {
    return this.#holding !== null;
  }

  inTurn<T>(work: (by: KeeperRun) => Promise<T>): Promise<T> {
    const done = this.#turn.then(() => work(this));
    this.#turn = done;
    return done;
  }

  /** `closes`: false if the machine has failed, so that the witness is not told. */
  end(closes: boolean): void {
    this.#isOver = true;
    this.#letGo();
    if (closes) this.#line?.connection.ask(null);
  }

  async read(): Promise<ReadOutcome> {
    const answer = await this.#ask({ type: 'read' });
    if (answer.type === 'read') return { kind: 'read', reading: answer.reading };
    return { kind: 'unreachable', why: whyNot(answer) };
  }

  async lock(until: number): Promise<LockOutcome> {
    const { clock, witness, committed } = this.#parts;
    if (this.#holding !== null) {
      const outcome = await this.read();
      return outcome.kind === 'read' ? { kind: 'held', hold: this.#hold, reading: outcome.reading } : outcome;
    }
    const question = { type: 'hold', forMs: this.#times.forMs } as const;
    let answer = await this.#ask(question);
    while (answer.type === 'refused' && clock.now() < until) {
      await new Promise<void>((resolve) => clock.after(POLL_MS, resolve));
      answer = await this.#ask(question);
    }
    if (answer.type === 'refused') return { kind: 'refused', holder: answer.holder };
    if (answer.type !== 'held') return { kind: 'unreachable', why: whyNot(answer) };
    const { reading } = answer;
    if (reading.mark !== null && isNewer(reading.mark.stamp, committed.stamp))
      committed.stamp = reading.mark.stamp;
    this.#hold = holdNumber(witness.nextNumber());
    this.#beatLater();
    return { kind: 'held', hold: this.#hold, reading };
  }

  async write(request: WriteRequest): Promise<WriteOutcome> {
    const holding = request.hold === this.#hold ? this.#holding : null;
    const answer = await this.#ask(holding === null ? { type: 'read' } : setOf(holding, request));
    if (answer.type === 'read') return { kind: 'movedOn', reading: answer.reading };
    const result = writeResultOf(answer);
    if (result.kind === 'unresolved') this.#parts.lose(result.why);
    return result;
  }

  /** `end`: the note of rule Stop. */
  async release(end?: JournalEnd): Promise<void> {
    if (this.#holding === null) return;
    const { hold } = this.#holding;
    this.#letGo();
    if (end !== undefined) await this.#ask({ type: 'leave', hold, end });
    await this.#ask({ type: 'release', hold });
  }

  #letGo(): void {
    this.#holding = null;
    this.#timers.beat();
    this.#timers.end();
  }

  #beatLater(): void {
    const { clock, server, committed } = this.#parts;
    const beat = clock.after(this.#times.beatMs, () => {
      if (this.#holding === null) return;
      const mark = { holder: server, stamp: committed.stamp, at: new Date(clock.wall()).toISOString() };
      void this.#ask(beatOf(this.#holding, mark));
      this.#beatLater();
    });
    this.#timers = { ...this.#timers, beat };
  }

  #ask(question: Question): Promise<Answer> {
    return new Promise((resolve) => {
      if (this.#isOver) return;
      const { clock, lose } = this.#parts;
      const askedAt = clock.now();
      const { connection, waiting } = (this.#line ??= this.#dial());
      connection.ask(question);
      waiting.push((answer) => {
        const holding = holdingAfter(this.#holding, { question, askedAt, answer });
        if (holding === null && this.#holding !== null) return lose(whyNot(answer));
        this.#holding = holding;
        this.#timers.end();
        if (holding !== null) {
          const ms = Math.max(0, holding.until - clock.now());
          const end = clock.after(ms, () => lose('the witness has not confirmed the lock in time'));
          this.#timers = { ...this.#timers, end };
        }
        resolve(answer);
      });
    });
  }

  #dial(): Line {
    const { witness, server } = this.#parts;
    // The first answer is the welcome.
    const waiting: ((answer: Answer) => void)[] = [() => undefined];
    const connection = witness.dial(server, (answer) => {
      if (this.#isOver) return;
      if (answer !== null) return waiting.shift()?.(answer);
      this.#line = null;
      for (const answered of waiting.splice(0)) answered(BROKEN);
    });
    connection.ask({ type: 'hello', pair: 'simulated', server, run: this.#run, knows: WITNESS_KNOWS });
    return { connection, waiting };
  }
}
