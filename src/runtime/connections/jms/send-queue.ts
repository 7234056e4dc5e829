/**
 * Stores the messages of one session in their order, for a protocol without credit. The first waits at the gate while a
 * queue or a disk is full, even after its client has left. One operation is in flight at a time, and it takes all its messages or
 * none, so no message can overtake one that was refused. Source: PROTOCOL.md §2 Ack.
 */
import { turnsOf } from '../../../base/index.ts';
import type { Rejection, Submission, SubmitOutcome } from '../../../core/broker/index.ts';
import { kindOfAddress } from '../../../core/translation/index.ts';
import { SendBuffer, type Buffered } from '../send-buffer.ts';
import type { Waiter } from '../space-gate.ts';
import { ClientSession } from './client-session.ts';
import { DISK_FULL, jmsErrors, overLimit, Refusal, submitRefusal, tooManyWait } from './errors.ts';
import type { JmsClient } from './jms-client.ts';
import { SendRules } from './send-rules.ts';

const BATCH = { messages: 500, bytes: 1024 * 1024 } as const;
/** Memory for a send in addition to its bytes. */
const SEND_BYTES = 1024;
/** Memory for a client that has left, while its messages wait. */
const DEPARTED_BYTES = 32 * 1024;

/** A commit among the messages. `empty`: it has ended without an operation, and its answer needs one. */
export interface QueuedWork {
  readonly stage: 'queued' | 'running' | 'committed' | 'empty';
  /** What it waits for while it runs. */
  readonly obstacle: Refusal | null;
  /** The destinations to which it has yet to send. */
  readonly names: Iterable<string>;
  /** True if it has acknowledgements. */
  readonly makesSpace: boolean;
  start(): void;
}

export type Send = Readonly<{
  bytes: number;
  /**
   * Returns the message for each of its destinations. Null for no message: `done` then says that everything that the client
   * sent before is committed.
   */
  admit: (() => readonly Submission[] | Refusal) | null;
  /** Its destination, or a list of them. */
  name?: string;
  /** It is started in its turn, if not before. */
  work?: QueuedWork;
  /** True if the client sends it again after a lost connection, or reports a failure. */
  isRepeated?: boolean;
  /** See `SendRules.passTransient`. */
  mayGoDirect?: boolean;
  /** Asked before it waits for a full queue. If this returns false, it is refused instead. */
  mayWait?: (full: Rejection) => boolean;
  done: (refused: Refusal | null) => void;
}>;

type Entry = Buffered<{
  readonly send: Send;
  admitted: readonly Submission[] | Refusal | null;
  /** Memory that is counted in advance for `admitted`. */
  reservedBytes: number;
}>;

export class SendQueue implements Waiter {
  readonly session: ClientSession;
  readonly rules: SendRules;
  /** Why the first message waits; null if it does not. */
  obstacle: Refusal | null = null;
  readonly #client: JmsClient;
  readonly #onProgress: () => void;
  readonly #buffer: SendBuffer<Entry['item']>;
  /** Those that take more memory than the budget has granted. They may wait only if the shared budget has space. */
  readonly #excess = new Set<Entry>();
  /** `busy`: an operation is in flight, or the work continues in a later turn. `waiting`: at the gate. */
  #state: 'idle' | 'busy' | 'waiting' = 'idle';
  /** After a batch was refused, its first message goes alone. */
  #batchMax: number = BATCH.messages;
  #commits = 0;
  /** That of the full queue; null for a disk. */
  #fullAddress: string | null = null;
  /** The end of the wait, while the client is not read. */
  #refuseAt = Infinity;
  /** The same once it has left. */
  #dropAt: number | null = null;
  /** False once no earlier connection of its client has messages left. */
  #mayFollowOthers = true;

  /** `onProgress`: called after each step that was no part of a read. */
  constructor(client: JmsClient, onProgress: () => void) {
    this.#client = client;
    this.#onProgress = onProgress;
    this.#buffer = new SendBuffer(client.budget);
    this.session = new ClientSession(client.context.clock);
    this.rules = new SendRules(client, null);
    this.session.paused.add(this);
  }

  get clientId(): string {
    return this.#client.containerId;
  }

  get isDeparted(): boolean {
    return !this.#client.connection.isOpen;
  }

  get length(): number {
    return this.#buffer.entries.length;
  }

  get isEmpty(): boolean {
    return this.length === 0 && this.#state !== 'busy';
  }

  get waitsForSpace(): boolean {
    return this.obstacle !== null;
  }

  /** A commit does not outlast its connection. */
  get hasCommits(): boolean {
    return this.#commits > 0;
  }

  /** True if no further message should be read. While it is blocked it takes more, so that acknowledgements get through. */
  get isFull(): boolean {
    return this.#buffer.isFull || (this.obstacle === null && this.#buffer.bytes >= 2 * BATCH.bytes);
  }

  /** True if a commit waits, and so do the acknowledgements in it. */
  get holdsCommit(): boolean {
    return (
      this.waitsForSpace &&
      this.#buffer.entries.some(
        ({ item: { send } }) => send.work?.stage === 'queued' || send.work?.stage === 'running',
      )
    );
  }

  /** Starts the commits that make space, unless an earlier message has one of their destinations. */
  startPassing(): void {
    if (!this.#buffer.entries.some(({ item: { send } }) => send.work?.stage === 'queued')) return;
    const namesOf = ({ work, name = '' }: Send): string[] =>
      [...(work?.names ?? [name])].flatMap((list) => list.split(',').map((one) => one.trim()));
    const earlier = new Set<string>();
    turnsOf(this.#client.context.clock).count(this.length);
    for (const { send } of this.#buffer.entries.map(({ item }) => item)) {
      const { work } = send;
      if (work?.stage === 'queued' && work.makesSpace && !namesOf(send).some((name) => earlier.has(name)))
        work.start();
      for (const name of namesOf(send)) earlier.add(name);
    }
  }

  /** Call `flush` after a series of these. */
  add(send: Send): void {
    const entry = this.#buffer.add({ send, admitted: null, reservedBytes: 0 }, send.bytes + SEND_BYTES);
    if (this.length === 1) this.#client.context.sendQueues.add(this);
    if (send.work !== undefined) this.#commits += 1;
    if (!entry.isGranted && send.admit !== null) this.#excess.add(entry);
  }

  /** Proposes the next batch, unless one is in flight. Acknowledgements that must be committed first need `flushAcknowledgements`. */
  flush(): void {
    if (this.#state === 'waiting') this.#refuseExcess();
    if (this.#state !== 'idle') return;
    const { context, connection } = this.#client;
    const { entries } = this.#buffer;
    const turns = turnsOf(context.clock);
    const until = turns.steps + turns.pieceSteps;
    this.#state = 'busy';
    this.obstacle = null;
    for (let first = entries[0]; first !== undefined; first = entries[0]) {
      if (turns.steps > until) return context.readQueue.defer(this.#resume);
      turns.count(1);
      const { work, isRepeated, mayGoDirect = false } = first.item.send;
      if (isRepeated === true && !connection.isOpen) {
        this.#take(1);
        continue;
      }
      if (work?.stage === 'queued') work.start();
      if (work?.stage === 'running') {
        this.obstacle = work.obstacle;
        break;
      }
      const admitted = this.#admit(first);
      if (admitted === DISK_FULL) return this.#wait(DISK_FULL, null);
      if (admitted instanceof Refusal) this.#finish(1, admitted);
      else if (
        work?.stage === 'committed' ||
        (admitted?.length === 1 &&
          admitted.every((only) => this.rules.passTransient(only, mayGoDirect && this.#isOnlySender())))
      )
        this.#finish(1, null);
      else return this.#propose(until);
    }
    this.#state = 'idle';
  }

  /** Goes on, unless an operation is in flight. */
  retry(): void {
    if (this.#state === 'busy') return;
    const { length } = this;
    this.#state = 'idle';
    this.flush();
    if (this.length < length || this.obstacle === null || this.hasCommits) this.#onProgress();
  }

  /** Call this while the server does not read from the client because of these messages. They then wait only for a time. */
  limitWait(): void {
    const { clock, amqp, spaceGate } = this.#client.context;
    if (this.#state !== 'waiting' || this.#refuseAt < Infinity) return;
    spaceGate.wait(this, this.#fullAddress, (this.#refuseAt = clock.now() + amqp.transactionTimeout));
  }

  /** Refuses all messages, so that none of them overtakes a refused one. */
  giveUp(): void {
    const { connection, context } = this.#client;
    const why = this.obstacle?.text ?? '';
    if (!connection.isOpen) return this.drop(why);
    const refused = tooManyWait(why, this.length, context.amqp.transactionTimeout);
    this.session.onFull();
    this.#finish(this.length, refused);
    this.#resume();
  }

  /** Forgets the messages, and logs those that the client takes for sent. */
  drop(why: string): void {
    this.#client.context.traffic.discarded += this.#warn(`may not be stored: ${why}`);
    this.#take(this.length);
  }

  readonly #resume = (): void => {
    this.#state = 'idle';
    this.flush();
    this.#onProgress();
  };

  /** Two connections of a client can have the same message. While both have messages to store, only the journal's order shows the repeat. */
  #isOnlySender(): boolean {
    this.#mayFollowOthers &&= [...this.#client.context.sendQueues].some(
      ({ isDeparted, clientId }) => isDeparted && clientId === this.clientId,
    );
    return !this.#mayFollowOthers && !this.isDeparted;
  }

  #admit(entry: Entry): Entry['item']['admitted'] {
    const { item } = entry;
    if (item.admitted !== null && item.admitted !== DISK_FULL) return item.admitted;
    const admitted = (item.admitted = item.send.admit?.() ?? null);
    if (admitted === null || admitted instanceof Refusal) return admitted;
    const bytes = admitted.reduce((sum, { content }) => sum + content.payload.length, 0);
    this.#buffer.grow(entry, bytes - item.reservedBytes);
    // An inflated body, or the copies for a list of destinations.
    if (bytes > 2 * entry.bytes) this.#excess.add(entry);
    return admitted;
  }

  /** Call this while messages wait. Each is judged once, so that other clients can't push it out later. */
  #refuseExcess(): void {
    for (const entry of this.#excess) {
      this.#excess.delete(entry);
      const limit = this.#client.context.memory.whyNotWait(0);
      if (limit === null) continue;
      const why = `${this.obstacle?.text}. Too many messages wait in memory already: ${limit}`;
      const index = this.#buffer.entries.lastIndexOf(entry);
      this.#finish(1, overLimit(why), index);
      // The next one may have another queue.
      if (index === 0) {
        this.#state = 'busy';
        return this.#client.context.readQueue.defer(this.#resume);
      }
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
    for (const entry of this.#buffer.entries) {
      const { work, bytes: read } = entry.item.send;
      if (
        count > 0 &&
        (count === this.#batchMax ||
          work !== undefined ||
          bytes + read > BATCH.bytes ||
          turnsOf(clock).steps > until)
      )
        break;
      const copies = this.#admit(entry) ?? [];
      if (copies instanceof Refusal) break;
      if (copies.length > 0 && context.isDiskFull()) {
        if (count > 0) break;
        return this.#wait(DISK_FULL, null);
      }
      const rejection = firstRejection(copies);
      const size = copies.reduce((sum, { content }) => sum + content.payload.length, 0);
      if (count > 0 && (rejection !== null || bytes + size > BATCH.bytes)) break;
      const full = rejection?.why === 'full' ? context.spaceGate.whyFull({ sender, sends: copies }) : null;
      if (full !== null) return this.#waitOrRefuse(full, entry.item.send.mayWait?.(full) ?? true);
      for (const send of copies) {
        turnsOf(clock).count(broker.recipientCount(send.content.address));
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
    context.spaceGate.leave(this);
    const done = (outcome: SubmitOutcome): void => {
      client.uncommitted -= 1;
      this.#batchMax = outcome.type === 'accepted' ? BATCH.messages : 1;
      if (outcome.type === 'accepted') this.#finish(count, null);
      else if (count === 1 && !mayWait(outcome)) this.#finish(1, submitRefusal(outcome));
      if (this.length === 0) this.#resume();
      else context.readQueue.submit(this.#resume);
    };
    client.uncommitted += 1;
    const [first] = sends;
    if (first === undefined)
      return context.propose({ type: 'barrier' }, () => done({ type: 'accepted', duplicates: 0 }));
    if (sends.length === 1) return context.destinations().sends.submit(sender, first, done);
    const batch = context.destinations().beginTransaction();
    for (const send of sends) batch.send(send);
    batch.commit(sender, done);
  }

  #waitOrRefuse(full: Rejection, isPatient: boolean): void {
    if (isPatient && mayWait(full)) return this.#wait(submitRefusal(full), full.address);
    this.#finish(1, submitRefusal(full));
    this.#client.context.readQueue.defer(this.#resume);
  }

  #wait(obstacle: Refusal, address: string | null): void {
    const { context, connection } = this.#client;
    const { clock, amqp, spaceGate } = context;
    const hasJustLeft = !connection.isOpen && this.#dropAt === null;
    this.#state = 'waiting';
    this.obstacle = obstacle;
    this.#fullAddress = address;
    if (hasJustLeft) {
      this.#dropAt = clock.now() + amqp.transactionTimeout;
      // They are judged now, so their later copies must count already.
      for (const entry of this.#buffer.entries)
        if (entry.item.admitted === null)
          this.#buffer.grow(entry, (entry.item.reservedBytes = entry.item.send.bytes));
      const last = this.#buffer.entries.findLast(({ item }) => item.send.admit !== null);
      if (last !== undefined) this.#buffer.grow(last, DEPARTED_BYTES);
      if (last !== undefined) this.#excess.add(last);
    }
    spaceGate.wait(this, address, this.#dropAt ?? this.#refuseAt);
    this.#refuseExcess();
    if (hasJustLeft)
      this.#warn(
        `can wait in memory for ${amqp.transactionTimeout} ms (amqp.transactionTimeout): ${obstacle.text}`,
      );
  }

  /** Returns the number of messages that the client takes for sent. */
  #warn(outlook: string): number {
    const { length } = this.#buffer.entries.filter(
      ({ item: { send } }) => send.admit !== null && send.isRepeated !== true,
    );
    if (length > 0) this.#client.warn('LS_JMS_UNSTORED', jmsErrors.LS_JMS_UNSTORED(length, outlook));
    return length;
  }

  #finish(count: number, refused: Refusal | null, from = 0): void {
    if (refused?.code === 'LS_AMQP_DENIED') this.session.onSendRefused(refused);
    for (const { item } of this.#take(count, from)) item.send.done(refused);
  }

  #take(count: number, from = 0): readonly Entry[] {
    const { spaceGate, sendQueues } = this.#client.context;
    const taken = this.#buffer.take(count, from);
    for (const entry of taken) {
      this.#excess.delete(entry);
      if (entry.item.send.work !== undefined) this.#commits -= 1;
    }
    if (from === 0) {
      spaceGate.leave(this);
      this.#refuseAt = Infinity;
    }
    if (this.length === 0) sendQueues.delete(this);
    return taken;
  }
}

/** A responder must not wait for the owner of a temporary queue. */
const mayWait = ({ why, address }: Rejection): boolean =>
  why === 'full' && kindOfAddress(address) !== 'temporaryQueue';
