/**
 * An open transaction: collects sends and outcomes on the active server, until it becomes one operation or is rolled
 * back. Nothing of it is replicated before. Its messages stay unacked meanwhile, so no other consumer gets them.
 */
import type { TransactedWork, Submission } from '../operations/submission.ts';
import { DurableQueue } from '../queues/durable-queue.ts';
import { NO_NUMBER, type UnackedDelivery } from '../queues/unacked-deliveries.ts';

type Outcome = Readonly<
  | { type: 'acknowledge' }
  | { type: 'reject'; why: string; annotations: Uint8Array | undefined }
  | { type: 'fail'; why: string | null; annotations: Uint8Array | undefined }
>;

const ACKNOWLEDGE: Outcome = { type: 'acknowledge' };

/** Returns null if only this server has the message. */
const durableQueueOf = ({ source: { queue }, number }: UnackedDelivery): DurableQueue | null =>
  queue instanceof DurableQueue && number !== NO_NUMBER ? queue : null;

export class OpenTransaction {
  #sends: Submission[] = [];
  readonly #outcomes = new Map<UnackedDelivery, Outcome>();
  readonly #keepsDeliveries: boolean;

  /** `keepsDeliveries`: a rollback leaves the messages with their consumers, which redeliver them by themselves. */
  constructor(keepsDeliveries = false) {
    this.#keepsDeliveries = keepsDeliveries;
  }

  get size(): number {
    return this.#sends.length + this.#outcomes.size;
  }

  /** The size of the messages that it turns into dead letters. */
  get rejectedBytes(): number {
    let sum = 0;
    for (const [{ bytes }, { type }] of this.#outcomes) if (type === 'reject') sum += bytes;
    return sum;
  }

  send(submission: Submission): void {
    this.#sends.push(submission);
  }

  acknowledge(unacked: UnackedDelivery): void {
    this.#add(unacked, ACKNOWLEDGE);
  }

  reject(unacked: UnackedDelivery, why: string, annotations?: Uint8Array): void {
    this.#add(unacked, { type: 'reject', why, annotations });
  }

  fail(unacked: UnackedDelivery, why: string | null, annotations?: Uint8Array): void {
    this.#add(unacked, { type: 'fail', why, annotations });
  }

  /**
   * Returns the work to propose; null if a consumer's end has requeued one of its messages. Call `committed` or
   * `rollback` afterwards.
   */
  takeWork(): TransactedWork | null {
    if ([...this.#outcomes.keys()].some(({ stage }) => stage !== 'transacted')) return null;
    const settled = new Map<DurableQueue, number[]>();
    const rejects: TransactedWork['rejects'][number][] = [];
    for (const [unacked, outcome] of this.#outcomes) {
      unacked.advance('committing');
      const [{ number }, queue] = [unacked, durableQueueOf(unacked)];
      if (queue === null) continue;
      if (outcome.type === 'reject')
        rejects.push({
          queue: queue.opId,
          numbers: [number],
          why: outcome.why,
          annotations: outcome.annotations,
        });
      if (outcome.type !== 'acknowledge') continue;
      const numbers = settled.get(queue) ?? [];
      numbers.push(number);
      settled.set(queue, numbers);
    }
    const sends = this.#sends;
    this.#sends = [];
    return {
      sends,
      settles: Array.from(settled, ([{ opId }, numbers]) => ({ queue: opId, numbers })),
      rejects,
    };
  }

  /** Applies the outcomes that the operation has not: failures, and all those for queues that are not replicated. */
  committed(): void {
    for (const [unacked, outcome] of this.#takeOutcomes()) {
      const { owner } = unacked;
      if (!unacked.isQueued && outcome.type === 'acknowledge') unacked.counters?.onAcknowledged();
      if (!unacked.isQueued) unacked.advance('done');
      else if (outcome.type === 'acknowledge') owner.settle(unacked);
      else if (outcome.type === 'fail') owner.requeue(unacked, outcome.why, outcome.annotations);
      else if (unacked.member.isAttached || durableQueueOf(unacked) === null)
        owner.refuse(unacked, outcome.why, outcome.annotations);
      // A rejected dead letter stays with its consumer only until that closes.
      else owner.requeue(unacked, null, outcome.annotations);
    }
  }

  /** See `Transaction.rollback`. */
  rollback(isFailure = true, refusal?: string): void {
    this.#sends = [];
    const outcomes = this.#takeOutcomes();
    const blameless = refusal === undefined ? 'none' : 'refused';
    const fault = !isFailure ? blameless : outcomes.length > 1 ? 'shared' : 'own';
    const why =
      refusal === undefined
        ? 'its transactions were rolled back'
        : isFailure
          ? `its transactions were refused: ${refusal}`
          : refusal;
    for (const [unacked] of outcomes)
      if (!this.#keepsDeliveries || !unacked.member.isAttached)
        unacked.owner.requeue(unacked, why, undefined, fault);
      else unacked.owner.note('rolledBack', unacked, refusal);
  }

  #add(unacked: UnackedDelivery, outcome: Outcome): void {
    if (unacked.isHeld) unacked.advance('transacted');
    // If its consumer has closed or has given it back, the message is in its queue again, and the commit must fail.
    else if (!unacked.hasEnded || (unacked.stage === 'leaving' && unacked.member.isAttached)) return;
    this.#outcomes.set(unacked, outcome);
  }

  /** Returns the deliveries that still belong to the transaction, and makes them ordinary ones again. */
  #takeOutcomes(): readonly (readonly [UnackedDelivery, Outcome])[] {
    const outcomes = [...this.#outcomes].filter(([{ hasEnded }]) => !hasEnded);
    this.#outcomes.clear();
    for (const [unacked] of outcomes) unacked.leaveTransaction();
    return outcomes;
  }
}
