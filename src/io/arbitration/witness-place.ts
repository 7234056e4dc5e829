/**
 * The keeper's backend for a witness. It keeps one connection, and sends heartbeats while it has a hold. A broken
 * connection does not mean a lost lock: the keeper reconnects, and the lock is lost only when the hold expires.
 * Source: PROTOCOL.md §2 Write, Stop, Keeper.
 */
import { randomUUID } from 'node:crypto';
import { setImmediate as nextTurn, setTimeout as pause } from 'node:timers/promises';
import { errorText } from '../../base/index.ts';
import type { JournalEnd, ServerName, ShareReading } from '../../core/pair/index.ts';
import {
  beatOf,
  endFits,
  holdingAfter,
  readAnswer,
  setOf,
  whyNot,
  WITNESS_KNOWS,
  writeResultOf,
  type Answer,
  type Holding,
  type Question,
} from '../../core/witness/index.ts';
import type { WriteOutcome, WriteRequest } from '../../ports/index.ts';
import { WitnessConnection, witnessFaults, witnessText } from '../witness-client/index.ts';
import type { WitnessLock } from './keeper-messages.ts';
import type { Attempt, LockPlace, Look, PlaceKeeper } from './lock-place.ts';

const DIAL_AGAIN_MS = 25;

type Settings = Readonly<{ server: ServerName; keeperTimeout: number }>;
type Line = Readonly<{ connection: WitnessConnection; welcomed: Promise<void> }>;

export class WitnessPlace implements LockPlace {
  readonly #settings: Settings;
  readonly #witness: WitnessLock;
  readonly #keeper: PlaceKeeper;
  readonly #run = randomUUID();
  /**
   * Shorter than the keeper's own timeout for a call, because an unreachable witness is no reason for the keeper
   * to exit.
   */
  readonly #callMs: number;
  #line: Line | null = null;
  #holding: Holding | null = null;
  #beats: NodeJS.Timeout | undefined;
  #expiry: NodeJS.Timeout | undefined;
  #isBeating = false;
  /** Why the last heartbeat failed; null if it was answered. */
  #trouble: string | null = null;

  constructor(settings: Settings, witness: WitnessLock, keeper: PlaceKeeper) {
    this.#settings = settings;
    this.#witness = witness;
    this.#keeper = keeper;
    this.#callMs = settings.keeperTimeout * 0.45;
  }

  async prepare(): Promise<void> {
    this.#line ??= this.#dial();
  }

  async look(): Promise<Look> {
    const answer = await this.#ask({ type: 'read' });
    if (answer.type !== 'read') throw new Error(whyNot(answer));
    return { reading: answer.reading, unwritable: answer.unwritable ?? null };
  }

  async reading(): Promise<ShareReading> {
    return (await this.look()).reading;
  }

  async tryLock(): Promise<Attempt> {
    const answer = await this.#ask({ type: 'hold', forMs: this.#witness.forMs });
    if (answer.type === 'refused') return { kind: 'refused', holder: answer.holder };
    if (answer.type !== 'held') throw new Error(whyNot(answer));
    return { kind: 'held', reading: answer.reading };
  }

  async write(request: WriteRequest): Promise<WriteOutcome> {
    if (this.#holding === null || request.hold !== this.#keeper.hold())
      return { kind: 'movedOn', reading: await this.reading() };
    return writeResultOf(await this.#ask(setOf(this.#holding, request)));
  }

  /** Heartbeats carry the mark. They bypass the keeper's work queue. */
  async probe(): Promise<void> {}

  async leaveEnd(end: JournalEnd): Promise<void> {
    if (this.#holding !== null && endFits(end))
      await this.#ask({ type: 'leave', hold: this.#holding.hold, end });
  }

  async recordHolder(): Promise<ServerName | null> {
    const reading = await this.reading();
    return reading.kind === 'record' ? reading.record.holder : null;
  }

  /** If the witness does not receive this, the hold ends when the connection closes or the hold expires. */
  async letGo(): Promise<void> {
    const holding = this.#holding;
    this.#hold(null);
    if (holding !== null) await this.#ask({ type: 'release', hold: holding.hold }).catch(() => undefined);
  }

  abandon(): void {
    this.#hold(null);
    this.#line?.connection.close();
  }

  sentence(error: unknown): string {
    return errorText(error);
  }

  silence(): string {
    return witnessFaults.LS_WITNESS_SILENT(witnessText(this.#witness));
  }

  #dial(): Line {
    const { server, keeperTimeout } = this.#settings;
    let isWelcome = false;
    const connection = new WitnessConnection(this.#witness, () => {
      clearTimeout(bound);
      this.#line = null;
      // The witness gives the lock to the other server until this one is back.
      if (isWelcome) void this.#beat();
    });
    const bound = setTimeout(() => connection.close(), keeperTimeout);
    const hello: Question = {
      type: 'hello',
      pair: this.#witness.pair,
      server,
      run: this.#run,
      knows: WITNESS_KNOWS,
    };
    const welcomed = connection
      .ask(hello, (value) => (readAnswer(value)?.type === 'welcome' ? true : null))
      .then(() => {
        clearTimeout(bound);
        isWelcome = true;
      });
    welcomed.catch(() => undefined);
    return { connection, welcomed };
  }

  /**
   * Sends a request with a timeout of `#callMs`. Reconnects if a connection breaks, and during a hold also if the
   * witness refuses connections, since it may be restarting. Never sends a write twice.
   */
  async #ask(question: Question): Promise<Answer> {
    const until = performance.now() + this.#callMs;
    while (true) {
      const wasDialled = this.#line !== null;
      const { connection, welcomed } = (this.#line ??= this.#dial());
      let isSent = false;
      try {
        await this.#within(welcomed, until);
        isSent = true;
        return await this.#within(this.#exchange(connection, question), until);
      } catch (error) {
        // A hold that the witness grants too late ends with the connection.
        if (isSent && this.#holding === null) connection.close();
        const isLate = performance.now() + DIAL_AGAIN_MS >= until;
        if (isLate || (isSent && question.type === 'set') || !(wasDialled || this.#holding !== null))
          throw error;
        await pause(DIAL_AGAIN_MS);
      }
    }
  }

  async #exchange(connection: WitnessConnection, question: Question): Promise<Answer> {
    // A heartbeat that was waiting for a new connection would take the hold back.
    if ((question.type === 'set' || question.type === 'beat') && this.#keeper.isOver())
      throw new Error('the lock was released');
    const askedAt = performance.now();
    const answer = await connection.ask(question, readAnswer);
    this.#keeper.took(performance.now() - askedAt);
    const before = this.#holding;
    this.#hold(holdingAfter(before, { question, askedAt, answer }));
    if (before !== null && this.#holding === null) this.#keeper.lose(whyNot(answer));
    return answer;
  }

  async #within<T>(work: Promise<T>, until: number): Promise<T> {
    const done = new AbortController();
    const late = pause(Math.max(0, until - performance.now()), null, { signal: done.signal }).then(
      async () => {
        // If this process itself was held up, the answer may have arrived. One turn of the event loop reads it.
        await nextTurn();
        throw new Error(this.silence());
      },
    );
    try {
      return await Promise.race([work, late]);
    } finally {
      done.abort();
    }
  }

  #hold(holding: Holding | null): void {
    if (holding === this.#holding) return;
    this.#holding = holding;
    clearTimeout(this.#expiry);
    if (holding === null) {
      clearInterval(this.#beats);
      this.#beats = undefined;
      return;
    }
    this.#trouble = null;
    this.#beats ??= setInterval(() => void this.#beat(), this.#witness.beatMs);
    const expired = (): void => {
      if (this.#holding !== holding) return;
      const why = this.#trouble ?? this.silence();
      this.#hold(null);
      this.#keeper.lose(why);
    };
    this.#expiry = setTimeout(() => setImmediate(expired), Math.max(0, holding.until - performance.now()));
  }

  async #beat(): Promise<void> {
    if (this.#holding === null || this.#isBeating || this.#keeper.isOver()) return;
    const mark = {
      holder: this.#settings.server,
      stamp: this.#keeper.committed(),
      at: new Date().toISOString(),
    };
    this.#isBeating = true;
    try {
      await this.#ask(beatOf(this.#holding, mark));
    } catch (error) {
      this.#trouble = errorText(error);
    } finally {
      this.#isBeating = false;
    }
  }
}
