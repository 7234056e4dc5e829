/**
 * Receives messages from the other broker for a forward, and publishes them here. A message is acknowledged when both
 * servers have it, and with QoS 2 it is published once, even across a takeover.
 */
import { topicMatches, type Op } from '../../../../core/broker/index.ts';
import { mappedTopic } from '../../core/index.ts';
import {
  pairsPassed,
  REASON,
  sharedFilter,
  withPair,
  type PacketWriter,
  type Publish,
  type ServerAck,
} from '../../../../core/mqtt/index.ts';
import type { ForwardLinkDeps } from '../forward-link.ts';
import { FORWARD_RECEIVE_MAX } from './broker-connection.ts';

/** A message, or a PUBREL. `sequence`: as they have arrived. */
type InboundPacket = Readonly<{ sequence: number; packet: Publish | ServerAck }>;

export type ForwardReceiverDeps = Readonly<{
  link: ForwardLinkDeps;
  isDiskFull: () => boolean;
  /** True while the standby can't keep up. Messages are then published one at a time. */
  isCongested: () => boolean;
  writer: PacketWriter;
  write: (bytes: Uint8Array) => void;
  /** Stops reading from the other broker, or starts again. */
  pause: (isPaused: boolean) => void;
}>;

/** Delay before retrying messages that could not be published. */
const RETRY_MS = 1_000;
/** The longest topic that MQTT can carry. */
const TOPIC_MAX = 0xffff;

export class ForwardReceiver {
  readonly #deps: ForwardReceiverDeps;
  /** The subscriptions without the names of groups. */
  readonly #filters: readonly string[];
  #arrived = 0;
  #uncommitted = 0;
  /** What can't be published yet, in order. The other broker gets no answer meanwhile. */
  #waiting: InboundPacket[] = [];
  #isBackingOff = false;
  #isPaused = false;
  #isStopped = false;

  constructor(deps: ForwardReceiverDeps) {
    const { level } = deps.writer;
    this.#deps = deps;
    this.#filters = deps.link.target.forward.back.from.map((text) => sharedFilter(level, text).filter);
  }

  /** Stops answering. */
  stop(): void {
    this.#isStopped = true;
  }

  onPacket(packet: InboundPacket['packet']): void {
    if (packet.type === 'publish' && packet.qos === 0 && this.#deps.isDiskFull()) return;
    this.#arrived += 1;
    this.#waiting.push({ sequence: this.#arrived, packet });
    this.proceed();
  }

  /** Publishes the waiting messages, if the server accepts messages. Call this when that may have changed. */
  proceed(): void {
    while (!this.#mustWait()) {
      const next = this.#waiting.shift();
      if (next === undefined) break;
      this.#publish(next);
    }
    // A broker keeps to that number, except with QoS 0.
    const mustPause = this.#waiting.length > FORWARD_RECEIVE_MAX;
    if (mustPause === this.#isPaused) return;
    this.#isPaused = mustPause;
    this.#deps.pause(mustPause);
  }

  #mustWait(): boolean {
    const { link, isDiskFull } = this.#deps;
    if (this.#isStopped || this.#isBackingOff || this.#waiting.length === 0 || link.isHoldingBack())
      return true;
    if (this.#uncommitted > 0 && this.#deps.isCongested()) return true;
    if (isDiskFull()) this.#backOff();
    return this.#isBackingOff;
  }

  #backOff(): void {
    if (this.#isBackingOff) return;
    this.#isBackingOff = true;
    this.#deps.link.clock.after(RETRY_MS, () => {
      this.#isBackingOff = false;
      this.proceed();
    });
  }

  #publish(inbound: InboundPacket): void {
    const { packet } = inbound;
    this.#uncommitted += 1;
    this.#deps.link.propose(this.#opOf(packet), ({ type }) => {
      this.#uncommitted -= 1;
      if (this.#isStopped) return;
      if (type !== 'refused') return this.#acknowledge(packet);
      // The queue of a subscriber is full. The other broker keeps the message meanwhile.
      this.#waiting.push(inbound);
      this.#waiting.sort((a, b) => a.sequence - b.sequence);
      this.#backOff();
    });
  }

  #opOf(packet: InboundPacket['packet']): Op {
    const { target, reader, pair, now } = this.#deps.link;
    const { clientId } = reader;
    if (packet.type !== 'publish') return { type: 'release', clientId, packetId: packet.packetId };
    const { topic, payload, qos, isRetained, packetId, expirySeconds, properties } = packet;
    const address = mappedTopic(target.forward.back.topic, topic);
    // The broker keeps subscriptions that the profile does not have any more.
    const isWanted = this.#filters.some((filter) => topicMatches(filter, topic));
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

  #acknowledge(packet: InboundPacket['packet']): void {
    const { writer, write } = this.#deps;
    const { packetId } = packet;
    if (packet.type !== 'publish') write(writer.pubcomp(packetId, REASON.success));
    else if (packet.qos === 1) write(writer.puback(packetId, REASON.success));
    else if (packet.qos === 2) write(writer.pubrec(packetId, REASON.success));
  }
}
