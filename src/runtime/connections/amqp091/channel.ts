/** One channel: it passes each method to its part, and has the transaction and the closing handshake. Source: AMQP 0-9-1 §1.5, §1.9. */
import { assert, required } from '../../../base/index.ts';
import {
  contentFrames,
  idsOf,
  methodFrame,
  type Command,
  type Method,
  type MethodDraft,
} from '../../../core/amqp091/index.ts';
import type { ConsumerEnd } from '../../../core/broker/index.ts';
import { Refusal, rolledBack, unsupported } from '../jms/errors.ts';
import type { SendQueue } from '../jms/send-queue.ts';
import type { ClientTransaction } from '../jms/transactions.ts';
import type { Outcome } from './consumer.ts';
import { Deliveries } from './deliveries.ts';
import { closeFor, endsConnection, failedPrecondition, violation, withReply } from './errors.ts';
import { changeBinding, declareExchange, deleteExchange } from './exchange-methods.ts';
import type { Answer, ChannelHost, ConnectionHost } from './host.ts';
import { Publisher } from './publisher.ts';
import { QueueMethods } from './queue-methods.ts';

const notImplemented = (what: string, instead: string): Refusal =>
  withReply('NOT_IMPLEMENTED', unsupported(what, instead));

const REMOVES_BINDINGS: readonly Method['name'][] = ['queue.unbind', 'exchange.unbind', 'exchange.delete'];
const NOT_TRANSACTED = failedPrecondition('channel is not transactional. Send tx.select first');

export type ChannelEvents = Readonly<{
  /** Its number is free again. */
  closed: () => void;
  failConnection: (why: Refusal, cause: MethodDraft['name'] | null) => void;
}>;

export class Channel {
  readonly sends: SendQueue;
  readonly #number: number;
  readonly #events: ChannelEvents;
  readonly #host: ChannelHost;
  readonly #queues: QueueMethods;
  readonly #deliveries: Deliveries;
  readonly #publisher: Publisher;
  /** `finishing`: a close waits for the messages before it. `failed`: the server has sent its close, and waits for the answer. */
  #state: 'open' | 'finishing' | 'failed' | 'closed' = 'open';
  #isTransacted = false;
  #discarded: Refusal | null = null;

  constructor(number: number, connection: ConnectionHost, events: ChannelEvents) {
    this.#number = number;
    this.#events = events;
    const host = (this.#host = {
      ...connection,
      isOpen: () => this.#state === 'open',
      send: this.#send,
      fail: (why, cause) => this.#fail(why, cause ?? null),
    });
    this.sends = connection.flow.createSendQueue(connection.client);
    this.#queues = new QueueMethods(host);
    this.#deliveries = new Deliveries(host, this.sends.session, this.#queues);
    this.#publisher = new Publisher(host, this.sends);
  }

  /** Why a message without a confirm was refused while the channel was finishing; null if none was, or the client knows. */
  get discarded(): Refusal | null {
    return this.#state === 'finishing' ? this.#discarded : null;
  }

  /** Throws `WireError`. */
  handle({ method, content }: Command): void {
    if (method.name === 'channel.close') return this.#close();
    if (this.#state !== 'open')
      return method.name === 'channel.close-ok' && this.#state === 'failed' ? this.#free() : undefined;
    switch (method.name) {
      case 'basic.publish': {
        const transaction = this.#transaction();
        const why =
          transaction instanceof Refusal
            ? transaction
            : this.#publisher.publish(
                method,
                required(content, 'the content of a message'),
                this.#deliveries.replyKey,
                transaction,
              );
        return why === null ? undefined : this.#fail(why, method.name);
      }
      case 'basic.ack':
        return this.#settle(method, method.isMultiple, 'acknowledge');
      case 'basic.nack':
      case 'basic.reject':
        return this.#settle(
          method,
          'isMultiple' in method && method.isMultiple,
          method.requeue ? 'requeue' : 'reject',
        );
      // Some clients answer the server's basic.cancel.
      case 'basic.cancel-ok':
        return;
      default:
        return this.#inTurn(method);
    }
  }

  /** Call this when the connection ends. `keepsQueues`: see `Deliveries.close`. */
  end(end: ConsumerEnd, keepsQueues: boolean): void {
    if (this.#state === 'open') this.#stop(end, keepsQueues);
  }

  readonly #send: ChannelHost['send'] = (method, content) => {
    if (this.#state !== 'open' && this.#state !== 'finishing') return;
    const { frameMax } = this.#host;
    this.#host.write(
      content ? contentFrames(this.#number, method, content, frameMax) : [methodFrame(this.#number, method)],
    );
  };

  /** A synchronous method sees the messages that were sent before it, and nothing is read until it has its answer. */
  #inTurn(method: Method): void {
    const { client, flow } = this.#host;
    const { broker, readQueue } = client.context;
    // A message that waits for space is routed later, and must still find its bindings.
    const until = REMOVES_BINDINGS.includes(method.name) ? 'stored' : 'settled';
    flow.afterSends(() => {
      const resume = flow.pause();
      let readOn: (() => void) | null = resume;
      const release = (): void => {
        const next = readOn;
        readOn = null;
        next?.();
      };
      const answer: Answer = (result) => {
        if (result instanceof Refusal) this.#fail(result, method.name);
        else if (result !== null && !('noWait' in method && method.noWait)) this.#send(result);
        release();
      };
      const run = (): void => (this.#state === 'open' ? this.#run(method, answer, release) : release());
      // The queues must first apply their limits to those messages.
      if (broker.groupDispatch.hasWork) readQueue.defer(run);
      else run();
      // A later answer can come in the middle of other work, such as a delivery.
      readOn &&= () => readQueue.defer(resume);
    }, until);
  }

  /** `release`: reads on before the answer. */
  #run(method: Method, answer: Answer, release: () => void): void {
    const host = this.#host;
    this.#publisher.flush();
    switch (method.name) {
      case 'exchange.declare':
        return declareExchange(host, method, answer);
      case 'exchange.delete':
        return deleteExchange(host, method, answer);
      case 'exchange.bind':
      case 'exchange.unbind': {
        const target = { kind: 'exchange', name: host.virtualHost.exchange(method.destination) } as const;
        return changeBinding(
          host,
          { ...method, type: method.name === 'exchange.bind' ? 'bind' : 'unbind', target },
          answer,
        );
      }
      case 'queue.declare':
        return this.#queues.declare(method, answer);
      case 'queue.bind':
      case 'queue.unbind':
        return this.#queues.bind(method, answer);
      case 'queue.purge':
        return this.#queues.purge(method, answer);
      case 'queue.delete':
        return this.#queues.delete(method, answer);
      case 'basic.qos':
        if (method.size !== 0) return answer(notImplemented('prefetch-size', 'Use prefetch-count'));
        this.#deliveries.setPrefetch(method);
        return answer({ name: 'basic.qos-ok' });
      case 'basic.consume':
        return this.#deliveries.consume(method, answer);
      case 'basic.cancel':
        this.#deliveries.cancel(method.consumerTag);
        return answer({ name: 'basic.cancel-ok', consumerTag: method.consumerTag });
      case 'basic.get':
        return this.#deliveries.get(method, answer);
      case 'basic.recover':
      case 'basic.recover-async':
        if (!method.requeue) return answer(notImplemented('basic.recover without requeue', 'Set requeue'));
        this.#deliveries.settle(0, true, 'requeue', null);
        return answer(method.name === 'basic.recover' ? { name: 'basic.recover-ok' } : null);
      case 'confirm.select':
        if (this.#isTransacted) return answer(failedPrecondition('cannot switch from tx to confirm mode'));
        this.#publisher.beginConfirms();
        return answer({ name: 'confirm.select-ok' });
      case 'tx.select':
        if (this.#publisher.hasConfirms)
          return answer(failedPrecondition('cannot switch from confirm to tx mode'));
        this.#isTransacted = true;
        return answer({ name: 'tx.select-ok' });
      case 'tx.commit':
        return this.#isTransacted ? this.#commit(answer, release) : answer(NOT_TRANSACTED);
      case 'tx.rollback':
        host.transactions.close(this)?.rollback();
        return answer(this.#isTransacted ? { name: 'tx.rollback-ok' } : NOT_TRANSACTED);
      case 'channel.flow':
        return answer(
          method.isActive
            ? { name: 'channel.flow-ok', isActive: true }
            : notImplemented('channel.flow', 'Use basic.qos or basic.cancel'),
        );
      case 'access.request':
        return answer({ name: 'access.request-ok', ticket: 1 });
      default:
        return answer(violation('COMMAND_INVALID', `the client sent ${method.name} on an open channel`));
    }
  }

  /** Null if the channel has no transactions. */
  #transaction(): ClientTransaction | Refusal | null {
    const { transactions } = this.#host;
    return this.#isTransacted
      ? (transactions.find(this) ?? transactions.begin(this, this.sends.session))
      : null;
  }

  #settle(
    { name, tag }: Readonly<{ name: Method['name']; tag: number }>,
    isMultiple: boolean,
    outcome: Outcome,
  ): void {
    const transaction = this.#transaction();
    const why =
      transaction instanceof Refusal
        ? transaction
        : this.#deliveries.settle(tag, isMultiple, outcome, transaction);
    if (why !== null) this.#fail(why, name);
  }

  /** While it waits for space, the other channels go on, because their consumers may make that. */
  #commit(answer: Answer, release: () => void): void {
    const transaction = this.#host.transactions.close(this);
    if (transaction === null) return answer({ name: 'tx.commit-ok' });
    transaction.commit(
      (failure) => answer(failure === null ? { name: 'tx.commit-ok' } : rolledBack(failure)),
      (_, full) => (this.#publisher.isRejected(full) ? transaction.stopWaiting() : release()),
    );
  }

  #stop(end: ConsumerEnd, keepsQueues: boolean): void {
    this.#state = 'finishing';
    this.#deliveries.close(end, keepsQueues);
    this.#host.transactions.abandon(this, end === 'interrupted');
  }

  /** Calls `then` when the messages and acknowledgements so far are committed. */
  #whenStored(then: () => void): void {
    const done = (): void => {
      this.#publisher.flush();
      then();
    };
    this.#host.flow.enqueue(this.sends, { bytes: 0, admit: null, done });
    this.sends.limitWait();
    this.#host.client.afterRead(() => undefined);
  }

  #fail(why: Refusal, cause: MethodDraft['name'] | null): void {
    if (this.#state === 'finishing' && cause === 'basic.publish' && this.#discarded === null) {
      this.#discarded = why;
      this.#host.client.report(why);
    }
    if (this.#state !== 'open') return;
    if (endsConnection(why)) return this.#events.failConnection(why, cause);
    // Programs ask in this way whether a queue or an exchange exists.
    if (why.reason !== 'notFound' || cause === 'basic.publish') this.#host.client.report(why);
    this.#stop('cancelled', false);
    const close = (): void =>
      this.#sendClose(this.#discarded ?? why, this.#discarded ? 'basic.publish' : cause);
    if (this.sends.isEmpty) {
      this.#publisher.flush();
      close();
    } else this.#whenStored(close);
  }

  #sendClose(why: Refusal, cause: MethodDraft['name'] | null): void {
    if (this.#state !== 'finishing') return;
    if (endsConnection(why)) return this.#events.failConnection(why, cause);
    this.#send({ name: 'channel.close', ...closeFor(why), ...idsOf(cause) });
    this.#state = 'failed';
  }

  #close(): void {
    const answer = (): void => this.#host.write([methodFrame(this.#number, { name: 'channel.close-ok' })]);
    // Both have sent a close at the same time, and each answers that of the other.
    if (this.#state === 'failed') return answer();
    assert(this.#state !== 'closed', 'a closed channel gets no methods');
    if (this.#state === 'open') this.#stop('cancelled', false);
    this.#whenStored(() => {
      if (this.#discarded !== null) this.#sendClose(this.#discarded, 'basic.publish');
      answer();
      if (this.#state === 'finishing') this.#free();
    });
  }

  #free(): void {
    this.#state = 'closed';
    this.#events.closed();
  }
}
