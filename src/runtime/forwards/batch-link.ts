/**
 * The link of a forward that sends batches to a database or an HTTP service. A batch holds everything that is queued
 * when the last one is answered, so there is no delay at rest, and batches are large under load. One is in progress at
 * a time.
 */
import { userProperty, type Queued } from '../../core/broker/index.ts';
import {
  columnSource,
  comparePositions,
  mappedTopic,
  positionIn,
  positionText,
  type Position,
  type Trouble,
} from '../../core/forwards/index.ts';
import type { Forward } from '../../core/forwards/options.ts';
import type { FarSide, Forwarding, Outbound, PutResult } from '../../ports/index.ts';
import type { SharedNotes } from '../notes/index.ts';
import { BatchSize } from './batch-size.ts';
import { CatchUp } from './catch-up.ts';
import type { Link, LinkParts, OpenLink } from './link.ts';
import { confirmedNote } from './memory.ts';
import { Rate } from './rate.ts';

export type BatchParts = Readonly<{
  forward: Forward;
  forwarding: Pick<Forwarding, 'farSide'>;
  /** Returns the identifier of the pair, as in its record. */
  pairId: () => string;
  notes: Pick<SharedNotes, 'read' | 'write'>;
}>;

/** Returns the opener for the links of one forward. */
export function batchLinks(batchParts: BatchParts): OpenLink {
  const { http, inFlightMax, isInFlightMaxSet } = batchParts.forward;
  const size = new BatchSize(
    http.body === 'single' ? 1 : isInFlightMaxSet === true ? inFlightMax : MESSAGES_MAX,
  );
  return (parts) => new BatchLink(parts, batchParts, size);
}

const MESSAGES_MAX = 1_000;
const BYTES_MAX = 1024 * 1024;
/** Number of messages to examine in one turn of the event loop. */
const SEEN_MAX = 10_000;
/** How often the other server learns how far the other system has confirmed. */
const NOTE_MS = 60_000;
const HELD_BACK_MS = 1_000;

class BatchLink implements Link {
  readonly #parts: LinkParts;
  readonly #batchParts: BatchParts;
  readonly #far: FarSide;
  readonly #rate: Rate;
  readonly #catchUp: CatchUp;
  readonly #size: BatchSize;
  /** The user properties that become columns. */
  readonly #propertyNames: readonly string[];
  /** The last position that the other system has; null if it does not know. */
  #at: Position | null = null;
  /** Earlier positions that it has refused, according to the server that was active before. */
  #refusedBefore: ReadonlySet<string> = new Set();
  /** Dead letters that may still be in the queue. The other system must not count them as stored. */
  #refused: Readonly<{ number: number; position: Position }>[] = [];
  /** The number in the queue from which the next batch is taken. */
  #next = 0;
  /** To be proposed. */
  #settled: number[] = [];
  #expired: number[] = [];
  #notedAt = -Infinity;
  #isOpen = false;
  #isRunning = false;
  #isDraining = false;
  #isOver = false;
  #wake: () => void = () => undefined;
  /** True while a new message would end the pause. */
  #isIdle = false;
  #rested: (() => void)[] = [];

  constructor(parts: LinkParts, batchParts: BatchParts, size: BatchSize) {
    const { target } = parts;
    this.#parts = parts;
    this.#batchParts = batchParts;
    this.#size = size;
    this.#propertyNames = Object.values(target.forward.sql.columns)
      .map(columnSource)
      .flatMap((source) => (source?.kind === 'property' ? source.name : []));
    this.#far = batchParts.forwarding.farSide(target);
    this.#rate = new Rate(target.forward.rateMax);
    this.#catchUp = new CatchUp(parts);
    this.deliver();
  }

  deliver(): void {
    if (this.#isIdle) this.#wake();
    this.#run().catch(this.#parts.failed);
  }

  drain(): Promise<void> {
    this.#isDraining = true;
    this.#wake();
    return this.#isRunning ? new Promise((settle) => this.#rested.push(settle)) : Promise.resolve();
  }

  close(): void {
    this.#propose();
    this.#isOver = true;
    this.#wake();
    this.#far.close().catch(() => undefined);
  }

  get #mayGoOn(): boolean {
    return !this.#isOver && !this.#isDraining;
  }

  async #run(): Promise<void> {
    if (this.#isRunning || this.#isOver) return;
    this.#isRunning = true;
    try {
      while (this.#mayGoOn && (await this.#step()));
      this.#propose();
    } finally {
      this.#isRunning = false;
      for (const settle of this.#rested.splice(0)) settle();
    }
    // A message may have arrived while the last step was ending.
    if (this.#mayGoOn && this.#parts.reader.queue.from(this.#next) !== null) this.deliver();
  }

  /** Returns false if there is nothing more to do. */
  async #step(): Promise<boolean> {
    const { clock, reader, retries } = this.#parts;
    this.#propose();
    if (!this.#isOpen) return this.#open();
    const plan = retries.plan(this.#next);
    if (plan.type === 'stop') return this.#end(plan.trouble);
    if (plan.type === 'wait') return this.#pause(plan.ms, true);
    if (plan.from < this.#next) await this.#commit();
    this.#next = plan.from;
    const room = Math.min(this.#rate.room(clock.now()), plan.isAlone ? 1 : this.#size.value);
    if (room <= 0) return this.#pause(this.#rate.waitMs(clock.now()));
    const { length, next } = reader.queue;
    // A forward that is throttled sends few large batches, not many small ones.
    const waitMs = this.#catchUp.waitMs(Math.min(room, length, next - this.#next));
    if (waitMs > 0) await this.#pause(waitMs);
    if (!this.#mayGoOn) return false;
    const batch = this.#take(Math.min(room, this.#catchUp.room()));
    this.#catchUp.sent(batch.length);
    if (batch.length > 0) return this.#send(batch);
    return (
      ((this.#next !== plan.from && retries.isActive) || reader.queue.from(this.#next) !== null) &&
      this.#pause(0)
    );
  }

  async #open(): Promise<boolean> {
    const answer = await this.#far.open();
    if (this.#isOver) return false;
    if (answer.kind !== 'open') return this.#end(answer);
    const { through, refused } = answer;
    this.#compare(through);
    this.#at = through;
    this.#refusedBefore = new Set(refused.map(positionText));
    this.#isOpen = true;
    this.#parts.connected(false);
    return true;
  }

  /** Returns the next messages to send, and settles those that the other system has. */
  #take(messagesMax: number): Queued[] {
    const { reader, target, retries, now, positionOf } = this.#parts;
    const batch: Queued[] = [];
    let bytes = 0;
    let seen = 0;
    for (const queued of reader.queue.since(this.#next)) {
      const { number, message } = queued;
      bytes += message.bytes + message.address.length;
      if (seen === SEEN_MAX || batch.length >= messagesMax || (seen > 0 && bytes > BYTES_MAX)) break;
      seen += 1;
      const position = positionOf(message);
      const isPassed = this.#at !== null && comparePositions(position, this.#at) <= 0;
      const isExpired = target.forward.expired === 'drop' && message.hasExpired(now());
      // A batch that fails is taken from the queue again, so nothing within it may leave before.
      if (batch.length > 0 && isExpired) break;
      this.#next = number + 1;
      if (isPassed && this.#refusedBefore.has(positionText(position)))
        this.#setAside(queued, 'the other system refused it before this server became active');
      else if (isPassed) this.#settled.push(number);
      else if (isExpired) this.#expired.push(number);
      else if (!retries.isDelayed(queued)) batch.push(queued);
    }
    return batch;
  }

  #outbound({ message }: Queued): Outbound {
    const position = this.#parts.positionOf(message);
    const { address: topic, payload, properties, arrivedAt } = message;
    return {
      position,
      id: `${this.#batchParts.pairId()}/${positionText(position)}`,
      at: arrivedAt ?? this.#parts.now(),
      topic,
      mapped: mappedTopic(this.#parts.target.forward.topic, topic),
      payload,
      properties: this.#propertyNames.flatMap((name) => {
        const value = userProperty(properties, name);
        return value === null ? [] : [[name, value] as const];
      }),
    };
  }

  /** Returns false if the link has ended. */
  async #send(batch: readonly Queued[]): Promise<boolean> {
    const { clock, reader, target, retries, positionOf } = this.#parts;
    const [first, last] = [batch[0], batch.at(-1)];
    if (first === undefined || last === undefined) return true;
    const sentAt = clock.now();
    this.#rate.sent(sentAt, batch.length);
    this.#refused = this.#refused.filter(({ number }) => reader.queue.get(number) !== null);
    const dryRun = retries.hasSkipped ? this.#far.dryRun?.(this.#outbound(first)) : undefined;
    const answer: PutResult = await (dryRun ??
      this.#far.put(
        batch.map((queued) => this.#outbound(queued)),
        this.#at,
        this.#refused.map(({ position }) => position),
      ));
    if (this.#isOver) return false;
    if ('why' in answer) return this.#failed(batch, answer);
    if (answer.kind === 'moved') {
      this.#isOpen = false;
      this.#next = first.number;
    } else if (dryRun !== undefined) retries.accepted(first.number);
    else {
      this.#taken(batch);
      this.#size.taken(last.number, clock.now() - sentAt > target.forward.ackTimeout / 2);
      if (this.#at !== null) this.#at = positionOf(last.message);
      this.#note();
    }
    return true;
  }

  #taken(messages: readonly Queued[]): void {
    const { retries, took } = this.#parts;
    const last = messages.at(-1);
    if (last === undefined) return;
    for (const { number } of messages) this.#settled.push(number);
    took(messages.length);
    retries.accepted(last.number);
  }

  /** Returns false if the link has ended. */
  async #failed(
    batch: readonly Queued[],
    { stored = [], ...trouble }: Extract<PutResult, Trouble>,
  ): Promise<boolean> {
    const { clock, retries } = this.#parts;
    const indexes = new Set(stored);
    const failed = batch.filter((_, n) => !indexes.has(n));
    this.#taken(batch.filter((_, n) => indexes.has(n)));
    const [first, last] = [failed[0], failed.at(-1)];
    if (first === undefined || last === undefined) return true;
    this.#size.failed(failed.length, last.number, trouble.kind);
    if (batch.length > 1) {
      const mayBeMessage = trouble.kind === 'message' || trouble.kind === 'unclear';
      if (!mayBeMessage && !(trouble.kind === 'unavailable' && retries.isPassingTopics))
        return this.#end(trouble);
      if (indexes.size > 0 && trouble.kind === 'unclear')
        for (const { number } of failed) retries.failedAmongOthers(number);
      if (indexes.size > 0) await this.#commit();
      this.#next = first.number;
    } else if (retries.failed(first, trouble)) this.#setAside(first, trouble.why);
    // A message can fail without a request, and clients must be served in between.
    await new Promise<void>((resolve) => clock.soon(resolve));
    return true;
  }

  #setAside({ number, message }: Queued, why: string): void {
    const { positionOf, refused } = this.#parts;
    this.#refused.push({ number, position: positionOf(message) });
    refused([number], why);
  }

  #propose(): void {
    const { reader, proposeLater, expired, isHoldingBack } = this.#parts;
    if (this.#isOver || isHoldingBack()) return;
    const { clientId } = reader;
    if (this.#settled.length > 0)
      proposeLater({ type: 'settle', clientId, numbers: this.#settled.splice(0) }, null);
    if (this.#expired.length > 0) expired(this.#expired.splice(0));
  }

  /** Fulfils when the messages that need not be sent again have left the queue. */
  async #commit(): Promise<void> {
    while (this.#mayGoOn && this.#parts.isHoldingBack()) await this.#pause(HELD_BACK_MS, true);
    if (!this.#mayGoOn) return;
    this.#propose();
    await new Promise((resolve) => this.#parts.propose({ type: 'barrier' }, resolve));
  }

  /** Always returns true. `isIdle`: a new message ends the pause. */
  async #pause(ms: number, isIdle = false): Promise<boolean> {
    this.#isIdle = isIdle;
    await new Promise<void>((settle) => {
      const cancel = this.#parts.clock.after(ms, settle);
      this.#wake = () => {
        cancel();
        settle();
      };
    });
    this.#isIdle = false;
    return true;
  }

  /** Always returns false. */
  #end(trouble: Trouble): boolean {
    this.#note(true);
    this.close();
    this.#parts.over(trouble);
    return false;
  }

  // How far the other system has confirmed ----------------------------------------------------------------------------

  get #noteName(): string {
    return confirmedNote(this.#parts.target.name);
  }

  #note(isNow = false): void {
    const { clock, now, isHoldingBack } = this.#parts;
    if (this.#at === null || isHoldingBack() || (!isNow && clock.now() < this.#notedAt + NOTE_MS)) return;
    this.#notedAt = clock.now();
    this.#batchParts.notes.write(this.#noteName, `${positionText(this.#at)} ${now()}`, null, () => undefined);
  }

  /** Warns if the other system has lost messages that it had confirmed. They are not in the queue any more. */
  #compare(through: Position | null): void {
    const { target } = this.#parts;
    const [noted = '', time = ''] = (this.#batchParts.notes.read(this.#noteName) ?? '').split(' ');
    const known = [this.#at, positionIn(noted)].flatMap((one) => one ?? []).sort(comparePositions);
    const confirmed = known.at(-1);
    if (through === null || confirmed === undefined || comparePositions(through, confirmed) >= 0) return;
    const until = time === '' ? '' : ` until ${new Date(Number(time)).toISOString()}`;
    this.#parts.lost(
      `${new URL(target.address).host} no longer has all messages that it confirmed${until}. It was probably restored from a backup or replaced. Find out which messages are missing there; new ones are sent`,
    );
    this.#at = through;
    this.#note(true);
  }
}
