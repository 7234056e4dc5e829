/** A connected STOMP client: its frames between CONNECT and DISCONNECT. Source: STOMP 1.2, "Client Frames". */
import { ownCopy, required } from '../../../base/index.ts';
import type { ConsumerEnd } from '../../../core/broker/index.ts';
import {
  badFrame,
  encodeStompFrame,
  fromStomp,
  markIn,
  StompFrame,
  unhonouredIn,
  type StompVersion,
} from '../../../core/stomp/index.ts';
import { parseAddress, writtenText, type WrittenAddress } from '../../../core/translation/index.ts';
import { isQueue } from '../jms/addressing.ts';
import type { CommandFlow } from '../jms/command-handler.ts';
import {
  DELETED,
  jmsErrors,
  orRefusal,
  quoted,
  Refusal,
  unsupported,
  EndedDestination,
  rolledBack,
} from '../jms/errors.ts';
import type { JmsClient } from '../jms/jms-client.ts';
import { openConsumer, readSelector, unsubscribe, whyNoConsumer } from '../jms/open-link.ts';
import type { SendQueue } from '../jms/send-queue.ts';
import { CLIENT_REDELIVERS, Transactions, type ClientTransaction } from '../jms/transactions.ts';
import { Addresses, isDestination } from './addresses.ts';
import { Commit } from './commit.ts';
import type { StompOptions } from './options.ts';
import { subscriptionIn } from './subscription-names.ts';
import { Subscription, termsOf, type SubscriptionHost } from './subscription.ts';

/** A client for RabbitMQ expects its replies without SUBSCRIBE. One for ActiveMQ has this long to send its own. */
const OWN_SUBSCRIBE_MS = 500;
const NAME_LENGTH_MAX = 1_000;

export type ConnectedClientDeps = Readonly<{
  options: StompOptions;
  client: JmsClient;
  flow: CommandFlow;
  version: StompVersion;
  /** Sends an ERROR now, and ends the connection. */
  close: (why: Refusal, frame: StompFrame | null) => void;
}>;

export class ConnectedClient {
  readonly #deps: ConnectedClientDeps;
  readonly #host: SubscriptionHost;
  /** Receipts and errors wait here too, so that they follow the commit of everything before them. */
  readonly #sends: SendQueue;
  /** One whose commit waits for its turn has that frame as its ID. */
  readonly #transactions: Transactions<string | StompFrame>;
  /** The names of the destinations to which each has sent. */
  readonly #sentTo = new WeakMap<ClientTransaction, Set<string>>();
  /** By their ID, or else by their destination. A further one with the same ID has both. */
  readonly #subscriptions = new Map<string, Subscription>();
  /** The private queues that have had a SUBSCRIBE (true), or have only been named as a reply address (false). */
  readonly #replyQueues = new Map<string, boolean>();
  #sent = 0;
  #isClosed = false;

  constructor(deps: ConnectedClientDeps) {
    const { client, flow, version, options } = deps;
    this.#deps = deps;
    this.#sends = flow.createSendQueue(client);
    this.#transactions = new Transactions(client, CLIENT_REDELIVERS);
    this.#host = {
      client,
      version,
      options,
      session: this.#sends.session,
      addresses: new Addresses(client, flow),
      deliveries: new Map(),
      fail: (why) => deps.close(why, null),
    };
  }

  /** Throws `WireError`. */
  handle(frame: StompFrame): void {
    for (const { name, treatment, text } of unhonouredIn(frame)) {
      if (treatment === 'refused') return this.fail(unsupported(`the header ${name}`, text), frame);
      this.#deps.client.addressing.warn(`the header ${name}`, `it is ignored. ${text}`);
    }
    switch (frame.command) {
      case 'SEND':
        return this.#withAddress(frame, frame.need('destination'), (to) => {
          const replyTo = frame.get('reply-to')?.trim() ?? '';
          if (!isDestination(replyTo)) return this.#send(frame, to, null);
          this.#expectReplies(replyTo);
          this.#withAddress(frame, replyTo, (reply) => this.#send(frame, to, reply));
        });
      case 'ACK':
      case 'NACK':
        return this.#acknowledge(frame);
      case 'SUBSCRIBE':
        // It must see the messages that were sent before it.
        return this.#deps.flow.afterSends(() => this.#guard(frame, () => this.#subscribe(frame)));
      case 'UNSUBSCRIBE':
        return this.#deps.flow.afterSends(() => this.#guard(frame, () => this.#unsubscribe(frame)));
      case 'BEGIN':
        return this.#begin(frame);
      case 'COMMIT':
      case 'ABORT':
        return this.#endTransaction(frame);
      default:
        throw badFrame(
          `the unknown command ${quoted(frame.command.slice(0, 20))}`,
          'Write commands in capitals, and give a body with NUL a content-length',
        );
    }
  }

  /** Sends the receipt, if the frame asks for one, when everything so far is committed. */
  confirm(frame: StompFrame, then?: () => void): void {
    if (frame.get('receipt') === undefined) return then?.();
    const { flow, client } = this.#deps;
    const done = (): void => {
      this.#answer(frame, null);
      then?.();
    };
    // Only messages and acknowledgements can still be waiting for a commit.
    if (this.#sends.isEmpty && client.delivered === 0) done();
    else flow.enqueue(this.#sends, { bytes: flow.commandBytes, admit: null, done });
  }

  /** Reads nothing more, and sends an ERROR after the receipts for earlier frames. */
  fail(why: Refusal, frame: StompFrame | null): void {
    const { flow, close } = this.#deps;
    flow.pause();
    flow.afterSends(() => close(why, frame), 'mayBeLeft');
  }

  /** `keepsTemporaries`: nothing may be proposed any more. */
  close(end: ConsumerEnd, keepsTemporaries: boolean): void {
    this.#isClosed = true;
    for (const subscription of this.#subscriptions.values()) subscription.close(end);
    this.#subscriptions.clear();
    this.#transactions.abandonAll(end === 'interrupted');
    this.#host.addresses.temporaries.close(keepsTemporaries);
  }

  #guard(frame: StompFrame, action: () => void): void {
    const failure = orRefusal(action);
    if (failure instanceof Refusal) this.fail(failure, frame);
  }

  #answer(frame: StompFrame, refused: Refusal | null): void {
    const { client, version, close } = this.#deps;
    const id = frame.get('receipt');
    if (refused !== null) close(refused, frame);
    else if (id !== undefined && client.connection.isOpen)
      client.connection.write(encodeStompFrame(version, 'RECEIPT', [['receipt-id', id]]));
  }

  #withAddress(frame: StompFrame, text: string, action: (address: WrittenAddress) => void): void {
    this.#host.addresses.read(text.trim(), frame.get('destination-type', 'subscription-type'), (result) =>
      result instanceof Refusal ? this.fail(result, frame) : this.#guard(frame, () => action(result)),
    );
  }

  #transactionOf(frame: StompFrame): ClientTransaction | null {
    const id = frame.get('transaction');
    const transaction = id === undefined ? null : this.#transactions.find(id);
    if (id !== undefined && transaction === null)
      throw badFrame(
        `${frame.command} for the transaction ${quoted(id)}, which is not open`,
        'Send BEGIN first, also after each new connection',
      );
    return transaction;
  }

  #send(frame: StompFrame, to: WrittenAddress, replyTo: WrittenAddress | null): void {
    const { client, flow, options } = this.#deps;
    const { traffic, pairClock } = client.context;
    const transaction = this.#transactionOf(frame);
    const sentAt = pairClock.now();
    const messageId = `ID:stomp-${client.sender.connection.toString(36)}:-1:1:${(this.#sent += 1)}`;
    // A view would keep the bytes of other clients in memory while it waits.
    if (this.#sends.waitsForSpace) frame.body = ownCopy(frame.body);
    const message = fromStomp(frame, {
      messageId,
      timestamp: Math.round(pairClock.toWall(sentAt)),
      replyTo,
      types: options,
      trustsUserId: client.userIdRule?.isTrusted === true,
    });
    const terms = {
      isAwaited: frame.get('receipt') !== undefined,
      isTransacted: transaction !== null,
      mustBeStored: frame.flag('persistent') !== false,
      mark: markIn(frame),
    };
    const admit = () => this.#sends.rules.admitJms(to, () => message, sentAt, terms);
    traffic.messagesIn += 1;
    traffic.payloadIn += frame.body.length;
    client.connection.traffic.received(frame.body.length, sentAt);
    // A late reply must not end the responder's connection.
    const done = (refused: Refusal | null): void => {
      if (refused instanceof EndedDestination) client.discard(refused);
      this.#answer(frame, refused instanceof EndedDestination ? null : refused);
    };
    if (transaction === null)
      return flow.enqueue(this.#sends, { bytes: flow.commandBytes, name: to.name, admit, done });
    this.#sentTo.get(transaction)?.add(to.name);
    const refused = transaction.send(admit());
    if (refused === null) this.confirm(frame);
    else this.fail(refused, frame);
  }

  #acknowledge(frame: StompFrame): void {
    const { client, version } = this.#deps;
    const id = (version === '1.2' ? frame.need('id', 'message-id') : frame.need('message-id', 'id')).trim();
    const transaction = this.#transactionOf(frame);
    const named = this.#subscriptions.get(frame.get('subscription') ?? '')?.terms.id;
    const delivery = [...(this.#host.deliveries.get(id) ?? [])].find(
      ({ subscription, isTransacted }) =>
        !isTransacted && subscription.terms.id === (named ?? subscription.terms.id),
    );
    const outcome =
      frame.command === 'ACK' ? 'acknowledge' : frame.flag('requeue') === false ? 'reject' : 'fail';
    if (delivery !== undefined) delivery.subscription.settle(delivery, outcome, transaction);
    else client.warn('LS_STOMP_UNKNOWN_ID', jmsErrors.LS_STOMP_UNKNOWN_ID(frame.command, id));
    this.confirm(frame);
  }

  #expectReplies(queue: string): void {
    if (!queue.startsWith('/temp-queue/') || this.#replyQueues.has(queue)) return;
    const { clock } = this.#deps.client.context;
    const frame = new StompFrame('SUBSCRIBE', Object.entries({ id: queue, destination: queue }));
    const subscribe = (): void => {
      if (this.#isClosed || this.#replyQueues.get(queue) === true) return;
      if (this.#host.addresses.temporaries.get(queue) === undefined)
        return void clock.after(OWN_SUBSCRIBE_MS, subscribe);
      this.#guard(frame, () => this.#subscribe(frame, true));
    };
    this.#replyQueues.set(queue, false);
    clock.after(OWN_SUBSCRIBE_MS, subscribe);
  }

  #subscribe(frame: StompFrame, isImplied = false): void {
    const { client, flow, version } = this.#deps;
    const terms = termsOf(frame);
    let key = version === '1.0' ? (terms.id ?? terms.destination) : nameIn(frame, 'id');
    if (!isImplied && terms.destination.startsWith('/temp-queue/')) {
      if (this.#replyQueues.get(terms.destination) === false) this.#cancel(terms.destination);
      this.#replyQueues.set(terms.destination, true);
    }
    // Some libraries repeat a SUBSCRIBE, or use one id for several destinations.
    if ((this.#subscriptions.get(key)?.terms.destination ?? terms.destination) !== terms.destination)
      key += `\0${terms.destination}`;
    const previous = this.#subscriptions.get(key)?.terms.headers;
    if (!terms.isBrowser && JSON.stringify(previous) === JSON.stringify(terms.headers))
      return this.confirm(frame);
    this.#cancel(key);
    this.#withAddress(frame, terms.destination, (address) => {
      const refuse = (why: Refusal): void => this.fail(why, frame);
      const destination =
        whyNoConsumer(client) ??
        client.whyNoLink(frame.bytes) ??
        client.addressing.resolve(writtenText(address), null, 'receive');
      if (destination instanceof Refusal) return refuse(destination);
      if (terms.isBrowser && !isQueue(destination))
        throw badFrame('browser:true for a topic', 'Browse a queue');
      const subscription =
        destination.kind === 'topic' ? subscriptionIn(frame, client, destination.address) : null;
      const selector = readSelector(
        client,
        terms.selector,
        { destination, subscription },
        terms.destination,
        true,
      );
      if (selector instanceof Refusal) return refuse(selector);
      const resume = flow.pause();
      const onStart = (started: Subscription): void => {
        this.#subscriptions.set(key, started);
        // Many clients expect the receipt before the first message. Behind a blocked SEND, the messages must not wait.
        if (this.#sends.waitsForSpace) started.begin();
        this.confirm(frame, () => started.begin());
        resume();
      };
      openConsumer(
        client,
        {
          destination,
          selector,
          subscription,
          isNoLocal: frame.flag('activemq.noLocal', 'no-local') === true,
          create: (node) => new Subscription(this.#host, node, terms, onStart),
        },
        { isWanted: () => !this.#isClosed, refuse, onDeleted: () => this.#deps.close(DELETED, null) },
      );
    });
  }

  /** Returns the filter of the topic that an UNSUBSCRIBE is for; null if it shows none. */
  #filterIn(frame: StompFrame): string | null {
    const open = this.#subscriptions.get(frame.get('id') ?? '')?.node.destination;
    const written = frame.get('destination')?.trim();
    const named =
      written === undefined
        ? open
        : parseAddress(written, 'topic', 'receive', this.#deps.client.addressing.naming);
    return named && 'address' in named ? named.address : null;
  }

  #unsubscribe(frame: StompFrame): void {
    const { client, flow } = this.#deps;
    const durable = subscriptionIn(frame, client, this.#filterIn(frame));
    const id = durable === null ? frame.need('id', 'destination') : frame.get('id');
    const isMeant = ({ terms, node }: Subscription): boolean =>
      durable === null
        ? frame.get('id') === undefined && terms.destination === id
        : node.subscription?.name === durable.name;
    const keysOf = (has: (one: Subscription, key: string) => boolean): string[] =>
      [...this.#subscriptions].flatMap(([key, one]) => (has(one, key) ? [key] : []));
    const named = keysOf((_, key) => id !== undefined && (key === id || key.startsWith(`${id}\0`)));
    const keys = named.length > 0 ? named : keysOf(isMeant);
    // The frame need not repeat the `x-queue-name` of its SUBSCRIBE.
    const open =
      durable?.askedAs !== undefined ? this.#subscriptions.get(keys[0] ?? '')?.node.subscription : undefined;
    for (const key of keys) this.#cancel(key);
    if (durable === null && keys.length === 0)
      throw badFrame(
        `UNSUBSCRIBE for ${quoted(id ?? '')}, which is no subscription`,
        'Use the id of its SUBSCRIBE',
      );
    if (durable === null) return this.confirm(frame);
    const resume = flow.pause();
    unsubscribe(client, { ...durable, name: open?.name ?? durable.name }, (refused) => {
      if (refused === null || (refused.reason === 'notFound' && keys.length > 0)) this.confirm(frame);
      else this.fail(refused, frame);
      resume();
    });
  }

  #cancel(key: string): void {
    const subscription = this.#subscriptions.get(key);
    if (subscription === undefined) return;
    this.#subscriptions.delete(key);
    this.#transactions.keepOutcomesOf(subscription);
    subscription.close('cancelled');
  }

  #begin(frame: StompFrame): void {
    const id = nameIn(frame, 'transaction');
    if (this.#transactions.find(id) !== null)
      throw badFrame(`a second BEGIN for the transaction ${quoted(id)}`, 'End it first, or use another name');
    const begun = this.#transactions.begin(id, this.#sends.session);
    if (begun instanceof Refusal) return this.fail(begun, frame);
    this.#sentTo.set(begun, new Set());
    this.confirm(frame);
  }

  #endTransaction(frame: StompFrame): void {
    const id = frame.need('transaction');
    const transaction = required(this.#transactionOf(frame), 'the transaction that the frame names');
    if (frame.command === 'ABORT') {
      this.#transactions.close(id)?.rollback();
      return this.confirm(frame);
    }
    this.#transactions.rename(id, frame);
    this.#deps.flow.afterSends(() => this.#commit(frame, transaction));
  }

  /** Earlier messages are stored or blocked. It passes them if it makes space and sends to other destinations. */
  #commit(frame: StompFrame, transaction: ClientTransaction): void {
    const { client, flow } = this.#deps;
    const sends = this.#sends;
    const names = this.#sentTo.get(transaction) ?? new Set();
    const isFirst = sends.isEmpty;
    const work = new Commit({
      names,
      makesSpace: transaction.hasReceived,
      hasReceipt: frame.get('receipt') !== undefined,
      take: () => {
        // Earlier acknowledgements must be committed too, even if the transaction needs no operation of its own.
        client.context.flushAcknowledgements();
        return this.#transactions.close(frame);
      },
      onFailure: (why) => this.#answer(frame, rolledBack(why)),
      onChange: () => {
        sends.startPassing();
        sends.retry();
      },
    });
    const done = (refused: Refusal | null): void => this.#answer(frame, refused);
    flow.enqueue(sends, { bytes: flow.commandBytes, admit: null, work, isRepeated: true, done });
    if (isFirst) work.start();
    else sends.startPassing();
  }
}

function nameIn(frame: StompFrame, header: string): string {
  const name = frame.need(header);
  if (name.length > NAME_LENGTH_MAX)
    throw badFrame(`a header ${header} of ${name.length} characters`, `Use at most ${NAME_LENGTH_MAX}`);
  return name;
}
