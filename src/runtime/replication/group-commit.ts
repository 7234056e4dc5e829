/**
 * Group commit: decides when the operations proposed in a claim become a journal entry. While one write and its
 * sync are in progress, new operations gather for the next entry. An idle server writes immediately.
 *
 * Clients that wait for each answer would form two groups, each of which waits for the other's sync. So the next write
 * waits for the commit, and then for the returning clients that it has answered, at most as long as a commit takes. An
 * independent client does not wait for them. Source: PROTOCOL.md §2 Ack.
 */
import { assert, ByteWriter, turnsOf, type Clock } from '../../base/index.ts';
import { encodeOp, NEW_OPERATIONS, type Broker, type Op, type OpOutcome } from '../../core/broker/index.ts';
import { openEntry, type Entry } from '../../core/replication/index.ts';
import type { Proposer } from '../proposals.ts';
import { Deadline } from './deadline.ts';
import { ReturningClients } from './returning-clients.ts';

/** A batch is closed at this size even while a write is in progress, so that no entry or frame grows without bound. */
const BATCH_BYTES = 4 * 1024 * 1024;
/**
 * An operation that no client waits for, such as a consumer's acknowledgement, joins the next entry. It gets one of its own
 * when the journal has been idle for this long. Any sooner, and the next message of a waiting producer would queue behind it.
 */
const LATER_MS = 10;
/**
 * Minimum time between the entries of a steady stream, if their operations may wait for others. Two thousand clients
 * with a message a second each would otherwise have a write, a sync and a frame for every message, on both servers.
 */
const ENTRY_INTERVAL_MS = 3;
/** A stream is steady after this many entries in a row that each follow the last one within this time. */
const [STEADY_ENTRIES, STEADY_MS] = [4, 10] as const;
/**
 * Connections are a burst once `sizeMin` clients have connected less than `gapMs` after each other. Those that
 * follow share an entry. It is written at the first longer gap, after `msMax`, or when it has `entrySize`
 * operations.
 */
const CONNECT_BURST = { sizeMin: 8, gapMs: 5, msMax: 20, entrySize: 16 } as const;
/**
 * After an entry with `opsMin` operations, the next one takes more while they keep arriving, for up to `msMax`. On a fast
 * disk, few clients are back within a commit, and there would be up to half as many entries again.
 */
const LINGER = { opsMin: 3, msMax: 1 } as const;
/**
 * A disk is slow once `writesMin` writes in a row have taken `msMin`; a busy turn makes single ones look slow. Even an
 * independent client then waits for the commit, or its entry would wait for a second sync at the standby.
 */
const SLOW_DISK = { msMin: 4, writesMin: 8 } as const;
/** Limits the wait after a commit that was unusually slow. */
const WAIT_MS_MAX = 20;

export type CommitCallback = ((outcome: OpOutcome) => void) | null;
/** An entry, with the callback and the client of each of its operations, its cost, and the time at which it was sealed. */
export type SealedBatch = Readonly<{
  entry: Entry;
  steps: number;
  at: number;
  callbacks: readonly CommitCallback[];
  proposers: readonly (Proposer | undefined)[];
}>;

export type GroupCommitDeps = Readonly<{
  broker: Broker;
  clock: Clock;
  /** As in `FormatsInUse`. */
  isCurrent: () => boolean;
  /** True if all entries that were given to the journal are committed. */
  isCommitted: () => boolean;
  /** The number that the next entry gets. */
  nextSeq: () => number;
  /** Turns the written operations into the next entry. */
  seal: (writer: ByteWriter, steps: number) => Entry;
  /** Gives entries to the journal; `written` is called once they are durable. */
  write: (batches: readonly SealedBatch[]) => void;
}>;

export class GroupCommit {
  readonly #deps: GroupCommitDeps;
  /** The open batch. */
  readonly #writer = new ByteWriter(64 * 1024);
  #callbacks: CommitCallback[] = [];
  #proposers: (Proposer | undefined)[] = [];
  /** What the open batch will cost when it is applied, roughly. */
  #steps = 0;
  /** Sealed and not yet given to the journal. */
  #sealed: SealedBatch[] = [];
  /** `writing` from the start, because the claim's own entry comes first. */
  #journal: 'free' | 'writing' | 'over' = 'writing';
  #writeBeganAt = Infinity;
  /** How long the last write took here. */
  #writeMs = 0;
  #slowWrites = 0;
  /** How long the last commit took; 0 if the standby is so far away that a second write fits into that time. */
  #waitMs = 0;
  /** The end of the wait for the commit, or for the returning clients. */
  #waitUntil = -Infinity;
  readonly #waitEnd: Deadline;
  readonly #clients: ReturningClients;
  #isFlushDue = false;
  /** See `LINGER`. */
  #wasBusy = false;
  /** The kind of client that waits for the open batch; `independent` if there are both. */
  #awaitedBy: 'none' | 'returning' | 'independent' = 'none';
  /** The deadline for turning the open batch into an entry. */
  readonly #later: Deadline;
  /** The same for `LATER_MS`. */
  readonly #idleEnd: Deadline;
  /** When a client last connected, and how many had connected in a row before it. */
  #connectedAt = -Infinity;
  #connectedBefore = 0;
  /** The deadline for the next client of a burst. */
  readonly #burstEnd: Deadline;
  /** When the last entry was made. */
  #madeAt = -Infinity;
  /** Number of entries in a row that have followed each other closely. */
  #streak = 0;

  constructor(deps: GroupCommitDeps) {
    this.#deps = deps;
    this.#later = new Deadline(deps.clock, () => this.flushPending());
    this.#idleEnd = new Deadline(deps.clock, () => (deps.isCommitted() ? this.flushPending() : undefined));
    this.#waitEnd = new Deadline(deps.clock, () => {
      this.#waitMs = 0;
      this.#waitUntil = -Infinity;
      this.#flushSoon();
    });
    this.#clients = new ReturningClients(() => deps.clock.now());
    this.#burstEnd = new Deadline(deps.clock, () => this.flushPending());
  }

  /** Everything proposed was given to the journal. */
  get isEmpty(): boolean {
    return this.#callbacks.length === 0 && this.#sealed.length === 0;
  }

  /** Size of the open batch. */
  get openBytes(): number {
    return this.#writer.length;
  }

  propose(op: Op, done: CommitCallback, client?: Proposer): void {
    const isReturning = client !== undefined && this.#clients.proposed(client, this.#deps.nextSeq());
    this.#add(op, done, client);
    this.#flushFor(isReturning ? 'returning' : 'independent');
  }

  proposeTogether(ops: readonly Op[], done: (outcomes: readonly OpOutcome[]) => void): void {
    const outcomes: OpOutcome[] = [];
    for (const op of ops)
      this.#put(op, (outcome) => {
        outcomes.push(outcome);
        if (outcomes.length === ops.length) done(outcomes);
      });
    this.#closeIfFull();
    this.flushPending();
  }

  proposeLater(op: Op, done: CommitCallback): void {
    this.#add(op, done);
    if (this.#callbacks.length === 1) this.#awaitIdle();
  }

  proposeBatched(op: Op, done: CommitCallback, client?: Proposer): void {
    const next = this.#madeAt + ENTRY_INTERVAL_MS;
    this.#add(op, done, client);
    if (this.#streak < STEADY_ENTRIES || this.#deps.clock.now() >= next) this.flushPending();
    else this.#flushPendingAt(next);
  }

  proposeConnect(op: Op, done: CommitCallback): void {
    const now = this.#deps.clock.now();
    this.#connectedBefore = now - this.#connectedAt < CONNECT_BURST.gapMs ? this.#connectedBefore + 1 : 0;
    this.#connectedAt = now;
    if (
      this.#connectedBefore < CONNECT_BURST.sizeMin ||
      this.#callbacks.length + 1 >= CONNECT_BURST.entrySize
    )
      return this.propose(op, done);
    this.#burstEnd.set(now + CONNECT_BURST.gapMs);
    this.#add(op, done);
    this.#flushPendingAt(now + CONNECT_BURST.msMax);
  }

  flushPending(): void {
    this.#flushFor('independent');
  }

  /** The open batch becomes an entry now, even while another one is written. */
  close(): void {
    this.#seal();
    this.#flushSoon();
  }

  /**
   * Called when the entries given to the journal are durable. The next entry also gets what clients propose when
   * `commit` answers them.
   */
  written(commit: () => void): void {
    if (this.#journal === 'over') return;
    const now = this.#deps.clock.now();
    this.#writeMs = now - this.#writeBeganAt;
    this.#slowWrites = this.#writeMs >= SLOW_DISK.msMin ? this.#slowWrites + 1 : 0;
    this.#waitUntil = now + Math.min(this.#waitMs, this.#writeMs);
    this.#journal = 'free';
    commit();
    if (this.#sealed.length > 0) this.#flush();
    else this.#flushSoon();
  }

  /** Call this when the commit index has advanced to `through`. `tookMs`: how long the oldest of these entries has waited. */
  onCommitted(through: number, tookMs: number): void {
    this.#waitMs = tookMs < 2 * this.#writeMs ? Math.min(tookMs, WAIT_MS_MAX) : 0;
    this.#waitUntil = this.#deps.clock.now() + this.#waitMs;
    this.#clients.committed(through, this.#waitMs);
    if (this.#callbacks.length > 0) this.#awaitIdle();
    this.#flushSoon();
  }

  /** The claim has ended: nothing more is written. */
  end(): void {
    this.#journal = 'over';
    this.#later.stop();
    this.#idleEnd.stop();
    this.#burstEnd.stop();
    this.#waitEnd.stop();
  }

  #flushFor(client: 'returning' | 'independent'): void {
    if (this.#callbacks.length === 0) return;
    if (this.#awaitedBy !== 'independent') this.#awaitedBy = client;
    this.#flushSoon();
  }

  #awaitIdle(): void {
    if (this.#awaitedBy === 'none') this.#idleEnd.set(this.#deps.clock.now() + LATER_MS);
  }

  #flushPendingAt(at: number): void {
    if (this.#awaitedBy !== 'independent') this.#later.setUnlessEarlier(at);
  }

  #add(op: Op, done: CommitCallback, client?: Proposer): void {
    this.#put(op, done, client);
    this.#closeIfFull();
  }

  #put(op: Op, done: CommitCallback, client?: Proposer): void {
    const { broker, isCurrent } = this.#deps;
    assert(!NEW_OPERATIONS.has(op.type) || isCurrent(), 'an operation that the last release does not know');
    if (this.#writer.length === 0) openEntry(this.#writer);
    encodeOp(this.#writer, op);
    broker.trail?.proposed(op, this.#callbacks.length, client);
    this.#callbacks.push(done);
    this.#proposers.push(client);
    this.#steps += broker.costOf(op);
  }

  /** The cost (see `Broker.costOf`) is limited too, because both servers apply an entry in one turn. */
  #closeIfFull(): void {
    if (this.#writer.length >= BATCH_BYTES || this.#steps >= turnsOf(this.#deps.clock).pieceSteps)
      this.close();
  }

  #flushSoon(): void {
    if (this.#isFlushDue || this.#journal !== 'free') return;
    const isFull = this.#sealed.length > 0;
    if (!isFull && this.#awaitedBy === 'none') return;
    if (!isFull && this.#shouldWait) return this.#waitEnd.set(this.#waitUntil);
    this.#isFlushDue = true;
    if (this.#wasBusy && !isFull) return this.#flushWhenQuiet(this.#deps.clock.now(), 0);
    // After this turn: everything that one chunk of a socket proposes shares one entry.
    void Promise.resolve().then(() => this.#flushNow());
  }

  get #shouldWait(): boolean {
    const { clock, isCommitted } = this.#deps;
    const isEarly =
      this.#awaitedBy === 'returning'
        ? !isCommitted() || !this.#clients.areAllBack
        : !isCommitted() && this.#slowWrites >= SLOW_DISK.writesMin;
    return isEarly && clock.now() < this.#waitUntil;
  }

  /** Flushes after a turn without new operations. `before`: their number at the start of the turn. */
  #flushWhenQuiet(since: number, before: number): void {
    const { clock } = this.#deps;
    clock.soon(() => {
      const { length } = this.#callbacks;
      if (length === before || clock.now() - since >= LINGER.msMax) this.#flushNow();
      else this.#flushWhenQuiet(since, length);
    });
  }

  #flushNow(): void {
    this.#isFlushDue = false;
    this.#flush();
  }

  #flush(): void {
    if (this.#journal !== 'free') return;
    if (this.#awaitedBy !== 'none') this.#seal();
    const together = this.#takeSealed();
    const [first] = together;
    if (first === undefined) return;
    this.#wasBusy = together.length > 1 || first.callbacks.length >= LINGER.opsMin;
    this.#waitEnd.clear();
    this.#journal = 'writing';
    this.#writeBeganAt = this.#deps.clock.now();
    this.#deps.write(together);
  }

  #seal(): void {
    if (this.#callbacks.length === 0) return;
    const [callbacks, proposers, steps] = [this.#callbacks, this.#proposers, this.#steps];
    this.#callbacks = [];
    this.#proposers = [];
    this.#steps = 0;
    this.#awaitedBy = 'none';
    this.#later.clear();
    this.#burstEnd.clear();
    this.#idleEnd.clear();
    const now = this.#deps.clock.now();
    this.#streak = now - this.#madeAt < STEADY_MS ? this.#streak + 1 : 0;
    this.#madeAt = now;
    this.#sealed.push({ entry: this.#deps.seal(this.#writer, steps), steps, at: now, callbacks, proposers });
  }

  /** Entries are small so that none takes long to apply. They share a write and its sync. */
  #takeSealed(): readonly SealedBatch[] {
    let bytes = 0;
    const end = this.#sealed.findIndex(({ entry }, n) => {
      bytes += entry.bytes.length;
      return n > 0 && bytes > BATCH_BYTES;
    });
    return this.#sealed.splice(0, end === -1 ? this.#sealed.length : end);
  }
}
