/**
 * A producer: a link on which a client sends messages to one destination, or to the one that each message names. A
 * message is accepted, and its credit renewed, only when it is committed. Source: PROTOCOL.md §2 Ack; AMQP 1.0 §3.4.
 */
import {
  ACCEPTED,
  amqpTarget,
  type AmqpTarget,
  type IncomingDelivery,
  type IncomingHandler,
  type IncomingLink,
  type LinkAnswer,
  type LinkEnd,
} from '../../../core/amqp/index.ts';
import {
  queueAddress,
  type Rejection,
  type Submission,
  type SubmitOutcome,
} from '../../../core/broker/index.ts';
import {
  addressText,
  DESTINATION_CAPABILITIES,
  kindOfAddress,
  kindOfCapabilities,
} from '../../../core/translation/index.ts';
import type { Waiter } from '../space-gate.ts';
import type { LinkView, LinkNode } from '../jms/link.ts';
import { ClientSession } from '../jms/client-session.ts';
import { DISK_FULL, Refusal, submitRefusal } from '../jms/errors.ts';
import { openProducer } from '../jms/open-link.ts';
import { queueSentTo, SendRules } from '../jms/send-rules.ts';
import { FORWARD_CREDIT_FACTOR, ForwardedMessages, positionKeyOf } from './forwarded-messages.ts';
import { transactionKey, type HostedLink, type LinkHost } from './link-host.ts';
import { detachNode, leaveNode, nodePropertiesFor, openDynamic, openingOf } from './link-node.ts';
import { UNKNOWN_TRANSACTION, type Transactions } from '../jms/transactions.ts';

export type ProducerDeps = Readonly<{ host: LinkHost; transactions: Transactions<string> }>;

/** Answers the attach of a client that wants to send. */
export function attachProducer(link: IncomingLink, target: AmqpTarget | null, deps: ProducerDeps): void {
  const { host } = deps;
  const accept = (node: LinkNode): boolean => new Producer(link, node, deps).open(target?.address ?? null);
  if (target?.isDynamic === true) return openDynamic(host, link, target.capabilities, accept);
  if (target === null || target.address === null || target.address === '')
    return void accept({ destination: null, handle: null });
  const destination = host.addressing.resolve(
    target.address,
    kindOfCapabilities(target.capabilities),
    'send',
    host.exceptions.needsProducersBack || deps.transactions.hasOpen,
  );
  if (destination instanceof Refusal) {
    ClientSession.of(link, host.context.clock).onSendRefused(destination);
    return link.close(host.report(destination));
  }
  openProducer(host, destination, openingOf(host, link), accept);
}

class Producer implements IncomingHandler, HostedLink, Waiter {
  readonly link: IncomingLink;
  readonly use = 'send';
  readonly node: LinkNode;
  readonly #rules: SendRules;
  readonly #host: LinkHost;
  readonly #transactions: Transactions<string>;
  readonly #session: ClientSession;
  /** Null unless the client is another pair's forward. */
  readonly #forwarded: ForwardedMessages | null;
  #address: string | null = null;
  #capacity = -1;
  #uncommitted = 0;
  /** The ID of the client's last delivery. */
  #lastId = -1;
  /** The client's last message, if it waits for space in a full queue. */
  #blocked: Readonly<{ delivery: IncomingDelivery; sentAt: number; queue: string; why: Refusal }> | null =
    null;
  /** A refusal that waits for the outcomes of earlier messages. Later ones get it too, so that none overtakes. */
  #lateRefusal: Rejection | null = null;
  /** Answers the client's detach when its messages have their outcomes. Reading resumes then, even if the link has ended. */
  #onIdle: (() => void) | null = null;

  constructor(link: IncomingLink, node: LinkNode, { host, transactions }: ProducerDeps) {
    this.link = link;
    this.node = node;
    this.#rules = new SendRules(host, node.destination);
    this.#host = host;
    this.#transactions = transactions;
    this.#session = ClientSession.of(link, host.context.clock);
    const key = positionKeyOf(link, host, node.destination?.address ?? '');
    this.#forwarded = key && new ForwardedMessages(link, host, key, this.#settle.bind(this));
  }

  get clientId(): string {
    return this.#host.sender.container;
  }

  /** True if the client can't send, because the queue or a disk is full. */
  get waitsForSpace(): boolean {
    if (this.#blocked !== null) return true;
    return this.link.credit === 0 && (this.node.handle?.isFull === true || this.#host.context.isDiskFull());
  }

  /** Returns false if the link has ended. */
  open(written: string | null): boolean {
    if (this.#forwarded === null) return this.#accept(written, {});
    this.#forwarded.open((answer) => {
      if (this.#accept(written, answer)) return;
      this.#forwarded?.end();
      this.node.handle?.release();
    });
    return true;
  }

  #accept(written: string | null, answer: LinkAnswer): boolean {
    const { destination, isDynamic = false } = this.node;
    const address =
      isDynamic && destination !== null
        ? addressText(destination.address, this.#host.addressing.naming)
        : written;
    const capabilities = destination === null ? [] : [DESTINATION_CAPABILITIES[destination.kind]];
    const target = amqpTarget({
      address,
      isDynamic,
      nodeProperties: nodePropertiesFor(isDynamic),
      expiryPolicy: 'link-detach',
      capabilities,
    });
    if (!this.link.accept({ target, ...answer }, this)) return false;
    this.#address = address;
    this.#host.add(this);
    this.updateCredit();
    return true;
  }

  view(): LinkView {
    return {
      name: this.link.attach.name,
      role: 'producer',
      address: this.#address,
      queue: queueSentTo(this.node),
      selector: null,
      credit: this.link.credit,
      unsettled: this.#forwarded?.waiting.length ?? this.#uncommitted,
    };
  }

  end(why: Refusal): void {
    this.link.close(this.#host.report(why));
  }

  /** Grants no credit under backpressure, or while the disk or the queue is full. */
  updateCredit(): void {
    if (!this.link.isAttached) return;
    const { context } = this.#host;
    const isThrottled = context.isThrottling() || context.isDiskFull();
    const isFull = this.node.handle?.isFull === true;
    const factor = this.#forwarded === null ? 1 : FORWARD_CREDIT_FACTOR;
    const capacity = isThrottled || isFull ? 0 : context.amqp.credit * factor;
    if (isThrottled) context.paused.add(this);
    else if (context.paused.size > 0) context.paused.delete(this);
    if (capacity === 0 || this.#blocked !== null) this.#session.paused.add(this);
    else if (this.#session.paused.size > 0) this.#session.paused.delete(this);
    if (capacity !== this.#capacity) {
      this.#capacity = capacity;
      this.link.setCapacity(capacity);
    }
    if (isFull || this.#blocked !== null) context.spaceGate.wait(this, this.#fullAddress);
    else context.spaceGate.leave(this);
  }

  retry(): void {
    const { context } = this.#host;
    const blocked = this.#blocked;
    if (blocked !== null && !context.isDiskFull() && !context.destinations().sends.isFull(blocked.queue)) {
      this.#unblock();
      this.#receive(blocked.delivery, blocked.sentAt);
    }
    this.updateCredit();
  }

  /** The address of the full queue for which the client waits; null if there is none. */
  get #fullAddress(): string | null {
    if (this.#blocked !== null) return queueAddress(this.#blocked.queue);
    const { handle, destination } = this.node;
    return this.link.credit === 0 && handle?.isFull === true ? (destination?.address ?? null) : null;
  }

  message(delivery: IncomingDelivery): void {
    const { traffic, pairClock } = this.#host.context;
    const now = pairClock.now();
    traffic.messagesIn += 1;
    traffic.payloadIn += delivery.payload.length;
    this.#host.connection.traffic.received(delivery.payload.length, now);
    if (this.#forwarded !== null)
      return this.#forwarded.receive(delivery, () => this.#submissionOf(delivery, now));
    // The client does not wait for the blocked message, or has given up.
    this.#rejectBlocked();
    this.#lastId = delivery.id;
    this.#receive(delivery, now);
  }

  closing(): void {
    this.#rejectBlocked();
  }

  detaching(isClosed: boolean): void {
    this.#rejectBlocked();
    const answer = (): void => detachNode(this.#host, this.link, this.node, isClosed);
    if (this.#uncommitted === 0) answer();
    else this.#onIdle = answer;
  }

  detached(end: LinkEnd): void {
    if (this.#session.paused.delete(this) && this.waitsForSpace) this.#session.onFull();
    this.#unblock();
    this.#host.context.paused.delete(this);
    this.#host.context.spaceGate.leave(this);
    this.#forwarded?.end();
    this.#host.remove(this);
    leaveNode(this.#host, this.node, end);
  }

  /** `sentAt`: the pair time from which its ttl and delay count, even if it has waited for space since. */
  #receive(delivery: IncomingDelivery, sentAt: number): void {
    const submission = this.#submissionOf(delivery, sentAt);
    if (delivery.transactionId !== null) this.#transact(delivery, delivery.transactionId, submission);
    else if (submission instanceof Refusal) this.#settle(delivery, submission);
    else this.#submit(delivery, sentAt, submission);
  }

  #submissionOf(
    { payload, isSettled, transactionId }: IncomingDelivery,
    sentAt: number,
  ): Submission | Refusal {
    const { setsJmsHeaders } = this.#host.exceptions;
    return this.#rules.admit(payload, sentAt, {
      isAwaited: !isSettled,
      isTransacted: transactionId !== null,
      setsJmsHeaders,
    });
  }

  #transact(delivery: IncomingDelivery, transactionId: Buffer, submission: Submission | Refusal): void {
    const transaction = this.#transactions.find(transactionKey(transactionId));
    this.#settle(delivery, transaction === null ? UNKNOWN_TRANSACTION : transaction.send(submission));
  }

  #submit(delivery: IncomingDelivery, sentAt: number, submission: Submission): void {
    const host = this.#host;
    const { context } = host;
    if (this.#rules.passTransient(submission, delivery.isSettled)) return this.#settle(delivery, null);
    if (context.isDiskFull()) return this.#settle(delivery, DISK_FULL);
    const sender = host.senderIn(this.#session);
    const full = this.#lateRefusal ?? context.destinations().sends.whyFull(sender, submission);
    // A refusal that ends the link must follow the outcomes of earlier messages.
    const mayRefuseNow =
      this.#lateRefusal === null && (this.#uncommitted === 0 || this.link.survivesRejectionOf(delivery));
    if (full !== null && mayRefuseNow) return this.#blockOrReject(delivery, sentAt, submission, full);
    this.#lateRefusal = full;
    this.#uncommitted += 1;
    host.uncommitted += 1;
    const done = (outcome: SubmitOutcome): void => {
      this.#uncommitted -= 1;
      host.uncommitted -= 1;
      if (this.#uncommitted === 0) this.#lateRefusal = null;
      if (outcome.type === 'accepted') this.#settle(delivery, null);
      else if (outcome.why === 'full') this.#blockOrReject(delivery, sentAt, submission, outcome);
      else this.#settle(delivery, submitRefusal(outcome));
      this.#answerDetachIfIdle();
    };
    if (full === null) context.destinations().sends.submit(sender, submission, done, delivery);
    else context.propose({ type: 'barrier' }, () => done(full));
  }

  /**
   * A JMS `send` to a full queue must block, although its link still has credit. So the last message gets no outcome
   * until the queue has space. Earlier ones are rejected, because later ones could overtake them. A responder must not
   * wait for the owner of a temporary queue.
   */
  #blockOrReject(delivery: IncomingDelivery, sentAt: number, submission: Submission, full: Rejection): void {
    const { context, budget, exceptions, sender } = this.#host;
    const queue = full.address.slice(queueAddress('').length);
    const why = submitRefusal(full);
    const mayWait =
      exceptions.waitsForSpace &&
      !delivery.isSettled &&
      delivery.id === this.#lastId &&
      this.#onIdle === null &&
      this.link.takesMessages &&
      kindOfAddress(full.address) === 'queue' &&
      // Consumers may have made space since the refusal.
      (context.destinations().sends.isFull(queue) ||
        context.destinations().sends.whyFull(sender, submission) === null) &&
      context.broker.submissions.canEverFit({ sender, sends: [submission] });
    const { length } = delivery.payload;
    if (!mayWait || (context.memory.whyNotWait(length) ?? budget.take(length)) !== null)
      return this.#refuseAsFull(delivery, why);
    this.#blocked = { delivery, sentAt, queue, why };
    this.updateCredit();
  }

  /** A link without an address, or for a topic, keeps its credit. So only a late answer slows its program down. */
  #refuseAsFull(delivery: IncomingDelivery, why: Refusal): void {
    const answer = (): void => {
      this.#session.onFull();
      this.#settle(delivery, why);
    };
    // If the refusal ends the link, later messages must not be stored meanwhile.
    if (this.node.handle !== null || !this.link.survivesRejectionOf(delivery)) return answer();
    this.#uncommitted += 1;
    this.#session.refuse(() => {
      this.#uncommitted -= 1;
      answer();
      this.#answerDetachIfIdle();
    });
  }

  #answerDetachIfIdle(): void {
    const answer = this.#onIdle;
    if (answer === null || this.#uncommitted > 0) return;
    this.#onIdle = null;
    answer();
  }

  #rejectBlocked(): void {
    const blocked = this.#blocked;
    if (blocked === null) return;
    this.#unblock();
    this.#session.onFull();
    this.#settle(blocked.delivery, blocked.why);
  }

  #unblock(): void {
    if (this.#blocked !== null) this.#host.budget.giveBack(this.#blocked.delivery.payload.length);
    this.#blocked = null;
  }

  #settle(delivery: IncomingDelivery, refused: Refusal | null): void {
    if (refused === DISK_FULL) this.#session.onFull();
    if (refused?.code === 'LS_AMQP_DENIED') this.#session.onSendRefused(refused);
    this.updateCredit();
    if (refused === null) this.link.settle(delivery, ACCEPTED);
    else this.link.reject(delivery, this.#host.report(refused));
  }
}
