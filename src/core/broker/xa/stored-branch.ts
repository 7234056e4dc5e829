/** What both servers keep about one XA branch, in memory and as the value of its key. */
import { assert, ByteReader, ByteWriter, ownCopy } from '../../../base/index.ts';
import type { OpId } from '../operations/message.ts';
import { countOf } from '../operations/submission.ts';
import { decodePrepared, encodePrepared, type Decision, type PreparedWork } from '../operations/xa-op.ts';

/** Its sends are views of `value`. */
export type PreparedBranch = PreparedWork &
  Readonly<{ stage: 'prepared'; opId: OpId; clientId: string; value: Buffer }>;

/** `opId`: that of the first part, and of the key. `sent`: the number of sends that are committed. */
export type CommitProgress = Readonly<{
  stage: 'progress';
  opId: OpId;
  xid: string;
  isHeuristic: boolean;
  sent: number;
}>;

/**
 * Its commit takes several entries, and nothing can undo it. `sends` and `settles` are what remains. It is stored as `prepared` and
 * `progress`, so that a part does not write all messages again.
 */
type CommittingBranch = Omit<PreparedBranch, 'stage'> &
  Readonly<{ stage: 'committing'; prepared: PreparedBranch; progress: CommitProgress }>;

/** A branch that still has work. */
export type PendingBranch = PreparedBranch | CommittingBranch;

/** `at`: when it was prepared. */
export type HeuristicBranch = Pick<PreparedWork, 'xid' | 'user' | 'request' | 'at'> &
  Readonly<{ stage: 'heuristic'; opId: OpId; clientId: string; decision: Decision }>;

type CompletedBranch = Pick<PreparedWork, 'xid' | 'request'> &
  Readonly<{ stage: 'completed'; opId: OpId; decision: Decision }>;

type JoinedBranch = Readonly<{ stage: 'joined'; opId: OpId; xid: string }>;

export type StoredBranch = JoinedBranch | PreparedBranch | HeuristicBranch | CompletedBranch;

export type Branch = StoredBranch | CommittingBranch;

const STAGES = { joined: 1, prepared: 2, heuristic: 3, completed: 4, progress: 5 } as const;

/** The memory of a branch and of each of its messages, without their texts and bytes. Part of journal format 7. */
const [BRANCH_BYTES, MESSAGE_BYTES] = [200, 300] as const;

export const payloadBytesOf = ({ sends }: PreparedWork): number =>
  sends.reduce((sum, { content }) => sum + content.payload.length + content.properties.length, 0);

/** Returns the size that counts for the limit and for the memory. */
export function preparedBytes(work: PreparedWork): number {
  const { xid, sends, settles } = work;
  let texts = xid.length;
  for (const { content, duplicateId } of sends)
    texts +=
      content.address.length + (duplicateId?.text.length ?? 0) + (content.header?.groupId?.length ?? 0);
  return payloadBytesOf(work) + 2 * texts + (4 + sends.length + countOf(settles)) * MESSAGE_BYTES;
}

/** A committing branch keeps all its memory until the end. */
export function branchBytes(branch: Branch): number {
  if (branch.stage === 'committing') return preparedBytes(branch.prepared);
  return branch.stage === 'prepared' ? preparedBytes(branch) : BRANCH_BYTES + branch.xid.length;
}

/** Copies the work, which outlives its journal entry. */
export function preparedBranch(opId: OpId, work: PreparedWork): PreparedBranch {
  const writer = new ByteWriter(payloadBytesOf(work) + 1024).u8(STAGES.prepared);
  encodePrepared(writer, work);
  return preparedFrom(opId, writer.take());
}

function preparedFrom(opId: OpId, stored: Buffer): PreparedBranch {
  const value = ownCopy(stored);
  const work = decodePrepared(new ByteReader(value.subarray(1)));
  return { stage: 'prepared', opId, value, clientId: work.sender.container, ...work };
}

/**
 * u8 stage, and then by stage:
 *
 *     1 joined     xid
 *     2 prepared   as the operation `xaPrepare` (see xa-op.ts)
 *     3 heuristic  as 4, user (empty: none), client ID, u64 at
 *     4 completed  xid, u32 request, u8 1: committed
 *     5 progress   xid, u32 sent, u8 1: heuristic; since store format 8
 */
export function branchValue(branch: StoredBranch | CommitProgress): Buffer {
  if (branch.stage === 'prepared') return branch.value;
  const writer = new ByteWriter(16 + branch.xid.length).u8(STAGES[branch.stage]).text(branch.xid);
  if (branch.stage === 'progress') writer.u32(branch.sent).u8(branch.isHeuristic ? 1 : 0);
  else if (branch.stage !== 'joined') writer.u32(branch.request).u8(branch.decision === 'commit' ? 1 : 0);
  if (branch.stage === 'heuristic')
    writer
      .text(branch.user ?? '')
      .text(branch.clientId)
      .u64(branch.at);
  return writer.take();
}

/** The result keeps no view of `stored`. */
export function branchFrom(opId: OpId, stored: Buffer): StoredBranch | CommitProgress {
  const reader = new ByteReader(stored);
  const stage = reader.u8();
  if (stage === STAGES.prepared) return preparedFrom(opId, stored);
  const xid = reader.text();
  if (stage === STAGES.progress)
    return { stage: 'progress', opId, xid, sent: reader.u32(), isHeuristic: reader.u8() === 1 };
  if (stage === STAGES.joined) return { stage: 'joined', opId, xid };
  const [request, decision] = [reader.u32(), reader.u8() === 1 ? 'commit' : 'rollback'] as const;
  if (stage === STAGES.completed) return { stage: 'completed', opId, xid, request, decision };
  assert(stage === STAGES.heuristic, 'a known stage of a stored branch', stage);
  const [user, clientId, at] = [reader.text() || null, reader.text(), reader.u64()];
  return { stage: 'heuristic', opId, xid, request, decision, user, clientId, at };
}
