/**
 * The open transactions of one connection, with their limits. A transaction that can't do all its work has failed: it
 * is rolled back immediately, and its commit is refused. Source: AMQP 1.0 §4.3, §4.4.
 */
import { type Cancel, ByteWriter } from '../../../base/index.ts';
import type {
  BranchTerms,
  Decision,
  Rejection,
  Submission,
  SubmitOutcome,
  UnackedDelivery,
} from '../../../core/broker/index.ts';
import type { Transaction, TransactionTerms } from '../destinations.ts';
import type { ClientSession } from './client-session.ts';
import {
  DISK_FULL,
  overLimit,
  refusal,
  submitRefusal,
  tooLarge,
  Refusal,
  EndedDestination,
} from './errors.ts';
import type { JmsClient } from './jms-client.ts';
import { MemoryBudget } from '../memory-budget.ts';

/** Memory for a message in addition to its bytes. */
const MESSAGE_BYTES = 128;

export const UNKNOWN_TRANSACTION = refusal(
  'LS_AMQP_TRANSACTION',
  'unknownTransaction',
  'is not open on this connection. Begin a new one',
);

/** For a protocol without credit for producers, whose clients redeliver by themselves after a rollback. */
export const CLIENT_REDELIVERS: TransactionTerms = { keepsDeliveries: true, alwaysWaits: true };

/**
 * `isOfSession`: for ActiveMQ's client. Only a send starts the timeout, because it may acknowledge before its program begins
 * to work. And the limit for bytes is that of each transaction, because its pools give many sessions one connection.
 */
export type ClientTransactionTerms = TransactionTerms & Readonly<{ isOfSession?: boolean }>;

/** An outcome that the client has not settled. After a rollback, the client keeps the message. */
export type UnsettledOutcome = Readonly<{
  link: object;
  unacked: UnackedDelivery;
  addTo: (work: Transaction) => void;
  /** Settles the delivery when the commit has an outcome. */
  committed: (isAccepted: boolean) => void;
  /** Returns false if the client no longer has the message, so that it must be requeued. */
  reopen: () => boolean;
}>;

export class ClientTransaction {
  /** OpenWire names it only with the first work. */
  session: ClientSession;
  /** For XA: how often the client may have lost track of the messages so far, so that a rollback would not redeliver them. */
  clientResets = 0;
  readonly #terms: ClientTransactionTerms | undefined;
  #client: JmsClient;
  readonly #budget: MemoryBudget;
  #work: Transaction;
  #unsettled: UnsettledOutcome[] = [];
  #bytes = 0;
  /** The blocks that its payloads share with each other, and with nothing else. */
  #copies: ByteWriter | null = null;
  #hasSends = false;
  #hasWork = false;
  #failure: Refusal | null = null;
  #workedAt = 0;
  #timer: Cancel | null = null;

  constructor(
    client: JmsClient,
    session: ClientSession,
    terms: ClientTransactionTerms | undefined,
    budget: MemoryBudget,
  ) {
    this.#budget = budget;
    this.session = session;
    session.hasTimedOut = false;
    this.#terms = terms;
    this.#client = client;
    this.#work = client.context.destinations().beginTransaction(this.#terms);
  }

  /** False if it has had no send and no outcome. */
  get hasWork(): boolean {
    return this.#hasWork;
  }

  /** Why it has failed; null if it has not. */
  get failure(): Refusal | null {
    return this.#failure;
  }

  /** True if it has outcomes that the client has not settled, as all of OpenWire and STOMP are. */
  get hasReceived(): boolean {
    return this.#unsettled.length > 0;
  }

  /** Returns null if the message is part of the transaction, otherwise why that has failed. It can have several destinations. */
  send(admitted: Submission | readonly Submission[] | Refusal): Refusal | null {
    if (admitted instanceof EndedDestination) return this.#dropReply();
    if (admitted instanceof Refusal) {
      // The client does not wait for this outcome, so the commit must fail too.
      this.fail(admitted);
      return admitted;
    }
    for (const submission of 'content' in admitted ? [admitted] : admitted) this.#add(submission);
    return this.#failure;
  }

  #add(submission: Submission): void {
    if (!this.#admit(true)) return;
    const { content, duplicateId, onUnrouted } = submission;
    const { payload, properties, address, header } = content;
    const texts = address + (duplicateId?.text ?? '') + (header?.groupId ?? '');
    const bytes = payload.length + properties.length + Buffer.byteLength(texts) + MESSAGE_BYTES;
    if (!this.reserve(bytes)) return;
    this.#hasSends = true;
    // A view would keep all bytes that arrived with it in memory.
    const isView = payload.length * 2 < payload.buffer.byteLength;
    const copy = isView ? (this.#copies ??= new ByteWriter()).raw(payload).take() : null;
    this.#work.send({
      content: copy === null ? content : { ...content, payload: copy },
      duplicateId,
      onUnrouted,
    });
  }

  #dropReply(): Refusal | null {
    if (this.#admit(true)) this.#work.dropReply();
    return this.#failure;
  }

  /** Counts the memory for a message or for annotations. Returns false if the transaction has failed. */
  reserve(bytes: number): boolean {
    if (this.#failure !== null) return false;
    const max = this.#client.context.amqp.transactionSizeMax;
    const isTooLarge = this.#bytes + bytes > max;
    const limit = isTooLarge ? `amqp.transactionSizeMax is ${max}` : this.#budget.take(bytes);
    if (limit === null) this.#bytes += bytes;
    else
      this.fail(
        (isTooLarge ? tooLarge : overLimit)(`its messages have too many bytes: ${limit}. Commit more often`),
      );
    const { habits } = this.#client.connection.traffic;
    habits.transactionBytes = Math.max(habits.transactionBytes, this.#bytes);
    return limit === null;
  }

  /** Adds an outcome that the client has settled. */
  addSettled(addTo: UnsettledOutcome['addTo']): void {
    this.#admit();
    addTo(this.#work);
  }

  addUnsettled(outcome: UnsettledOutcome): void {
    this.#admit();
    this.#unsettled.push(outcome);
  }

  /** Call this before a consumer closes cleanly, so that its messages stay in the transaction. */
  keepOutcomesOf(link: object): void {
    for (const outcome of this.#unsettled) if (outcome.link === link) outcome.addTo(this.#work);
    this.#unsettled = this.#unsettled.filter((outcome) => outcome.link !== link);
  }

  /** Call this when one of several connections that work in it has closed. Its commit belongs to one that is open. */
  passOn(from: JmsClient, to: JmsClient): void {
    if (this.#client === from) this.#client = to;
  }

  /** Undoes the work so far, and returns the first reason. */
  fail(why: Refusal): Refusal {
    if (this.#failure !== null) return this.#failure;
    this.#failure = why;
    this.rollback();
    return why;
  }

  /**
   * `done` gets null if the transaction was committed, otherwise why it was rolled back. `onWait`: a queue is full.
   * With `branch`, it is only prepared, and `resolve` must follow.
   */
  commit(
    done: (failure: Refusal | null) => void,
    onWait?: (obstacle: Refusal, full: Rejection) => void,
    branch?: BranchTerms,
  ): void {
    const client = this.#client;
    if (this.#hasSends && client.context.isDiskFull()) this.fail(DISK_FULL);
    if (this.#failure !== null) {
      this.rollback();
      return done(this.#failure);
    }
    const unsettled = this.#unsettled;
    for (const outcome of unsettled) outcome.addTo(this.#work);
    this.#timer?.();
    client.uncommitted += 1;
    client.committing.add(this);
    const finish = (outcome: SubmitOutcome): void => {
      this.#release();
      client.uncommitted -= 1;
      client.committing.delete(this);
      // After a refusal, the broker has requeued these messages too, so the client must not keep them.
      if (branch !== undefined && outcome.type === 'accepted') this.#unsettled = unsettled;
      else for (const one of unsettled) one.committed(outcome.type === 'accepted');
      done(outcome.type === 'accepted' ? null : submitRefusal(outcome));
    };
    const sender = client.senderIn(this.session);
    this.#work.commit(sender, finish, {
      waitMs: client.context.memory.whyNotWait(0) === null ? client.context.amqp.transactionTimeout : 0,
      onWait: onWait && ((full) => onWait(submitRefusal(full), full)),
      explain: submitRefusal,
      branch,
    });
  }

  /** Ends a prepared transaction. `isFailure`: as for `rollback`. */
  resolve(decision: Decision, isFailure: boolean): void {
    if (decision === 'commit') this.#work.committed();
    else this.#work.rollback(isFailure);
    for (const one of this.#unsettled.splice(0)) one.committed(decision === 'commit');
  }

  /** Lets the timeout run, even if the transaction has sent nothing. */
  startTimeout(): void {
    const { amqp, clock } = this.#client.context;
    this.#workedAt = clock.now();
    this.#timer ??= clock.after(amqp.transactionTimeout, () => this.#checkTimeout());
  }

  /** Call this if the client can't get the outcome of its commit any more. */
  stopWaiting(): void {
    this.#release();
    this.#work.stopWaiting();
  }

  /** Can be repeated. `isFailure`: the program or its messages are the cause. */
  rollback(isFailure = this.#refusal?.isPermanent ?? true): void {
    for (const outcome of this.#unsettled)
      if (outcome.reopen()) outcome.unacked.owner.note('rolledBack', outcome.unacked);
      else outcome.addTo(this.#work);
    this.#work.rollback(isFailure && !this.session.lacksSpace, this.#refusal?.text);
    this.#work = this.#client.context.destinations().beginTransaction(this.#terms);
    this.#release();
  }

  /** A program also rolls back if its producer can't attach. */
  get #refusal(): Refusal | null {
    return this.#failure ?? this.session.sendRefusal;
  }

  /** Counts one send or outcome. Returns false if the transaction has failed. */
  #admit(isSend = false): boolean {
    const { amqp, clock } = this.#client.context;
    const max = amqp.transactionMessagesMax;
    const [{ habits }, count] = [
      this.#client.connection.traffic,
      this.#work.size + this.#unsettled.length + 1,
    ];
    habits.transactionMessages = Math.max(habits.transactionMessages, count);
    if (count > max)
      this.fail(
        tooLarge(`it has too many messages: amqp.transactionMessagesMax is ${max}. Commit more often`),
      );
    this.#hasWork = true;
    if (isSend || this.#terms?.isOfSession !== true) this.startTimeout();
    else this.#workedAt = clock.now();
    return this.#failure === null;
  }

  #checkTimeout(): void {
    const { context } = this.#client;
    const ms = context.amqp.transactionTimeout;
    const left = this.#workedAt + ms - context.clock.now();
    this.#timer = left > 0 ? context.clock.after(Math.ceil(left), () => this.#checkTimeout()) : null;
    if (left > 0) return;
    const why = `was idle for ${ms} ms (amqp.transactionTimeout). Commit sooner`;
    const isFailure = this.#failure === null;
    this.#failure ??= refusal('LS_AMQP_TRANSACTION', 'timeout', why);
    this.#client.report(this.#failure);
    this.session.hasTimedOut = true;
    this.rollback(isFailure);
  }

  #release(): void {
    this.#budget.giveBack(this.#bytes);
    this.#bytes = 0;
    this.#unsettled = [];
    this.#timer?.();
    this.#timer = null;
  }
}

/** Each protocol has its own IDs for them. */
export class Transactions<Id> {
  readonly #client: JmsClient;
  readonly #terms: ClientTransactionTerms | undefined;
  readonly #budget: MemoryBudget;
  readonly #open = new Map<Id, ClientTransaction>();
  /** Those that are closed and wait for their rollback. */
  readonly #abandoned = new Set<ClientTransaction>();

  constructor(client: JmsClient, terms?: ClientTransactionTerms) {
    this.#budget =
      terms?.isOfSession === true
        ? new MemoryBudget(client.context, client.connection, 'pool')
        : client.budget;
    this.#terms = terms;
    this.#client = client;
  }

  get hasOpen(): boolean {
    return this.#open.size > 0;
  }

  /** The ID must not be in use. */
  begin(id: Id, session: ClientSession): ClientTransaction | Refusal {
    const max = this.#client.context.amqp.sessionsMax;
    if (this.#open.size >= max)
      return overLimit(`the connection has ${max} open transactions (amqp.sessionsMax). End some`);
    const transaction = this.create(session);
    this.#open.set(id, transaction);
    return transaction;
  }

  /** Returns a transaction that has the connection's limits, but that the caller must keep and end. */
  create(session: ClientSession): ClientTransaction {
    this.#client.hasUsedTransactions = true;
    return new ClientTransaction(this.#client, session, this.#terms, this.#budget);
  }

  /** Returns null if no open transaction has this ID. */
  find(id: Id): ClientTransaction | null {
    return this.#open.get(id) ?? null;
  }

  /** See `ClientTransaction.keepOutcomesOf`. */
  keepOutcomesOf(link: object): void {
    for (const transaction of [...this.#open.values(), ...this.#abandoned]) transaction.keepOutcomesOf(link);
  }

  /** Closes the transaction. It is rolled back later, because the consumers of the same session must close first. */
  abandon(id: Id, isServersDoing: boolean): void {
    const transaction = this.close(id);
    if (transaction === null) return;
    this.#abandoned.add(transaction);
    this.#client.afterRead(() => {
      this.#abandoned.delete(transaction);
      if (isServersDoing) transaction.rollback(false);
      else transaction.rollback();
    });
  }

  abandonAll(isServersDoing: boolean): void {
    for (const id of this.#open.keys()) this.abandon(id, isServersDoing);
  }

  /** Frees the ID of an open transaction for a new one. */
  rename(id: Id, next: Id): void {
    const transaction = this.close(id);
    if (transaction !== null) this.#open.set(next, transaction);
  }

  /** From now on, the transaction takes no more work. Returns it; null if it is not open. */
  close(id: Id): ClientTransaction | null {
    const transaction = this.find(id);
    this.#open.delete(id);
    return transaction;
  }
}
