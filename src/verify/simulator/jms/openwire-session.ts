/**
 * A session as ActiveMQ's client has it, with at most one consumer. It redelivers by itself after a rollback, keeps the
 * messages of an open transaction through a failover, and rejects a message that it has had before.
 */
import {
  ACK,
  encodeEntries,
  idText,
  TRANSACTION,
  type CommandOf,
  type MessageId,
  type XaTransactionId,
} from '../../../core/openwire/index.ts';
import { splitAddress } from '../../../core/translation/index.ts';
import type { JmsDeps } from './failover-connection.ts';
import type { JmsCopy, JmsMessage, JmsTransaction } from './jms-log.ts';
import { IN_DOUBT, OpenWireConnection, type Request } from './openwire-connection.ts';
import { XaManager } from './xa-manager.ts';

const [WORK_MS_MAX, REDELIVERIES_MAX, ROLLBACK_PART] = [40, 6, 0.15] as const;

const ROLLED_BACK = /TransactionRolledBack|xaErrorCode:10\d$/;

/** `isMissed`: it is from an earlier socket, and the server has not delivered it again. */
type Delivery = { readonly id: MessageId; readonly copy: JmsCopy; count: number; isMissed: boolean };
type Open = Readonly<{
  id: Readonly<{ kind: 'LocalTransactionId'; value: number }> | XaTransactionId;
  logged: JmsTransaction;
}>;

export class OpenWireSession {
  readonly connection: OpenWireConnection;
  /** Null if its transactions are local. */
  readonly xa: XaManager | null;
  /** Sends without an answer. */
  unanswered = 0;
  readonly #deps: JmsDeps;
  readonly #ids: Readonly<{ connection: string; session: number; value: number }>;
  readonly #known = new Set<string | null>();
  #prefetched: Delivery[] = [];
  /** What the open transaction has received. */
  #received: Delivery[] = [];
  #open: Open | null = null;
  #waiting: ((delivery: Delivery) => void) | null = null;

  constructor(deps: JmsDeps, transactions: 'local' | 'xa' = 'local') {
    this.#deps = deps;
    this.connection = new OpenWireConnection(deps);
    this.xa = transactions === 'xa' ? new XaManager(deps, this.connection) : null;
    this.#ids = { connection: this.connection.id, session: 1, value: 1 };
    this.connection.onDispatch = (dispatch) => this.#onDispatch(dispatch);
    this.connection.onInterrupted = () => {
      this.#forget(this.#prefetched.splice(0));
      for (const delivery of this.#received) delivery.isMissed = true;
    };
  }

  get hasPrefetched(): boolean {
    return this.#prefetched.length > 0;
  }

  get isInTransaction(): boolean {
    return this.#open !== null;
  }

  /** Call this before the connection starts. */
  consume(address: string): void {
    const prefetch = this.#deps.random.oneOf([1, 5, 100]);
    this.connection.replayed.state.push({
      kind: 'ConsumerInfo',
      consumerId: { kind: 'ConsumerId', ...this.#ids },
      destination: splitAddress(address),
      prefetch,
    });
  }

  /** Waits for the next message, which the program must acknowledge. */
  receive(onMessage: (message: JmsMessage, acknowledge: () => void) => void): void {
    this.#next((delivery) =>
      this.#work(() =>
        onMessage(delivery.copy.message, () => {
          delivery.copy.message.isAcknowledged = true;
          this.#acknowledge(ACK.standard, [delivery]);
        }),
      ),
    );
  }

  receiveInTransaction(onMessage: (message: JmsMessage) => void): void {
    this.#next((delivery) => {
      this.#begin();
      this.#received.push(delivery);
      this.#acknowledge(ACK.delivered, [delivery]);
      this.#work(() => onMessage(delivery.copy.message));
    });
  }

  /** `isFull`: it was a reply, which never waits for space. */
  send(message: JmsMessage, done: (isFull: boolean) => void): void {
    const { clientId, log } = this.#deps;
    this.unanswered += 1;
    this.connection.request(
      () => this.#encode(log.addCopy(message, clientId), null),
      (refusal) => {
        this.unanswered -= 1;
        if (refusal === null) log.wasAccepted(message);
        else if (message.kind !== 'reply' || !/InvalidDestination|ResourceAllocation/.test(refusal))
          log.events.reportViolation(`${clientId} can't send ${message.id}: ${refusal}`);
        done(refusal?.includes('ResourceAllocation') === true);
      },
    );
  }

  sendInTransaction(message: JmsMessage): void {
    const { id, logged } = this.#begin();
    const copy = this.#deps.log.addCopy(message, this.#deps.clientId);
    logged.copies.push(copy);
    this.#track(this.#encode(copy, id));
  }

  /** Commits or rolls back. `joined`: returns a message for another connection to send in the same XA branch. */
  end(done: (isCommitted: boolean) => void, joined?: () => JmsMessage): void {
    const { random } = this.#deps;
    const { id: transactionId, logged } = this.#begin();
    if (transactionId.kind === 'XaTransactionId') return this.#endBranch(transactionId, logged, done, joined);
    const isWhole = !this.#received.some(({ isMissed }) => isMissed);
    const step = isWhole && !random.chance(ROLLBACK_PART) ? TRANSACTION.commit : TRANSACTION.rollback;
    if (isWhole) this.#acknowledge(ACK.standard, this.#received, { transactionId });
    if (step === TRANSACTION.commit) this.#mayCommit(logged);
    const ended = (refusal: string | null): void => {
      this.connection.replayed.transaction = [];
      this.#ended(logged, step === TRANSACTION.commit && refusal === null, refusal, done);
    };
    // The socket can fail between the acknowledgement and the commit.
    this.#work(() =>
      this.connection.request(() => ({ kind: 'TransactionInfo', transactionId, step }), ended, 'inDoubt'),
    );
  }

  /** Like the resource adapter, it leaves it to the server to notice that a failover has taken its messages. */
  #endBranch(
    transactionId: XaTransactionId,
    logged: JmsTransaction,
    done: (isCommitted: boolean) => void,
    joined?: () => JmsMessage,
  ): void {
    const send = ({ id }: OpenWireConnection): Request | null => {
      const copy = joined && this.#deps.log.addCopy(joined(), this.#deps.clientId);
      if (copy) logged.copies.push(copy);
      return copy ? this.#encode(copy, transactionId, id) : null;
    };
    this.#acknowledge(ACK.standard, this.#received, { transactionId });
    this.#mayCommit(logged);
    this.#work(() =>
      this.xa?.finish(transactionId, send, (isCommitted, refusal) =>
        this.#ended(logged, isCommitted, refusal, done),
      ),
    );
  }

  #mayCommit(logged: JmsTransaction): void {
    logged.outcome = 'inDoubt';
    for (const { copy } of this.#received) copy.message.isAcknowledged = true;
  }

  #ended(
    logged: JmsTransaction,
    isCommitted: boolean,
    refusal: string | null,
    done: (isCommitted: boolean) => void,
  ): void {
    const { clientId, log } = this.#deps;
    if (refusal !== IN_DOUBT) logged.outcome = isCommitted ? 'committed' : 'rolledBack';
    if (refusal !== null && refusal !== IN_DOUBT && !ROLLED_BACK.test(refusal))
      log.events.reportViolation(`${clientId} can't commit: ${refusal}`);
    if (isCommitted) for (const { message } of logged.copies) log.wasAccepted(message);
    else this.#redeliver();
    [this.#open, this.#received] = [null, []];
    done(isCommitted);
  }

  #work(then: () => void): void {
    this.#deps.clock.after(this.#deps.random.unit() * WORK_MS_MAX, then);
  }

  #redeliver(): void {
    const kept = this.#received.filter(({ isMissed }) => !isMissed);
    this.#forget(this.#received.filter(({ isMissed }) => isMissed));
    for (const delivery of kept) delivery.count += 1;
    if ((kept[0]?.count ?? 0) <= REDELIVERIES_MAX) return void this.#prefetched.unshift(...kept);
    this.#acknowledge(ACK.poison, kept);
    this.#forget(kept);
  }

  #forget(deliveries: readonly Delivery[]): void {
    for (const { id } of deliveries) this.#known.delete(idText(id));
  }

  #begin(): Open {
    if (this.#open !== null) return this.#open;
    const { clientId, log } = this.#deps;
    const value = log.transactions.length + 1;
    const id = this.xa?.nextId() ?? ({ kind: 'LocalTransactionId', value } as const);
    const logged: JmsTransaction = {
      name: `transaction ${value} of ${clientId}`,
      copies: [],
      outcome: 'rolledBack',
    };
    log.transactions.push(logged);
    this.#track({ kind: 'TransactionInfo', transactionId: id, step: TRANSACTION.begin });
    return (this.#open = { id, logged });
  }

  #track(command: Request): void {
    this.connection.track(this.#numbered(command));
  }

  /** The server needs the numbers only for XA, where it trusts nothing else. */
  #numbered(command: Request): Request {
    return this.xa === null ? command : this.connection.numbered(command);
  }

  #encode(
    { message: { id, number, to, replyTo, kind }, text }: JmsCopy,
    transactionId: Open['id'] | null,
    connection = this.connection.id,
  ): Request {
    const producerId = { kind: 'ProducerId', ...this.#ids, connection } as const;
    return {
      kind: 'TextMessage',
      producerId,
      transactionId,
      destination: splitAddress(to),
      replyTo: replyTo === null ? null : splitAddress(replyTo),
      messageId: { kind: 'MessageId', producerId, sequence: number },
      isPersistent: true,
      priority: 4,
      properties:
        transactionId?.kind === 'LocalTransactionId' && kind === 'plain'
          ? encodeEntries([['_AMQ_DUPL_ID', id]])
          : null,
      content: Buffer.concat([Buffer.of(0, 0, 0, text.length), Buffer.from(text)]),
    };
  }

  #acknowledge(
    ackType: number,
    deliveries: readonly Delivery[],
    more: Partial<Extract<Request, { kind: 'MessageAck' }>> = {},
  ): void {
    const [first = null, last = null] = [deliveries[0]?.id, deliveries.at(-1)?.id];
    if (last !== null)
      this.connection.write(
        this.#numbered({
          kind: 'MessageAck',
          consumerId: { kind: 'ConsumerId', ...this.#ids },
          ackType,
          first,
          last,
          count: deliveries.length,
          ...more,
        }),
      );
  }

  #onDispatch({ message, redeliveryCounter }: CommandOf<'MessageDispatch'>): void {
    const copy = this.#deps.log.found(message?.content?.toString('utf8', 4).split('|', 1)[0] ?? '');
    if (copy === null || !message?.messageId) return;
    const delivery = { id: message.messageId, copy, count: redeliveryCounter, isMissed: false };
    const key = idText(delivery.id);
    const expected = this.#received.find(({ id }) => idText(id) === key);
    if (expected !== undefined) {
      expected.isMissed = false;
      return this.#acknowledge(ACK.delivered, [delivery]);
    }
    if (this.#known.has(key))
      return this.#acknowledge(ACK.poison, [delivery], {
        cause: { className: null, message: 'Suppressing duplicate delivery' },
      });
    this.#known.add(key);
    this.#prefetched.push(delivery);
    if (this.#waiting !== null) this.#next(this.#waiting);
  }

  #next(onDelivery: (delivery: Delivery) => void): void {
    const { clientId, log } = this.#deps;
    const delivery = this.#prefetched.shift();
    this.#waiting = delivery === undefined ? onDelivery : null;
    if (delivery === undefined) return;
    log.events.note(`${clientId} received ${delivery.copy.text} with redelivery count ${delivery.count}`);
    log.events.onDelivery({ clientId, copy: delivery.copy, isMarked: delivery.count > 0 });
    onDelivery(delivery);
  }
}
