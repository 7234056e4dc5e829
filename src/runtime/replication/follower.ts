/**
 * The follower's side of a replication session. The follower reports what it has, and then either cuts the entries
 * that the active server does not have or installs a snapshot. After that, it stores each entry, reports it once
 * it is synced, and applies it once it is committed. Frames are handled one at a time.
 * Source: PROTOCOL.md §2 Grow, Fence, Tail; §5; REASONS.md A6, A11.
 */
import { DamageError, errorText, isBug, type Clock, type Log } from '../../base/index.ts';
import {
  isCloneOfHolder,
  isVirgin,
  sameSession,
  seenEpoch,
  seq,
  type ArbitrationRecord,
  type BodyFrame,
  type Frame,
  type PairFact,
  type Seq,
  type ReplicationSession,
  type ShareView,
} from '../../core/pair/index.ts';
import { readEntries, journalStart, type Entry } from '../../core/replication/index.ts';
import type { Store } from '../../ports/index.ts';
import type { SyncReport } from '../../reports/index.ts';
import { failedCopy, type CopyAttempts } from './copy-attempts.ts';
import type { PartialCopy } from './partial-copy.ts';
import type { Replica } from './replica.ts';
import { SyncProgressLogger } from './sync-progress.ts';
import { CHECKSUMS_DIFFER, cutTail, reasonToKeep, keepOnlyTail } from './set-aside.ts';

export type FollowerDeps = Readonly<{
  replica: Replica;
  clock: Clock;
  log: Log;
  send: (frame: Frame) => void;
  emit: (fact: PairFact) => void;
  /** Reads the share. If the record is settled, this also saves it as `recordSeen`. */
  readShareView: () => Promise<ShareView>;
  /** The entry after which the active server has cut a bad tail (rule Tail). */
  peerBadTail?: number | undefined;
  /** Switches this store to the formats that the active server's store uses (rule Formats). */
  adoptFormats: () => Promise<void>;
  /**
   * Replaces the previous store with the installed one. `keep`: the reason to set the previous store aside, or
   * null.
   */
  adopt: (next: Store, keep: string | null) => Promise<void>;
  partial: PartialCopy;
  attempts: CopyAttempts;
  /** Returns true if this store must be replaced (rule Repair). */
  needsRepair: () => boolean;
  /** Resolves when the disk can take more entries; null if it can now. */
  waitForCapacity: () => Promise<void> | null;
  /** As in `LowDiskPolicy`. */
  checkFit: (bytes: number) => Promise<boolean> | null;
}>;

/** Maximum number of chunks in one transaction, which blocks everything else while it inserts their keys and values. */
const CHUNKS_TOGETHER_MAX = 8;

type FrameOf<T extends Frame['type']> = Extract<Frame, { type: T }>;

export class Follower {
  readonly #deps: FollowerDeps;
  readonly #session: ReplicationSession;
  readonly #record: ArbitrationRecord;
  #isStopped = false;
  /** The queue of work that changes the store, done in sequence. */
  #work: Promise<void> = Promise.resolve();
  #received: Buffer[] = [];
  #isAppending = false;
  /** Received chunks that will be installed together, with one transaction and one sync. */
  #chunks: FrameOf<'chunk'>[] | null = null;
  #committed: Seq = seq(0);
  /**
   * True once this journal is a prefix of the active server's. Until then it may end in a tail, to which the
   * session's commit index does not apply.
   */
  #isAligned = false;
  /** The bytes of all bodies in this session. */
  #receivedBytes = 0;
  #hasFailed = false;
  /** What `needsRepair` returned for the join. Null before that. */
  #isRepairing: boolean | null = null;
  #isInstalling = false;
  #wantsFull: string | null = null;
  #progress: SyncProgressLogger | null = null;

  constructor(deps: FollowerDeps, session: ReplicationSession, record: ArbitrationRecord) {
    this.#deps = deps;
    this.#session = session;
    this.#record = record;
    this.#queue(() => this.#join());
  }

  get progress(): SyncReport | null {
    return this.#progress?.view() ?? null;
  }

  /** Ends the session if a join would now ask for something else (rule Repair). */
  async reviewRepair(): Promise<void> {
    const isJoined = (): boolean => !this.#isStopped && !this.#isInstalling && this.#isRepairing !== null;
    if (isJoined() && this.#deps.replica.integrity.canFollow) await this.#deps.attempts.review();
    if (!isJoined() || this.#isRepairing === this.#deps.needsRepair()) return;
    this.#fail(
      this.#isRepairing
        ? "the active server can't repair this store now"
        : 'this store is damaged, and needs a full synchronisation',
    );
  }

  /** Stops accepting frames of this session. Resolves when the work in progress has finished. */
  async leave(): Promise<void> {
    this.#isStopped = true;
    this.#progress?.end('the session ended');
    this.#progress = null;
    this.#received = [];
    await this.#work;
    const { partial } = this.#deps;
    if (this.#hasFailed) await partial.discard();
    else if (partial.snapshot?.id === undefined) await partial.discardSnapshot();
  }

  /** Handles a frame from the active server. Frames of other sessions are dropped (rule Fence). */
  onFrame(frame: Frame): void {
    if (this.#isStopped || !('session' in frame) || !sameSession(frame.session, this.#session)) return;
    switch (frame.type) {
      case 'delta':
        return this.#queue(() => this.#delta(frame));
      case 'full':
        this.#chunks = null;
        return this.#queue(() => this.#full(frame));
      case 'part':
        if (!this.#deps.partial.addPart(frame)) return this.#fail('a part of a frame is missing');
        this.#receivedBytes += frame.body.length;
        return this.#reportReceived();
      case 'chunk':
      case 'entries':
        return this.#onBody(frame);
      case 'chunksEnd':
        return this.#queue(() => this.#chunksEnd());
      case 'committed':
        this.#committed = seq(Math.max(this.#committed, frame.committed));
        return this.#apply();
      case 'proofWanted':
        return this.#queue(() => this.#prove());
      case 'named':
        return this.#queue(async () => {
          this.#hasCaughtUp();
          this.#deps.emit({ type: 'named', record: frame.record });
        });
      default:
        return;
    }
  }

  #onBody(frame: BodyFrame): void {
    const body = this.#deps.partial.complete(frame);
    if (body === null) return this.#fail('a part of a frame is missing');
    this.#receivedBytes += frame.body.length;
    // For the usual small entries, `durable` follows at once and says the same.
    if (frame.type === 'chunk' || frame.offset !== undefined) this.#reportReceived();
    if (frame.type === 'chunk') return this.#onChunk({ ...frame, body });
    this.#received.push(asBuffer(body));
    this.#committed = seq(Math.max(this.#committed, frame.committed));
    if (this.#isAppending) return;
    this.#isAppending = true;
    this.#queue(() => this.#append());
  }

  #onChunk(chunk: FrameOf<'chunk'>): void {
    if (this.#chunks === null || this.#chunks.length >= CHUNKS_TOGETHER_MAX) {
      const chunks: FrameOf<'chunk'>[] = [];
      this.#chunks = chunks;
      this.#queue(() => this.#install(chunks));
    }
    this.#chunks.push(chunk);
  }

  #reportReceived(): void {
    this.#deps.send({ type: 'received', session: this.#session, bytes: this.#receivedBytes });
  }

  #queue(work: () => Promise<void>): void {
    this.#work = this.#work.then(async () => {
      if (this.#isStopped) return;
      try {
        await work();
      } catch (failure) {
        const { replica } = this.#deps;
        const { integrity } = replica;
        if (this.#isInstalling && isBug(failure)) {
          const why = replica.logBug('install a full synchronisation', failure);
          return this.#fail(why, failedCopy(why, true));
        }
        // No trim helps if a join needs the damaged entries.
        if (!this.#isInstalling && integrity.reportError(failure)?.isOutsideState)
          integrity.giveUpStore({ key: null, why: 'the end of its journal is corrupt' });
        this.#fail(errorText(failure));
      }
    });
  }

  #fail(why: string, obstacle = failedCopy(`a full synchronisation failed: ${why}`)): void {
    this.#hasFailed = true;
    if (this.#isStopped) return;
    this.#isStopped = true;
    this.#progress?.end(why);
    if (this.#isInstalling) this.#deps.attempts.failed(obstacle, this.#isRepairing === true);
    this.#deps.emit({ type: 'joinFailed', why });
  }

  // Delta or full -------------------------------------------------------------------------------------------

  async #join(): Promise<void> {
    const { replica, send, adoptFormats, log, attempts, needsRepair } = this.#deps;
    if (replica.integrity.isDamaged) await attempts.review();
    if (attempts.obstacle !== null || replica.integrity.record.failedEntry !== undefined)
      await attempts.due(() => this.#isStopped);
    await replica.quiesce();
    await adoptFormats();
    if (this.#isStopped) return;
    const store = replica.view();
    if (store.pairId !== null && store.pairId !== this.#record.pairId)
      return this.#fail("the active server belongs to another pair, so this store can't join it");
    if (store.pairId === null && !isVirgin(store))
      return this.#fail('this store has messages but belongs to no known pair');
    if (seenEpoch(store) > this.#session.epoch)
      return this.#fail(
        `this store knows a higher epoch (${seenEpoch(store)}) than the session's (${this.#session.epoch})`,
      );
    const isClone = isCloneOfHolder(store.storeId, this.#record);
    if (isClone)
      log.write({
        level: 'warn',
        code: 'LS_STORE_CLONED',
        text: "this store is a copy of the other server's, perhaps because a machine was cloned. A full synchronisation will replace it; until then it provides no protection",
      });
    this.#isRepairing = needsRepair();
    send({
      type: 'join',
      session: this.#session,
      // This makes every release send a full synchronisation, which gives the store its own id.
      store: isClone || this.#isRepairing ? { ...store, isComplete: false } : store,
      firstSeq: replica.store.journal.firstSeq,
      appliedSeq: replica.appliedSeq,
      ...this.#deps.partial.resumePoint,
    });
  }

  /** Rule Tail. The cut is durable before the follower replies. */
  async #delta({ common, chain }: FrameOf<'delta'>): Promise<void> {
    const { replica, send, log, clock } = this.#deps;
    if (common < replica.appliedSeq)
      return this.#requestFullSync('the follower has applied entries beyond the common point');
    if ((await replica.store.journal.chainAt(seq(common))) !== chain)
      return this.#requestFullSync(CHECKSUMS_DIFFER);
    await this.#deps.partial.discardSnapshot();
    await replica.applied();
    await replica.joinPair(this.#record.pairId);
    await cutTail(this.#deps, seq(common), this.#record);
    this.#deps.attempts.followed();
    this.#aligned();
    this.#progress = new SyncProgressLogger(
      { kind: 'delta', side: 'gets', entries: 0, bytes: 0 },
      clock,
      log,
    );
    if (!this.#isStopped) send({ type: 'durable', session: this.#session, seq: common });
  }

  /** Requests a full synchronisation, because the common point can't be trusted. The whole store is set aside. */
  #requestFullSync(why: string): void {
    const { send } = this.#deps;
    this.#wantsFull = why;
    send({ type: 'fullWanted', session: this.#session, why });
  }

  async #full(frame: FrameOf<'full'>): Promise<void> {
    const { partial, clock, log } = this.#deps;
    const { id, bytes } = frame;
    const resumedBytes = id !== undefined && id === partial.snapshot?.id ? partial.snapshot.bytes : undefined;
    this.#isInstalling = true;
    if (resumedBytes === undefined) await this.#beginInstall(frame);
    if (this.#isStopped) return;
    this.#progress = new SyncProgressLogger(
      { kind: 'full', side: 'gets', entries: 0, bytes, resumedBytes },
      clock,
      log,
    );
  }

  async #beginInstall({ id, parted, origin, bytes }: FrameOf<'full'>): Promise<void> {
    const { replica, partial, attempts } = this.#deps;
    let keep = await reasonToKeep(this.#deps, origin, this.#record, this.#wantsFull ?? parted);
    await partial.discardSnapshot();
    const onRemoval = attempts.takeRemoval();
    if (onRemoval !== null) {
      keep = await this.#removeStore(keep);
      onRemoval(keep);
    }
    // The older entries of a store that is only out of date are of no use any more.
    if (keep === null && (await attempts.lackOfSpace(bytes)) !== null) await replica.trimJournal();
    const obstacle = await attempts.obstacleTo(bytes);
    if (obstacle !== null) return this.#fail(obstacle.why, obstacle);
    attempts.obstacle = null;
    if (replica.integrity.record.isKept)
      keep ??= "the other server's store was damaged when it replaced this one";
    const store = await replica.beginInstall(origin, this.#record.pairId);
    partial.snapshot = { id, store, keep, taken: 0, bytes: 0 };
  }

  /**
   * Replaces the store by an empty one, which inherits its tails. A snapshot is sent only to a store that the record
   * doesn't name (rule Tail). `keep`: from `reasonToKeep`. Returns null, or why the store must stay.
   */
  async #removeStore(keep: string | null): Promise<string | null> {
    const { replica, adopt } = this.#deps;
    if (keep !== null && !(await keepOnlyTail(this.#deps, keep))) return keep;
    await adopt(await replica.beginInstall(journalStart, this.#record.pairId), null);
    return null;
  }

  /** Installs the chunks received so far, which all belong to one snapshot. */
  async #install(chunks: readonly FrameOf<'chunk'>[]): Promise<void> {
    const { send, partial } = this.#deps;
    if (this.#chunks === chunks) this.#chunks = null;
    if (partial.snapshot === null) throw new Error('a chunk of a snapshot that was not announced');
    let { taken } = partial.snapshot;
    for (const { number } of chunks) {
      if (number !== taken + 1) throw new Error(`chunk ${number} after ${taken}`);
      taken = number;
    }
    const bytes = chunks.reduce((sum, { body }) => sum + body.length, 0);
    await partial.snapshot.store.state.install(...chunks.map(({ body }) => body));
    partial.snapshot.taken = taken;
    partial.snapshot.bytes += bytes;
    this.#progress?.moved(bytes);
    if (!this.#isStopped) send({ type: 'chunkTaken', session: this.#session, number: taken });
  }

  async #chunksEnd(): Promise<void> {
    const { adopt, send, partial } = this.#deps;
    if (partial.snapshot === null) throw new Error('the end of a snapshot that was not announced');
    const { store, keep } = partial.snapshot;
    const at = store.journal.last.seq;
    await store.state.finishInstall(at);
    // The present store stays until the disk has shown that it holds the copy.
    for await (const {
      damage: [found],
    } of store.state.check()) {
      if (found !== undefined) throw new DamageError(`the copy is damaged on this disk (${found.why})`);
      if (this.#isStopped) return;
    }
    if (this.#isStopped) return;
    partial.snapshot = null;
    await adopt(store, keep);
    this.#deps.attempts.installed();
    this.#aligned();
    send({ type: 'durable', session: this.#session, seq: at });
  }

  // The stream ----------------------------------------------------------------------------------------------

  /** Appends everything received since the last sync, in one write. */
  async #append(): Promise<void> {
    const { replica, send, waitForCapacity, checkFit } = this.#deps;
    // Nothing is reported as durable until there is space, so the active server waits.
    const waiting = waitForCapacity();
    if (waiting !== null) {
      await waiting;
      if (this.#isStopped) return;
    }
    const parts = this.#received;
    this.#received = [];
    this.#isAppending = false;
    const [first] = parts;
    if (first === undefined) return;
    const bytes = parts.length === 1 ? first : Buffer.concat(parts);
    const fit = checkFit(bytes.length);
    if (fit !== null) {
      if (!(await fit))
        throw new Error('the disk of the store has no space for further entries. Free some space there');
      if (this.#isStopped) return;
    }
    const entries = this.#checked(bytes);
    // Blocking is fine here: this server has no clients, and its peer is waiting for this answer. If the disk
    // hangs, the server freezes, and the peer notices that it is not responding.
    await replica.append(entries, bytes, true);
    const last = entries.at(-1);
    if (last === undefined || this.#isStopped) return;
    send({ type: 'durable', session: this.#session, seq: last.seq });
    for (const entry of entries) this.#committed = seq(Math.max(this.#committed, entry.committed));
    this.#apply();
  }

  /**
   * Returns the entries if they are complete and follow the journal's last entry. Otherwise throws, which ends the
   * session.
   */
  #checked(bytes: Buffer): Entry[] {
    const entries = readEntries(bytes);
    if (entries === null) throw new Error('a frame of entries is damaged');
    const { journal } = this.#deps.replica.store;
    let { seq: last } = journal.last;
    let chain = journal.lastChain;
    for (const entry of entries) {
      if (entry.seq !== last + 1 || entry.before !== chain)
        throw new Error(`entry ${entry.seq} does not follow entry ${last} of this journal`);
      last = entry.seq;
      chain = entry.chain;
    }
    return entries;
  }

  #aligned(): void {
    this.#isAligned = true;
    this.#isRepairing = this.#isInstalling = false;
    this.#apply();
  }

  #apply(): void {
    if (!this.#isAligned) return;
    const { replica } = this.#deps;
    replica.commitThrough(seq(Math.min(this.#committed, replica.view().stamp.seq)));
  }

  #hasCaughtUp(): void {
    this.#progress?.end(null);
    this.#progress = null;
  }

  /** Reports what is durable here, and which share this server sees through its own mount (rule Grow). */
  async #prove(): Promise<void> {
    const { replica, readShareView, send } = this.#deps;
    await replica.quiesce();
    const share = await readShareView();
    if (this.#isStopped) return;
    const { storeId, isComplete, stamp } = replica.view();
    this.#hasCaughtUp();
    send({ type: 'proof', session: this.#session, storeId, isComplete, durable: stamp, share });
  }
}

const asBuffer = (bytes: Uint8Array): Buffer =>
  Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
