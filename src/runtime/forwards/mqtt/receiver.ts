/**
 * Receives messages from the other broker for a forward, and publishes them here. A message is acknowledged when both
 * servers have it, and with QoS 2 it is published once, even across a takeover.
 */
import { matches, type Op } from '../../../core/broker/index.ts';
import { mappedTopic } from '../../../core/forwards/index.ts';
import {
  pairsPassed,
  REASON,
  sharedFilter,
  withPair,
  type PacketWriter,
  type Publish,
  type ServerAck,
} from '../../../core/mqtt/index.ts';
import type { LinkParts } from '../link.ts';
import { RECEIVE_MAX } from './broker-connection.ts';

/** A message, or a PUBREL. `sequence`: as they have arrived. */
type Arrival = Readonly<{ order: number; packet: Publish | ServerAck }>;

export type ReceiverParts = Readonly<{
  link: LinkParts;
  lacksRoom: () => boolean;
  writer: PacketWriter;
  write: (bytes: Uint8Array) => void;
  /** Stops reading from the other broker, or starts again. */
  pause: (isPaused: boolean) => void;
}>;

/** Delay before retrying messages that could not be published. */
const AGAIN_MS = 1_000;
/** The longest topic that MQTT can carry. */
const TOPIC_MAX = 0xffff;

export class Receiver {
  readonly #parts: ReceiverParts;
  /** The subscriptions without the names of groups. */
  readonly #filters: readonly string[];
  #arrived = 0;
  /** What can't be published yet, in order. The other broker gets no answer meanwhile. */
  #waiting: Arrival[] = [];
  #isResting = false;
  #isPaused = false;
  #isOver = false;

  constructor(parts: ReceiverParts) {
    const { level } = parts.writer;
    this.#parts = parts;
    this.#filters = parts.link.target.forward.back.from.map((text) => sharedFilter(level, text).filter);
  }

  /** Stops answering. */
  end(): void {
    this.#isOver = true;
  }

  take(packet: Arrival['packet']): void {
    if (packet.type === 'publish' && packet.qos === 0 && this.#parts.lacksRoom()) return;
    this.#arrived += 1;
    this.#waiting.push({ order: this.#arrived, packet });
    this.goOn();
  }

  /** Publishes the waiting messages, if the server accepts messages. Call this when that may have changed. */
  goOn(): void {
    while (!this.#mustWait()) {
      const next = this.#waiting.shift();
      if (next === undefined) break;
      this.#publish(next);
    }
    // A broker keeps to that number, except with QoS 0.
    const mustPause = this.#waiting.length > RECEIVE_MAX;
    if (mustPause === this.#isPaused) return;
    this.#isPaused = mustPause;
    this.#parts.pause(mustPause);
  }

  #mustWait(): boolean {
    const { link, lacksRoom } = this.#parts;
    if (this.#isOver || this.#isResting || this.#waiting.length === 0 || link.isHoldingBack()) return true;
    if (lacksRoom()) this.#rest();
    return this.#isResting;
  }

  #rest(): void {
    if (this.#isResting) return;
    this.#isResting = true;
    this.#parts.link.clock.after(AGAIN_MS, () => {
      this.#isResting = false;
      this.goOn();
    });
  }

  #publish(arrival: Arrival): void {
    const { packet } = arrival;
    this.#parts.link.propose(this.#opOf(packet), ({ type }) => {
      if (this.#isOver) return;
      if (type !== 'refused') return this.#answer(packet);
      // The queue of a subscriber is full. The other broker keeps the message meanwhile.
      this.#waiting.push(arrival);
      this.#waiting.sort((a, b) => a.order - b.order);
      this.#rest();
    });
  }

  #opOf(packet: Arrival['packet']): Op {
    const { target, reader, pair, now } = this.#parts.link;
    const { clientId } = reader;
    if (packet.type !== 'publish') return { type: 'release', clientId, packetId: packet.packetId };
    const { topic, payload, qos, isRetained, packetId, expirySeconds, properties } = packet;
    const address = mappedTopic(target.forward.back.topic, topic);
    // The broker keeps subscriptions that the profile does not have any more.
    const isWanted = this.#filters.some((filter) => matches(filter, topic));
    const mayBePublished =
      address !== '' && !address.startsWith('$') && Buffer.byteLength(address) <= TOPIC_MAX;
    if (!isWanted || !mayBePublished || pairsPassed(properties).includes(pair)) return { type: 'barrier' };
    const content = {
      ...{ address, payload, qos, isRetained },
      properties: withPair(properties, pair),
      expiresAt: expirySeconds === null ? null : now() + expirySeconds * 1000,
      arrivedAt: now(),
    };
    return qos === 2
      ? { type: 'receive', clientId, packetId, ...content }
      : { type: 'publish', from: clientId, ...content };
  }

  #answer(packet: Arrival['packet']): void {
    const { writer, write } = this.#parts;
    const { packetId } = packet;
    if (packet.type !== 'publish') write(writer.pubcomp(packetId, REASON.success));
    else if (packet.qos === 1) write(writer.puback(packetId, REASON.success));
    else if (packet.qos === 2) write(writer.pubrec(packetId, REASON.success));
  }
}
