/**
 * Commits or prepares an open transaction as one operation, unless applying it would keep the servers busy for too long. A rejected
 * operation changes nothing, so it goes back to the gate if a queue was full, and is proposed again without the replies to
 * a temporary queue that has ended.
 */
import { LIMITS, turnsOf } from '../../base/index.ts';
import {
  MESSAGE_GONE,
  OpenTransaction,
  queueAddress,
  SELECTOR_STEPS_MAX,
  TOO_MANY_BRANCHES,
  type Rejection,
  type Sender,
  type Submission,
  type SubmitOutcome,
  type TransactedWork,
} from '../../core/broker/index.ts';
import type {
  ConnectionContext,
  Transaction,
  CommitTerms,
  TransactionTerms,
  Waiter,
} from '../connections/index.ts';
import { withCurrentId, type DuplicateReporter } from './duplicate-detection.ts';
import { DROP_ACCOUNTS, TEMPORARY_PREFIX } from './client-queues.ts';
import { proposeSends } from './refused-sends.ts';

const NOTHING_TO_COMMIT: SubmitOutcome = { type: 'accepted', duplicates: 0 };

type Work = TransactedWork & Readonly<{ sender: Sender }>;
type Finish = (outcome: SubmitOutcome) => void;
type Commit = Readonly<{ work: Work; finish: Finish } & Pick<CommitTerms, 'onWait' | 'branch'>>;

export class BrokerTransaction extends OpenTransaction implements Transaction {
  readonly #context: ConnectionContext;
  readonly #duplicates: DuplicateReporter;
  readonly #alwaysWaits: boolean;
  readonly #beforePropose: (sends: readonly Submission[]) => void;
  #droppedReplies = 0;
  /** On this process's clock. */
  #waitsUntil = -Infinity;
  /** Null unless the commit waits at the gate. */
  #waiter: Required<Waiter> | null = null;

  constructor(
    context: ConnectionContext,
    duplicates: DuplicateReporter,
    terms: TransactionTerms,
    beforePropose: (sends: readonly Submission[]) => void,
  ) {
    super(terms.keepsDeliveries);
    this.#beforePropose = beforePropose;
    this.#alwaysWaits = terms.alwaysWaits === true;
    this.#context = context;
    this.#duplicates = duplicates;
  }

  dropReply(): void {
    this.#droppedReplies += 1;
  }

  commit(sender: Sender, done: Finish, { waitMs = 0, onWait, explain, branch }: CommitTerms = {}): void {
    const { broker, clock, spaceGate } = this.#context;
    const finish = (outcome: SubmitOutcome): void => {
      if (outcome.type === 'accepted') {
        if (branch === undefined) this.committed();
        broker.drops.count(DROP_ACCOUNTS.temporary, 'deleted', this.#droppedReplies);
      } else {
        const refusal = explain?.(outcome);
        this.rollback(refusal?.isPermanent ?? false, refusal?.text);
      }
      done(outcome);
    };
    const work = this.takeWork();
    if (work === null) return finish(MESSAGE_GONE);
    const isEmpty = work.sends.length + work.settles.length + work.rejects.length === 0;
    if (isEmpty && branch === undefined) return finish(NOTHING_TO_COMMIT);
    const why = this.#exceededLimit(work);
    if (why !== null) return finish({ type: 'rejected', why, address: '' });
    // Only its outcomes are left.
    if (this.size > 0 || this.#alwaysWaits) this.#waitsUntil = clock.now() + waitMs;
    const commit = { work: { sender, ...work }, finish, onWait, branch };
    const current = this.#withCurrentIds(commit.work);
    const full = spaceGate.whyFull(current);
    if (full === null) this.#propose(commit, current);
    else this.#waitOrFinish(commit, full);
  }

  stopWaiting(): void {
    this.#waitsUntil = -Infinity;
    this.#waiter?.giveUp();
  }

  /** Checks the limits again, because subscribers may have come since `commit`. */
  #proposeAfterWait(commit: Commit, current = this.#withCurrentIds(commit.work)): void {
    const why = this.#exceededLimit(current);
    if (why === null) this.#propose(commit, current);
    else commit.finish({ type: 'rejected', why, address: '' });
  }

  /** `current`: its work with the current IDs. */
  #propose(commit: Commit, current: Work): void {
    const { work, finish, branch } = commit;
    const { broker, pairClock, whyNoMemory } = this.#context;
    const at = pairClock.now();
    const op = branch
      ? ({ type: 'xaPrepare', at, ...branch, ...current } as const)
      : ({ type: 'transact', at, ...current } as const);
    if (op.type === 'xaPrepare') {
      const limit = broker.branches.limitFor(op);
      if (limit !== null) broker.refusingLimits.add(limit);
      if ((limit ?? whyNoMemory(op)) !== null) return finish(TOO_MANY_BRANCHES);
    }
    this.#beforePropose(work.sends);
    // Salvage knows the attempts to prepare a branch by their XID.
    proposeSends(this.#context, op, branch ? [] : work.sends, (outcome) => {
      if (outcome.type === 'accepted') {
        if (outcome.duplicates > 0) this.#duplicates.report(work.sender, work.sends, outcome.duplicates);
        for (const n of outcome.unrouted ?? []) work.sends[n]?.onUnrouted?.();
        return finish(outcome);
      }
      const sends = work.sends.filter(({ content }) => this.#temporaryAt(content.address) !== 'ended');
      this.#droppedReplies += work.sends.length - sends.length;
      if (sends.length < work.sends.length) this.#proposeAfterWait({ ...commit, work: { ...work, sends } });
      else this.#waitOrFinish(commit, outcome);
    });
  }

  #waitOrFinish(commit: Commit, rejection: Rejection): void {
    const { broker, clock, spaceGate } = this.#context;
    const { work, finish, onWait } = commit;
    // A responder must not wait for the owner of a temporary queue.
    const mayWait = rejection.why === 'full' && this.#temporaryAt(rejection.address) === null;
    if (
      !mayWait ||
      clock.now() >= this.#waitsUntil ||
      !broker.submissions.canEverFit(this.#withCurrentIds(work))
    )
      return finish(rejection);
    const leave = (then: () => void): void => {
      spaceGate.leave(waiter);
      this.#waiter = null;
      then();
    };
    const waiter: Required<Waiter> = {
      clientId: work.sender.container,
      retry: () => {
        turnsOf(clock).count(work.sends.length + this.size);
        const current = this.#withCurrentIds(work);
        const full = spaceGate.whyFull(current);
        if (full === null) leave(() => this.#proposeAfterWait(commit, current));
        else if (full.address !== rejection.address) leave(() => this.#waitOrFinish(commit, full));
      },
      giveUp: () => leave(() => finish(rejection)),
    };
    spaceGate.wait((this.#waiter = waiter), rejection.address, this.#waitsUntil);
    onWait?.(rejection);
  }

  #withCurrentIds(work: Work): Work {
    return { ...work, sends: work.sends.map((send) => withCurrentId(this.#context.broker, send)) };
  }

  /** Returns null unless this is the address of a temporary queue. */
  #temporaryAt(address: string): 'open' | 'ended' | null {
    if (!address.startsWith(queueAddress(TEMPORARY_PREFIX))) return null;
    const found = this.#context.broker.queues.get(address.slice(queueAddress('').length));
    return found === null ? 'ended' : found.origin === 'temporary' ? 'open' : null;
  }

  #exceededLimit({ sends, rejects }: TransactedWork): 'copies' | 'selectors' | 'deadLetters' | null {
    if (rejects.length > 0 && this.rejectedBytes > LIMITS.rejectedBytesPerTransaction) return 'deadLetters';
    const { broker } = this.#context;
    let [copies, steps, recipients] = [0, 0, 0];
    let address: string | null = null;
    for (const { content } of sends) {
      if (content.address !== address) recipients = broker.recipientCount((address = content.address));
      if ((copies += recipients) > LIMITS.copiesPerTransaction) return 'copies';
      if ((steps += broker.selectorStepsFor(content)) > SELECTOR_STEPS_MAX) return 'selectors';
    }
    return null;
  }
}
