/**
 * Times the writes to this server's store: the appends to the journal, and a test write that needs no traffic. It
 * reports a disk that stalls, and when it has recovered. Source: PROTOCOL.md §2 Stall, Crawl.
 */
import type { Clock, Log } from '../../base/index.ts';
import type { PairFact, PairOptions } from '../../core/pair/index.ts';
import { DiskTimeout } from './disk-timeout.ts';

export type WriteMonitorDeps = Readonly<{
  clock: Clock;
  log: Log;
  times: Pick<PairOptions, 'diskTimeout' | 'ackTimeout'>;
  emit: (fact: PairFact) => void;
  /** Resolves when the writes that are not timed here have returned, such as a checkpoint. */
  otherWrites: () => Promise<unknown>;
}>;

/** One write of each kind is outstanding at a time. */
type Kind = 'append' | 'test';
/** `since`: Infinity if none is outstanding. */
type Write = {
  since: number;
  idleSince: number;
  readonly timeout: DiskTimeout;
  readonly waiting: (() => void)[];
};

/** The usual time is the median of this many samples, so a single pause does not change it. */
const SAMPLES = 5;
/** After a write that takes `ms`, none may block the process for `pauseMs`. */
const BLOCKING = { ms: 50, pauseMs: 10_000 };
/** A disk is slow by any standard if its usual write has taken `ms` for `forMs`, until it takes half of that. */
const SLOW = { ms: 500, forMs: 10_000 };

const noWrites = () => ({ ms: 0, squares: 0, longestMs: 0, writes: 0, appends: 0 });

export class WriteMonitor {
  readonly #deps: WriteMonitorDeps;
  readonly #writes: Readonly<Record<Kind, Write>>;
  /** The writes since the last sample. */
  #recent = noWrites();
  /** The clock's value at the last sample. */
  #blockedMs: number | null = null;
  #slowSince: number | null = null;
  #samples = Array.from({ length: SAMPLES }, () => ({ ms: 0, hasAppends: false }));
  #blocksFrom = -Infinity;
  #lateUntil = -Infinity;
  /** The number of reasons for which this server takes no role. */
  #stalls = 0;
  #isStopped = false;

  constructor(deps: WriteMonitorDeps) {
    this.#deps = deps;
    const write = (): Write => ({
      since: Infinity,
      idleSince: 0,
      timeout: new DiskTimeout(deps.clock, deps.times.diskTimeout, (why) => void this.stall(why)),
      waiting: [],
    });
    this.#writes = { append: write(), test: write() };
  }

  /** Returns true if the disk is fast enough for this write to block the process. */
  begin(kind: Kind): boolean {
    const { clock } = this.#deps;
    const write = this.#writes[kind];
    write.since = clock.now();
    write.idleSince = clock.idleMs?.() ?? write.since;
    if (!this.#isStopped) write.timeout.start();
    return write.since >= this.#blocksFrom;
  }

  end(kind: Kind): void {
    const { clock, times } = this.#deps;
    const write = this.#writes[kind];
    const now = clock.now();
    if (now - write.since >= BLOCKING.ms) this.#blocksFrom = now + BLOCKING.pauseMs;
    if (now - write.since >= times.ackTimeout / 2) this.#lateUntil = now + times.ackTimeout / 5;
    // Only idle time counts, because a busy process reads the disk's answer late.
    const ms = (clock.idleMs?.() ?? now) - write.idleSince;
    this.#recent.ms += ms;
    this.#recent.squares += ms * ms;
    this.#recent.longestMs = Math.max(this.#recent.longestMs, now - write.since);
    this.#recent.writes += 1;
    if (kind === 'append') this.#recent.appends += 1;
    write.since = Infinity;
    write.timeout.clear();
    while (write.waiting.length > 0) write.waiting.shift()?.();
  }

  /** Stays true for a moment after a late write, in which a standby on the same storage can report its own. */
  get isLate(): boolean {
    const { clock, times } = this.#deps;
    const { append, test } = this.#writes;
    const now = clock.now();
    return now < this.#lateUntil || now - Math.min(append.since, test.since) >= times.ackTimeout / 2;
  }

  /** Resolves when the writes that are outstanding now have returned. */
  async returned(): Promise<void> {
    const outstanding = Object.values(this.#writes).filter(({ since }) => since < Infinity);
    await Promise.all(
      outstanding.map(({ waiting }) => new Promise<void>((resolve) => waiting.push(resolve))),
    );
  }

  /** Adds a sample for the writes since the last call. Each counts by its duration, as it does for a client. */
  sample(): void {
    const { clock } = this.#deps;
    const { ms, squares, longestMs, writes, appends } = this.#recent;
    if (writes === 0) return;
    const [before, blockedMs] = [this.#blockedMs, clock.blockedMs?.() ?? null];
    // A slow disk also blocks the process, for example when it touches a mapped file. That time is not idle.
    const lostMs = before === null || blockedMs === null ? 0 : Math.min(longestMs, blockedMs - before);
    const sample = {
      ms: Math.max(ms > 0 ? squares / ms : 0, lostMs >= SLOW.ms ? lostMs : 0),
      hasAppends: appends > 0,
    };
    this.#samples = [...this.#samples.slice(1), sample];
    this.#recent = noWrites();
    this.#blockedMs = blockedMs;
    if (this.usualMs >= SLOW.ms) this.#slowSince ??= clock.now();
    else if (this.usualMs < SLOW.ms / 2) this.#slowSince = null;
  }

  /** The usual time if the disk is slow, whatever the other server's is; otherwise null. */
  get slowMs(): number | null {
    return this.#deps.clock.now() - (this.#slowSince ?? Infinity) >= SLOW.forMs ? this.usualMs : null;
  }

  get usualMs(): number {
    return Math.ceil(this.#samples.map(({ ms }) => ms).sort((a, b) => a - b)[SAMPLES >> 1] ?? 0);
  }

  /** True if the journal is in regular use. A single entry may be the server's own. */
  get isWaitedFor(): boolean {
    return this.#samples.filter(({ hasAppends }) => hasAppends).length > 1;
  }

  /** Makes this server give up its role until its writes have returned. */
  async stall(why: string): Promise<void> {
    if (this.#stalls > 0 || this.#isStopped) return;
    const { log } = this.#deps;
    const ended = this.withoutRole(why, async () => {
      if (!this.#isStopped)
        log.write({ level: 'info', text: 'The disk of the store has answered, so this server rejoins' });
    });
    log.write({
      level: 'warn',
      code: 'LS_PAIR_DISK_STALLED',
      text: `This server takes no role until its writes have returned: ${why}. Check the disk of its store and the storage behind it`,
    });
    await ended;
  }

  /** Makes this server give up its role, and do `work` once its writes have returned. It takes no role until that is done. */
  async withoutRole<T>(why: string, work: () => Promise<T>): Promise<T> {
    const { emit, otherWrites } = this.#deps;
    if ((this.#stalls += 1) === 1) emit({ type: 'diskStalled', why });
    try {
      // The fact may have to wait for the step in progress, and ends a session that has writes of its own.
      await Promise.resolve().then(otherWrites);
      await this.returned();
      return await work();
    } finally {
      if ((this.#stalls -= 1) === 0 && !this.#isStopped) emit({ type: 'diskRecovered' });
    }
  }

  /** Reports nothing more. */
  stop(): void {
    this.#isStopped = true;
    for (const { timeout } of Object.values(this.#writes)) timeout.stop();
  }
}
