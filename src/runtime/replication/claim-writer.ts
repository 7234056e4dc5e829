/**
 * Writes the journal during one claim. Entries become durable here and on the peer, and only those committed under
 * rule Ack are applied and acknowledged. Each claim has its own object, which is dropped when this server stops
 * being active, so late answers have no effect.
 * Source: PROTOCOL.md §2 Ack, Claim; REASONS.md A4, A7, B4.
 */
import { assert, ByteWriter, required } from '../../base/index.ts';
import { appendTrail, type OpOutcome } from '../../core/broker/index.ts';
import {
  committedSeq,
  requiredSet,
  seq,
  type ClaimId,
  type Epoch,
  type InSync,
  type Seq,
  type Stamp,
  type StoreId,
} from '../../core/pair/index.ts';
import { epochAt, openEntry, sealEntry, type Entry } from '../../core/replication/index.ts';
import type { Proposer } from '../proposals.ts';
import { GroupCommit, type SealedBatch } from './group-commit.ts';
import { OverflowGate, type OverflowGateDeps } from './overflow-gate.ts';
import { ProgressMonitor, type ProgressMonitorDeps, type WaitingEntry } from './progress-monitor.ts';
import type { Replica } from './replica.ts';

/** `inSync`: the stores that the record of the claim names. */
export type ClaimSettings = Readonly<{ epoch: Epoch; claimId: ClaimId; inSync: InSync }>;

export type ClaimWriterDeps = Omit<ProgressMonitorDeps, 'oldest'> &
  Pick<OverflowGateDeps, 'waitForCapacity'> &
  Readonly<{
    replica: Replica;
    /** As in `FormatsInUse`. */
    isCurrent: () => boolean;
    /** True if entries get a trail. */
    hasArchive?: (() => boolean) | undefined;
    /** Called with new entries, so that they can be sent. They may not be durable anywhere yet. */
    written: (entries: readonly Entry[]) => void;
    /** Called when the commit index has advanced. */
    committed: (stamp: Stamp) => void;
  }>;

export class ClaimWriter {
  readonly #deps: ClaimWriterDeps;
  readonly #settings: ClaimSettings;
  readonly #own: StoreId;
  readonly batches: GroupCommit;
  /** Proposals pass it on their way to `batches`. */
  readonly gate: OverflowGate;
  readonly progress: ProgressMonitor;
  /** The last sealed entry, which the next one follows. */
  #newest: Readonly<{ seq: Seq; chain: number }>;
  #required: ReadonlySet<StoreId>;
  readonly #durable = new Map<StoreId, Seq>();
  /** Batches passed to the journal and not yet applied, oldest first. */
  #pending: (SealedBatch | null)[] = [];
  #head = 0;
  /** Size of the entries that were sealed and not yet applied. */
  #bytes = 0;
  /** Their cost: see `Broker.costOf`. */
  pendingSteps = 0;
  readonly #firstSeq: Seq;
  #resolveOpened = (): void => undefined;
  /** Resolves when the claim's first entry is applied, and with it all earlier entries. */
  readonly opened = new Promise<void>((resolve) => {
    this.#resolveOpened = resolve;
  });
  readonly #beganAt: number;
  #committedAt: number;
  #idle: (() => void)[] = [];
  #isStopped = false;

  /** The journal writer must be idle. */
  constructor(deps: ClaimWriterDeps, settings: ClaimSettings) {
    const { replica, clock, isCurrent } = deps;
    const { identity, journal } = replica.store;
    this.#deps = deps;
    this.#settings = settings;
    this.#own = identity.storeId;
    replica.broker.trail?.clear();
    this.#newest = { seq: journal.last.seq, chain: journal.lastChain };
    this.#firstSeq = seq(journal.last.seq + 1);
    this.#required = requiredSet(settings.inSync, []);
    this.#beganAt = this.#committedAt = clock.now();
    this.progress = new ProgressMonitor({ ...deps, oldest: () => this.oldestWaiting });
    this.progress.setRequired(this.needsPeer);
    this.batches = new GroupCommit({
      broker: replica.broker,
      clock,
      nextSeq: () => this.#newest.seq + 1,
      isCurrent,
      isCommitted: () => replica.committedSeq >= replica.lastSeq,
      seal: (writer, steps) => {
        const { trail } = replica.broker;
        if (trail !== null) trail.appendTo(writer, clock.wall());
        else if (deps.hasArchive?.() === true) appendTrail(writer, clock.wall());
        const entry = this.#seal(writer, 'batch');
        this.#bytes += entry.bytes.length;
        this.pendingSteps += steps;
        return entry;
      },
      write: (batches) => this.#write(batches),
    });
    this.gate = new OverflowGate({
      broker: replica.broker,
      clock,
      batches: this.batches,
      pendingBytes: () => this.#bytes + this.batches.openBytes,
      waitForCapacity: deps.waitForCapacity,
    });
  }

  /**
   * Runs the last steps of rule Claim: appends and syncs the claim's first entry. The whole journal then counts as
   * committed and is applied. If `inSync` also names the peer, that happens only once the peer has the journal
   * (rule Consent). Resolves without waiting for the peer.
   */
  async begin(): Promise<void> {
    const { replica } = this.#deps;
    const writer = new ByteWriter();
    openEntry(writer);
    const entry = this.#seal(writer.raw(Buffer.from(this.#settings.claimId, 'utf8')), 'claim');
    await replica.append([entry], entry.bytes);
    this.#stored(entry.seq);
    await replica.applied();
    if (!this.#isStopped) this.progress.start();
  }

  /**
   * Ends the claim. Nothing more is acknowledged. Written entries stay in the journal, whether or not they are
   * committed.
   */
  end(): void {
    this.#isStopped = true;
    this.progress.stop();
    this.batches.end();
    this.gate.end();
    for (const resolve of this.#idle) resolve();
  }

  /** Updates the required set (rule Ack) from the state machine. */
  require(confirmed: InSync, attempted: readonly InSync[]): void {
    this.#required = requiredSet(confirmed, attempted);
    this.progress.setRequired(this.needsPeer);
    this.#advance();
  }

  /** Whether the peer must store entries too before they are committed. */
  get needsPeer(): boolean {
    return this.#required.size > 1;
  }

  /** Records that the peer's store has everything through `through`, as reported in the current session. */
  peerDurable(store: StoreId, through: Seq): void {
    this.#durable.set(store, through);
    this.progress.stored(through, this.#deps.replica.lastSeq);
    this.#advance();
  }

  /** Discards the peer's reports, because the session has ended. */
  forgetPeer(): void {
    for (const store of [...this.#durable.keys()]) if (store !== this.#own) this.#durable.delete(store);
  }

  /** The oldest entry that is not committed. Until the claim's own entry is, all clients wait for that. */
  get oldestWaiting(): WaitingEntry | null {
    const next = this.#deps.replica.committedSeq + 1;
    if (next <= this.#firstSeq) return { seq: this.#firstSeq, at: this.#beganAt };
    const unapplied = this.#pending[this.#head]?.entry.seq ?? next;
    const at = this.#pending[this.#head + next - unapplied]?.at;
    return at === undefined ? null : { seq: next, at };
  }

  /** When the commit index last advanced. */
  get committedAt(): number {
    return this.#committedAt;
  }

  /** Size of what was proposed and is not yet applied. */
  get pendingBytes(): number {
    return this.#bytes + this.batches.openBytes + this.gate.heldBytes;
  }

  /** Closes the open batch and returns the newest entry, even if it has not been written yet. */
  lastProposed(): Seq {
    this.batches.close();
    return this.#newest.seq;
  }

  ownDurable(): Seq {
    return this.#durable.get(this.#own) ?? seq(0);
  }

  /** Resolves when everything proposed so far is committed, or this server is no longer active. */
  idle(): Promise<void> {
    return new Promise((resolve) => {
      this.#idle.push(resolve);
      this.#settleIdle();
    });
  }

  #settleIdle(): void {
    if (this.#idle.length === 0 || !this.batches.isEmpty || this.#head < this.#pending.length) return;
    if (this.gate.heldBytes === 0) for (const resolve of this.#idle.splice(0)) resolve();
  }

  #seal(writer: ByteWriter, kind: 'claim' | 'batch'): Entry {
    const entry = sealEntry(writer, {
      kind,
      epoch: this.#settings.epoch,
      seq: seq(this.#newest.seq + 1),
      committed: this.#deps.replica.committedSeq,
      before: this.#newest.chain,
    });
    this.#newest = entry;
    return entry;
  }

  #write(batches: readonly SealedBatch[]): void {
    const { replica, written } = this.#deps;
    const entries = batches.map(({ entry }) => entry);
    const newest = required(entries.at(-1), 'an entry to write');
    this.#pending.push(...batches);
    this.progress.expectAnswer();
    const bytes = entries.length === 1 ? newest.bytes : Buffer.concat(entries.map((entry) => entry.bytes));
    const append = replica.append(entries, bytes);
    written(entries);
    void append.then(() => this.#stored(newest.seq));
  }

  /** Records that this server's own store has everything through `through`. */
  #stored(through: Seq): void {
    this.#durable.set(this.#own, through);
    this.batches.written(() => this.#advance());
  }

  #advance(): void {
    const { replica, committed } = this.#deps;
    const through = committedSeq(this.#durable, this.#required);
    if (this.#isStopped || through <= replica.committedSeq) return;
    this.#committedAt = this.#deps.clock.now();
    const tookMs = this.#committedAt - (this.oldestWaiting?.at ?? this.#committedAt);
    replica.commitThrough(through);
    this.batches.onCommitted(through, tookMs);
    committed({ epoch: epochAt(replica.store.journal.epochs, through), seq: through });
  }

  /** Returns the client of an operation of the entry that is being applied, if it has one. */
  proposerOf(entry: Entry, position: number): Proposer | undefined {
    const oldest = this.#pending[this.#head];
    return oldest?.entry.seq === entry.seq ? oldest.proposers[position] : undefined;
  }

  /** Passes the outcomes of an applied entry to its proposers, in the order of their proposals. */
  applied(entry: Entry, outcomes: readonly OpOutcome[]): void {
    if (entry.seq === this.#firstSeq) this.#resolveOpened();
    const oldest = this.#pending[this.#head];
    if (oldest?.entry.seq !== entry.seq) return;
    this.#pending[this.#head] = null;
    this.#head += 1;
    this.#bytes -= entry.bytes.length;
    this.pendingSteps -= oldest.steps;
    if (this.#head > 256 && this.#head * 2 > this.#pending.length) {
      this.#pending = this.#pending.slice(this.#head);
      this.#head = 0;
    }
    const trails = outcomes.length - oldest.callbacks.length;
    assert(trails === 0 || trails === 1, 'one outcome for each operation');
    oldest.callbacks.forEach((done, n) => {
      const outcome = outcomes[n];
      if (done !== null && outcome !== undefined) done(outcome);
    });
    this.#settleIdle();
  }
}
