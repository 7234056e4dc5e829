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
import { lowerQos, NO_OP_ID, type Message, type OpId, type Qos } from '../operations/message.ts';
import type { ReplayBatch } from '../operations/op.ts';

/**
 * The state of a replay for one filter. It still has to deliver the messages published after `after`, up to `through`,
 * or up to `qos0Through` if they are sent with QoS 0.
 */
export type RetainedReplay = Readonly<{ filter: string; after: OpId; through: OpId; qos0Through: OpId }>;

export const isAfter = (a: OpId, b: OpId): boolean => a.seq > b.seq || (a.seq === b.seq && a.index > b.index);

const isSame = (a: OpId, b: OpId): boolean => a.seq === b.seq && a.index === b.index;

/** The replays of one session, one for each filter. */
export class RetainedReplays {
  readonly #byFilter = new Map<string, RetainedReplay>();

  get isEmpty(): boolean {
    return this.#byFilter.size === 0;
  }

  all(): Iterable<RetainedReplay> {
    return this.#byFilter.values();
  }

  /** The replay to continue next; null if there is none. */
  get first(): RetainedReplay | null {
    for (const replay of this.all()) return replay;
    return null;
  }

  /** Starts a replay. One in progress for the same filter starts again. */
  begin(filter: string, through: OpId): void {
    this.restore({ filter, after: NO_OP_ID, through, qos0Through: through });
  }

  restore(replay: RetainedReplay): void {
    this.#byFilter.set(replay.filter, replay);
  }

  /**
   * Returns the replay that the batch belongs to; null if it is complete or has been restarted since the batch was
   * made.
   */
  forBatch({ filter, through }: ReplayBatch): RetainedReplay | null {
    const replay = this.#byFilter.get(filter) ?? null;
    return replay !== null && isSame(replay.through, through) ? replay : null;
  }

  /** Extends all replays for QoS 0 to `opId`, where the client has reconnected. */
  onReconnect(opId: OpId): void {
    for (const replay of this.all()) this.restore({ ...replay, qos0Through: opId });
  }

  /** Records that a batch was delivered. */
  advance(replay: RetainedReplay, after: OpId | null): void {
    if (after === null) this.end(replay.filter);
    // Two successive connections of a client may have made the same batch.
    else if (isAfter(after, replay.after)) this.#byFilter.set(replay.filter, { ...replay, after });
  }

  /** Ends the replay of a subscription that is gone. */
  end(filter: string): void {
    this.#byFilter.delete(filter);
  }
}

/** True if the message is part of the replay. `granted`: QoS of the subscription. */
export const isPartOfReplay = ({ opId, qos }: Message, replay: RetainedReplay, granted: Qos): boolean =>
  isAfter(opId, replay.after) &&
  !isAfter(opId, lowerQos(qos, granted) === 0 ? replay.qos0Through : replay.through);
