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
  type KnownBlock,
  noStamp,
  slowAccessesAfter,
  type SlowAccesses,
  type Stamp,
} from '../../core/pair/index.ts';
import type { LockOutcome, ReadOutcome, WriteOutcome, WriteRequest } from '../../ports/index.ts';
import { arbitrationErrors } from './errors.ts';
import type { FromKeeper, KeeperResponse, KeeperCall, KeeperSettings, ToKeeper } from './keeper-messages.ts';
import type { LockBackend, BackendCallbacks } from './lock-backend.ts';
import { StoreLock } from './store-lock.ts';
import { ShareBackend } from './share-backend.ts';
import { WitnessBackend } from './witness-backend.ts';

export type LockKeeperContext = Readonly<{
  settings: KeeperSettings;
  emit: (message: FromKeeper) => void;
  /** Ends the process, whatever its threads are waiting for. Messages passed to `emit` before still go out. */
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

export class LockKeeper {
  readonly #settings: KeeperSettings;
  readonly #emit: LockKeeperContext['emit'];
  readonly #end: LockKeeperContext['end'];
  readonly #endServer: LockKeeperContext['endServer'];
  readonly #store: StoreLock;
  readonly #backend: LockBackend;
  /** Timeouts within `keeperTimeout`, so that the keeper can still report a problem before the broker abandons it. */
  readonly #shareMs: number;
  readonly #storeMs: number;
  #hold: Hold | null = null;
  #nextHold: Hold;
  #committed: Stamp = noStamp;
  #isMarking = false;
  #lastBeat = performance.now();
  readonly #watch: NodeJS.Timeout;
  #work: Promise<void> = Promise.resolve();
  #hasEnded = false;
  #slowProbes: SlowAccesses = null;

  constructor(context: LockKeeperContext) {
    const { settings } = context;
    this.#settings = settings;
    this.#emit = context.emit;
    this.#end = context.end;
    this.#endServer = context.endServer;
    this.#store = new StoreLock(settings.storeDirectory);
    this.#backend = createBackend(settings, {
      hold: () => this.#hold,
      isStopped: () => this.#hasEnded,
      committed: () => this.#committed,
      lose: (why) => this.#lose(why),
      warn: (code, text) => this.#emit({ type: 'remark', code, text }),
      reportLatency: (ms) => this.#paused('lock', ms),
      moved: () => this.#emit({ type: 'moved' }),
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
    this.#emit({ type: 'beat' });
  }

  onMessage(message: ToKeeper): void {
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
        this.#emit({ type: 'beat' });
        return;
      case 'committed':
        if (isNewer(message.stamp, this.#committed)) this.#committed = message.stamp;
        void this.#advanceMark();
        return;
      case 'keys':
        this.#backend.setKeys?.(message.keys);
        return;
      case 'call':
        this.#enqueue(async () => {
          this.#respond(message.id, await this.#perform(message.call));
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
    this.#backend.abandon();
  }

  /**
   * Releases everything that the end of the process would release, for a process that keeps running. Fulfils
   * when the work in progress is done.
   */
  async leave(): Promise<void> {
    this.#hasEnded = true;
    clearInterval(this.#watch);
    await this.#work;
    await this.#unlock();
    await this.#store.release();
  }

  #paused(kind: 'keeper' | 'lock', ms: number): void {
    if (ms >= PAUSE_MIN_MS && !this.#hasEnded) this.#emit({ type: 'paused', kind, ms });
  }

  /** Runs one piece of work at a time. An unexpected failure ends the process, and with it the lock. */
  #enqueue(work: () => Promise<void>): void {
    this.#work = this.#work
      .then(() => (this.#hasEnded ? undefined : work()))
      .catch((error: unknown) => this.#lose(this.#describeError(error)));
  }

  /** Prepares everything that the first call would otherwise have to do, as far as the store and the share allow it. */
  async #prepare(): Promise<void> {
    try {
      await this.#store.take(0);
      await this.#withTimeout(this.#backend.prepare());
    } catch (error) {
      if (error instanceof ShareTimeoutError) this.#lose(error.message);
      // The first call that needs the result retries after any other error, and reports it.
    }
  }

  async #perform(call: KeeperCall): Promise<KeeperResponse> {
    switch (call.type) {
      case 'read':
        return this.#read(call.follows, call.known);
      case 'lock':
        return this.#lock(call.patienceMs, call.relief, call.known);
      case 'write':
        return this.#write(call.request);
      case 'close':
        // Nothing relies on the note of rule Stop. Without it, the record alone decides who may claim.
        if (call.end !== undefined && this.#hold !== null)
          await this.#withTimeout(this.#backend.writeStopNote(call.end)).catch(() => undefined);
        await this.#unlock();
        return { kind: 'done' };
      case 'release':
        await this.#unlock();
        return { kind: 'done' };
      default:
        return unreachable(call);
    }
  }

  #respond(id: number, response: KeeperResponse): void {
    this.#emit({ type: 'answer', id, answer: response });
    // Rule Write: an unresolved write means that the lock is lost.
    if (response.kind === 'unresolved') this.#lose(response.why);
  }

  async #read(follows?: Epoch, known?: KnownBlock): Promise<ReadOutcome> {
    try {
      await this.#store.take(this.#storeMs);
      // A pause of the share that a probe would survive must not cost the lock.
      const ms = this.#hold === null ? this.#shareMs : this.#settings.keeperTimeout;
      const { unwritable, ...found } = await this.#withTimeout(this.#backend.checkHealth(follows, known), ms);
      const speed = this.#slowProbes?.isTooSlow === true ? { isSlow: true } : {};
      return { kind: 'read', ...found, ...speed, ...(unwritable === null ? {} : { unwritable }) };
    } catch (error) {
      return { kind: 'unreachable', why: this.#onCallFailed(error) };
    }
  }

  async #lock(waitMs: number, relief?: Epoch, known?: KnownBlock): Promise<LockOutcome> {
    const startedAt = performance.now();
    try {
      await this.#store.take(this.#storeMs);
      if (known !== undefined && this.#backend.renew !== undefined)
        await this.#withTimeout(this.#backend.renew(known));
      const hold = this.#hold;
      if (hold !== null)
        return { kind: 'held', hold, reading: await this.#withTimeout(this.#backend.reading()) };
      await this.#withTimeout(this.#backend.prepare());
      while (true) {
        const outcome = await this.#withTimeout(this.#tryLock(relief));
        const waited = performance.now() - startedAt;
        if (outcome.kind !== 'refused' || waited >= waitMs) return outcome;
        const wait = Math.min(Math.max(POLL_MIN_MS, waited / 10), POLL_MAX_MS);
        await pause(Math.min(wait, waitMs - waited));
      }
    } catch (error) {
      return { kind: 'unreachable', why: this.#onCallFailed(error) };
    }
  }

  async #tryLock(relief?: Epoch): Promise<LockOutcome> {
    const attempt = await this.#backend.tryLock(relief);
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
      return await this.#withTimeout(this.#backend.write(request));
    } catch (error) {
      return { kind: 'unresolved', why: this.#describeError(error) };
    }
  }

  async #unlock(): Promise<void> {
    this.#hold = null;
    this.#slowProbes = null;
    await this.#backend.unlock();
  }

  /** Bypasses the work queue, so that no record waits for it. A failure is left to the next probe. */
  async #advanceMark(): Promise<void> {
    if (this.#isMarking || this.#hold === null || this.#hasEnded) return;
    const stamp = this.#committed;
    this.#isMarking = true;
    await this.#backend.advanceMark(stamp).catch(() => undefined);
    this.#isMarking = false;
    if (stamp !== this.#committed) void this.#advanceMark();
  }

  #probeLater(hold: Hold): void {
    setTimeout(() => {
      if (this.#hold !== hold) return;
      this.#enqueue(async () => {
        if (this.#hold !== hold) return;
        const { keeperTimeout } = this.#settings;
        const began = performance.now();
        await this.#withTimeout(this.#backend.probe(this.#committed), keeperTimeout);
        const now = performance.now();
        this.#slowProbes = slowAccessesAfter(this.#slowProbes, now, now - began, keeperTimeout);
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
      const why = arbitrationErrors.LS_LOCK_BROKER_SILENT(silentMs());
      if (this.#endServer === null || this.#hold === null) this.#lose(why);
      else void this.#handleFrozenServer(this.#endServer, why);
    });
  }

  /**
   * Handles a server that froze while it had the lock. The keeper releases the lock and writes nothing more.
   * Once the record names the other server, the keeper kills the frozen one, because it keeps clients waiting. If
   * the frozen server sends a message first, this process ends instead.
   */
  async #handleFrozenServer(endServer: () => void, why: string): Promise<void> {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    clearInterval(this.#watch);
    this.#emit({ type: 'lost', why });
    try {
      await this.#withTimeout(this.#work.then(() => this.#unlock()));
    } catch {
      // The share hangs: only the end of the process frees the lock.
      this.#end();
      return;
    }
    const pollMs = this.#settings.keeperTimeout / 4;
    // If the whole machine was paused, the server wakes together with this process. This pause gives it time
    // to send a message before the first check.
    await pause(2 * pollMs);
    while (!(await this.#isPeerHolder().catch(() => false))) await pause(pollMs);
    endServer();
  }

  async #isPeerHolder(): Promise<boolean> {
    const holder = await this.#withTimeout(this.#backend.recordHolder());
    return holder !== null && holder !== this.#settings.server;
  }

  /**
   * Rejects with `ShareTimeoutError` if the share takes longer than `ms`. The call itself continues in a thread,
   * so this process must end afterwards.
   */
  async #withTimeout<T>(work: Promise<T>, ms: number = this.#shareMs): Promise<T> {
    const abort = new AbortController();
    const began = performance.now();
    const timeout = pause(ms, null, { signal: abort.signal }).then(() => {
      throw new ShareTimeoutError(this.#backend.describeTimeout(ms));
    });
    try {
      return await Promise.race([work, timeout]);
    } finally {
      // A witness's requests are timed one by one, without the wait for a witness that is restarting.
      if (this.#settings.lock.kind === 'share') this.#paused('lock', performance.now() - began);
      abort.abort();
      timeout.catch(() => undefined);
      work.catch(() => undefined);
    }
  }

  /**
   * Returns the error message for a failed call. After a timeout a thread is stuck, so this process exits once it
   * has sent its answer.
   */
  #onCallFailed(error: unknown): string {
    if (error instanceof ShareTimeoutError) setImmediate(() => this.#lose(error.message));
    return this.#describeError(error);
  }

  #describeError(error: unknown): string {
    return error instanceof ShareTimeoutError ? error.message : this.#backend.describeError(error);
  }

  #lose(why: string): void {
    if (this.#hasEnded) return;
    this.#emit({ type: 'lost', why });
    this.#finish();
  }

  #finish(): void {
    this.#hasEnded = true;
    this.#end();
  }
}

function createBackend(settings: KeeperSettings, keeper: BackendCallbacks): LockBackend {
  const { server, lock } = settings;
  switch (lock.kind) {
    case 'share':
      return new ShareBackend(server, lock.file, keeper, lock.generation);
    case 'witness':
      return new WitnessBackend(settings, lock, keeper);
    default:
      return unreachable(lock);
  }
}

/** The share did not answer in time. */
class ShareTimeoutError extends Error {
  override name = 'ShareTimeoutError';
}
