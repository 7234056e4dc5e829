/**
 * The pair as XA's resource manager: it answers a transaction manager or an operator who ends a branch. An answer about a branch
 * that this server does not know waits for a commit, because a server that was replaced without noticing can't commit.
 * Source: docs/clients/xa.md.
 */
import {
  isPending,
  isUnresolved,
  type BranchTerms,
  type Decision,
  type PendingBranch,
  namedActor,
} from '../../../core/broker/index.ts';
import type { Decider } from '../destinations.ts';
import type { JmsContext } from './context.ts';
import { jmsErrors, type Refusal } from './errors.ts';
import { OpenBranches, type BranchMember, type OpenBranch } from './open-branches.ts';
import { FAILURES, heuristicRefusal, XA_REFUSALS, xaRolledBack, type XaRefusal } from './xa-errors.ts';

type Done = (refused: XaRefusal | null) => void;
export type Vote = 'ok' | 'readOnly' | XaRefusal;

export class ResourceManager {
  readonly open: OpenBranches;
  readonly #context: JmsContext;
  readonly #forcedSeq: () => number;

  /** `forcedSeq`: returns the first entry after the last forced claim; 0 if there was none. */
  constructor(context: JmsContext, forcedSeq: () => number) {
    this.open = new OpenBranches(context);
    this.#context = context;
    this.#forcedSeq = forcedSeq;
  }

  /** True if the pair may have lost the branch's outcome, because it was forced to go on with an older store. */
  isFromBeforeForce({ stage, opId }: PendingBranch): boolean {
    return stage === 'prepared' && opId.seq < this.#forcedSeq();
  }

  /** True if the branch is open, has failed or is stored. */
  knows(xid: string): boolean {
    return (
      (this.open.get(xid) ?? this.open.failureOf(xid) ?? this.#context.broker.branches.get(xid)) !== null
    );
  }

  /** `request`: see `BranchTerms`. */
  prepare(xid: string, member: BranchMember, request: number, done: (vote: Vote) => void): void {
    const branch = this.open.get(xid);
    if (branch?.defers(() => this.prepare(xid, member, request, done))) return;
    if (branch?.stage !== 'open') return done(this.#repeatedVote(xid, request));
    if (!this.#mayEnd(member, branch.user)) return done(XA_REFUSALS.denied);
    const { transaction } = branch;
    // Without work, its commit writes nothing.
    if (!transaction.hasWork)
      return this.#propose(branch, undefined, (refused) => done(refused ?? 'readOnly'));
    this.#propose(branch, { xid, request, user: branch.user }, (refused) => done(refused ?? 'ok'));
  }

  commit(xid: string, member: BranchMember, phases: 1 | 2, done: Done): void {
    const branch = this.open.get(xid);
    if (branch?.defers(() => this.commit(xid, member, phases, done))) return;
    const failure = this.open.failureOf(xid);
    if (branch?.stage === 'open') {
      if (!this.#mayEnd(member, branch.user)) return done(XA_REFUSALS.denied);
      return phases === 1 ? this.#propose(branch, undefined, done) : done(XA_REFUSALS.notPrepared);
    }
    if (phases === 2 || isUnresolved(this.#context.broker.branches.get(xid)))
      return this.#complete(xid, member, 'commit', done);
    done(failure === null ? XA_REFUSALS.unknown : xaRolledBack(failure));
  }

  rollback(xid: string, member: BranchMember, done: Done): void {
    const branch = this.open.get(xid);
    if (branch?.defers(() => this.rollback(xid, member, done))) return;
    this.open.forgetFailure(xid);
    if (branch?.stage !== 'open') return this.#complete(xid, member, 'rollback', done);
    if (!this.#mayEnd(member, branch.user)) return done(XA_REFUSALS.denied);
    this.#end(branch);
    this.#dropStrayDeliveries(branch, member);
    branch.transaction.rollback();
    done(null);
  }

  forget(xid: string, member: BranchMember, done: Done): void {
    const stored = this.#context.broker.branches.get(xid);
    if (isUnresolved(stored) && !this.#mayEnd(member, stored.user)) return done(XA_REFUSALS.denied);
    if (stored?.stage === 'heuristic')
      return this.#context.propose({ type: 'xaForget', xid }, () => done(null));
    if (isPending(stored) || this.open.get(xid) !== null) return done(XA_REFUSALS.notHeuristic);
    this.#confirmed(() => done(stored?.stage === 'completed' ? null : XA_REFUSALS.unknown));
  }

  /** Lists the branches that the user must commit, roll back or forget. */
  recover(member: BranchMember, done: (xids: readonly string[]) => void): void {
    this.#confirmed(() => {
      const all = [...this.#context.broker.branches.unresolved()];
      // A branch whose connection is still there needs no recovery.
      const unseen = all.filter(
        ({ xid, user }) => !this.#mayEnd(member, user) && this.open.get(xid) === null,
      );
      if (unseen.length > 0) member.client.warn('LS_XA_RECOVERY', jmsErrors.LS_XA_RECOVERY(unseen.length));
      done(all.filter(({ user }) => this.#mayEnd(member, user)).map(({ xid }) => xid));
    });
  }

  /** Ends a prepared branch. `by`: null for an operator. `done` learns if this was its first outcome. */
  resolve(
    stored: PendingBranch,
    decision: Decision,
    by: BranchMember | null,
    done: (isFirst: boolean) => void,
    operator = '',
  ): void {
    const { xid } = stored;
    const keepsSends = decision === 'rollback' && this.isFromBeforeForce(stored);
    const resolved = (isFirst: boolean): void => {
      const branch = this.open.get(xid);
      if (isFirst && branch?.stage === 'prepared') {
        this.open.remove(branch);
        if (decision === 'rollback') this.#dropStrayDeliveries(branch, by);
        branch.transaction.resolve(decision, by !== null);
      }
      done(isFirst);
    };
    const terms = { decision, keepsSends, isHeuristic: by === null };
    const decider: Decider = by
      ? { session: this.open.get(xid)?.transaction.session, client: by.client.connection }
      : { client: { actor: namedActor('operator', operator) } };
    this.#context.destinations().resolve(stored, terms, resolved, decider);
  }

  /** Commits the branch in one phase, or prepares it with `terms`. */
  #propose(branch: OpenBranch, terms: BranchTerms | undefined, done: Done): void {
    const { transaction } = branch;
    if ([...branch.members.values()].some((associations) => associations > 0))
      transaction.fail(FAILURES.notEnded);
    branch.advance('proposed');
    const finish = (failure: Refusal | null): void => {
      if (failure !== null) {
        this.open.fail(branch.xid, failure);
        transaction.session.refuseCommit(failure, () => done(xaRolledBack(failure)));
      } else {
        if (terms === undefined) this.#end(branch);
        else branch.advance('prepared');
        this.open.releaseIfAlone(branch);
        done(null);
      }
      branch.resume();
    };
    transaction.commit(finish, undefined, terms);
  }

  /** The vote for a branch that is not open. It is not the first one, unless the branch has failed. */
  #repeatedVote(xid: string, request: number): Vote {
    const stored = this.#context.broker.branches.get(xid);
    if (stored !== null && stored.stage !== 'joined' && stored.request === request)
      return !isPending(stored) && stored.decision === 'rollback' ? XA_REFUSALS.isRolledBack : 'ok';
    return isUnresolved(stored)
      ? XA_REFUSALS.isPrepared
      : xaRolledBack(this.open.failureOf(xid) ?? FAILURES.interrupted);
  }

  /** The second phase, and the rollback of a branch that holds no work. */
  #complete(xid: string, member: BranchMember, decision: Decision, done: Done, isConfirmed = false): void {
    const { broker, propose } = this.#context;
    const stored = broker.branches.get(xid);
    const again = (): void => this.#complete(xid, member, decision, done, true);
    if (isUnresolved(stored) && !this.#mayEnd(member, stored.user)) return done(XA_REFUSALS.denied);
    if (isPending(stored))
      return this.resolve(stored, decision, member, (isFirst) => (isFirst ? done(null) : again()));
    if (stored?.stage === 'heuristic' && stored.decision === decision)
      return propose({ type: 'xaForget', xid }, again);
    if (stored !== null && stored.stage !== 'joined')
      return done(stored.decision === decision ? null : heuristicRefusal(stored.decision));
    if (!isConfirmed) return this.#confirmed(again);
    if (decision === 'commit') return done(XA_REFUSALS.unknown);
    if (stored !== null) propose({ type: 'xaForget', xid }, null);
    // After an error, the client would neither redeliver its messages nor close its consumers.
    done(null);
  }

  /** Forgets a branch that its manager has ended without preparing it. */
  #end(branch: OpenBranch): void {
    this.open.remove(branch);
    if (branch.join === 'stored') this.#context.propose({ type: 'xaForget', xid: branch.xid }, null);
  }

  /** A client redelivers its messages after a rollback, but may not learn of one that somebody else has asked for. */
  #dropStrayDeliveries({ members, transaction }: OpenBranch, by: BranchMember | null): void {
    if (!transaction.hasReceived || (by !== null && members.has(by))) return;
    transaction.clientResets += 1;
    for (const member of members.keys()) member.reconnect();
  }

  #confirmed(then: () => void): void {
    this.#context.propose({ type: 'barrier' }, then);
  }

  #mayEnd({ client: { owner } }: BranchMember, user: string | null): boolean {
    return (
      owner.user === user || (owner.user !== null && this.#context.amqp.xaRecoveryUsers.includes(owner.user))
    );
  }
}
