/** A transacted session on one connection, with a sender to one queue. It rolls back some of its transactions. */
import { required } from '../../../base/index.ts';
import { ACCEPTED, CONDITION, type AmqpClientLink } from '../../../core/amqp/index.ts';
import type { JmsSession } from './failover-connection.ts';
import type { JmsMessage, JmsTransaction } from './jms-log.ts';
import { encodeJmsMessage } from './message-bytes.ts';
import type { JmsDelivery } from './receiver.ts';

const ROLLBACK_PART = 0.15;
/** A disk may be full, and the transaction may time out while it waits for credit. */
const REFUSALS: readonly string[] = [
  CONDITION.transactionRollback,
  CONDITION.resourceLimitExceeded,
  CONDITION.transactionTimeout,
];

type Open = Readonly<{ id: Buffer; transaction: JmsTransaction; acknowledged: JmsMessage[] }>;

export class TransactedSession {
  readonly #session: JmsSession;
  readonly #link: AmqpClientLink;
  #open: Open | null = null;
  /** Ends the transaction when its messages have had credit. */
  #onCredit: (() => void) | null = null;

  constructor(session: JmsSession, to: string) {
    this.#session = session;
    this.#link = session.client.sender(to, { ...session.linkEvents, onFlow: () => this.#onCredit?.() });
  }

  begin(work: () => void): void {
    const { client, clientId, log } = this.#session;
    client.declare((outcome) => {
      if (outcome?.type !== 'declared')
        return log.events.reportViolation(`${clientId} can't declare a transaction`);
      const name = `transaction ${log.transactions.length + 1} of ${clientId}`;
      const transaction: JmsTransaction = { name, copies: [], outcome: 'rolledBack' };
      log.transactions.push(transaction);
      this.#open = { id: outcome.transactionId, transaction, acknowledged: [] };
      work();
    });
  }

  /** Does not wait for the outcome. `duplicateId`: the value of `_AMQ_DUPL_ID`. */
  send(message: JmsMessage, duplicateId: string | null): void {
    const { client, clientId, log, random } = this.#session;
    const { id, transaction } = this.#current();
    const copy = log.addCopy(message, clientId);
    transaction.copies.push(copy);
    client.send(
      this.#link,
      encodeJmsMessage(copy.text, { duplicateId, ...message }, random),
      () => undefined,
      id,
    );
  }

  acknowledge(delivery: JmsDelivery): void {
    const { id, acknowledged } = this.#current();
    acknowledged.push(delivery.message);
    this.#session.client.settle(delivery.id, ACCEPTED, id);
  }

  /** Commits or rolls back. `done` is not called if the connection is lost first. */
  end(done: (isCommitted: boolean) => void): void {
    this.#onCredit = this.#link.unsent.length === 0 ? null : () => this.end(done);
    if (this.#onCredit !== null) return;
    const { client, clientId, log, random } = this.#session;
    const { id, transaction, acknowledged } = this.#current();
    if (random.chance(ROLLBACK_PART)) return client.discharge(id, true, () => done(false));
    transaction.outcome = 'inDoubt';
    for (const message of acknowledged) message.isAcknowledged = true;
    client.discharge(id, false, (outcome) => {
      const isCommitted = outcome?.type === 'accepted';
      const error = outcome?.type === 'rejected' ? outcome.error : null;
      if (!isCommitted && !REFUSALS.includes(error?.condition ?? ''))
        log.events.reportViolation(`${clientId} can't commit: ${error?.description ?? outcome?.type}`);
      transaction.outcome = isCommitted ? 'committed' : 'rolledBack';
      if (isCommitted) for (const { message } of transaction.copies) log.wasAccepted(message);
      done(isCommitted);
    });
  }

  #current(): Open {
    return required(this.#open, 'an open transaction');
  }
}
