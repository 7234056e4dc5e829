/**
 * Sends a connected client the retained messages of its subscriptions, one batch after the other. A client
 * that subscribes to a million of them needs little memory and does not delay other clients, and it gets all
 * of them however slowly it reads.
 * Source: core/broker/recalls.ts; MQTT-3.3.1-6 of 3.1.1; PROTOCOL.md §2 Ack.
 */
import type { Cancel } from '../../../base/index.ts';
import {
  isFullFor,
  isOf,
  type Place,
  type Qos,
  type Recall,
  type RecallPiece,
  type Session,
} from '../../../core/broker/index.ts';
import type { MqttSurroundings, PieceSizes } from './surroundings.ts';

export const PIECES: PieceSizes = { messages: 500, bytes: 256 * 1024, found: 50_000 };

/**
 * Progress through the topics of one replay. Those before `at` are done. `isComplete`: no more topics follow.
 */
type Walk = Readonly<{ filter: string; through: Place; addresses: readonly string[]; isWhole: boolean }> & {
  at: number;
};

export type RecallerParts = Readonly<{
  around: MqttSurroundings;
  session: Session;
  /** Returns true if the client has space and everything below this number in its queue was sent. */
  isRead: (through: number) => boolean;
  /** Called when there is something new to deliver. */
  brought: () => void;
}>;

export class Recaller {
  readonly #parts: RecallerParts;
  #walk: Walk | null = null;
  #isOver = false;
  #isUnderWay = false;
  #cancel: Cancel | null = null;
  /** The messages of the last batch have lower numbers in the queue. */
  #broughtThrough = 0;

  constructor(parts: RecallerParts) {
    this.#parts = parts;
  }

  end(): void {
    this.#isOver = true;
    this.#walk = null;
    this.#cancel?.();
  }

  /** Sends the next batch, if the client is ready. */
  go(): void {
    const { session, around, isRead } = this.#parts;
    const recall = session.recalls.first;
    if (recall === null || this.#isOver || this.#isUnderWay || !isRead(this.#broughtThrough)) return;
    if (session.isDurable && around.isHoldingBack()) return;
    const piece = this.#cut(recall);
    if (piece === null) return;
    this.#isUnderWay = true;
    if (session.isDurable) {
      around.propose({ type: 'recall', clientId: session.clientId, ...piece }, () => this.#goOn());
      return;
    }
    around.broker.recallLocal(session, piece);
    this.#broughtThrough = session.queue.next;
    // Let other clients have their turn before this batch is sent, unless it is being sent already, and
    // before the next batch.
    this.#cancel = around.clock.after(0, () => this.#goOn());
  }

  #goOn(): void {
    const { session, brought } = this.#parts;
    if (this.#isOver) return;
    this.#isUnderWay = false;
    this.#broughtThrough = session.queue.next;
    brought();
  }

  /** Cuts the next batch. Returns null if the queue has no space, because its messages come first. */
  #cut(recall: Recall): RecallPiece | null {
    const { broker, pairClock, pieces } = this.#parts.around;
    const { queue, bounds, subscriptions } = this.#parts.session;
    const filled = { length: queue.length, bytes: queue.bytes };
    const now = pairClock.now();
    const { filter, through } = recall;
    const granted = subscriptions.get(filter)?.qos ?? 0;
    const walk = this.#walkOf(recall, granted);
    const addresses: string[] = [];
    let { after } = recall;
    let bytes = 0;
    while (addresses.length < pieces.messages && bytes < pieces.bytes) {
      const address = walk.addresses[walk.at];
      if (address === undefined) {
        this.#walk = null;
        return { filter, through, addresses, after: walk.isWhole ? null : after };
      }
      const found = broker.retainedAt(address);
      const message = found !== null && isOf(found, recall, granted) ? found : null;
      const comes = message !== null && !message.hasExpired(now);
      // A message that is larger than the whole queue is dropped later.
      if (comes && granted > 0 && message.qos > 0 && message.bytes <= bounds.bytes) {
        if (isFullFor(filled, bounds, message)) break;
        filled.length += 1;
        filled.bytes += message.bytes;
      }
      walk.at += 1;
      if (message === null) continue;
      after = message.place;
      if (!comes) continue;
      addresses.push(address);
      bytes += address.length + message.bytes;
    }
    if (addresses.length === 0) return null;
    return { filter, through, addresses, after };
  }

  /**
   * Returns the progress of this replay. Starts a new one if another server, connection or subscription
   * started the replay, or if the known topics are used up.
   */
  #walkOf(recall: Recall, granted: Qos): Walk {
    const { filter, through } = recall;
    const former = this.#walk;
    const isIts = former?.filter === filter && former.through === through;
    if (isIts && (former.isWhole || former.at < former.addresses.length)) return former;
    const { broker, pieces } = this.#parts.around;
    const addresses = broker.retainedAddresses(recall, granted, pieces.found);
    const isWhole = addresses.length < pieces.found;
    return (this.#walk = { filter, through, addresses, isWhole, at: 0 });
  }
}
