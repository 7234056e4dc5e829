/**
 * Stores the messages of one session in their order, for a protocol without credit. They wait here while a queue or a
 * disk is full, even after their client has left. One operation is in flight at a time, and it takes all its messages or
 * none, so no message can overtake one that was refused. Source: PROTOCOL.md §2 Ack.
 */
import { turnsOf, type Cancel } from '../../../base/index.ts';
import type { Submission, SubmitOutcome } from '../../../core/broker/index.ts';
import { kindOfAddress } from '../../../core/translation/index.ts';
import { ClientSession } from './client-session.ts';
import { DISK_FULL, jmsErrors, overLimit, Refusal, submitRefusal } from './errors.ts';
import type { JmsClient } from './jms-client.ts';
import { SendRules } from './send-rules.ts';

const BATCH = { messages: 500, bytes: 1024 * 1024 } as const;
/** A blocked message looks for space after these times, which double. */
const [CHECK_MS_MIN, CHECK_MS_MAX] = [5, 250] as const;
/** Memory for a send in addition to its bytes. */
const SEND_BYTES = 1024;
/** Memory for a client that has left, while its messages wait. */
const DEPARTED_BYTES = 32 * 1024;
/** Above this part of the memory budget, no further message is read. */
const READING_PART = 0.5;

export type Send = Readonly<{
  bytes: number;
  /**
   * Returns the message for each of its destinations. Null for no message: `done` then says that everything that the client
   * sent before is committed.
   */
  admit: (() => readonly Submission[] | Refusal) | null;
  /** True if the client sends it again after a lost connection, or reports a failure. */
  isRepeated?: boolean;
  /** See `SendRules.passTransient`. */
  mayGoDirect?: boolean;
  done: (refused: Refusal | null) => void;
}>;

type Rejection = Extract<SubmitOutcome, { type: 'rejected' }>;
type Entry = {
  readonly send: Send;
  /** False if it was read although the connection's budget had no space for it. */
  readonly isCharged: boolean;
  /** Its memory outside of that budget, which counts only in the shared one. */
  extraBytes: number;
  admitted: readonly Submission[] | Refusal | null;
};

export class SendQueue {
  readonly session: ClientSession;
  readonly rules: SendRules;
  /** Why the first message waits; null if it does not. */
  obstacle: Refusal | null = null;
  readonly #client: JmsClient;
  readonly #onProgress: () => void;
  #entries: Entry[] = [];
  #bytes = 0;
  #uncharged = 0;
  /** Those that take more memory than the budget has granted. They may wait only if the shared budget has space. */
  readonly #excess = new Set<Entry>();
  /** An operation is in flight, or the work continues in a later turn. */
  #isBusy = false;
  /** After a batch was refused, its first message goes alone. */
  #batchMax: number = BATCH.messages;
  #checkMs: number = CHECK_MS_MIN;
  #cancelCheck: Cancel | null = null;
  /** Null until a message waits for space without its client. */
  #dropAt: number | null = null;

  /** `onProgress`: called after each step that was no part of a read. */
  constructor(client: JmsClient, onProgress: () => void) {
    this.#client = client;
    this.#onProgress = onProgress;
    this.session = new ClientSession(client.context.clock);
    this.rules = new SendRules(client, null);
    this.session.paused.add(this);
  }

  get length(): number {
    return this.#entries.length;
  }

  get isEmpty(): boolean {
    return this.#entries.length === 0 && !this.#isBusy;
  }

  get waitsForSpace(): boolean {
    return this.obstacle !== null;
  }

  /** True if no further message should be read. While it is blocked it takes more, so that acknowledgements get through. */
  get isFull(): boolean {
    return this.#uncharged > 0 || (this.obstacle === null && this.#bytes >= 2 * BATCH.bytes);
  }

  /** Call `flush` after a series of these. */
  add(send: Send): void {
    const bytes = send.bytes + SEND_BYTES;
    const isCharged = this.#client.budget.take(bytes, READING_PART) === null;
    const entry = { send, isCharged, extraBytes: 0, admitted: null };
    this.#bytes += bytes;
    if (this.#entries.push(entry) === 1) this.#client.context.sendQueues.add(this);
    if (isCharged) return;
    this.#uncharged += 1;
    this.#addExtra(entry, bytes, send.admit !== null);
  }

  /** Lets later messages wait until the result is called. */
  hold(): () => void {
    this.#isBusy = true;
    return () => {
      this.#isBusy = false;
      this.flush();
      this.#onProgress();
    };
  }

  /** Proposes the next batch, unless one is in flight. Acknowledgements that must be committed first need `deliverReady`. */
  flush(): void {
    if (this.#cancelCheck !== null) this.#refuseExcess();
    if (this.#isBusy || this.#cancelCheck !== null) return;
    const { context, connection } = this.#client;
    const turns = turnsOf(context.clock);
    const until = turns.steps + turns.pieceSteps;
    this.#isBusy = true;
    this.obstacle = null;
    for (let first = this.#entries[0]; first !== undefined; first = this.#entries[0]) {
      if (turns.steps > until) return context.readQueue.defer(this.hold());
      turns.count(1);
      if (first.send.isRepeated === true && !connection.isOpen) {
        this.#take(1);
        continue;
      }
      const admitted = this.#admit(first);
      if (admitted === DISK_FULL) return this.#wait(DISK_FULL);
      if (admitted instanceof Refusal) this.#finish(1, admitted);
      else if (
        admitted?.length === 1 &&
        admitted.every((only) => this.rules.passTransient(only, first.send.mayGoDirect === true))
      )
        this.#finish(1, null);
      else return this.#propose(until);
    }
    this.#isBusy = false;
  }

  /** Forgets the messages, and logs those that the client takes for sent. */
  drop(why: string): void {
    this.#warn(`may not be stored: ${why}`);
    this.#cancelCheck?.();
    this.#take(this.length);
  }

  #admit(entry: Entry): Entry['admitted'] {
    if (entry.admitted !== null && entry.admitted !== DISK_FULL) return entry.admitted;
    const admitted = (entry.admitted = entry.send.admit?.() ?? null);
    if (admitted === null || admitted instanceof Refusal) return admitted;
    const bytes = admitted.reduce((sum, { content }) => sum + content.payload.length, 0);
    // An inflated body, or the copies for a list of destinations.
    this.#addExtra(entry, bytes, bytes > 2 * (entry.send.bytes + SEND_BYTES));
    return admitted;
  }

  #addExtra(entry: Entry, bytes: number, isExcess: boolean): void {
    const { context, connection } = this.#client;
    entry.extraBytes += bytes;
    context.memory.add(connection, bytes);
    if (isExcess) this.#excess.add(entry);
  }

  /** Call this while messages wait. Each is judged once, so that other clients can't push it out later. */
  #refuseExcess(): void {
    for (const entry of this.#excess) {
      this.#excess.delete(entry);
      const limit = this.#client.context.memory.whyNotWait(0);
      if (limit === null) continue;
      const why = `${this.obstacle?.text}. Too many messages wait in memory already: ${limit}`;
      this.#finish(1, overLimit(why), this.#entries.lastIndexOf(entry));
    }
  }

  /** `until`: the count of steps at which the batch is large enough. */
  #propose(until: number): void {
    const { context, sender } = this.#client;
    const { broker, clock } = context;
    const plan = broker.submissions.planner();
    const firstRejection = (copies: readonly Submission[]): Rejection | null => {
      for (const send of copies) {
        const why = broker.duplicateIds.has(sender, send) ? null : plan(sender, send.content);
        if (why !== null) return { type: 'rejected', why, address: send.content.address };
      }
      return null;
    };
    const sends: Submission[] = [];
    let [count, bytes] = [0, 0];
    for (const entry of this.#entries) {
      if (
        count > 0 &&
        (count === this.#batchMax || bytes + entry.send.bytes > BATCH.bytes || turnsOf(clock).steps > until)
      )
        break;
      const copies = this.#admit(entry) ?? [];
      if (copies instanceof Refusal) break;
      if (copies.length > 0 && context.isDiskFull()) {
        if (count > 0) break;
        return this.#wait(DISK_FULL);
      }
      const rejection = firstRejection(copies);
      const size = copies.reduce((sum, { content }) => sum + content.payload.length, 0);
      if (count > 0 && (rejection !== null || bytes + size > BATCH.bytes)) break;
      if (rejection !== null && mayWait(rejection)) {
        context.spaceWaits.begin(this, sender.container, rejection.address);
        return this.#wait(submitRefusal(rejection));
      }
      for (const send of copies) {
        const { sessions, groups } = broker.recipientsOf(send.content.address);
        turnsOf(clock).count(sessions.length + groups.length);
        sends.push(send);
      }
      bytes += size;
      count += 1;
    }
    this.#commit(count, sends);
  }

  #commit(count: number, sends: readonly Submission[]): void {
    const client = this.#client;
    const { context } = client;
    const sender = client.senderIn(this.session);
    const resume = this.hold();
    const done = (outcome: SubmitOutcome): void => {
      client.uncommitted -= 1;
      this.#checkMs = CHECK_MS_MIN;
      this.#batchMax = outcome.type === 'accepted' ? BATCH.messages : 1;
      if (outcome.type === 'accepted') this.#finish(count, null);
      else if (count === 1 && !mayWait(outcome)) this.#finish(1, submitRefusal(outcome));
      if (this.#entries.length === 0) resume();
      else context.readQueue.submit(resume);
    };
    client.uncommitted += 1;
    const [first] = sends;
    if (first === undefined)
      return context.propose({ type: 'barrier' }, () => done({ type: 'accepted', duplicates: 0 }));
    if (sends.length === 1) return context.destinations().submit(sender, first, done);
    const batch = context.destinations().beginTransaction();
    for (const send of sends) batch.send(send);
    batch.commit(sender, done);
  }

  #wait(obstacle: Refusal): void {
    const { context, connection } = this.#client;
    const { clock, amqp } = context;
    this.obstacle = obstacle;
    this.#isBusy = false;
    if (!connection.isOpen && this.#dropAt === null) {
      this.#dropAt = clock.now() + amqp.transactionTimeout;
      const last = this.#entries.findLast(({ send }) => send.admit !== null);
      if (last !== undefined) this.#addExtra(last, DEPARTED_BYTES, true);
      this.#refuseExcess();
      this.#warn(
        `can wait in memory for ${amqp.transactionTimeout} ms (amqp.transactionTimeout): ${obstacle.text}`,
      );
    }
    if (clock.now() >= (this.#dropAt ?? Infinity)) return this.drop(obstacle.text);
    this.#cancelCheck = clock.after(this.#checkMs, () => {
      this.#cancelCheck = null;
      if (context.isThrottling()) this.#wait(obstacle);
      else context.readQueue.submit(this.hold());
    });
    this.#checkMs = Math.min(2 * this.#checkMs, CHECK_MS_MAX);
    this.#refuseExcess();
  }

  #warn(outlook: string): void {
    const count = this.#entries.filter(({ send }) => send.admit !== null && send.isRepeated !== true).length;
    if (count > 0) this.#client.warn('LS_JMS_UNSTORED', jmsErrors.LS_JMS_UNSTORED(count, outlook));
  }

  #finish(count: number, refused: Refusal | null, from = 0): void {
    if (refused?.code === 'LS_AMQP_DENIED') this.session.onSendRefused(refused);
    for (const { send } of this.#take(count, from)) send.done(refused);
  }

  #take(count: number, from = 0): readonly Entry[] {
    const { context, connection, budget } = this.#client;
    const taken = this.#entries.splice(from, count);
    if (from === 0) context.spaceWaits.end(this);
    for (const entry of taken) {
      const { send, isCharged, extraBytes } = entry;
      this.#bytes -= send.bytes + SEND_BYTES;
      if (isCharged) budget.giveBack(send.bytes + SEND_BYTES);
      else this.#uncharged -= 1;
      context.memory.add(connection, -extraBytes);
      this.#excess.delete(entry);
    }
    if (this.#entries.length === 0) this.#client.context.sendQueues.delete(this);
    return taken;
  }
}

/** A responder must not wait for the owner of a temporary queue. */
const mayWait = ({ why, address }: Rejection): boolean =>
  why === 'full' && kindOfAddress(address) !== 'temporaryQueue';
