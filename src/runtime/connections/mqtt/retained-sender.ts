/**
 * Sends a connected client the retained messages of its subscriptions, one batch after the other. A client
 * that subscribes to a million of them needs little memory and does not delay other clients, and it gets all
 * of them however slowly it reads.
 * Source: core/broker/retained/retained-replays.ts; MQTT-3.3.1-6 of 3.1.1; PROTOCOL.md §2 Ack.
 */
import { turnsOf, type Cancel } from '../../../base/index.ts';
import {
  isFullFor,
  isPartOfReplay,
  type OpId,
  type Qos,
  type RetainedReplay,
  type ReplayBatch,
  type Session,
} from '../../../core/broker/index.ts';
import type { ConsumerAccount } from '../delivery/consumer-account.ts';
import type { MqttContext, ReplayBatchLimits } from './context.ts';

export const REPLAY_BATCH: ReplayBatchLimits = { messages: 500, bytes: 256 * 1024, prefetch: 50_000 };

/**
 * A batch starts below this part of `mqtt.backlogSizeMax`, and adds as much. The rest is for live messages with QoS 0, which
 * can't wait.
 */
export const REPLAY_PART = 1 / 4;

/** The memory for each topic that a search may find: while it runs, and afterwards. */
const TOPIC_BYTES = { searching: 16, found: 8 } as const;

/**
 * Progress through the topics of one replay. Those before `at` are done. `isComplete`: no more topics follow.
 */
type ReplayCursor = Readonly<{
  filter: string;
  through: OpId;
  addresses: readonly string[];
  isComplete: boolean;
}> & {
  at: number;
};

export type RetainedSenderDeps = Readonly<{
  context: MqttContext;
  session: Session;
  memory: Pick<ConsumerAccount, 'holdSearch'>;
  /** Returns true if the client has space and everything below this number in its queue was sent. */
  isRead: (through: number) => boolean;
  /** Called when there is something new to deliver. */
  onQueued: () => void;
}>;

export class RetainedSender {
  readonly #deps: RetainedSenderDeps;
  #cursor: ReplayCursor | null = null;
  #isStopped = false;
  #isRunning = false;
  #cancel: Cancel | null = null;
  /** The messages of the last batch have lower numbers in the queue. */
  #queuedThrough = 0;

  constructor(deps: RetainedSenderDeps) {
    this.#deps = deps;
  }

  end(): void {
    this.#isStopped = true;
    this.#cursor = null;
    this.#cancel?.();
  }

  /** Sends the next batch, if the client is ready. */
  sendNext(): void {
    const { session, context, isRead } = this.#deps;
    const replay = session.replays.first;
    if (replay === null && this.#cursor !== null) this.#forgetCursor();
    if (replay === null || this.#isStopped || this.#isRunning || !isRead(this.#queuedThrough)) return;
    if (session.isDurable && context.isThrottling()) return;
    const batch = this.#nextBatch(replay);
    if (batch === null) return;
    this.#isRunning = true;
    if (session.isDurable) {
      context.propose({ type: 'recall', clientId: session.clientId, ...batch }, () => this.#proceed());
      return;
    }
    context.broker.replayLocal(session, batch);
    this.#queuedThrough = session.queue.next;
    // Let other clients have their turn before this batch is sent, unless it is being sent already, and
    // before the next batch.
    this.#cancel = context.clock.after(0, () => this.#proceed());
  }

  #forgetCursor(): void {
    this.#cursor = null;
    this.#deps.memory.holdSearch(0);
  }

  #proceed(): void {
    const { session, onQueued } = this.#deps;
    if (this.#isStopped) return;
    this.#isRunning = false;
    this.#queuedThrough = session.queue.next;
    onQueued();
  }

  /** Cuts the next batch. Returns null if the queue has no space, because its messages come first, or during a search. */
  #nextBatch(replay: RetainedReplay): ReplayBatch | null {
    const { broker, pairClock, replayBatch, options } = this.#deps.context;
    const bytesMax = Math.min(replayBatch.bytes, REPLAY_PART * options.backlogSizeMax);
    const { queue, bounds, subscriptions } = this.#deps.session;
    const filled = { length: queue.length, bytes: queue.bytes };
    const now = pairClock.now();
    const { filter, through } = replay;
    const granted = subscriptions.get(filter)?.qos ?? 0;
    const cursor = this.#cursorOf(replay, granted);
    this.#isRunning = cursor === null;
    if (cursor === null) return null;
    const addresses: string[] = [];
    let { after } = replay;
    let bytes = 0;
    while (addresses.length < replayBatch.messages && bytes < bytesMax) {
      const address = cursor.addresses[cursor.at];
      if (address === undefined) {
        this.#forgetCursor();
        return { filter, through, addresses, after: cursor.isComplete ? null : after };
      }
      const found = broker.retainedAt(address);
      const message = found !== null && isPartOfReplay(found, replay, granted) ? found : null;
      const isIncluded = message !== null && !message.hasExpired(now);
      // A message that is larger than the whole queue is dropped later.
      if (isIncluded && granted > 0 && message.qos > 0 && message.bytes <= bounds.bytes) {
        if (isFullFor(filled, bounds, message)) break;
        filled.length += 1;
        filled.bytes += message.bytes;
      }
      cursor.at += 1;
      if (message === null) continue;
      after = message.opId;
      if (!isIncluded) continue;
      addresses.push(address);
      bytes += address.length + message.bytes;
    }
    if (addresses.length === 0) return null;
    return { filter, through, addresses, after };
  }

  /**
   * Returns the progress of this replay. Starts a new one if another server, connection or subscription
   * started the replay, or if the known topics are used up. Returns null if the search for them needs more turns.
   */
  #cursorOf(replay: RetainedReplay, granted: Qos): ReplayCursor | null {
    const { filter, through } = replay;
    const previous = this.#cursor;
    const isSame = previous?.filter === filter && previous.through === through;
    if (isSame && (previous.isComplete || previous.at < previous.addresses.length)) return previous;
    const { broker, clock, replayBatch, deliveryBudget } = this.#deps.context;
    const { memory } = this.#deps;
    this.#cursor = null;
    // While many clients search, each keeps fewer topics and searches more often.
    const share = Math.floor(deliveryBudget.searchBytesMax / TOPIC_BYTES.searching);
    const countMax = Math.min(replayBatch.prefetch, Math.max(share, replayBatch.messages));
    const search = broker.retainedAddresses(replay, granted, countMax);
    this.#cancel = turnsOf(clock).start(search, (addresses) => {
      this.#cursor = { filter, through, addresses, isComplete: addresses.length < countMax, at: 0 };
      memory.holdSearch(TOPIC_BYTES.found * addresses.length);
      if (!this.#isRunning) return;
      this.#isRunning = false;
      this.#deps.onQueued();
    });
    // A short search has finished already.
    const found = this.#cursor as ReplayCursor | null;
    if (found === null) memory.holdSearch(TOPIC_BYTES.searching * countMax);
    return found;
  }
}
