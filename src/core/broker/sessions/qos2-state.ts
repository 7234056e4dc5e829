/**
 * The QoS 2 state of a durable session, kept so that no message is accepted from its client or delivered to it twice,
 * whichever server is active. It is part of the replicated state and changes only with committed operations. Source:
 * MQTT-4.3.3-1, MQTT-4.3.3-2, MQTT-4.4.0-1.
 *
 * The spec's figure 4.3 shows two methods for the receiver. This is method B: a message goes to its
 * subscribers when it arrives, and only its packet identifier is kept until the client releases it. Method A
 * would keep the whole message until then, and deliver it one round trip later.
 */
export type StoredQos2State = Readonly<{
  assignedThrough: number;
  received: Iterable<number>;
  releasing: Iterable<number>;
}>;

export class Qos2State {
  /** Packet identifiers of messages that the client has sent and not released yet. */
  readonly received: Set<number>;
  /**
   * Messages with lower numbers may be in flight with QoS 2, and a full queue doesn't drop them. No others
   * are in flight with QoS 2.
   */
  assignedThrough: number;
  /**
   * Numbers of messages that the client has received but not completed. A PUBREL is sent for each, in this
   * order. Source: MQTT-4.6.0-4.
   */
  readonly releasing: Set<number>;

  /** True if the stored state has it in its present form. */
  isStored = true;
  /** True if the stored state has a key for it. */
  wasStored = false;

  constructor(stored: StoredQos2State = { assignedThrough: 0, received: [], releasing: [] }) {
    this.assignedThrough = stored.assignedThrough;
    this.received = new Set(stored.received);
    this.releasing = new Set(stored.releasing);
  }

  /** Number of unfinished handshakes. */
  get size(): number {
    return this.received.size + this.releasing.size;
  }

  /** True if there is nothing to store, as in sessions without QoS 2. */
  get isEmpty(): boolean {
    return this.assignedThrough === 0 && this.received.size === 0 && this.releasing.size === 0;
  }
}
