/**
 * The keeper holds the lock for one server, checks it, and writes records by rule Write. It is a process of
 * its own: a share that hangs must not hang the broker, and a broker that hangs must not keep the lock. It
 * does one thing at a time, with asynchronous calls, so it notices a dead or frozen broker even while the
 * share hangs. At the first doubt about the lock, it reports the lock as lost and exits. A keeper that has
 * lost a lock is never used again.
 * Source: PROTOCOL.md §2 Write, Keeper; REASONS.md A4, A13.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { unreachable } from '../../base/index.ts';
import {
  type Epoch,
  type Hold,
  hold as holdNumber,
  isNewer,
  noStamp,
  type Stamp,
} from '../../core/pair/index.ts';
import type { LockOutcome, ReadOutcome, WriteOutcome, WriteRequest } from '../../ports/index.ts';
import { arbitrationFaults } from './faults.ts';
import type { FromKeeper, KeeperAnswer, KeeperCall, KeeperSettings, ToKeeper } from './keeper-messages.ts';
import type { LockPlace, PlaceKeeper } from './lock-place.ts';
import { StoreLock } from './only-keeper.ts';
import { SharePlace } from './share-place.ts';
import { WitnessPlace } from './witness-place.ts';

export type KeeperSurroundings = Readonly<{
  settings: KeeperSettings;
  tell: (message: FromKeeper) => void;
  /** Ends the process, whatever its threads are waiting for. Messages passed to `tell` before still go out. */
  end: () => void;
  /** Kills a frozen server; null if nothing would restart it. */
  endServer: (() => void) | null;
}>;

/**
 * Bounds for the pause between two attempts to take a lock that another process holds. The pause is a tenth
 * of the time waited so far. The lock of a dead holder is free within milliseconds, and a long wait grows by
 * a tenth at most.
 */
const POLL_MIN_MS = 2;
const POLL_MAX_MS = 25;
/** Shorter pauses don't matter for any timeout, and are not reported. */
const PAUSE_MIN_MS = 10;

export class Keeper {
  readonly #settings: KeeperSettings;
  readonly #tell: KeeperSurroundings['tell'];
  readonly #end: KeeperSurroundings['end'];
  readonly #endServer: KeeperSurroundings['endServer'];
  readonly #store: StoreLock;
  readonly #place: LockPlace;
  /** Timeouts within `keeperTimeout`, so that the keeper can still report a problem before the broker abandons it. */
  readonly #shareMs: number;
  readonly #storeMs: number;
  #hold: Hold | null = null;
  #nextHold: Hold;
  #committed: Stamp = noStamp;
  #lastBeat = performance.now();
  readonly #watch: NodeJS.Timeout;
  #work: Promise<void> = Promise.resolve();
  #hasEnded = false;

  constructor(surroundings: KeeperSurroundings) {
    const { settings } = surroundings;
    this.#settings = settings;
    this.#tell = surroundings.tell;
    this.#end = surroundings.end;
    this.#endServer = surroundings.endServer;
    this.#store = new StoreLock(settings.storeDirectory);
    this.#place = placeOf(settings, {
      hold: () => this.#hold,
      isOver: () => this.#hasEnded,
      committed: () => this.#committed,
      lose: (why) => this.#lose(why),
      remark: (code, text) => this.#tell({ type: 'remark', code, text }),
      took: (ms) => this.#paused('lock', ms),
      moved: () => this.#tell({ type: 'moved' }),
    });
    this.#shareMs = settings.keeperTimeout * 0.5;
    this.#storeMs = settings.keeperTimeout * 0.3;
    this.#nextHold = settings.firstHold;
    const watchMs = Math.max(1, settings.keeperTimeout / 8);
    let watchedAt = performance.now();
    this.#watch = setInterval(() => {
      this.#paused('keeper', performance.now() - watchedAt - watchMs);
      watchedAt = performance.now();
      this.#checkBeats();
    }, watchMs);
    this.#enqueue(() => this.#prepare());
    this.#tell({ type: 'beat' });
  }

  heard(message: ToKeeper): void {
    this.#lastBeat = performance.now();
    if (this.#hasEnded) {
      // The server was frozen and is awake again. It already knows that the lock is lost, and starts another keeper.
      this.#end();
      return;
    }
    switch (message.type) {
      case 'open':
        return;
      case 'beat':
        if (message.committed !== null && isNewer(message.committed, this.#committed))
          this.#committed = message.committed;
        this.#tell({ type: 'beat' });
        return;
      case 'call':
        this.#enqueue(async () => {
          this.#answer(message.id, await this.#perform(message.call));
          if (message.call.type === 'close') this.#finish();
        });
        return;
      default:
        return unreachable(message);
    }
  }

  /**
   * Releases the lock immediately after the broker has ended, before the kernel frees this process's memory.
   * No other method may be called afterwards.
   */
  abandon(): void {
    this.#hasEnded = true;
    this.#place.abandon();
  }

  /**
   * Releases everything that the end of the process would release, for a process that keeps running. Fulfils
   * when the work in progress is done.
   */
  async leave(): Promise<void> {
    this.#hasEnded = true;
    clearInterval(this.#watch);
    await this.#work;
    await this.#letGo();
    await this.#store.release();
  }

  #paused(kind: 'keeper' | 'lock', ms: number): void {
    if (ms >= PAUSE_MIN_MS && !this.#hasEnded) this.#tell({ type: 'paused', kind, ms });
  }

  /** Runs one piece of work at a time. An unexpected failure ends the process, and with it the lock. */
  #enqueue(work: () => Promise<void>): void {
    this.#work = this.#work
      .then(() => (this.#hasEnded ? undefined : work()))
      .catch((error: unknown) => this.#lose(this.#sentence(error)));
  }

  /** Prepares everything that the first call would otherwise have to do, as far as the store and the share allow it. */
  async #prepare(): Promise<void> {
    try {
      await this.#store.take(0);
      await this.#bounded(this.#place.prepare());
    } catch (error) {
      if (error instanceof ShareSilence) this.#lose(error.message);
      // The first call that needs the result retries after any other error, and reports it.
    }
  }

  async #perform(call: KeeperCall): Promise<KeeperAnswer> {
    switch (call.type) {
      case 'read':
        return this.#read(call.follows);
      case 'lock':
        return this.#lock(call.patienceMs, call.relief);
      case 'write':
        return this.#write(call.request);
      case 'close':
        // Nothing relies on the note of rule Stop. Without it, the record alone decides who may claim.
        if (call.end !== undefined && this.#hold !== null)
          await this.#bounded(this.#place.leaveEnd(call.end)).catch(() => undefined);
        await this.#letGo();
        return { kind: 'done' };
      case 'release':
        await this.#letGo();
        return { kind: 'done' };
      default:
        return unreachable(call);
    }
  }

  #answer(id: number, answer: KeeperAnswer): void {
    this.#tell({ type: 'answer', id, answer });
    // Rule Write: an unresolved write means that the lock is lost.
    if (answer.kind === 'unresolved') this.#lose(answer.why);
  }

  async #read(follows?: Epoch): Promise<ReadOutcome> {
    try {
      await this.#store.take(this.#storeMs);
      const { reading, unwritable } = await this.#bounded(this.#place.look(follows));
      return { kind: 'read', reading, ...(unwritable === null ? {} : { unwritable }) };
    } catch (error) {
      return { kind: 'unreachable', why: this.#doubt(error) };
    }
  }

  async #lock(patienceMs: number, relief?: Epoch): Promise<LockOutcome> {
    const asked = performance.now();
    try {
      await this.#store.take(this.#storeMs);
      const hold = this.#hold;
      if (hold !== null) return { kind: 'held', hold, reading: await this.#bounded(this.#place.reading()) };
      await this.#bounded(this.#place.prepare());
      while (true) {
        const outcome = await this.#bounded(this.#tryLock(relief));
        const waited = performance.now() - asked;
        if (outcome.kind !== 'refused' || waited >= patienceMs) return outcome;
        const wait = Math.min(Math.max(POLL_MIN_MS, waited / 10), POLL_MAX_MS);
        await pause(Math.min(wait, patienceMs - waited));
      }
    } catch (error) {
      return { kind: 'unreachable', why: this.#doubt(error) };
    }
  }

  async #tryLock(relief?: Epoch): Promise<LockOutcome> {
    const attempt = await this.#place.tryLock(relief);
    if (attempt.kind === 'refused') return attempt;
    const { mark } = attempt.reading;
    // The mark never decreases: a store that is missing committed entries must not claim because of an old mark.
    if (mark !== null && isNewer(mark.stamp, this.#committed)) this.#committed = mark.stamp;
    const hold = this.#nextHold;
    this.#nextHold = holdNumber(hold + 1);
    this.#hold = hold;
    this.#probeLater(hold);
    return { ...attempt, hold };
  }

  async #write(request: WriteRequest): Promise<WriteOutcome> {
    try {
      await this.#store.take(this.#storeMs);
      return await this.#bounded(this.#place.write(request));
    } catch (error) {
      return { kind: 'unresolved', why: this.#sentence(error) };
    }
  }

  async #letGo(): Promise<void> {
    this.#hold = null;
    await this.#place.letGo();
  }

  #probeLater(hold: Hold): void {
    setTimeout(() => {
      if (this.#hold !== hold) return;
      this.#enqueue(async () => {
        if (this.#hold !== hold) return;
        await this.#bounded(this.#place.probe(this.#committed), this.#settings.keeperTimeout);
        this.#probeLater(hold);
      });
    }, this.#settings.probeInterval);
  }

  #checkBeats(): void {
    const silentMs = (): number => performance.now() - this.#lastBeat;
    if (silentMs() <= this.#settings.keeperTimeout) return;
    // If this process itself was held up, heartbeats may still be in the pipe. One turn of the event loop reads them.
    setImmediate(() => {
      if (silentMs() <= this.#settings.keeperTimeout) return;
      const why = arbitrationFaults.LS_LOCK_BROKER_SILENT(silentMs());
      if (this.#endServer === null || this.#hold === null) this.#lose(why);
      else void this.#attend(this.#endServer, why);
    });
  }

  /**
   * Handles a server that froze while it had the lock. The keeper releases the lock and writes nothing more.
   * Once the record names the other server, the keeper kills the frozen one, because it keeps clients waiting. If
   * the frozen server sends a message first, this process ends instead.
   */
  async #attend(endServer: () => void, why: string): Promise<void> {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    clearInterval(this.#watch);
    this.#tell({ type: 'lost', why });
    try {
      await this.#bounded(this.#work.then(() => this.#letGo()));
    } catch {
      // The share hangs: only the end of the process frees the lock.
      this.#end();
      return;
    }
    const lookMs = this.#settings.keeperTimeout / 4;
    // If the whole machine was paused, the server wakes together with this process. This pause gives it time
    // to send a message before the first check.
    await pause(2 * lookMs);
    while (!(await this.#isOthers().catch(() => false))) await pause(lookMs);
    endServer();
  }

  async #isOthers(): Promise<boolean> {
    const holder = await this.#bounded(this.#place.recordHolder());
    return holder !== null && holder !== this.#settings.server;
  }

  /**
   * Rejects with `ShareSilence` if the share takes longer than `ms`. The call itself continues in a thread,
   * so this process must end afterwards.
   */
  async #bounded<T>(work: Promise<T>, ms: number = this.#shareMs): Promise<T> {
    const silence = new AbortController();
    const began = performance.now();
    const bound = pause(ms, null, { signal: silence.signal }).then(() => {
      throw new ShareSilence(this.#place.silence(ms));
    });
    try {
      return await Promise.race([work, bound]);
    } finally {
      // A witness's requests are timed one by one, without the wait for a witness that is restarting.
      if (this.#settings.lock.kind === 'share') this.#paused('lock', performance.now() - began);
      silence.abort();
      bound.catch(() => undefined);
      work.catch(() => undefined);
    }
  }

  /**
   * Returns the error message for a failed call. After a timeout a thread is stuck, so this process exits once it
   * has sent its answer.
   */
  #doubt(error: unknown): string {
    if (error instanceof ShareSilence) setImmediate(() => this.#lose(error.message));
    return this.#sentence(error);
  }

  #sentence(error: unknown): string {
    return error instanceof ShareSilence ? error.message : this.#place.sentence(error);
  }

  #lose(why: string): void {
    if (this.#hasEnded) return;
    this.#tell({ type: 'lost', why });
    this.#finish();
  }

  #finish(): void {
    this.#hasEnded = true;
    this.#end();
  }
}

function placeOf(settings: KeeperSettings, keeper: PlaceKeeper): LockPlace {
  const { server, lock } = settings;
  switch (lock.kind) {
    case 'share':
      return new SharePlace(server, lock.file, keeper);
    case 'witness':
      return new WitnessPlace(settings, lock, keeper);
    default:
      return unreachable(lock);
  }
}

/** The share did not answer in time. */
class ShareSilence extends Error {
  override name = 'ShareSilence';
}
