/**
 * The XA branches that both servers know, by their XID. An open branch is only on the active server.
 *
 *     (open) ──► prepared ──► (committing) ──────────────► completed
 *        └─► joined ─┘                     └─► heuristic ─────┘
 *
 * Prepared, committing and heuristic branches are *unresolved*, and stay until somebody ends them. The others are the *history*,
 * which answers what clients repeat after a failover. Its oldest entries make space for new ones.
 */
import { assert, LIMITS, type StateUse } from '../../../base/index.ts';
import type { CheckpointTracker } from '../checkpoint/checkpoint-tracker.ts';
import { opIdText, stateKey, type KeyChange } from '../checkpoint/keys.ts';
import { QUEUE_PREFIX, queueAddress } from '../operations/declared-queue.ts';
import type { OpId } from '../operations/message.ts';
import type { Op } from '../operations/op.ts';
import type { PreparedWork } from '../operations/xa-op.ts';
import {
  branchBytes,
  branchValue,
  payloadBytesOf,
  preparedBytes,
  type Branch,
  type CommitProgress,
  type HeuristicBranch,
  type PendingBranch,
  type PreparedBranch,
  type StoredBranch,
} from './stored-branch.ts';

/** A full history loses this much at a time, because a map is slow to find its oldest entry. Part of journal format 7. */
const TRIMMED_BYTES = 64 * 1024;

export type UnresolvedBranch = PendingBranch | HeuristicBranch;

type EndingOp = Extract<Op, { type: 'xaCommitPart' | 'xaResolve' }>;

export const isPending = (branch: Branch | null): branch is PendingBranch =>
  branch?.stage === 'prepared' || branch?.stage === 'committing';

export const isUnresolved = (branch: Branch | null): branch is UnresolvedBranch =>
  isPending(branch) || branch?.stage === 'heuristic';

export class Branches {
  readonly #checkpoints: CheckpointTracker;
  /** Both have the oldest first. */
  readonly #unresolved = new Map<string, UnresolvedBranch>();
  readonly #history = new Map<string, StoredBranch>();
  readonly #bytes = { unresolved: 0, history: 0 };
  readonly #outcomes = { count: 0, bytes: 0 };
  /** By the address of a queue that they send to, and by the op ID of one that they have received from. */
  readonly #byQueue = new Map<string, Set<PreparedBranch>>();

  constructor(checkpoints: CheckpointTracker) {
    this.#checkpoints = checkpoints;
  }

  get(xid: string): Branch | null {
    return this.#unresolved.get(xid) ?? this.#history.get(xid) ?? null;
  }

  unresolved(): Iterable<UnresolvedBranch> {
    return this.#unresolved.values();
  }

  /** The number and size of the unresolved branches. */
  get use(): Readonly<{ count: number; bytes: number }> {
    return { count: this.#unresolved.size, bytes: this.#bytes.unresolved };
  }

  /** The completed branches in the history. */
  get outcomes(): StateUse {
    return this.#outcomes;
  }

  get historyBytes(): number {
    return this.#bytes.history;
  }

  /** Forgets the oldest outcomes. Joined branches stay, because they may be open still. */
  forgetOutcomes(count: number): void {
    const left = Math.max(this.#outcomes.count - count, 0);
    for (const { xid, stage } of this.#history.values()) {
      if (this.#outcomes.count === left) return;
      if (stage === 'completed') this.delete(xid);
    }
  }

  /** Returns the limit that preparing this work would exceed; null if there is none. */
  limitFor(work: PreparedWork): 'xaBranches' | 'xaBranchesBytes' | null {
    if (this.#unresolved.size >= LIMITS.xaBranches) return 'xaBranches';
    return this.#bytes.unresolved + preparedBytes(work) > LIMITS.xaBranchesBytes ? 'xaBranchesBytes' : null;
  }

  /** Returns a prepared branch that sends to the queue or has locked its messages; null if there is none. */
  using({ name, opId }: Readonly<{ name: string; opId: OpId }>): PreparedBranch | null {
    if (this.#byQueue.size === 0) return null;
    const [first = null] = this.#byQueue.get(opIdText(opId)) ?? this.#byQueue.get(queueAddress(name)) ?? [];
    return first;
  }

  /** Returns the branch that this operation would change now, with only the sends that it takes; null if there is none. */
  workOf(op: EndingOp): PendingBranch | null {
    const branch = this.get(op.xid);
    if (!isPending(branch)) return null;
    const takesAll = branch.sends.length <= op.sends;
    if (op.type === 'xaCommitPart')
      return takesAll ? null : { ...branch, sends: branch.sends.slice(0, op.sends) };
    return takesAll && (branch.stage === 'prepared' || op.decision === 'commit') ? branch : null;
  }

  /** Returns the work that this operation would commit now; null if there is none. */
  committedBy(op: Op): PreparedWork | null {
    const commits = op.type === 'xaCommitPart' || (op.type === 'xaResolve' && op.decision === 'commit');
    return commits ? this.workOf(op) : null;
  }

  /** Makes a pending branch a committing one with this progress. */
  advance(progress: CommitProgress): void {
    const existed = this.get(progress.xid)?.stage === 'committing';
    this.restore(progress);
    this.#checkpoints.change(stateKey('branch', progress.opId), branchValue(progress), existed);
  }

  /** Replaces what is known about its XID. */
  set(branch: StoredBranch): void {
    this.delete(branch.xid);
    this.restore(branch);
    this.#checkpoints.change(stateKey('branch', branch.opId), branchValue(branch), false);
    if (this.#bytes.history <= LIMITS.xaHistoryBytes) return;
    for (const xid of this.#history.keys()) {
      if (this.#bytes.history <= LIMITS.xaHistoryBytes - TRIMMED_BYTES) return;
      this.delete(xid);
    }
  }

  /** Call this in the order of the op IDs. */
  restore(branch: StoredBranch | CommitProgress): void {
    if (branch.stage === 'progress') return this.#setProgress(branch);
    if (isUnresolved(branch)) this.#unresolved.set(branch.xid, branch);
    else this.#history.set(branch.xid, branch);
    this.#count(branch, 1);
  }

  delete(xid: string): void {
    const branch = this.get(xid);
    if (branch === null) return;
    (isUnresolved(branch) ? this.#unresolved : this.#history).delete(xid);
    this.#count(branch.stage === 'committing' ? branch.prepared : branch, -1);
    for (const { opId } of storedAs(branch)) this.#checkpoints.change(stateKey('branch', opId), null, true);
  }

  *entries(): Iterable<KeyChange & Readonly<{ value: Uint8Array }>> {
    for (const branches of [this.#unresolved, this.#history])
      for (const branch of branches.values())
        for (const stored of storedAs(branch))
          yield { key: stateKey('branch', stored.opId), value: branchValue(stored) };
  }

  #setProgress(progress: CommitProgress): void {
    const known = this.get(progress.xid);
    assert(isPending(known), 'only a prepared branch is committed in parts', progress.opId.seq);
    const prepared = known.stage === 'prepared' ? known : known.prepared;
    const sends = prepared.sends.slice(progress.sent);
    this.#unresolved.set(progress.xid, {
      ...prepared,
      stage: 'committing',
      sends,
      settles: [],
      prepared,
      progress,
    });
  }

  #count(branch: StoredBranch, change: 1 | -1): void {
    const bytes = branchBytes(branch);
    this.#bytes[isUnresolved(branch) ? 'unresolved' : 'history'] += change * bytes;
    const payload = branch.stage === 'prepared' ? payloadBytesOf(branch) : 0;
    this.#checkpoints.stateBytes.count('xaBranches', change, bytes, payload);
    if (branch.stage === 'completed') {
      this.#outcomes.count += change;
      this.#outcomes.bytes += change * bytes;
    }
    if (branch.stage !== 'prepared') return;
    const addresses = branch.sends.map(({ content }) => content.address);
    const queues = branch.settles.map(({ queue }) => opIdText(queue));
    for (const key of new Set([...addresses.filter((one) => one.startsWith(QUEUE_PREFIX)), ...queues])) {
      const branches = this.#byQueue.get(key) ?? new Set();
      if (change === 1) this.#byQueue.set(key, branches.add(branch));
      else if (branches.delete(branch) && branches.size === 0) this.#byQueue.delete(key);
    }
  }
}

const storedAs = (branch: Branch): readonly (StoredBranch | CommitProgress)[] =>
  branch.stage === 'committing' ? [branch.prepared, branch.progress] : [branch];
