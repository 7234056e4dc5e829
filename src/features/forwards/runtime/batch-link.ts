/**
 * The link of a forward that sends batches to a database or an HTTP service. A batch holds everything that is queued
 * when the last one is answered, so there is no delay at rest, and batches are large under load. One is in progress at
 * a time.
 */
import { userProperty, type QueuedMessage } from '../../../core/broker/index.ts';
import { toMqtt } from '../../../core/translation/index.ts';
import {
  columnSource,
  comparePositions,
  dropsExpired,
  inFlightMaxOf,
  mappedTopic,
  parsePosition,
  positionText,
  type ForwardPosition,
  type ForwardFailure,
} from '../core/index.ts';
import type { Forward } from '../options.ts';
import type { BatchDestination, Forwarding, OutboundMessage, PutResult } from '../ports.ts';
import type { ReplicatedMetadata } from '../../../runtime/metadata/index.ts';
import { BatchSize } from './batch-size.ts';
import { BacklogThrottle } from './backlog-throttle.ts';
import type { ForwardLink, ForwardLinkDeps, LinkOpener } from './forward-link.ts';
import { confirmedPositionKey } from './forward-metadata.ts';
import { RateLimiter } from './rate-limiter.ts';

export type BatchLinkDeps = Readonly<{
  forward: Forward;
  forwarding: Pick<Forwarding, 'batchDestination'>;
  /** Returns the identifier of the pair, as in its record. */
  pairId: () => string;
  metadata: Pick<ReplicatedMetadata, 'read' | 'write'>;
}>;

/** Returns the opener for the links of one forward. */
export function batchLinkOpener(batchDeps: BatchLinkDeps): LinkOpener {
  const { forward } = batchDeps;
  const size = new BatchSize(forward.http.body === 'single' ? 1 : inFlightMaxOf(forward));
  return (deps) => new BatchLink(deps, batchDeps, size);
}

const BYTES_MAX = 1024 * 1024;
/** Number of messages to examine in one turn of the event loop. */
const SCANNED_MAX = 10_000;
/** How often the other server learns how far the other system has confirmed. */
const SAVE_POSITION_MS = 60_000;
const HELD_BACK_MS = 1_000;

class BatchLink implements ForwardLink {
  readonly #deps: ForwardLinkDeps;
  readonly #batchDeps: BatchLinkDeps;
  readonly #destination: BatchDestination;
  readonly #rateLimiter: RateLimiter;
  readonly #throttle: BacklogThrottle;
  readonly #size: BatchSize;
  /** The user properties that become columns. */
  readonly #propertyNames: readonly string[];
  /** The last position that the other system has; null if it does not know. */
  #at: ForwardPosition | null = null;
  /** The last position that it has confirmed to this link. */
  #confirmed: ForwardPosition | null = null;
  /** False if `#at` proves nothing about the queued messages. */
  #isTrusted = false;
  /** Earlier positions that it has refused, according to the server that was active before. */
  #refusedBefore: ReadonlySet<string> = new Set();
  /** Dead letters that may still be in the queue. The other system must not count them as stored. */
  #refused: Readonly<{ number: number; position: ForwardPosition }>[] = [];
  /** The number in the queue from which the next batch is taken. */
  #next = 0;
  /** To be proposed. */
  #settled: number[] = [];
  #expired: number[] = [];
  /** Messages that were queued with QoS 2, for an earlier destination. They have no second half here. */
  #completed: number[] = [];
  #positionSavedAt = -Infinity;
  #isOpen = false;
  #isRunning = false;
  #isDraining = false;
  #isStopped = false;
  #wake: () => void = () => undefined;
  /** True while a new message would end the pause. */
  #isIdle = false;
  #drainWaiters: (() => void)[] = [];

  constructor(deps: ForwardLinkDeps, batchDeps: BatchLinkDeps, size: BatchSize) {
    const { target } = deps;
    this.#deps = deps;
    this.#batchDeps = batchDeps;
    this.#size = size;
    this.#propertyNames = Object.values(target.forward.sql.columns)
      .map(columnSource)
      .flatMap((source) => (source?.kind === 'property' ? source.name : []));
    this.#destination = batchDeps.forwarding.batchDestination(target);
    this.#rateLimiter = new RateLimiter(target.forward.rateMax);
    this.#throttle = new BacklogThrottle(deps);
    this.deliver();
  }

  deliver(): void {
    if (this.#isIdle) this.#wake();
    this.#run().catch(this.#deps.onError);
  }

  drain(): Promise<void> {
    this.#isDraining = true;
    this.#wake();
    return this.#isRunning ? new Promise((settle) => this.#drainWaiters.push(settle)) : Promise.resolve();
  }

  close(): void {
    this.#propose();
    this.#isStopped = true;
    this.#wake();
    this.#destination.close().catch(() => undefined);
  }

  get #shouldContinue(): boolean {
    return !this.#isStopped && !this.#isDraining;
  }

  async #run(): Promise<void> {
    if (this.#isRunning || this.#isStopped) return;
    this.#isRunning = true;
    try {
      while (this.#shouldContinue && (await this.#step()));
      this.#propose();
    } finally {
      this.#isRunning = false;
      for (const settle of this.#drainWaiters.splice(0)) settle();
    }
    // A message may have arrived while the last step was ending.
    if (this.#shouldContinue && this.#deps.reader.queue.from(this.#next) !== null) this.deliver();
  }

  /** Returns false if there is nothing more to do. */
  async #step(): Promise<boolean> {
    const { clock, reader, retries } = this.#deps;
    this.#propose();
    if (!this.#isOpen) return this.#open();
    const plan = retries.plan(this.#next);
    if (plan.type === 'stop') return this.#end(plan.failure);
    if (plan.type === 'wait') return this.#wait(plan.ms, true);
    if (plan.from < this.#next) await this.#commit();
    this.#next = plan.from;
    const capacity = Math.min(this.#rateLimiter.allowance(clock.now()), plan.isAlone ? 1 : this.#size.value);
    if (capacity <= 0) return this.#wait(this.#rateLimiter.waitMs(clock.now()));
    const { length, next } = reader.queue;
    // A forward that is throttled sends few large batches, not many small ones.
    const waitMs = this.#throttle.waitMs(Math.min(capacity, length, next - this.#next));
    if (waitMs > 0) await this.#wait(waitMs);
    if (!this.#shouldContinue) return false;
    const batch = this.#nextBatch(Math.min(capacity, this.#throttle.allowance()));
    this.#throttle.recordSent(batch.length);
    // After a takeover, an expired message behind the position would count as stored.
    if (batch.length > 0 && this.#expired.length > 0 && this.#at !== null) await this.#commit();
    if (batch.length > 0) return this.#send(batch);
    return (
      ((this.#next !== plan.from && retries.isActive) || reader.queue.from(this.#next) !== null) &&
      this.#wait(0)
    );
  }

  async #open(): Promise<boolean> {
    const result = await this.#destination.open();
    if (this.#isStopped) return false;
    if (result.kind !== 'open') return this.#end(result);
    const { through, refused, mark = null } = result;
    const verdict = through && this.#deps.marks.judge(through, mark);
    if (verdict === 'unverified') {
      // Only a server that is still active can commit.
      await this.#commit();
      if (!this.#shouldContinue) return false;
      this.#deps.marks.reportUnverified();
    } else this.#warnOfLostMessages(through);
    this.#at = through;
    this.#isTrusted = verdict === 'passed';
    this.#refusedBefore = new Set(refused.map(positionText));
    this.#isOpen = true;
    this.#deps.onConnected(false);
    return true;
  }

  /** Returns the next messages to send, and settles those that the other system has. */
  #nextBatch(messagesMax: number): QueuedMessage[] {
    const { reader, target, retries, now, positionOf } = this.#deps;
    const batch: QueuedMessage[] = [];
    let bytes = 0;
    let scanned = 0;
    const isDropping = dropsExpired(target.forward);
    for (const queued of reader.queue.since(this.#next)) {
      const { number, message } = queued;
      bytes += message.bytes + message.address.length;
      if (scanned === SCANNED_MAX || batch.length >= messagesMax || (scanned > 0 && bytes > BYTES_MAX)) break;
      scanned += 1;
      const position = positionOf(message);
      const isPassed = this.#isTrusted && this.#at !== null && comparePositions(position, this.#at) <= 0;
      const isExpired = isDropping && message.hasExpired(now());
      // A batch that fails is taken from the queue again, so nothing within it may leave before.
      if (batch.length > 0 && isExpired) break;
      this.#next = number + 1;
      if (isPassed && this.#refusedBefore.has(positionText(position)))
        this.#setAside(queued, 'the other system refused it before this server became active');
      else if (isPassed) this.#settle(queued);
      else if (isExpired) this.#expired.push(number);
      else if (!retries.isDelayed(queued)) batch.push(queued);
    }
    return batch;
  }

  #outbound({ message }: QueuedMessage): OutboundMessage {
    const position = this.#deps.positionOf(message);
    const { address: topic, payload, properties, arrivedAt } = toMqtt(message);
    return {
      position,
      id: `${this.#batchDeps.pairId()}/${this.#deps.marks.idOf(message)}`,
      at: this.#deps.toWall(arrivedAt ?? this.#deps.now()),
      topic,
      mapped: mappedTopic(this.#deps.target.forward.topic, topic),
      payload,
      properties: this.#propertyNames.flatMap((name) => {
        const value = userProperty(properties, name);
        return value === null ? [] : [[name, value] as const];
      }),
    };
  }

  /** Returns false if the link has ended. */
  async #send(batch: readonly QueuedMessage[]): Promise<boolean> {
    const { clock, reader, target, retries, positionOf, marks } = this.#deps;
    const [first, last] = [batch[0], batch.at(-1)];
    if (first === undefined || last === undefined || !this.#shouldContinue) return true;
    const sentAt = clock.now();
    this.#rateLimiter.sent(sentAt, batch.length);
    this.#refused = this.#refused.filter(({ number }) => reader.queue.get(number) !== null);
    const dryRun = retries.hasSkipped ? this.#destination.dryRun?.(this.#outbound(first)) : undefined;
    const result: PutResult = await (dryRun ??
      this.#destination.put(
        batch.map((queued) => this.#outbound(queued)),
        this.#at,
        this.#refused.map(({ position }) => position),
        marks.of(last.message),
      ));
    if (this.#isStopped) return false;
    if ('why' in result) return this.#failed(batch, result);
    if (result.kind === 'moved') {
      this.#isOpen = false;
      this.#next = first.number;
    } else if (dryRun !== undefined) retries.onAccepted(first.number);
    else {
      this.#onConfirmed(batch);
      this.#size.onConfirmed(last.number, clock.now() - sentAt > target.forward.ackTimeout / 2);
      if (this.#at !== null) this.#at = this.#confirmed = positionOf(last.message);
      this.#savePosition();
    }
    return true;
  }

  #onConfirmed(messages: readonly QueuedMessage[]): void {
    const { retries, onConfirmed } = this.#deps;
    const last = messages.at(-1);
    if (last === undefined) return;
    for (const queued of messages) this.#settle(queued);
    onConfirmed(messages.length);
    retries.onAccepted(last.number);
  }

  /** Returns false if the link has ended. */
  async #failed(
    batch: readonly QueuedMessage[],
    { stored = [], ...failure }: Extract<PutResult, ForwardFailure>,
  ): Promise<boolean> {
    const { clock, retries } = this.#deps;
    const indexes = new Set(stored);
    const failed = batch.filter((_, n) => !indexes.has(n));
    this.#onConfirmed(batch.filter((_, n) => indexes.has(n)));
    const [first, last] = [failed[0], failed.at(-1)];
    if (first === undefined || last === undefined) return true;
    this.#size.onFailed(failed.length, last.number, failure.kind);
    if (batch.length > 1) {
      const mayBeMessage = failure.kind === 'message' || failure.kind === 'unclear';
      if (!mayBeMessage && !(failure.kind === 'unavailable' && retries.isPassingTopics))
        return this.#end(retries.reportable(first, failure));
      if (indexes.size > 0 && failure.kind === 'unclear')
        for (const { number } of failed) retries.failedAmongOthers(number);
      if (indexes.size > 0) await this.#commit();
      this.#next = first.number;
    } else if (retries.onFailed(first, failure)) this.#setAside(first, failure.why);
    // A message can fail without a request, and clients must be served in between.
    await new Promise<void>((resolve) => clock.soon(resolve));
    return true;
  }

  #settle({ number, qos }: QueuedMessage): void {
    this.#settled.push(number);
    if (qos === 2) this.#completed.push(number);
  }

  #setAside({ number, message }: QueuedMessage, why: string): void {
    const { positionOf, onRefused } = this.#deps;
    this.#refused.push({ number, position: positionOf(message) });
    onRefused([number], why);
  }

  #propose(): void {
    const { reader, proposeLater, onExpired, isHoldingBack } = this.#deps;
    if (this.#isStopped || isHoldingBack()) return;
    const { clientId } = reader;
    if (this.#settled.length > 0)
      proposeLater({ type: 'settle', clientId, numbers: this.#settled.splice(0) }, null);
    if (this.#completed.length > 0)
      proposeLater({ type: 'complete', clientId, numbers: this.#completed.splice(0) }, null);
    if (this.#expired.length > 0) onExpired(this.#expired.splice(0));
  }

  /** Fulfils when the messages that need not be sent again have left the queue. */
  async #commit(): Promise<void> {
    while (this.#shouldContinue && this.#deps.isHoldingBack()) await this.#wait(HELD_BACK_MS, true);
    if (!this.#shouldContinue) return;
    this.#propose();
    await new Promise((resolve) => this.#deps.propose({ type: 'barrier' }, resolve));
  }

  /** Always returns true. `isIdle`: a new message ends the pause. */
  async #wait(ms: number, isIdle = false): Promise<boolean> {
    this.#isIdle = isIdle;
    await new Promise<void>((settle) => {
      const cancel = this.#deps.clock.after(ms, settle);
      this.#wake = () => {
        cancel();
        settle();
      };
    });
    this.#isIdle = false;
    return true;
  }

  /** Always returns false. */
  #end(failure: ForwardFailure): boolean {
    this.#savePosition(true);
    this.close();
    this.#deps.onClosed(failure);
    return false;
  }

  // How far the other system has confirmed ----------------------------------------------------------------------------

  get #positionKey(): string {
    return confirmedPositionKey(this.#deps.target.name);
  }

  #savePosition(isNow = false): void {
    const { clock, now, isHoldingBack } = this.#deps;
    if (
      this.#confirmed === null ||
      isHoldingBack() ||
      (!isNow && clock.now() < this.#positionSavedAt + SAVE_POSITION_MS)
    )
      return;
    this.#positionSavedAt = clock.now();
    this.#batchDeps.metadata.write(
      this.#positionKey,
      `${positionText(this.#confirmed)} ${now()}`,
      null,
      () => undefined,
    );
  }

  /** Warns if the other system has lost messages that it had confirmed. They are not in the queue any more. */
  #warnOfLostMessages(through: ForwardPosition | null): void {
    const { target } = this.#deps;
    const [saved = '', time = ''] = (this.#batchDeps.metadata.read(this.#positionKey) ?? '').split(' ');
    const known = [this.#confirmed, parsePosition(saved)].flatMap((one) => one ?? []).sort(comparePositions);
    const confirmed = known.at(-1);
    if (through === null || confirmed === undefined || comparePositions(through, confirmed) >= 0) return;
    const until = time === '' ? '' : ` until ${new Date(Number(time)).toISOString()}`;
    this.#deps.onMessagesLost(
      `${new URL(target.address).host} no longer has all messages that it confirmed${until}. It was probably restored from a backup or replaced. Find out which messages are missing there; new ones are sent`,
    );
    this.#confirmed = through;
    this.#savePosition(true);
  }
}
