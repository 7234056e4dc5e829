/** The operations of XA's two-phase commit, and their encoding. `branches.ts` has the state that they change. */
import { unreachable, type ByteReader, type ByteWriter } from '../../../base/index.ts';
import {
  decodeSender,
  decodeWork,
  encodeSender,
  encodeWork,
  type Sender,
  type TransactedWork,
} from './submission.ts';

/** Who has prepared a branch. `request`: a hash that is the same when the client sends that request again. */
export type BranchTerms = Readonly<{ xid: string; user: string | null; request: number }>;

/** It has no `rejects`, because ActiveMQ's clients reject messages outside of their transactions. */
export type PreparedWork = BranchTerms & Readonly<{ sender: Sender; at: number }> & TransactedWork;

export type Decision = 'commit' | 'rollback';

export type XaOp = Readonly<
  /** This open branch has work, and may now be joined. So no other server can tell that it has all of it. */
  | { type: 'xaJoin'; xid: string }
  /** Makes the checks of `transact`, and has its outcomes. It keeps the sends, and locks the acknowledged messages. */
  | ({ type: 'xaPrepare' } & PreparedWork)
  /**
   * Commits the next `sends` of a prepared branch, which each take an op ID. The first part also removes the messages that the branch
   * has received, and makes it *committing*. Only that part's `isHeuristic` counts. It is `absent` unless a send remains for `xaResolve`.
   */
  | { type: 'xaCommitPart'; xid: string; isHeuristic: boolean; sends: number; at: number }
  /**
   * Ends a prepared branch, and is never refused. `isHeuristic`: an operator has decided. `sends`: the number of its sends,
   * which each take an op ID. `keepsSends`: a rollback makes them dead letters. It is `absent` if the branch is not prepared.
   * For a committing branch, it commits the remaining sends, and a rollback is `absent`.
   */
  | {
      type: 'xaResolve';
      xid: string;
      decision: Decision;
      isHeuristic: boolean;
      sends: number;
      keepsSends: boolean;
      at: number;
    }
  /** Undoes `xaJoin`, or makes a heuristic outcome an ordinary one. It is `absent` for any other branch. */
  | { type: 'xaForget'; xid: string }
>;

const [COMMIT, HEURISTIC, KEEPS_SENDS] = [1, 2, 4] as const;

/** Writes xid, user (empty: none), u32 request, sender, u64 at, work (see submission.ts). */
export function encodePrepared(writer: ByteWriter, work: PreparedWork): void {
  writer
    .text(work.xid)
    .text(work.user ?? '')
    .u32(work.request);
  encodeSender(writer, work.sender);
  encodeWork(writer.u64(work.at), work);
}

export const decodePrepared = (reader: ByteReader): PreparedWork => ({
  xid: reader.text(),
  user: reader.text() || null,
  request: reader.u32(),
  sender: decodeSender(reader),
  at: reader.u64(),
  ...decodeWork(reader),
});

/** `xaResolve` has xid, flags (1: commit, 2: heuristic, 4: keeps the sends), u32 sends, u64 at. `xaCommitPart` has the same, with only flag 2. */
export function encodeXaOp(writer: ByteWriter, op: XaOp): void {
  if (op.type === 'xaPrepare') return encodePrepared(writer, op);
  writer.text(op.xid);
  if (op.type === 'xaCommitPart')
    writer
      .u8(op.isHeuristic ? HEURISTIC : 0)
      .u32(op.sends)
      .u64(op.at);
  if (op.type !== 'xaResolve') return;
  const { decision, isHeuristic, keepsSends } = op;
  const bits =
    (decision === 'commit' ? COMMIT : 0) + (isHeuristic ? HEURISTIC : 0) + (keepsSends ? KEEPS_SENDS : 0);
  writer.u8(bits).u32(op.sends).u64(op.at);
}

export function decodeXaOp(reader: ByteReader, type: XaOp['type']): XaOp {
  switch (type) {
    case 'xaPrepare':
      return { type, ...decodePrepared(reader) };
    case 'xaJoin':
    case 'xaForget':
      return { type, xid: reader.text() };
    case 'xaCommitPart':
      return {
        type,
        xid: reader.text(),
        isHeuristic: reader.u8() === HEURISTIC,
        sends: reader.u32(),
        at: reader.u64(),
      };
    case 'xaResolve': {
      const [xid, bits] = [reader.text(), reader.u8()];
      return {
        type,
        xid,
        decision: (bits & COMMIT) === 0 ? 'rollback' : 'commit',
        isHeuristic: (bits & HEURISTIC) !== 0,
        keepsSends: (bits & KEEPS_SENDS) !== 0,
        sends: reader.u32(),
        at: reader.u64(),
      };
    }
    default:
      return unreachable(type);
  }
}
