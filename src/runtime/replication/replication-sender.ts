/**
 * The sender, which is the active server's side of a replication session. It offers the session, finds out what the
 * follower is missing, and sends that: part of the journal, or a snapshot and the entries after it. Then it sends
 * every new entry. Only the follower's reports in this session count. Frames travel over the pair's link
 * (runtime/pair/peer-link.ts).
 * Source: PROTOCOL.md §2 Grow, Fence, Tail; §5.
 */
import { assert, type Cancel, type Clock, type Log } from '../../base/index.ts';
import {
  isCloneOfHolder,
  sameSession,
  seq,
  type ArbitrationRecord,
  type Frame,
  type JoinerProof,
  type PairFact,
  type Seq,
  type ReplicationSession,
  type StoreId,
  type StoreView,
} from '../../core/pair/index.ts';
import { commonPoint, lastSeqOf } from '../../core/replication/index.ts';
import type { Snapshot } from '../../ports/index.ts';
import type { ClaimWriter } from './claim-writer.ts';
import type { Replica } from './replica.ts';
import { originAt } from './store-copy.ts';
import { SyncProgressLogger, type SyncView } from './sync-progress.ts';

/** Maximum number of bytes sent but not yet stored by the follower. Above this, the sender waits. */
const WINDOW_BYTES = 16 * 1024 * 1024;
const FRAME_BYTES = 512 * 1024;
const CHUNK_BYTES = 512 * 1024;
/** Chunks sent ahead, so that some are in flight while the follower syncs others. */
const CHUNKS_AHEAD = 16;
/**
 * The commit index travels with the next entries. If none come, it is sent alone after this long. The follower
 * needs it only to apply entries, and nobody waits for that: a server that claims counts its whole journal as
 * committed.
 */
const COMMITTED_LATER_MS = 10;
/** A follower this close to the end counts as near, because the rest takes only milliseconds. */
const NEAR_ENTRIES = 64;

export type ReplicationSenderDeps = Readonly<{
  replica: Replica;
  claim: ClaimWriter;
  clock: Clock;
  log: Log;
  send: (frame: Frame) => void;
  emit: (fact: PairFact) => void;
  /** Brings the state on disk up to date. */
  checkpoint: () => Promise<void>;
}>;

export class ReplicationSender {
  readonly #deps: ReplicationSenderDeps;
  readonly #session: ReplicationSession;
  readonly #record: ArbitrationRecord;
  #phase: 'offered' | 'comparing' | 'snapshot' | 'streaming' | 'over' = 'offered';
  #sentSeq: Seq = seq(0);
  #durableSeq: Seq = seq(0);
  #unstored: { seq: Seq; bytes: number }[] = [];
  #unstoredBytes = 0;
  #isReading = false;
  #committedSent: Seq = seq(0);
  #committedLater: Cancel | null = null;
  #level: Seq | null = null;
  #isNear = false;
  /** The store to which the follower's reports apply. Null until it is known to be the required store. */
  #follower: StoreId | null = null;
  /** True if an attempted or confirmed write names the follower, so that every entry waits for it. */
  #isRequired: boolean;
  #snapshot: { source: Snapshot; sent: number; taken: number } | null = null;
  #isSendingChunks = false;
  #progress: SyncProgressLogger | null = null;

  constructor(deps: ReplicationSenderDeps, session: ReplicationSession, record: ArbitrationRecord) {
    this.#deps = deps;
    this.#session = session;
    this.#record = record;
    this.#isRequired = record.inSync.primary !== undefined && record.inSync.secondary !== undefined;
    deps.send({ type: 'session', session, pairId: record.pairId, record });
  }

  get progress(): SyncView | null {
    return this.#progress?.view() ?? null;
  }

  /** How far the follower is behind, in entries. */
  get lagEntries(): number {
    return Math.max(0, this.#deps.replica.lastSeq - this.#durableSeq);
  }

  get lagBytes(): number {
    return this.#unstoredBytes;
  }

  end(): void {
    this.#phase = 'over';
    this.#snapshot?.source.close();
    this.#snapshot = null;
    this.#committedLater?.();
    this.#progress?.end('the session ended');
    this.#deps.replica.unpin(this);
    this.#deps.claim.forgetPeer();
  }

  /** Handles a frame from the follower. Frames of other sessions are dropped (rule Fence). */
  onFrame(frame: Frame): void {
    if (this.#phase === 'over' || !('session' in frame) || !sameSession(frame.session, this.#session)) return;
    switch (frame.type) {
      case 'join':
        return this.#run(this.#compare(frame));
      case 'fullWanted':
        return this.#run(this.#sendFull(frame.why));
      case 'chunkTaken':
        return this.#run(this.#chunkTaken(frame.number));
      case 'durable':
        return this.#stored(seq(frame.seq));
      case 'proof':
        return this.#proved(frame);
      default:
        return;
    }
  }

  /** Called when a new entry was written or the commit index has advanced. */
  pump(): void {
    if (this.#phase === 'streaming') this.#stream();
  }

  proveJoiner(): void {
    this.#deps.send({ type: 'proofWanted', session: this.#session });
  }

  /** Reports `joinerLevel` once the follower has everything written so far. */
  awaitLevel(): void {
    this.#isRequired = true;
    this.#level = this.#deps.claim.lastProposed();
    this.#checkLevel();
  }

  #run(work: Promise<void>): void {
    work.catch((failure: unknown) => {
      if (this.#phase === 'over') return;
      const why = failure instanceof Error ? failure.message : String(failure);
      this.#deps.emit({ type: 'sessionFailed', why });
    });
  }

  // Delta or full -------------------------------------------------------------------------------------------

  async #compare(frame: Extract<Frame, { type: 'join' }>): Promise<void> {
    if (this.#phase !== 'offered') return;
    this.#phase = 'comparing';
    const { replica, send } = this.#deps;
    // The follower is required from the first entry on (rules Consent, Resume). It has synced everything that it
    // reports.
    if (this.#isRequired) this.#follower = this.#named(frame.store.storeId);
    // A resuming passive may have entries from the previous session that are still being written here. They must
    // not be mistaken for a tail.
    await replica.written();
    if (this.#isStopped()) return;
    const { journal } = replica.store;
    const unfit = this.#unfit(frame.store);
    const found =
      unfit === null
        ? commonPoint(
            { epochs: journal.epochs, last: journal.last.seq, firstSeq: journal.firstSeq },
            {
              epochs: frame.store.epochs,
              stamp: frame.store.stamp,
              firstSeq: seq(frame.firstSeq),
              appliedSeq: seq(frame.appliedSeq),
            },
          )
        : ({ kind: 'full', why: unfit } as const);
    if (found.kind !== 'common')
      return this.#sendFull(found.why, found.kind === 'conflict' ? found.why : null);
    replica.pin(this, found.seq);
    // In a switchover, clients are waiting and only the claim's own entry is missing, so try the cache first.
    const chain = replica.cache.at(found.seq + 1)?.before ?? (await journal.chainAt(found.seq));
    if (this.#isStopped()) return;
    if (chain === null) return this.#sendFull('the journal no longer holds the common point');
    this.#sentSeq = found.seq;
    this.#begin('delta', replica.lastSeq - found.seq, 0);
    send({ type: 'delta', session: this.#session, common: found.seq, chain });
    this.#phase = 'streaming';
    // The follower cuts first; its `durable` for the common point opens the stream.
  }

  /** Returns why a delta can't be applied to that store; null if it can. */
  #unfit({ isComplete, storeId }: StoreView): string | null {
    if (!isComplete) return 'its store is not complete';
    return isCloneOfHolder(storeId, this.#record) ? 'its store is a clone of this one' : null;
  }

  /**
   * `parted`: set if the histories of the two stores have diverged, or the follower has applied entries that this
   * server does not have (rule Tail).
   */
  async #sendFull(why: string, parted: string | null = null): Promise<void> {
    if (this.#phase === 'snapshot') return;
    const { replica, send, log, checkpoint } = this.#deps;
    // A full synchronisation replaces the follower's store, so a required store must first be removed from the
    // record (rule Tail).
    if (this.#isRequired)
      throw new Error(
        `the record names it as in sync, but the journal can't supply what it is missing: ${why}`,
      );
    this.#phase = 'snapshot';
    // A new checkpoint leaves fewer entries to send afterwards, and none from before a damaged part of the journal.
    await checkpoint();
    if (this.#isStopped()) return;
    const source = replica.store.state.snapshot(CHUNK_BYTES);
    const at = source.appliedSeq;
    replica.pin(this, at);
    this.#snapshot = { source, sent: 0, taken: 0 };
    const origin = await originAt(replica.store.journal, at);
    if (this.#isStopped()) return;
    log.write({ level: 'info', text: `The peer gets a full synchronisation: ${why}` });
    this.#begin('full', replica.lastSeq - at, source.bytes);
    send({ type: 'full', session: this.#session, parted, origin, bytes: source.bytes });
    this.#sentSeq = at;
    await this.#sendChunks();
  }

  #named(store: StoreId): StoreId {
    const { primary, secondary } = this.#record.inSync;
    if (store !== primary && store !== secondary)
      throw new Error('its store is not the one that the record names');
    return store;
  }

  async #chunkTaken(number: number): Promise<void> {
    if (this.#snapshot === null) return;
    this.#snapshot.taken = Math.max(this.#snapshot.taken, number);
    await this.#sendChunks();
  }

  async #sendChunks(): Promise<void> {
    const { send, clock } = this.#deps;
    if (this.#isSendingChunks) return;
    this.#isSendingChunks = true;
    while (this.#snapshot !== null && this.#snapshot.sent - this.#snapshot.taken < CHUNKS_AHEAD) {
      const body = this.#snapshot.source.next();
      if (body === null) {
        this.#snapshot.source.close();
        this.#snapshot = null;
        send({ type: 'chunksEnd', session: this.#session });
        this.#phase = 'streaming';
        break;
      }
      this.#snapshot.sent += 1;
      this.#progress?.moved(body.length);
      send({ type: 'chunk', session: this.#session, number: this.#snapshot.sent, body });
      // Send one chunk per turn, so that clients are served in between.
      await new Promise<void>((resolve) => clock.after(0, resolve));
    }
    this.#isSendingChunks = false;
  }

  // The stream ----------------------------------------------------------------------------------------------

  #stored(through: Seq): void {
    const { replica, claim } = this.#deps;
    assert(through <= replica.lastSeq, 'a follower stores only what it was sent');
    this.#durableSeq = through;
    while (this.#unstored[0] !== undefined && this.#unstored[0].seq <= through) {
      const stored = this.#unstored.shift();
      this.#unstoredBytes -= stored?.bytes ?? 0;
      this.#progress?.moved(stored?.bytes ?? 0);
    }
    replica.pin(this, through);
    this.#progress?.left(this.lagEntries);
    if (this.#follower !== null) claim.peerDurable(this.#follower, through);
    if (!this.#isNear && this.lagEntries <= NEAR_ENTRIES) {
      this.#isNear = true;
      this.#deps.emit({ type: 'joinerNear' });
    }
    this.#checkLevel();
    this.pump();
  }

  #checkLevel(): void {
    if (this.#level === null || this.#durableSeq < this.#level || this.#isStopped()) return;
    const { claim } = this.#deps;
    const { epoch } = this.#session;
    const theirs = { epoch, seq: this.#durableSeq };
    this.#level = null;
    this.#progress?.end(null);
    this.#progress = null;
    this.#deps.emit({
      type: 'joinerLevel',
      stamps: { mine: { epoch, seq: claim.ownDurable() }, theirs },
    });
  }

  #proved({ storeId, isComplete, durable, share }: Extract<Frame, { type: 'proof' }>): void {
    const { claim, replica, emit } = this.#deps;
    const proof: JoinerProof = { storeId, isComplete, durable, share };
    this.#follower = storeId;
    claim.peerDurable(storeId, this.#durableSeq);
    emit({ type: 'joinerProved', proof, store: replica.view() });
  }

  #stream(): void {
    const { replica } = this.#deps;
    while (this.#sentSeq < replica.lastSeq && this.#unstoredBytes < WINDOW_BYTES && !this.#isReading) {
      const bytes = this.#fromMemory();
      if (bytes === null) {
        this.#isReading = true;
        return this.#run(this.#fromJournal());
      }
      this.#sendEntries(bytes.body, bytes.through);
    }
    if (this.#hasCommitted())
      this.#committedLater ??= this.#deps.clock.after(COMMITTED_LATER_MS, () => this.#sendCommitted());
  }

  /** True if entries sent to the follower have been committed, and it does not know yet. */
  #hasCommitted(): boolean {
    const { committedSeq } = this.#deps.replica;
    return this.#committedSent < committedSeq && this.#sentSeq >= committedSeq;
  }

  #sendCommitted(): void {
    this.#committedLater = null;
    if (this.#phase !== 'streaming' || !this.#hasCommitted()) return;
    const { replica, send } = this.#deps;
    this.#committedSent = replica.committedSeq;
    send({ type: 'committed', session: this.#session, committed: replica.committedSeq });
  }

  /** Returns as many cached entries as fit in a frame. A single entry is sent without being copied. */
  #fromMemory(): { body: Buffer; through: Seq } | null {
    const { cache } = this.#deps.replica;
    const first = cache.at(this.#sentSeq + 1);
    if (first === null) return null;
    const parts = [first.bytes];
    let size = first.bytes.length;
    let through = first.seq;
    for (let next = cache.at(through + 1); next !== null; next = cache.at(through + 1)) {
      if (size + next.bytes.length > FRAME_BYTES) break;
      parts.push(next.bytes);
      size += next.bytes.length;
      through = next.seq;
    }
    return { body: parts.length === 1 ? first.bytes : Buffer.concat(parts), through };
  }

  async #fromJournal(): Promise<void> {
    const { replica } = this.#deps;
    const from = seq(this.#sentSeq + 1);
    const body = await replica.store.journal
      .read(from, FRAME_BYTES)
      .catch((damage: unknown) => this.#noteDamage(damage))
      .finally(() => {
        this.#isReading = false;
      });
    if (this.#isStopped()) return;
    if (body === null) return this.#sendFull(`entry ${from} can't be read from the journal`);
    this.#sendEntries(body, lastSeqOf(body));
    this.#stream();
  }

  /**
   * Logs that an old entry is corrupt on this disk. Everything committed is also in the state, so the follower
   * gets a snapshot instead.
   */
  #noteDamage(damage: unknown): null {
    const text = damage instanceof Error ? damage.message : String(damage);
    this.#deps.log.write({ level: 'error', code: 'LS_JOURNAL_DAMAGED', text });
    return null;
  }

  #sendEntries(body: Buffer, through: Seq): void {
    const { replica, send } = this.#deps;
    this.#sentSeq = through;
    this.#unstored.push({ seq: through, bytes: body.length });
    this.#unstoredBytes += body.length;
    const committed = Math.min(replica.committedSeq, through);
    this.#committedSent = seq(committed);
    send({ type: 'entries', session: this.#session, committed, body });
  }

  #begin(kind: 'delta' | 'full', entries: number, bytes: number): void {
    const { clock, log } = this.#deps;
    this.#progress = new SyncProgressLogger({ kind, side: 'sends', entries, bytes }, clock, log);
  }

  /** Checked after every wait, because the session may have ended in the meantime. */
  #isStopped(): boolean {
    return this.#phase === 'over';
  }
}
