/**
 * Commits an open transaction as one operation, unless applying it would keep the servers busy for too long. A rejected
 * operation changes nothing, so it is proposed again when a full queue has space, or without the replies to a temporary
 * queue that has ended.
 */
import { LIMITS, turnsOf } from '../../base/index.ts';
import {
  MESSAGE_GONE,
  OpenTransaction,
  queueAddress,
  SELECTOR_STEPS_MAX,
  type Sender,
  type Submission,
  type SubmitOutcome,
  type TransactedWork,
} from '../../core/broker/index.ts';
import type {
  ConnectionContext,
  Transaction,
  ExplainRejection,
  TransactionTerms,
} from '../connections/index.ts';
import { withCurrentId, type DuplicateReporter } from './duplicate-detection.ts';
import { DROP_ACCOUNTS, TEMPORARY_PREFIX } from './client-queues.ts';
import { proposeSends } from './refused-sends.ts';

const NOTHING_TO_COMMIT: SubmitOutcome = { type: 'accepted', duplicates: 0 };

/** A commit that waits looks for space after these times, which double. */
const [CHECK_MS_MIN, CHECK_MS_MAX] = [5, 250] as const;

type Work = TransactedWork & Readonly<{ sender: Sender }>;
type Finish = (outcome: SubmitOutcome) => void;

export class BrokerTransaction extends OpenTransaction implements Transaction {
  readonly #context: ConnectionContext;
  readonly #duplicates: DuplicateReporter;
  readonly #alwaysWaits: boolean;
  readonly #beforePropose: (sends: readonly Submission[]) => void;
  #droppedReplies = 0;
  /** On this process's clock. */
  #waitsUntil = -Infinity;
  #endWait: (() => void) | null = null;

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

  commit(sender: Sender, done: Finish, waitMs = 0, explain?: ExplainRejection): void {
    const { broker, clock } = this.#context;
    const finish = (outcome: SubmitOutcome): void => {
      this.#context.spaceWaits.end(this);
      if (outcome.type === 'accepted') {
        this.committed();
        broker.drops.count(DROP_ACCOUNTS.temporary, 'deleted', this.#droppedReplies);
      } else {
        const refusal = explain?.(outcome);
        this.rollback(refusal?.isPermanent ?? false, refusal?.text);
      }
      done(outcome);
    };
    const work = this.prepare();
    if (work === null) return finish(MESSAGE_GONE);
    if (work.sends.length + work.settles.length + work.rejects.length === 0) return finish(NOTHING_TO_COMMIT);
    const why = this.#exceededLimit(work);
    if (why !== null) return finish({ type: 'rejected', why, address: '' });
    // Only its outcomes are left.
    if (this.size > 0 || this.#alwaysWaits) this.#waitsUntil = clock.now() + waitMs;
    this.#propose({ sender, ...work }, finish);
  }

  stopWaiting(): void {
    this.#waitsUntil = -Infinity;
    this.#endWait?.();
  }

  #propose(work: Work, finish: Finish): void {
    const { pairClock, clock, broker } = this.#context;
    const op = { type: 'transact', at: pairClock.now(), ...this.#withCurrentIds(work) } as const;
    this.#beforePropose(work.sends);
    proposeSends(this.#context, op, work.sends, (outcome) => {
      if (outcome.type === 'accepted') {
        if (outcome.duplicates > 0) this.#duplicates.report(work.sender, work.sends, outcome.duplicates);
        return finish(outcome);
      }
      const sends = work.sends.filter(({ content }) => this.#temporaryAt(content.address) !== 'ended');
      this.#droppedReplies += work.sends.length - sends.length;
      if (sends.length < work.sends.length) return this.#propose({ ...work, sends }, finish);
      // A responder must not wait for the owner of a temporary queue.
      const mayWait = outcome.why === 'full' && this.#temporaryAt(outcome.address) === null;
      if (!mayWait || clock.now() >= this.#waitsUntil) return finish(outcome);
      if (broker.submissions.spaceFor(this.#withCurrentIds(work)) === 'never') return finish(outcome);
      this.#context.spaceWaits.begin(this, work.sender.container, outcome.address);
      this.#awaitSpace(work, finish, outcome);
    });
  }

  #awaitSpace(work: Work, finish: Finish, refused: SubmitOutcome): void {
    const { broker, clock, isDraining } = this.#context;
    const turns = turnsOf(clock);
    let waitMs: number = CHECK_MS_MIN;
    const check = (): void => {
      if (this.#endWait === null) return;
      turns.count(work.sends.length + this.size);
      if (
        isDraining() ||
        (clock.now() < this.#waitsUntil &&
          broker.submissions.spaceFor(this.#withCurrentIds(work)) === 'later')
      ) {
        cancel = clock.after((waitMs = Math.min(2 * waitMs, CHECK_MS_MAX)), schedule);
        return;
      }
      this.#endWait = null;
      this.#propose(work, finish);
    };
    const schedule = (): void => turns.background.later(check);
    let cancel = clock.after(waitMs, schedule);
    this.#endWait = () => {
      this.#endWait = null;
      cancel();
      finish(refused);
    };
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
    let [copies, steps] = [0, 0];
    for (const { content } of sends) {
      const { sessions, groups } = broker.recipientsOf(content.address);
      if ((copies += sessions.length + groups.length) > LIMITS.copiesPerTransaction) return 'copies';
      if ((steps += broker.selectorStepsFor(content)) > SELECTOR_STEPS_MAX) return 'selectors';
    }
    return null;
  }
}
