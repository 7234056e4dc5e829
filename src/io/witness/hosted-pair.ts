/**
 * One pair that a running witness hosts. It runs the steps of `core/witness` one at a time, and stores the result
 * of a step before it answers. A pair that is waiting for the disk does not delay the others.
 */
import { copyFile } from 'node:fs/promises';
import type { Log } from '../../base/index.ts';
import {
  holderOf,
  readingOf,
  initialWitnessState,
  stepWitness,
  type WitnessResponse,
  type WitnessRequest,
  type StoredPairState,
  type WitnessInput,
  type WitnessState,
  type WitnessStep,
} from '../../core/witness/index.ts';
import { witnessErrors, type PairSummary } from '../witness-client/index.ts';
import { describeFsError, type PairEntry } from './directory.ts';
import { PairCopies, type Loaded } from './pair-copies.ts';

export type HostedPairContext = Readonly<{
  /** Running time of the witness in milliseconds, excluding times when it was frozen. */
  uptime: () => number;
  log: Log;
}>;

export class HostedPair {
  entry: PairEntry;
  readonly #copies: PairCopies;
  readonly #uptime: () => number;
  readonly #log: Log;
  #state: WitnessState;
  #askedAt: number | null;
  /** The running time up to which `#state` has been advanced. */
  #counted: number;
  /** Why the last write failed; null if it succeeded. */
  #failure: string | null = null;
  #work: Promise<unknown> = Promise.resolve();
  #waiting = 0;
  #isStopped = false;

  private constructor(entry: PairEntry, copies: PairCopies, loaded: Loaded, context: HostedPairContext) {
    this.entry = entry;
    this.#copies = copies;
    this.#uptime = context.uptime;
    this.#log = context.log;
    this.#state = initialWitnessState(loaded.copy.stored, loaded.isSettled);
    this.#askedAt = loaded.copy.askedAt;
    this.#counted = this.#uptime();
  }

  static async load(entry: PairEntry, home: string, context: HostedPairContext): Promise<HostedPair> {
    const { log } = context;
    const copies = new PairCopies(home);
    const loaded = await copies.load();
    // The next write replaces a damaged copy. An operator may still want to read it.
    for (const file of loaded.bad) await copyFile(file, `${file}.damaged`).catch(() => undefined);
    const [bad, ...more] = loaded.bad;
    if (loaded.copy.stored.record === 'damaged') {
      const code = 'LS_WITNESS_DAMAGED';
      log.write({ level: 'error', code, text: witnessErrors[code](entry.name, home) });
    } else if (bad !== undefined && more.length === 0)
      log.write({ level: 'warn', code: 'LS_WITNESS_COPY', text: witnessErrors.LS_WITNESS_COPY(bad) });
    return new HostedPair(entry, copies, loaded, context);
  }

  async handle(connection: number, request: WitnessRequest): Promise<Pick<WitnessStep, 'response' | 'ends'>> {
    this.#askedAt = Date.now();
    const { response, ends } = await this.#serialised({ type: 'asked', connection, request });
    return {
      response: response?.type === 'read' ? { ...response, ...(await this.#writeFailure()) } : response,
      ends,
    };
  }

  closed(connection: number): void {
    void this.#serialised({ type: 'closed', connection });
  }

  /** Advances the time for a pair that sends no requests. */
  tick(): void {
    const isIdle = this.#state.kept.hold === null && this.#state.dueMs === null;
    if (this.#waiting === 0 && !isIdle) void this.#serialised({ type: 'passed', ms: 0 });
  }

  /** True if the keeper on this connection has the lock. */
  isHolder(connection: number): boolean {
    const { callers, kept } = this.#state;
    return callers.some((caller) => caller.connection === connection && caller.run === kept.hold?.run);
  }

  async summary(): Promise<PairSummary> {
    const writeFailure = await this.#writeFailure();
    return { ...summaryOf(this.entry.name, this.#state, this.#askedAt), ...writeFailure };
  }

  /** Null if the test write fails. */
  measure(): Promise<number | null> {
    return this.#queued(() => this.#copies.measure()).catch(() => null);
  }

  /**
   * Stops running steps. `stores`: stores the newest mark first. The hold is stored as it is, so that its
   * keeper can resume it after a restart.
   */
  async close(stores: boolean): Promise<void> {
    this.#isStopped = true;
    await this.#work;
    if (stores && this.#state.dueMs !== null) await this.#store(this.#state.kept);
  }

  #queued<T>(work: () => Promise<T>): Promise<T> {
    this.#waiting += 1;
    const result = this.#work.then(work).finally(() => (this.#waiting -= 1));
    this.#work = result.catch(() => undefined);
    return result;
  }

  #serialised(input: WitnessInput): Promise<Pick<WitnessStep, 'response' | 'ends'>> {
    return this.#queued(async () => {
      if (this.#isStopped) return { response: null, ends: [] };
      const before = this.#counted;
      this.#counted = this.#uptime();
      await this.#step({ type: 'passed', ms: this.#counted - before });
      return this.#step(input);
    });
  }

  async #step(input: WitnessInput): Promise<Pick<WitnessStep, 'response' | 'ends'>> {
    const { state, response, store, ends } = stepWitness(this.#state, input);
    if (store !== null) {
      const why = await this.#store(store.stored);
      // Heartbeats were waiting for the disk, so this time does not count against the hold.
      this.#counted = this.#uptime();
      if (why !== null) {
        this.#state = store.otherwise;
        return { response: response === null ? null : { type: 'failed', why }, ends };
      }
    }
    this.#report(state, response);
    this.#state = state;
    return { response, ends };
  }

  /** Returns why it failed; null if it succeeded. */
  async #store(stored: StoredPairState): Promise<string | null> {
    const before = this.#failure;
    this.#failure = await this.#copies.store(stored, this.#askedAt).then(
      () => null,
      (error: unknown) => this.#diskText(error),
    );
    if (this.#failure === null && before !== null) this.#logInfo('the witness can write again');
    if (this.#failure !== null && this.#failure !== before)
      this.#log.write({
        level: 'error',
        code: 'LS_WITNESS_DISK',
        text: `${this.entry.name}: ${this.#failure}`,
      });
    return this.#failure;
  }

  async #writeFailure(): Promise<Pick<PairSummary, 'unwritable'>> {
    if (this.#failure !== null) return { unwritable: this.#failure };
    return this.#copies.checkWritable().then(
      () => ({}),
      (error: unknown) => ({ unwritable: this.#diskText(error) }),
    );
  }

  #diskText(error: unknown): string {
    return witnessErrors.LS_WITNESS_DISK(this.#copies.home, describeFsError(error));
  }

  #report(next: WitnessState, response: WitnessResponse | null): void {
    const [before, after] = [holderOf(this.#state), holderOf(next)];
    if (before !== after)
      this.#logInfo(
        after === null ? `the ${before ?? ''} no longer has the lock` : `the ${after} has the lock`,
      );
    if (response?.type !== 'written') return;
    const { holder, epoch, inSync } = response.record;
    this.#logInfo(
      `the ${holder} is active in epoch ${epoch}; in sync: ${Object.keys(inSync).sort().join(' and ')}`,
    );
  }

  #logInfo(text: string): void {
    this.#log.write({ level: 'info', text: `${this.entry.name}: ${text}` });
  }
}

export const summaryOf = (name: string, state: WitnessState, askedAt: number | null): PairSummary => ({
  name,
  holder: holderOf(state),
  reading: readingOf(state, null),
  askedAt,
});
