/**
 * The coordinator of transactions: the link on which a client declares and discharges them. Its open transactions are
 * rolled back when it ends. Source: AMQP 1.0 §4.2, §4.3.
 */
import {
  ACCEPTED,
  amqpCoordinator,
  AmqpViolation,
  decodeTransactionRequest,
  type AmqpConnection,
  type IncomingDelivery,
  type IncomingHandler,
  type IncomingLink,
  type LinkEnd,
  type TransactionRequest,
} from '../../../core/amqp/index.ts';
import { ClientSession } from '../jms/client-session.ts';
import { refusal, Refusal, Malformed, rolledBack, type RefusalReason } from '../jms/errors.ts';
import { conditionOf } from './conditions.ts';
import { transactionKey, type LinkHost } from './link-host.ts';
import { UNKNOWN_TRANSACTION, type ClientTransaction, type Transactions } from '../jms/transactions.ts';

const TARGET = amqpCoordinator([
  'amqp:local-transactions',
  'amqp:multi-txns-per-ssn',
  'amqp:multi-ssns-per-txn',
]);
const CREDIT = 100;

const misuse = (reason: RefusalReason, why: string): Refusal => refusal('LS_AMQP_TRANSACTION', reason, why);

export type CoordinatorDeps = Readonly<{
  host: LinkHost;
  engine: Pick<AmqpConnection, 'hasUnfinished' | 'flush'>;
  transactions: Transactions<string>;
}>;

export class Coordinator implements IncomingHandler {
  readonly #deps: CoordinatorDeps;
  readonly #link: IncomingLink;
  readonly #declared = new Set<string>();
  readonly #committing = new Set<ClientTransaction>();
  readonly #session: ClientSession;

  static attach(link: IncomingLink, deps: CoordinatorDeps): void {
    if (link.accept({ target: TARGET }, new Coordinator(link, deps))) link.setCapacity(CREDIT);
  }

  private constructor(link: IncomingLink, deps: CoordinatorDeps) {
    this.#link = link;
    this.#deps = deps;
    this.#session = ClientSession.of(link, deps.host.context.clock);
    this.#session.isTransacted = true;
  }

  message(delivery: IncomingDelivery): void {
    const request = requestOf(delivery);
    if (request instanceof Refusal) return this.#reject(delivery, request);
    if (request.type === 'discharge') return this.#discharge(delivery, request);
    const transactionId = this.#deps.host.nextTransactionId();
    const key = transactionKey(transactionId);
    const declared = this.#deps.transactions.begin(key, this.#session);
    if (declared instanceof Refusal) return this.#reject(delivery, declared);
    this.#session.onSendRefused(null);
    this.#declared.add(key);
    this.#link.settle(delivery, { type: 'declared', transactionId });
  }

  detached(end: LinkEnd): void {
    const { host, transactions } = this.#deps;
    for (const key of this.#declared) transactions.abandon(key, end === 'shutdown' || end === 'server');
    for (const transaction of this.#committing) host.afterRead(() => transaction.stopWaiting());
  }

  #discharge(
    delivery: IncomingDelivery,
    { transactionId, isRollback }: Extract<TransactionRequest, { type: 'discharge' }>,
  ): void {
    const { host, engine, transactions } = this.#deps;
    const key = transactionKey(transactionId);
    const transaction = transactions.find(key);
    if (transaction === null && isRollback) return this.#link.settle(delivery, ACCEPTED);
    if (transaction === null || !this.#declared.has(key)) return this.#reject(delivery, UNKNOWN_TRANSACTION);
    if (engine.hasUnfinished(transactionId)) {
      const why = 'was rolled back, because it was discharged before the last frame of one of its messages';
      return this.#link.close(host.report(misuse('rolledBack', why)));
    }
    transactions.close(key);
    this.#declared.delete(key);
    if (isRollback) {
      transaction.rollback();
      return this.#link.settle(delivery, ACCEPTED);
    }
    this.#committing.add(transaction);
    transaction.commit((failure) => {
      this.#committing.delete(transaction);
      if (failure === null) {
        this.#link.settle(delivery, ACCEPTED);
        // The answer must leave before another consumer gets the next message of a group.
        return engine.flush();
      }
      if (failure.reason === 'timeout') return this.#reject(delivery, failure);
      const why = rolledBack(failure);
      const condition = conditionOf(host.exceptions.doubtsRollbackCondition ? failure : why);
      this.#session.refuse(() => this.#link.reject(delivery, { ...host.report(why), condition }));
    });
  }

  #reject(delivery: IncomingDelivery, why: Refusal): void {
    this.#link.reject(delivery, this.#deps.host.report(why));
  }
}

function requestOf({ payload, isSettled, transactionId }: IncomingDelivery): TransactionRequest | Refusal {
  if (isSettled || transactionId !== null)
    return misuse(
      'illegalState',
      'must be declared and discharged unsettled, and outside of any transaction',
    );
  try {
    const request = decodeTransactionRequest(payload);
    return request.type === 'declare' && request.globalId !== null
      ? misuse('unsupported', 'is distributed (XA), which is not supported. Use local transactions')
      : request;
  } catch (error) {
    if (error instanceof AmqpViolation) return new Malformed(error);
    throw error;
  }
}
