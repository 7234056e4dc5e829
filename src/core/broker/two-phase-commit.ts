/** Applies the operations of XA. Everything that can refuse a branch is checked when it is prepared. */
import { unreachable } from '../../base/index.ts';
import type { DeclaredQueues } from './declared-queues.ts';
import { QUEUE_PREFIX } from './operations/declared-queue.ts';
import { Message, type OpId } from './operations/message.ts';
import type { OpOutcome } from './operations/op.ts';
import type { SubmitOutcome } from './operations/submission.ts';
import { temporaryNameIn } from './operations/temporary-address.ts';
import type { PreparedWork, XaOp } from './operations/xa-op.ts';
import { TEMPORARY_DROPS } from './queues/drops.ts';
import type { State } from './state.ts';
import { MESSAGE_GONE, type Submissions } from './submissions.ts';
import { isUnresolved } from './xa/branches.ts';
import { preparedBranch, type PendingBranch } from './xa/stored-branch.ts';

type Resolve = Extract<XaOp, { type: 'xaResolve' }>;
type Part = Extract<XaOp, { type: 'xaCommitPart' }>;

export const TOO_MANY_BRANCHES = { type: 'rejected', why: 'branches', address: '' } as const;

/** A message for a topic has no queue. As a dead letter, it counts as one of the queue with this name. */
const TOPIC_MESSAGES = 'xa-topics';

export class TwoPhaseCommit {
  readonly #state: State;
  readonly #queues: DeclaredQueues;
  readonly #submissions: Submissions;

  constructor(state: State, queues: DeclaredQueues, submissions: Submissions) {
    this.#state = state;
    this.#queues = queues;
    this.#submissions = submissions;
  }

  apply(op: XaOp, opId: OpId): OpOutcome {
    const { branches } = this.#state;
    const { xid } = op;
    const known = branches.get(xid);
    switch (op.type) {
      case 'xaJoin':
        if (isUnresolved(known)) return { type: 'refused' };
        branches.set({ stage: 'joined', opId, xid });
        return { type: 'applied' };
      case 'xaPrepare':
        return isUnresolved(known) ? MESSAGE_GONE : this.#prepare(op, opId);
      case 'xaCommitPart':
      case 'xaResolve': {
        const work = branches.workOf(op);
        if (work === null) return { type: 'absent' };
        return op.type === 'xaResolve' ? this.#resolve(work, op, opId) : this.#commitPart(work, op, opId);
      }
      case 'xaForget':
        if (known?.stage === 'joined') branches.delete(xid);
        else if (known?.stage !== 'heuristic') return { type: 'absent' };
        else
          branches.set({ stage: 'completed', opId, xid, request: known.request, decision: known.decision });
        return { type: 'applied' };
      default:
        return unreachable(op);
    }
  }

  #prepare(work: PreparedWork, opId: OpId): SubmitOutcome {
    const { branches, registry } = this.#state;
    if (branches.limitFor(work) !== null) return TOO_MANY_BRANCHES;
    const planned = this.#submissions.plan(work, opId);
    if (!(planned instanceof Map)) return planned;
    for (const { queue, numbers } of work.settles)
      if (numbers.some((number) => registry.at(queue)?.source.isLocked(number))) return MESSAGE_GONE;
    branches.set(preparedBranch(opId, work));
    lockMessages(this.#state, work);
    return { type: 'accepted', duplicates: 0 };
  }

  #commitPart(part: PendingBranch, { xid, isHeuristic, sends, at }: Part, opId: OpId): SubmitOutcome {
    const { branches, registry } = this.#state;
    branches.advance(
      part.stage === 'committing'
        ? { ...part.progress, sent: part.progress.sent + sends }
        : { stage: 'progress', opId, xid, isHeuristic, sent: sends },
    );
    for (const { queue, numbers } of part.settles) registry.at(queue)?.applySettle(numbers);
    return { type: 'accepted', duplicates: this.#send(part, { decision: 'commit', at }, opId) };
  }

  #resolve(branch: PendingBranch, op: Resolve, opId: OpId): SubmitOutcome {
    const { branches, registry } = this.#state;
    const { xid, request, user, clientId, at, settles } = branch;
    const { decision } = op;
    const { isHeuristic } = branch.stage === 'committing' ? branch.progress : op;
    branches.set(
      isHeuristic
        ? { stage: 'heuristic', opId, xid, request, decision, user, clientId, at }
        : { stage: 'completed', opId, xid, request, decision },
    );
    for (const { queue, numbers } of settles)
      if (decision === 'commit') registry.at(queue)?.applySettle(numbers);
      else registry.at(queue)?.applyUnlock(numbers);
    const duplicates = decision === 'commit' || op.keepsSends ? this.#send(branch, op, opId) : 0;
    return { type: 'accepted', duplicates };
  }

  /** Returns the number of duplicates. */
  #send(
    { sender, sends }: PreparedWork,
    { decision, at }: Pick<Resolve, 'decision' | 'at'>,
    { seq, index }: OpId,
  ): number {
    const { duplicateIds, router, drops } = this.#state;
    let duplicates = 0;
    for (const [n, send] of sends.entries()) {
      const message = new Message({ seq, index: index + n }, send.content);
      const { address } = message;
      if (duplicateIds.has(sender, send)) duplicates += 1;
      else if (decision === 'commit' && !this.#queues.isMissing(address)) {
        router.routeOverfilling(message, sender.container);
        duplicateIds.add(sender, send, message.opId, at);
      } else if (temporaryNameIn(address) !== null) drops.count(TEMPORARY_DROPS, 'deleted', 1);
      else {
        const queue = address.startsWith(QUEUE_PREFIX) ? address.slice(QUEUE_PREFIX.length) : TOPIC_MESSAGES;
        const why =
          decision === 'commit'
            ? 'its queue was deleted while its XA transaction was prepared'
            : 'its XA transaction was rolled back after force-active, but may have been committed before';
        // Without its queue, only an automatic queue of dead letters is listed.
        const origin = this.#queues.get(queue) === null ? 'automatic' : 'profile';
        this.#queues.addDeadLetters(
          [{ message, annotations: null }],
          { queue, why, at },
          message.opId,
          origin,
        );
      }
    }
    return duplicates;
  }
}

/** The locks follow from the prepared branches, so they are not stored. */
export function lockMessages({ registry }: State, { settles }: PreparedWork): void {
  for (const { queue, numbers } of settles)
    for (const number of numbers) registry.at(queue)?.source.lock(number);
}
