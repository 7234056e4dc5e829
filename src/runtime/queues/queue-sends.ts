/** Takes the messages of clients without an MQTT session to their queues, and knows which queues are full. */
import { QUEUES } from '../../base/index.ts';
import {
  queueAddress,
  type DeclaredQueueView,
  type Rejection,
  type Sender,
  type Submission,
  type SubmitOutcome,
} from '../../core/broker/index.ts';
import type { ConnectionContext, DestinationSends } from '../connections/index.ts';
import { proposeSends } from './refused-sends.ts';
import { automaticQueue } from './client-queues.ts';
import { DELAYED_QUEUE, intoDelayedQueue } from './delayed-publisher.ts';
import { type DuplicateReporter, withCurrentId } from './duplicate-detection.ts';
import type { QueueChanges } from './queue-changes.ts';
import type { SettingsResolver } from './settings-resolver.ts';
import type { UnusedQueues } from './unused-queues.ts';

export type QueueSendsDeps = Readonly<{
  resolver: SettingsResolver;
  /** See `FormatsInUse.isCurrent`. */
  isCurrent: () => boolean;
  changes: QueueChanges;
  unused: UnusedQueues;
  duplicates: DuplicateReporter;
}>;

export class QueueSends implements DestinationSends {
  /** During a switchover, each message is stored. */
  phase: 'serving' | 'switchingOver' = 'serving';
  readonly #deps: QueueSendsDeps;
  readonly #context: ConnectionContext;
  /** The size of a queue when it last refused a message. It counts as full until it is smaller. */
  readonly #refusedAt = new WeakMap<DeclaredQueueView, number>();

  constructor(deps: QueueSendsDeps, context: ConnectionContext) {
    this.#deps = deps;
    this.#context = context;
  }

  deliverDirect(sender: Sender, submission: Submission): boolean {
    const { broker, pairClock } = this.#context;
    const { content, duplicateId } = submission;
    const name = content.address.slice(QUEUES.length);
    const send = duplicateId && { sender, address: content.address, text: duplicateId.text };
    return (
      this.phase === 'serving' &&
      // The last release remembers an ID only with its message.
      (send === null || this.#deps.isCurrent()) &&
      !this.#deps.changes.isPending(name) &&
      !broker.duplicateIds.has(sender, submission) &&
      broker.deliverDirect(content, pairClock.now(), send)
    );
  }

  whyFull(sender: Sender, submission: Submission): Rejection | null {
    const { broker, spaceGate } = this.#context;
    const { qos, payload, properties } = submission.content;
    // A full queue drops a message with QoS 0.
    const full = qos === 0 ? null : spaceGate.whyFull({ sender, sends: [withCurrentId(broker, submission)] });
    if (full !== null) this.#noteRefusal(full.address, payload.length + properties.length);
    return full;
  }

  isFull(name: string): boolean {
    const { broker } = this.#context;
    const [found, live] = [this.#context.broker.queues.get(name), broker.queue(name)];
    if (live !== null && broker.space.isBlocked(live)) return true;
    if (found?.settings.bounds.whenFull !== 'refuse') return false;
    const { queue, settings } = found;
    if (queue.length >= settings.bounds.messages) return true;
    if (queue.length > 0 && queue.bytes >= (this.#refusedAt.get(found) ?? settings.bounds.bytes)) return true;
    this.#refusedAt.delete(found);
    return false;
  }

  submit(
    sender: Sender,
    submission: Submission,
    done: (outcome: SubmitOutcome) => void,
    origin: object = submission,
  ): void {
    const at = this.#context.pairClock.now();
    const { content, duplicateId } = withCurrentId(this.#context.broker, submission);
    this.restoreEvicted([submission]);
    proposeSends(this.#context, { type: 'submit', sender, at, content, duplicateId }, [origin], (outcome) => {
      if (outcome.type === 'accepted' && outcome.unrouted !== undefined) submission.onUnrouted?.();
      if (outcome.type === 'accepted' && outcome.duplicates > 0)
        this.#deps.duplicates.report(sender, [submission], 1);
      if (outcome.type === 'rejected' && outcome.why === 'full')
        this.#noteRefusal(outcome.address, content.payload.length + content.properties.length);
      done(outcome);
    });
  }

  publishLater(submission: Submission, container: string): Submission {
    this.ensureDelayedQueue();
    return intoDelayedQueue(submission, container, this.#context.pairClock.now());
  }

  ensureDelayedQueue(): void {
    if (!this.#deps.changes.willExist(DELAYED_QUEUE.name))
      this.#deps.changes.define(this.#deps.resolver.resolve(DELAYED_QUEUE));
  }

  /** A message may have waited, or been in an open transaction, while its empty queue was evicted. */
  readonly restoreEvicted = (sends: readonly Submission[]): void => {
    if (!this.#deps.unused.hasEvicted) return;
    for (const { content } of sends) {
      const name = content.address.startsWith(QUEUES) ? content.address.slice(QUEUES.length) : '';
      if (this.#deps.unused.takeEvicted(name) && !this.#deps.changes.willExist(name))
        this.#deps.changes.define(this.#deps.resolver.resolve(automaticQueue(name)));
    }
  };

  /** Later operations of the same journal entry may have made space for these `bytes`. */
  #noteRefusal(address: string, bytes: number): void {
    const prefix = queueAddress('');
    const found = address.startsWith(prefix)
      ? this.#context.broker.queues.get(address.slice(prefix.length))
      : null;
    if (found !== null && found.queue.bytes + bytes > found.settings.bounds.bytes)
      this.#refusedAt.set(found, found.queue.bytes);
  }
}
