/** The transactions of an OpenWire client, which it replays after a failover. It passes those of XA on. Source: docs/clients/openwire.md. */
import type { ConsumerEnd } from '../../../core/broker/index.ts';
import { ACK, TRANSACTION, type CommandOf } from '../../../core/openwire/index.ts';
import { ClientSession } from '../jms/client-session.ts';
import { refusal, Refusal, rolledBack, unsupported } from '../jms/errors.ts';
import {
  CLIENT_REDELIVERS,
  Transactions,
  UNKNOWN_TRANSACTION,
  ClientTransaction,
} from '../jms/transactions.ts';
import type { Request } from './answers.ts';
import { CommandNumbers } from './command-numbers.ts';
import type { OpenWireHost } from './host.ts';
import type { Session } from './session.ts';
import { XaResource } from './xa-resource.ts';

type Id = CommandOf<'TransactionInfo'>['transactionId'];

const INTERRUPTED = refusal(
  'LS_AMQP_TRANSACTION',
  'illegalState',
  'has received messages before a failover, or from a consumer that has ended. Repeat it',
);

const LOCAL_STEPS: readonly number[] = [TRANSACTION.begin, TRANSACTION.commit, TRANSACTION.rollback];
const XA_STEPS: readonly number[] = Object.values(TRANSACTION);
/** After one of these, the client is done with the messages of a transaction, unless it is prepared. */
const LAST_STEPS: readonly number[] = [TRANSACTION.prepare, TRANSACTION.commit, TRANSACTION.rollback];

export class OpenWireTransactions extends Transactions<number> {
  readonly #host: OpenWireHost;
  readonly #xa: XaResource;
  /** Watches the replayed ones that may have lost their acknowledgements. */
  readonly #numbers = new CommandNumbers<ClientTransaction>();
  /** Those whose client has other messages than the server, or another order. Only a new connection ends that. */
  readonly #disordered = new WeakSet<ClientTransaction>();

  constructor(host: OpenWireHost) {
    super(host.client, { ...CLIENT_REDELIVERS, isOfSession: true });
    this.#host = host;
    this.#xa = new XaResource(host, (session) => this.create(session));
  }

  /** Call this for each command of the connection. */
  onCommand(command: Request): void {
    this.#numbers.onCommand(command);
    this.#xa.onCommand(command);
  }

  /** Returns the transaction for a command of this session. See `XaResource.transactionOf` for `repeated`. */
  join(id: Id, session: Session): ClientTransaction | Refusal | 'repeated' | null {
    if (id === null) return null;
    const transaction =
      id.kind === 'XaTransactionId'
        ? this.#xa.transactionOf(id)
        : (this.find(id.value) ?? UNKNOWN_TRANSACTION);
    if (!(transaction instanceof ClientTransaction)) return transaction;
    transaction.session = session.sends.session;
    transaction.session.hasTimedOut = false;
    if (session.consumers.size === 0) this.#numbers.forget(transaction);
    return transaction;
  }

  /** Lets the transaction fail, if it is open. */
  fail(id: Id, why: Refusal): void {
    if (id !== null) this.#find(id)?.fail(why);
  }

  /** Passes an acknowledgement to its consumer. Outside of a transaction, one that comes too late does no harm. */
  acknowledge(ack: CommandOf<'MessageAck'>, session: Session): Refusal | null {
    const isFinal = ack.ackType === ACK.standard || ack.ackType === ACK.individual;
    const transaction = isFinal ? this.join(ack.transactionId, session) : null;
    if (transaction === 'repeated') return null;
    const consumer = session.consumers.get(ack.consumerId.value);
    if (transaction instanceof Refusal) {
      if (ack.transactionId?.kind === 'XaTransactionId') consumer?.onBranchGone(ack);
      return transaction;
    }
    const isEmpty = consumer?.missedCommits.coversAll(ack) === true;
    const isKnown = isEmpty || consumer?.acknowledge(ack, transaction);
    // No delivery would tell the consumer of this branch's outcome.
    if (isEmpty || isKnown === false) consumer?.missedCommits.onRolledBack();
    if (transaction === null) return null;
    this.#numbers.forget(transaction);
    if (isKnown !== true) transaction.fail(INTERRUPTED);
    if (isKnown === false && (this.#host.info.isReconnect || consumer?.missedCommits.mayRepeat))
      this.#disordered.add(transaction);
    return null;
  }

  step(info: CommandOf<'TransactionInfo'>): void {
    const { answer, client, replay } = this.#host;
    const { transactionId: id, step } = info;
    if (step === TRANSACTION.recover) return this.#xa.recover(info);
    if (id === null || !(id.kind === 'XaTransactionId' ? XA_STEPS : LOCAL_STEPS).includes(step))
      return answer(info, unsupported(`step ${step} of such a transaction`, 'Check the client library'));
    const found = this.#find(id);
    if (found !== null && this.#disordered.has(found) && LAST_STEPS.includes(step)) {
      found.rollback();
      // After an answer, the client would keep its copies for a retry, even on a new connection.
      return this.#host.reconnect();
    }
    if (id.kind === 'XaTransactionId') return this.#xa.step(info, id);
    if (step === TRANSACTION.begin) {
      const begun = found ?? this.begin(id.value, new ClientSession(client.context.clock));
      if (replay.mayGoOn && !(begun instanceof Refusal)) this.#numbers.watch(begun, info);
      return answer(info, begun instanceof Refusal ? begun : null);
    }
    const transaction = this.close(id.value);
    if (transaction === null)
      return answer(info, step === TRANSACTION.commit ? rolledBack(UNKNOWN_TRANSACTION) : null);
    const isWhole = this.#numbers.isUnbroken(transaction, info);
    if (step === TRANSACTION.rollback) {
      transaction.rollback();
      return answer(info);
    }
    if (!isWhole) transaction.fail(INTERRUPTED);
    transaction.commit((failure) =>
      failure === null
        ? answer(info)
        : transaction.session.refuseCommit(failure, () => answer(info, rolledBack(failure))),
    );
  }

  override keepOutcomesOf(link: object): void {
    super.keepOutcomesOf(link);
    this.#xa.keepOutcomesOf(link);
  }

  /** Call this when the connection has ended, after its consumers. */
  end(how: ConsumerEnd): void {
    this.abandonAll(how === 'interrupted');
    this.#xa.close(how === 'cancelled');
  }

  #find(id: NonNullable<Id>): ClientTransaction | null {
    return id.kind === 'XaTransactionId' ? this.#xa.find(id) : this.find(id.value);
  }
}
