/**
 * The open transactions of one connection, with their limits. A transaction that can't do all its work has failed: it
 * is rolled back immediately, and its commit is refused. Source: AMQP 1.0 §4.3, §4.4.
 */
import type { Cancel } from '../../../base/index.ts';
import { CONDITION, type AmqpLink } from '../../../core/amqp/index.ts';
import type { Submission, SubmitOutcome } from '../../../core/broker/index.ts';
import type { Transaction } from '../destinations.ts';
import type { ClientSession } from './client-session.ts';
import { DISK_FULL, overLimit, refusal, submitRefusal, tooLarge, type Refusal } from './errors.ts';
import type { LinkHost } from './link-host.ts';

/** Memory for a message in addition to its bytes. */
const MESSAGE_BYTES = 128;
/** An ID has the number of its connection, so that one from before a failover is unknown, and then its own. */
const NUMBER_BYTES = 6;

export const UNKNOWN_TRANSACTION = refusal(
  'LS_AMQP_TRANSACTION',
  CONDITION.unknownTransaction,
  'is not open on this connection. Declare a new one',
);

/** An outcome that the client has not settled. After a rollback, the client keeps the message. */
export type UnsettledOutcome = Readonly<{
  link: AmqpLink;
  addTo: (work: Transaction) => void;
  /** Settles the delivery when the commit has an outcome. */
  committed: (isAccepted: boolean) => void;
  /** Returns false if the client no longer has the message, so that it must be requeued. */
  reopen: () => boolean;
}>;

export class ClientTransaction {
  readonly id: Buffer;
  readonly #host: LinkHost;
  readonly #session: ClientSession;
  #work: Transaction;
  #unsettled: UnsettledOutcome[] = [];
  #bytes = 0;
  #hasSends = false;
  #failure: Refusal | null = null;
  #workedAt = 0;
  #timer: Cancel | null = null;

  constructor(host: LinkHost, id: Buffer, session: ClientSession) {
    this.#session = session;
    session.hasTimedOut = false;
    session.onSendRefused(null);
    this.id = id;
    this.#host = host;
    this.#work = host.context.destinations().beginTransaction();
  }

  /** Returns null if the message is part of the transaction, otherwise why that has failed. */
  send({ content, duplicateId }: Submission): Refusal | null {
    if (!this.#admit()) return this.#failure;
    const { payload, properties, address, header } = content;
    const texts = address + (duplicateId?.text ?? '') + (header?.groupId ?? '');
    const bytes = payload.length + properties.length + Buffer.byteLength(texts) + MESSAGE_BYTES;
    if (!this.reserve(bytes)) return this.#failure;
    this.#hasSends = true;
    // A view would keep all bytes that arrived with it in memory.
    const isView = payload.length * 2 < payload.buffer.byteLength;
    this.#work.send({
      content: isView ? { ...content, payload: Buffer.from(payload) } : content,
      duplicateId,
    });
    return null;
  }

  /** The same for a message to a temporary destination that has ended. */
  dropReply(): Refusal | null {
    if (this.#admit()) this.#work.dropReply();
    return this.#failure;
  }

  /** Counts the memory for a message or for annotations. Returns false if the transaction has failed. */
  reserve(bytes: number): boolean {
    if (this.#failure !== null) return false;
    const { budget, context } = this.#host;
    const max = context.amqp.transactionSizeMax;
    const isTooLarge = this.#bytes + bytes > max;
    const limit = isTooLarge ? `amqp.transactionSizeMax is ${max}` : budget.take(bytes);
    if (limit === null) this.#bytes += bytes;
    else
      this.fail(
        (isTooLarge ? tooLarge : overLimit)(`its messages have too many bytes: ${limit}. Commit more often`),
      );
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
  keepOutcomesOf(link: AmqpLink): void {
    for (const outcome of this.#unsettled) if (outcome.link === link) outcome.addTo(this.#work);
    this.#unsettled = this.#unsettled.filter((outcome) => outcome.link !== link);
  }

  /** Undoes the work so far, and returns the first reason. Call `deliverReady` afterwards. */
  fail(why: Refusal): Refusal {
    if (this.#failure !== null) return this.#failure;
    this.#failure = why;
    this.rollback();
    return why;
  }

  /** `done` gets null if the transaction was committed, otherwise why it was rolled back. */
  commit(done: (failure: Refusal | null) => void): void {
    const host = this.#host;
    if (this.#hasSends && host.context.isDiskFull()) this.fail(DISK_FULL);
    if (this.#failure !== null) {
      this.rollback();
      return done(this.#failure);
    }
    const unsettled = this.#unsettled;
    for (const outcome of unsettled) outcome.addTo(this.#work);
    this.#timer?.();
    host.uncommitted += 1;
    const finish = (outcome: SubmitOutcome): void => {
      this.#release();
      host.uncommitted -= 1;
      // After a refusal, the broker has requeued these messages too, so the client must not keep them.
      for (const one of unsettled) one.committed(outcome.type === 'accepted');
      done(outcome.type === 'accepted' ? null : submitRefusal(outcome));
    };
    this.#work.commit(host.sender, finish, host.context.amqp.transactionTimeout, submitRefusal);
  }

  /** Call this if the client can't get the outcome of its commit any more, and `deliverReady` afterwards. */
  stopWaiting(): void {
    this.#release();
    this.#work.stopWaiting();
  }

  /** Call `deliverReady` afterwards. Can be repeated. `isFailure`: the program or its messages are the cause. */
  rollback(isFailure = this.#refusal?.isPermanent ?? true): void {
    for (const outcome of this.#unsettled) if (!outcome.reopen()) outcome.addTo(this.#work);
    this.#work.rollback(isFailure && !this.#session.lacksSpace, this.#refusal?.text);
    this.#work = this.#host.context.destinations().beginTransaction();
    this.#release();
  }

  /** A program also rolls back if its producer can't attach. */
  get #refusal(): Refusal | null {
    return this.#failure ?? this.#session.sendRefusal;
  }

  /** Counts one send or outcome. Returns false if the transaction has failed. */
  #admit(): boolean {
    const { amqp, clock } = this.#host.context;
    const max = amqp.transactionMessagesMax;
    if (this.#work.size + this.#unsettled.length >= max)
      this.fail(
        tooLarge(`it has too many messages: amqp.transactionMessagesMax is ${max}. Commit more often`),
      );
    this.#workedAt = clock.now();
    this.#timer ??= clock.after(amqp.transactionTimeout, () => this.#checkTimeout());
    return this.#failure === null;
  }

  #checkTimeout(): void {
    const { context } = this.#host;
    const ms = context.amqp.transactionTimeout;
    const left = this.#workedAt + ms - context.clock.now();
    this.#timer = left > 0 ? context.clock.after(Math.ceil(left), () => this.#checkTimeout()) : null;
    if (left > 0) return;
    const why = `was idle for ${ms} ms (amqp.transactionTimeout). Commit sooner`;
    const isFailure = this.#failure === null;
    this.#failure ??= refusal('LS_AMQP_TRANSACTION', CONDITION.transactionTimeout, why);
    this.#host.report(this.#failure);
    this.#session.hasTimedOut = true;
    this.rollback(isFailure);
    context.deliverReady();
  }

  #release(): void {
    this.#host.budget.giveBack(this.#bytes);
    this.#bytes = 0;
    this.#unsettled = [];
    this.#timer?.();
    this.#timer = null;
  }
}

export class Transactions {
  readonly #host: LinkHost;
  readonly #open = new Map<number, ClientTransaction>();
  /** Those that are closed and wait for their rollback. */
  readonly #abandoned = new Set<ClientTransaction>();
  #next = 0;

  constructor(host: LinkHost) {
    this.#host = host;
  }

  get hasOpen(): boolean {
    return this.#open.size > 0;
  }

  declare(session: ClientSession): ClientTransaction | Refusal {
    const max = this.#host.context.amqp.sessionsMax;
    if (this.#open.size >= max)
      return overLimit(`the connection has ${max} open transactions (amqp.sessionsMax). Discharge some`);
    const id = Buffer.alloc(2 * NUMBER_BYTES);
    id.writeUIntBE(this.#host.sender.connection, 0, NUMBER_BYTES);
    id.writeUIntBE(this.#next, NUMBER_BYTES, NUMBER_BYTES);
    const transaction = new ClientTransaction(this.#host, id, session);
    this.#open.set(this.#next, transaction);
    this.#next += 1;
    return transaction;
  }

  /** Returns null if no open transaction has this ID. */
  find(id: Buffer): ClientTransaction | null {
    const isOwn =
      id.length === 2 * NUMBER_BYTES && id.readUIntBE(0, NUMBER_BYTES) === this.#host.sender.connection;
    return (isOwn ? this.#open.get(id.readUIntBE(NUMBER_BYTES, NUMBER_BYTES)) : undefined) ?? null;
  }

  /** See `ClientTransaction.keepOutcomesOf`. */
  keepOutcomesOf(link: AmqpLink): void {
    for (const transaction of [...this.#open.values(), ...this.#abandoned]) transaction.keepOutcomesOf(link);
  }

  /** Closes the transaction. It is rolled back later, because the consumers of the same session must close first. */
  abandon(transaction: ClientTransaction, isServersDoing: boolean): void {
    if (!this.close(transaction)) return;
    this.#abandoned.add(transaction);
    this.#host.afterRead(() => {
      this.#abandoned.delete(transaction);
      if (isServersDoing) transaction.rollback(false);
      else transaction.rollback();
    });
  }

  /** From now on, the transaction takes no more work. Returns false if it was closed before. */
  close({ id }: ClientTransaction): boolean {
    return this.#open.delete(id.readUIntBE(NUMBER_BYTES, NUMBER_BYTES));
  }
}
