/**
 * The arbiter (lock keeper) of one simulated server. It implements the same port and the same rule Write as the
 * real one, on the share in memory. It does one thing at a time, in the order of the requests. If it stops, so does
 * the call in progress, but data that hangs in the share arrives later. Source: PROTOCOL.md §2 Write and Keeper;
 * REASONS.md A4, W5.
 */
import { otherServer, required, unreachable, type ServerName } from '../../../base/index.ts';
import {
  beginWrite,
  type BlockReading,
  COPY_BYTES,
  decodeNote,
  emptyContent,
  encodeBlock,
  encodeCopy,
  encodeMark,
  encodeNote,
  type Epoch,
  highestMark,
  type Hold,
  isNewer,
  type JournalEnd,
  type KnownBlock,
  type Mark,
  namesBoth,
  nextWrite,
  noStamp,
  renewalOf,
  stopNoteOf,
  stopNoteAuthor,
  type ShareReading,
  spentReliefs,
  type Stamp,
  withStopNote,
  type WriteInput,
  type WriteEffect,
} from '../../../core/pair/index.ts';
import type {
  Arbiter,
  ArbiterEvents,
  LockOutcome,
  ReadOutcome,
  WriteOutcome,
  WriteRequest,
} from '../../../ports/index.ts';
import { SimLockFile } from './sim-lock-file.ts';
import type { SimBlockFile, SimKeeper, SimShare } from './sim-share.ts';

const POLL_MS = 5;

/**
 * A call in progress. When it has ended, nothing more of it happens, except for data that hangs in the share.
 */
type KeeperCall = { isDone: boolean; end: () => void; fail: (why: string) => void };

/** Creates the arbiter for a new server process. */
export function createSimArbiter(share: SimShare, server: ServerName, events: ArbiterEvents): Arbiter {
  const arbiter = new SimArbiter(share, server, events);
  share.begin(server, arbiter);
  return arbiter;
}

class SimArbiter implements Arbiter, SimKeeper {
  readonly #share: SimShare;
  readonly #server: ServerName;
  readonly #events: ArbiterEvents;
  readonly #runs = new Set<KeeperCall>();
  #file: SimBlockFile | null = null;
  #hold: Hold | null = null;
  /** The relief file that gets the mark; null if that is the lock file. */
  #relief: SimLockFile | null = null;
  /** The current call of the keeper and those that wait. */
  #queue: Promise<void> = Promise.resolve();
  #committed: Stamp = noStamp;
  #isProbeDue = false;

  constructor(share: SimShare, server: ServerName, events: ArbiterEvents) {
    this.#share = share;
    this.#server = server;
    this.#events = events;
  }

  read(follows?: Epoch, known?: KnownBlock): Promise<ReadOutcome> {
    const { reliefs } = this.#share;
    return this.#call<ReadOutcome>({
      lockTimeoutMs: 0,
      work: (run) =>
        this.#access(run, () => {
          if (follows !== undefined && !reliefs.has(follows)) reliefs.set(follows, new SimLockFile());
          this.#renew(known);
          return { kind: 'read', reading: this.#withNote(this.#share.readingOf(this.#server)) };
        }),
      onTimeout: (why) => ({ kind: 'unreachable', why }),
    });
  }

  lock(lockTimeoutMs: number, relief?: Epoch, known?: KnownBlock): Promise<LockOutcome> {
    const clock = this.#share.clockOf(this.#server);
    const until = clock.now() + lockTimeoutMs;
    return this.#call<LockOutcome>({
      lockTimeoutMs,
      work: async (run) => {
        while (true) {
          const outcome = await this.#access(run, () => this.#tryLock(relief, known));
          if (outcome.kind !== 'refused' || clock.now() >= until) return outcome;
          await new Promise<void>((resolve) => clock.after(Math.min(POLL_MS, until - clock.now()), resolve));
        }
      },
      onTimeout: (why) => ({ kind: 'unreachable', why }),
    });
  }

  write(request: WriteRequest): Promise<WriteOutcome> {
    return this.#call<WriteOutcome>({
      lockTimeoutMs: 0,
      work: async (run) => {
        const outcome = await this.#write(run, request);
        if (outcome.kind === 'unresolved') this.lose(outcome.why);
        if (outcome.kind === 'written' && namesBoth(outcome.record))
          this.#atNextProbe(() => this.#sweep(outcome.record.epoch));
        return outcome;
      },
      onTimeout: (why) => ({ kind: 'unresolved', why }),
    });
  }

  release(): Promise<void> {
    this.#queue = this.#queue.then(() => this.#unlock());
    return this.#queue;
  }

  committed(stamp: Stamp): void {
    if (isNewer(stamp, this.#committed)) this.#committed = stamp;
    this.#probe();
  }

  async close(end?: JournalEnd): Promise<void> {
    if (end !== undefined && this.#hold !== null)
      await this.#call<unknown>({
        lockTimeoutMs: 0,
        work: (run) => this.#access(run, () => this.#leaveEnd(end)),
        onTimeout: () => null,
      });
    this.crash();
  }

  #leaveEnd(end: JournalEnd): null {
    const note = this.#hold === null ? null : stopNoteOf(this.#server, this.#share.reading(), end);
    if (note !== null) this.#share.notes[this.#server] = encodeNote(note);
    return null;
  }

  /** Reads the share, including what the other server left when it stopped, if this one needs it. */
  #withNote(reading: ShareReading): ShareReading {
    const writer = stopNoteAuthor(this.#server, reading);
    return writer === null ? reading : withStopNote(reading, decodeNote(this.#share.notes[writer]));
  }

  /** Loses the keeper, its lock and its calls. The next keeper starts with a new block file. */
  lose(why: string): void {
    const runs = [...this.#runs];
    this.#queue = Promise.resolve();
    this.#file = null;
    const wasHeld = this.#hold !== null;
    this.#unlock();
    if (wasHeld) this.#events.lockLost(why);
    for (const run of runs) run.fail(why);
  }

  crash(): void {
    for (const run of this.#runs) run.end();
    this.#queue = Promise.resolve();
    this.#unlock();
    this.#file = null;
  }

  #unlock(): void {
    if (this.#hold !== null) this.#share.unlock(this.#server);
    this.#hold = null;
    this.#relief = null;
  }

  #tryLock(relief?: Epoch, known?: KnownBlock): LockOutcome {
    this.#renew(known);
    this.#renewBlock();
    const reading = this.#withNote(this.#share.reading());
    if (this.#hold !== null) {
      this.#putMark();
      return { kind: 'held', hold: this.#hold, reading };
    }
    const marks = this.#takeLockFile(reading) ?? this.#takeRelief(relief);
    if (marks === null) return { kind: 'refused', holder: this.#share.lastMark?.holder ?? 'unknown' };
    const [hold, mark] = [this.#share.newHold(), highestMark(marks)];
    this.#hold = hold;
    this.#share.mount(this.#server).isLockVoid = false;
    if (mark !== null && isNewer(mark.stamp, this.#committed)) this.#committed = mark.stamp;
    const held = { kind: 'held', hold, reading: { ...reading, mark } } as const;
    this.#putMark();
    if (this.#relief === null) return held;
    this.#atNextProbe(() => this.#move());
    return { ...held, reliefFile: `lock.lck.after-${relief ?? 0}` };
  }

  /** Locks `lock.lck` and the earlier relief files. Returns their marks; null if one of them is refused. */
  #takeLockFile(reading: ShareReading): readonly (Mark | null)[] | null {
    const { lockFile, reliefs, settings } = this.#share;
    const leavesOut = settings.hooks?.leavesOut;
    const spent = spentReliefs([...reliefs.keys()], reading).flatMap((epoch) => reliefs.get(epoch) ?? []);
    const needed = [lockFile, ...(leavesOut === 'reliefLocks' ? [] : spent)];
    if (needed.every((file) => this.#share.tryLock(this.#server, file)))
      return [lockFile, ...(leavesOut === 'reliefMarks' ? [] : spent)].map(({ mark }) => mark);
    this.#share.unlock(this.#server);
    return null;
  }

  #takeRelief(epoch?: Epoch): readonly (Mark | null)[] | null {
    const { lockFile, reliefs, kind } = this.#share;
    const file = epoch === undefined ? undefined : reliefs.get(epoch);
    if (file === undefined || !this.#share.tryLock(this.#server, file)) return null;
    this.#relief = file;
    return [file.mark, kind === 'smb' ? null : lockFile.mark];
  }

  /** Moves the hold to `lock.lck` as soon as that is free. */
  #move(): void {
    const { hang, isLockVoid } = this.#share.mount(this.#server);
    if (hang !== null || isLockVoid || !this.#share.tryLock(this.#server, this.#share.lockFile))
      return this.#atNextProbe(() => this.#move());
    this.#relief = null;
    this.#events.lockMoved();
  }

  #sweep(below: Epoch): void {
    const { reliefs } = this.#share;
    if (this.#relief !== null) return;
    this.#putMark();
    if (this.#hold === null || this.#share.mount(this.#server).hang !== null) return;
    for (const epoch of [...reliefs.keys()]) if (epoch < below) reliefs.delete(epoch);
  }

  /** Does nothing if the hold has ended by then. */
  #atNextProbe(action: () => void): void {
    const { probeIntervalMs = 0 } = this.#share.settings;
    const hold = this.#hold;
    this.#share.clockOf(this.#server).after(Math.max(probeIntervalMs, POLL_MS), () => {
      if (hold !== null && this.#hold === hold) action();
    });
  }

  /** Writes the mark now, or with the next probe. */
  #probe(): void {
    const { probeIntervalMs = 0 } = this.#share.settings;
    if (probeIntervalMs === 0) return this.#putMark();
    if (this.#isProbeDue) return;
    this.#isProbeDue = true;
    this.#share.clockOf(this.#server).after(probeIntervalMs, () => {
      this.#isProbeDue = false;
      this.#putMark();
    });
  }

  #putMark(): void {
    const { hang, isLockVoid } = this.#share.mount(this.#server);
    if (this.#hold === null || hang !== null) return;
    if (isLockVoid) return this.lose('a write through the locked descriptor failed');
    const at = new Date(this.#share.settings.clock.wall()).toISOString();
    (this.#relief ?? this.#share.lockFile).bytes = encodeMark({
      holder: this.#server,
      stamp: this.#committed,
      at,
    });
  }

  #renewBlock(): void {
    if (this.#file !== null && this.#file === this.#share.blocks[this.#server]) return;
    const old = this.#share.blocks[this.#server]?.bytes ?? null;
    const reading = this.#share.block(this.#server);
    const { announced, record } = reading.kind === 'good' ? reading : emptyContent;
    this.#install(
      reading.kind !== 'good' && old !== null ? Buffer.from(old) : encodeBlock({ announced, record }),
    );
  }

  /** Rule Renew. */
  #renew(known?: KnownBlock): void {
    if (known === undefined) return;
    const renewal = renewalOf(this.#server, this.#share.blocks[this.#server]?.bytes ?? null, known.content);
    const isLocked = this.#hold !== null && this.#hold === known.hold;
    if (renewal !== null && (isLocked || !renewal.isOutdated)) this.#install(encodeBlock(renewal.content));
  }

  #install(bytes: Buffer): void {
    this.#file = { bytes };
    this.#share.blocks[this.#server] = this.#file;
  }

  async #write(run: KeeperCall, request: WriteRequest): Promise<WriteOutcome> {
    const mount = this.#share.mount(this.#server);
    const { leavesOut } = this.#share.settings.hooks ?? {};
    let step = beginWrite({ ...request, server: this.#server });
    let peer: BlockReading = { kind: 'empty' };
    while (step.do.type !== 'end') {
      const effect = step.do;
      if (leavesOut === 'secondLook' && step.state.place === 'lookAgain') {
        step = nextWrite(step.state, { type: 'peer', peer });
        continue;
      }
      const isFailing = effect.type === 'put' && mount.nextWriteFails === 'before';
      if (isFailing) mount.nextWriteFails = null;
      const input: WriteInput = isFailing
        ? { type: 'failed', why: 'the write failed' }
        : await this.#access(run, this.#deferred(effect), effect.type === 'put');
      if (input.type === 'both') peer = input.blocks[otherServer(this.#server)];
      step = nextWrite(step.state, input);
    }
    if (step.do.outcome.kind !== 'written' || mount.nextWriteFails !== 'after') return step.do.outcome;
    mount.nextWriteFails = null;
    return { kind: 'unresolved', why: 'the last answer was lost' };
  }

  /** Returns what to do when the request reaches the share. A `put` uses the file that is open now. */
  #deferred(effect: Exclude<WriteEffect, { type: 'end' }>): () => WriteInput {
    const file = this.#file;
    return () => this.#execute(effect, file);
  }

  #execute(effect: Exclude<WriteEffect, { type: 'end' }>, file: SimBlockFile | null): WriteInput {
    const { blocks } = this.#share;
    switch (effect.type) {
      case 'readBoth':
        return {
          type: 'both',
          hold: this.#hold,
          blocks: { primary: this.#share.block('primary'), secondary: this.#share.block('secondary') },
          mark: this.#share.lockFile.mark,
        };
      case 'moveAside':
        for (const server of effect.blocks) blocks[server] = null;
        this.#renewBlock();
        return { type: 'done' };
      case 'put':
        required(file, 'a block file').bytes.set(encodeCopy(effect.content), (effect.copy - 1) * COPY_BYTES);
        return { type: 'done' };
      case 'readPeer':
        return { type: 'peer', peer: this.#share.block(otherServer(this.#server)) };
      default:
        return unreachable(effect);
    }
  }

  /**
   * Makes one round trip. `landsLate`: a request that hangs is executed when the share recovers, although
   * nobody waits for it any more.
   */
  #access<T>(run: KeeperCall, action: () => T, landsLate = false): Promise<T> {
    return new Promise((resolve) => {
      const mount = this.#share.mount(this.#server);
      const { hang, slowness } = mount;
      const arrive = (didHang: boolean): void => {
        if (run.isDone && !(didHang && landsLate)) return;
        const result = action();
        if (!run.isDone && !mount.dropsResponses) resolve(result);
      };
      const latencyMs = this.#share.settings.latencyMs * slowness;
      if (hang !== null) void hang.healed.then(() => arrive(true));
      else this.#share.clockOf(this.#server).after(latencyMs, () => arrive(false));
    });
  }

  #call<T>(call: {
    lockTimeoutMs: number;
    work: (run: KeeperCall) => Promise<T>;
    onTimeout: (why: string) => T;
  }): Promise<T> {
    return new Promise((resolve, reject) => {
      const clock = this.#share.clockOf(this.#server);
      const { keeperTimeoutMs } = this.#share.settings;
      const giveUp = (): void => this.lose('the share has not answered');
      const cancel = clock.after(keeperTimeoutMs + call.lockTimeoutMs, giveUp);
      const run: KeeperCall = {
        isDone: false,
        end: () => {
          run.isDone = true;
          cancel();
          this.#runs.delete(run);
        },
        fail: (why) => {
          run.end();
          resolve(call.onTimeout(why));
        },
      };
      this.#runs.add(run);
      const settle = (outcome: T): void => {
        if (run.isDone) return;
        run.end();
        resolve(outcome);
      };
      this.#queue = this.#queue.then(() => (run.isDone ? undefined : call.work(run).then(settle)));
      this.#queue.catch(reject);
    });
  }
}
