/**
 * Replays retained messages to a session whose filter has wildcards. There may be a million of them, so they are
 * delivered in batches, as fast as the client takes them. Both servers know the progress of each replay, but only the
 * active server looks up the matching addresses.
 *
 * A replay covers the messages published before its subscription, in order of publication. Later messages arrive as
 * normal ones. If a message was replaced or deleted in the meantime, the replay has nothing to deliver for its
 * address. A client that is disconnected misses messages with QoS 0. So for these, the replay extends to the time when
 * the client reconnected. Source: MQTT-3.3.1-6 of 3.1.1; MQTT 5.0 §3.3.1.3.
 */
import { lowerQos, NOWHERE, type Message, type Place, type Qos } from '../operations/message.ts';
import type { RecallPiece } from '../operations/op.ts';

/**
 * The state of a replay for one filter. It still has to deliver the messages published after `after`, up to `through`,
 * or up to `passingThrough` if they are sent with QoS 0.
 */
export type Recall = Readonly<{ filter: string; after: Place; through: Place; passingThrough: Place }>;

export const isAfter = (a: Place, b: Place): boolean =>
  a.seq > b.seq || (a.seq === b.seq && a.index > b.index);

const isSame = (a: Place, b: Place): boolean => a.seq === b.seq && a.index === b.index;

/** The replays of one session, one for each filter. */
export class Recalls {
  readonly #byFilter = new Map<string, Recall>();

  get isEmpty(): boolean {
    return this.#byFilter.size === 0;
  }

  all(): Iterable<Recall> {
    return this.#byFilter.values();
  }

  /** The replay to continue next; null if there is none. */
  get first(): Recall | null {
    for (const recall of this.all()) return recall;
    return null;
  }

  /** Starts a replay. One in progress for the same filter starts again. */
  begin(filter: string, through: Place): void {
    this.restore({ filter, after: NOWHERE, through, passingThrough: through });
  }

  restore(recall: Recall): void {
    this.#byFilter.set(recall.filter, recall);
  }

  /**
   * Returns the replay that the batch belongs to; null if it is complete or has been restarted since the batch was
   * made.
   */
  of({ filter, through }: RecallPiece): Recall | null {
    const recall = this.#byFilter.get(filter) ?? null;
    return recall !== null && isSame(recall.through, through) ? recall : null;
  }

  /** Extends all replays for QoS 0 to `place`, where the client has reconnected. */
  cameBack(place: Place): void {
    for (const recall of this.all()) this.restore({ ...recall, passingThrough: place });
  }

  /** Records that a batch was delivered. */
  cameTo(recall: Recall, after: Place | null): void {
    if (after === null) this.end(recall.filter);
    // Two successive connections of a client may have made the same batch.
    else if (isAfter(after, recall.after)) this.#byFilter.set(recall.filter, { ...recall, after });
  }

  /** Ends the replay of a subscription that is gone. */
  end(filter: string): void {
    this.#byFilter.delete(filter);
  }
}

/** True if the message is part of the replay. `granted`: QoS of the subscription. */
export const isOf = ({ place, qos }: Message, recall: Recall, granted: Qos): boolean =>
  isAfter(place, recall.after) &&
  !isAfter(place, lowerQos(qos, granted) === 0 ? recall.passingThrough : recall.through);
