/** Checks the whole store in the background: regularly, and on request. Source: PROTOCOL.md §2 Repair. */
import { bytesText, errorText, type Cancel, type Clock, type Log } from '../../base/index.ts';
import type { CheckStep } from '../../ports/index.ts';
import type { StoreCheckOptions } from './options.ts';
import type { Replica } from './replica.ts';

/** No regular check starts this soon after a start or after another one. */
const PAUSE_MS = 300_000;
const POLL_MS = 60_000;
/** A check is this many times slower while clients are sending or acknowledging. */
const TRAFFIC_DIVISOR = 4;

/** Counting the messages of queues takes about 2 ms for this many bytes. Each page or queue costs at least the minimum. */
const COUNT_BYTES = { step: 256 * 1024, min: 1024 };

export const CHECK_RESULTS = ['whole', 'damaged', 'interrupted'] as const;

/** `number` counts the checks of this process. `result`: null while it is running. `why`: empty if the store is whole. */
export type CheckReport = Readonly<{
  number: number;
  bytes: number;
  result: (typeof CHECK_RESULTS)[number] | null;
  why: string;
}>;

type StoreCheckDeps = Readonly<{
  replica: Replica;
  clock: Clock;
  log: Log;
  options: StoreCheckOptions;
  /** Returns true if queues may be waiting for the result. Traffic then does not slow the check down. */
  isUrgent: () => boolean;
  onEnded: () => void;
}>;

export class StoreCheck {
  /** The first damage of the last check that found any. A repair may follow, and start another check. */
  lastDamage: Readonly<{ number: number; why: string }> | null = null;
  /** The last check has read all that it could. One that was interrupted may have found damage too. */
  isComplete = false;
  readonly #deps: StoreCheckDeps;
  #report: CheckReport | null = null;
  #endedAt: number;
  /** For the next check, or the next step of the present one. */
  #cancelTimer: Cancel = () => undefined;
  #isStopped = false;

  constructor(deps: StoreCheckDeps) {
    this.#deps = deps;
    this.#endedAt = deps.clock.now();
    this.#poll();
  }

  /** The check in progress, or the last one. */
  get report(): CheckReport | null {
    return this.#report;
  }

  /** Starts a check from the beginning, in place of one that is running. Returns its number. */
  start(): number {
    const number = (this.#report?.number ?? 0) + 1;
    this.#cancelTimer();
    this.isComplete = false;
    this.#report = { number, bytes: 0, result: null, why: '' };
    if (!this.#isStopped) void this.#run(this.#report);
    return number;
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelTimer();
  }

  #poll(): void {
    const {
      replica,
      clock,
      options: { checkInterval },
    } = this.#deps;
    if (checkInterval === 0) return;
    const since = clock.now() - this.#endedAt;
    const age =
      this.#report?.result === 'damaged'
        ? since
        : Math.abs(clock.wall() - (replica.integrity.record.wholeAt ?? Infinity));
    if (age >= checkInterval && since >= Math.min(PAUSE_MS, checkInterval)) this.start();
    else this.#cancelTimer = clock.after(Math.min(POLL_MS, checkInterval), () => this.#poll());
  }

  async #run({ number }: CheckReport): Promise<void> {
    const { replica, clock, log, options, isUrgent, onEnded } = this.#deps;
    const { store, integrity } = replica;
    const isCurrent = (): boolean => !this.#isStopped && this.#report?.number === number;
    let gone = integrity.record.damage;
    let [bytes, why, failure] = [0, '', ''];
    try {
      let [dueAt, appliedSeq] = [clock.now(), replica.appliedSeq];
      for await (const step of stepsOf(replica)) {
        if (!isCurrent() || store !== replica.store) break;
        for (const damage of step.damage) {
          gone = gone.filter((one) => one.why !== damage.why);
          why ||= damage.why;
          this.lastDamage = { number, why };
          integrity.add(damage);
        }
        this.#report = { number, bytes: (bytes += step.bytes), result: null, why };
        const rate =
          options.checkRate / (replica.appliedSeq === appliedSeq || isUrgent() ? 1 : TRAFFIC_DIVISOR);
        [dueAt, appliedSeq] = [
          Math.max(clock.now(), dueAt + (1_000 * step.bytes) / rate),
          replica.appliedSeq,
        ];
        await this.#pause(dueAt - clock.now());
        if (!isCurrent() || store !== replica.store) break;
      }
    } catch (error) {
      failure = errorText(error);
      // The count of a queue reads through LMDB, which may see other bytes than the disk has.
      if (store === replica.store) integrity.reportError(error);
    }
    if (!isCurrent()) return;
    const isReplaced = store !== replica.store;
    if (failure === '' && !isReplaced) integrity.checked(gone, clock.wall());
    else if (why === '' && isReplaced) return void this.start();
    this.isComplete = failure === '' && !isReplaced;
    why ||= integrity.record.damage[0]?.why ?? '';
    if (why !== '') this.lastDamage = { number, why };
    const result = why !== '' ? 'damaged' : failure !== '' ? 'interrupted' : 'whole';
    if (result === 'whole')
      log.write({ level: 'debug', text: `The store was checked and is whole (${bytesText(bytes)} read)` });
    if (result === 'interrupted')
      log.write({
        level: 'warn',
        code: 'LS_STORE_UNCHECKED',
        text: `The check of the store was interrupted: ${failure}. To repeat it, run lockstep store check`,
      });
    this.#report = { number, bytes, result, why: why || failure };
    this.#endedAt = clock.now();
    this.#poll();
    onEnded();
  }

  /** Also resolves if it is cancelled, so that the check releases what it holds. */
  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const cancel = this.#deps.clock.after(ms, resolve);
      this.#cancelTimer = () => {
        cancel();
        resolve();
      };
    });
  }
}

/** Checks the files. If the state is whole there, it can be read safely, and each queue is compared with its count. */
async function* stepsOf({ store, broker, integrity }: Replica): AsyncGenerator<CheckStep> {
  let isWhole = true;
  for await (const step of store.check()) {
    isWhole &&= step.damage.every(({ isOutsideState }) => isOutsideState);
    yield step;
  }
  if (!isWhole || !integrity.isUsable) return;
  let bytes = 0;
  const { damage } = broker;
  for (const found of broker.damagedQueues.check()) {
    if (typeof found !== 'number') yield { bytes: 0, damage: [found] };
    else if ((bytes += Math.max(found, COUNT_BYTES.min)) >= COUNT_BYTES.step) {
      yield { bytes, damage: [] };
      bytes = 0;
    }
    // Half of an entry would look like damage.
    if (broker.damage !== damage || integrity.record.failedEntry !== undefined)
      throw new Error('an entry has failed');
  }
}
