/**
 * An arbiter whose keeper runs in the test's own process, which saves the start of a process for each test.
 * The system tests run the same keeper as a process of its own.
 */
import { hold, type JournalEnd, type Stamp } from '../../../src/core/pair/index.ts';
import type { KeeperCall, KeeperSettings } from '../../../src/io/arbitration/keeper-messages.ts';
import { LockKeeper } from '../../../src/io/arbitration/keeper.ts';
import type {
  Arbiter,
  LockOutcome,
  ReadOutcome,
  WriteOutcome,
  WriteRequest,
} from '../../../src/ports/index.ts';

type Settings = Omit<KeeperSettings, 'firstHold' | 'rehearses'>;

export class InProcessKeeper implements Arbiter {
  readonly lost: string[] = [];
  readonly #settings: Settings;
  readonly #waiting = new Map<number, (answer: unknown) => void>();
  readonly #beats = setInterval(
    () => this.#keeper?.onMessage({ type: 'beat', committed: this.#committed }),
    20,
  );
  #keeper: LockKeeper | null = null;
  #gone: Promise<unknown> = Promise.resolve();
  #committed: Stamp | null = null;
  #asked = 0;

  constructor(settings: Settings) {
    this.#settings = settings;
  }

  read = (): Promise<ReadOutcome> => this.#ask({ type: 'read' });
  lock = (timeoutMs: number): Promise<LockOutcome> => this.#ask({ type: 'lock', patienceMs: timeoutMs });
  write = (request: WriteRequest): Promise<WriteOutcome> => this.#ask({ type: 'write', request });
  release = (): Promise<void> => this.#ask({ type: 'release' });

  committed(stamp: Stamp): void {
    this.#committed = stamp;
    this.#keeper?.onMessage({ type: 'committed', stamp });
  }

  async close(end?: JournalEnd): Promise<void> {
    if (this.#keeper !== null)
      await this.#ask(end === undefined ? { type: 'close' } : { type: 'close', end });
    clearInterval(this.#beats);
    await this.#gone;
  }

  /** Ends the keeper as if it were killed: its connection closes, and it sends nothing more. */
  kill(): void {
    const keeper = this.#keeper;
    this.#keeper = null;
    keeper?.abandon();
    this.#gone = Promise.all([this.#gone, keeper?.leave()]);
  }

  #ask<T>(call: KeeperCall): Promise<T> {
    const id = (this.#asked += 1);
    const keeper = (this.#keeper ??= new LockKeeper({
      settings: { ...this.#settings, firstHold: hold(id * 1000), rehearses: false },
      emit: (message) => {
        if (message.type === 'answer') this.#waiting.get(message.id)?.(message.answer);
        if (message.type === 'lost') this.lost.push(message.why);
      },
      end: () => this.kill(),
      endServer: null,
    }));
    return new Promise((settle) => {
      this.#waiting.set(id, settle as (answer: unknown) => void);
      keeper.onMessage({ type: 'call', id, call });
    });
  }
}
