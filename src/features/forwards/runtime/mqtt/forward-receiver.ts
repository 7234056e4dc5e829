/**
 * Receives messages from the other broker for a forward, and publishes them here. A message is acknowledged when both
 * servers have it, and with QoS 2 it is published once, even across a takeover.
 */
import { visibleText } from '../../../../base/index.ts';
import {
  isPermanent,
  NO_SENDER,
  refusesOnlyRetaining,
  topicMatches,
  type MessageContent,
  type Op,
  type Refused,
} from '../../../../core/broker/index.ts';
import { mappedTopic } from '../../core/index.ts';
import {
  pairsPassed,
  REASON,
  sharedFilter,
  withPair,
  type PacketWriter,
  type Publish,
  type Reason,
  type ServerAck,
} from '../../../../core/mqtt/index.ts';
import {
  type Admission,
  type ConnectionContext,
  type Waiter,
} from '../../../../runtime/connections/index.ts';
import type { ForwardLinkDeps } from '../forward-link.ts';
import { FORWARD_RECEIVE_MAX } from './broker-connection.ts';

/** A message, or a PUBREL. `sequence`: as they have arrived. */
type InboundPacket = Readonly<{ sequence: number; packet: Publish | ServerAck }>;

/** What the receivers of a forward need from the server. */
export type ReceiverHost = Readonly<{
  admission: Admission;
  warn: (code: string, text: string) => void;
  onDropped: () => void;
  context: Pick<ConnectionContext, 'broker' | 'spaceGate' | 'isDiskFull' | 'congestion'>;
}>;

export type ForwardReceiverDeps = ReceiverHost &
  Readonly<{
    link: ForwardLinkDeps;
    writer: PacketWriter;
    write: (bytes: Uint8Array) => void;
    /** Stops reading from the other broker, or starts again. */
    pause: (isPaused: boolean) => void;
  }>;

const NO_TOPIC: Refused = {
  reason: 'topic',
  why: 'its topic here would be empty or start with $. Change back.topic',
};

const messageText = ({ topic }: Publish): string =>
  `the other broker's message to "${visibleText(topic.slice(0, 200))}"`;

export class ForwardReceiver implements Waiter {
  readonly clientId = null;
  readonly #deps: ForwardReceiverDeps;
  /** The subscriptions without the names of groups. */
  readonly #filters: readonly string[];
  #arrived = 0;
  #uncommitted = 0;
  /** What can't be published yet, in order. The other broker gets no answer meanwhile. */
  #waiting: InboundPacket[] = [];
  /** `blocked`: at the gate. `catchingUp`: after that, as many messages as fit are in flight together, until none waits. */
  #state: 'flowing' | 'blocked' | 'catchingUp' | 'stopped' = 'flowing';
  #isPaused = false;

  constructor(deps: ForwardReceiverDeps) {
    const { level } = deps.writer;
    this.#deps = deps;
    this.#filters = deps.link.target.forward.back.from.map((text) => sharedFilter(level, text).filter);
  }

  /** Stops answering. */
  stop(): void {
    this.#state = 'stopped';
    this.#deps.context.spaceGate.leave(this);
  }

  retry(): void {
    this.#state = 'catchingUp';
    this.proceed();
  }

  onPacket(packet: InboundPacket['packet']): void {
    if (packet.type === 'publish' && packet.qos === 0 && this.#deps.context.isDiskFull())
      return this.#drop(packet, 'it has QoS 0, and a disk of the pair is almost full');
    this.#arrived += 1;
    this.#waiting.push({ sequence: this.#arrived, packet });
    this.proceed();
  }

  /** Publishes the waiting messages, if the server accepts messages. Call this when that may have changed. */
  proceed(): void {
    if (this.#state === 'flowing' || (this.#state === 'catchingUp' && this.#uncommitted === 0))
      this.#publishWaiting();
    // A broker keeps to that number, except with QoS 0.
    const mustPause = this.#waiting.length > FORWARD_RECEIVE_MAX;
    if (mustPause === this.#isPaused) return;
    this.#isPaused = mustPause;
    this.#deps.pause(mustPause);
  }

  #publishWaiting(): void {
    const { admission, context, link, warn } = this.#deps;
    const plan = this.#state === 'catchingUp' ? context.broker.submissions.planner() : null;
    for (let next = this.#waiting[0]; next !== undefined; next = this.#waiting[0]) {
      // While the standby can't keep up, messages are published one at a time.
      if (link.isHoldingBack() || (this.#uncommitted > 0 && context.congestion() !== null)) return;
      if (context.isDiskFull()) return this.#block();
      const { packet } = next;
      let content = packet.type === 'publish' ? this.#admit(packet) : null;
      if (content !== null && packet.type === 'publish' && packet.qos > 0 && !this.#isRepeat(packet)) {
        if (!('reason' in content)) {
          if (plan?.(NO_SENDER, content) === 'full' && this.#uncommitted > 0) return;
          if (context.spaceGate.isFullFor(content, link.reader.clientId))
            content = admission.whyRefused(content);
        }
        if ('reason' in content && !this.#mayRefuse(content)) {
          warn('LS_FORWARD_FULL', `${messageText(packet)} waits, because ${content.why}`);
          return this.#block();
        }
      }
      context.spaceGate.leave(this);
      this.#waiting.shift();
      this.#publish(next, content);
    }
    this.#state = 'flowing';
  }

  /** The other broker keeps the messages meanwhile. */
  #block(): void {
    this.#state = 'blocked';
    this.#deps.context.spaceGate.wait(this, null);
  }

  /** A repeat was admitted when it first arrived, and its packet ID must still be released. */
  #isRepeat({ qos, packetId }: Publish): boolean {
    return qos === 2 && this.#deps.link.reader.qos2.received.has(packetId);
  }

  #publish(inbound: InboundPacket, content: MessageContent | Refused | null): void {
    const { packet } = inbound;
    const { packetId } = packet;
    const { admission, link, writer, write } = this.#deps;
    const { clientId } = link.reader;
    if (packet.type !== 'publish')
      return this.#propose({ type: 'release', clientId, packetId }, () =>
        write(writer.pubcomp(packetId, REASON.success)),
      );
    // The barrier keeps the answers in order.
    if (content === null || 'reason' in content)
      return this.#propose({ type: 'barrier' }, () => this.#finish(inbound, packet, content));
    this.#propose(
      packet.qos === 2
        ? { type: 'receive', clientId, packetId, ...content }
        : { type: 'publish', from: clientId, ...content },
      (isRefused) => this.#finish(inbound, packet, isRefused ? admission.whyRefused(content) : null),
    );
  }

  #propose(op: Op, done: (isRefused: boolean) => void): void {
    this.#uncommitted += 1;
    this.#deps.link.propose(op, ({ type }) => {
      this.#uncommitted -= 1;
      if (this.#state !== 'stopped') done(type === 'refused');
      if (this.#state === 'catchingUp') this.proceed();
    });
  }

  /** Returns null if the message is not meant for this pair. */
  #admit(packet: Publish): MessageContent | Refused | null {
    const { admission, link, warn } = this.#deps;
    const { target, reader, pair } = link;
    const { topic, payload, qos, isRetained, expirySeconds, properties } = packet;
    // The broker keeps subscriptions that the profile does not have any more.
    const isWanted = this.#filters.some((filter) => topicMatches(filter, topic));
    if (!isWanted || pairsPassed(properties).includes(pair)) return null;
    const address = mappedTopic(target.forward.back.topic, topic);
    if (address === '' || address.startsWith('$')) return NO_TOPIC;
    const now = link.now();
    const content = {
      address,
      payload,
      qos,
      isRetained,
      properties: withPair(properties, pair),
      expiresAt: expirySeconds === null ? null : now + expirySeconds * 1000,
      arrivedAt: now,
    };
    const admitted = admission.admit(content, reader.clientId, now);
    if (!('reason' in admitted) || !refusesOnlyRetaining(admitted)) return admitted;
    warn('LS_FORWARD_RETAINED', `${messageText(packet)} was not retained, because ${admitted.why}`);
    return admission.admit({ ...content, isRetained: false }, reader.clientId, now);
  }

  #finish(inbound: InboundPacket, packet: Publish, refusal: Refused | null): void {
    if (refusal === null || this.#isRepeat(packet)) return this.#answer(packet, REASON.success);
    if (this.#mayRefuse(refusal) || packet.qos === 0) {
      this.#drop(packet, refusal.why);
      return this.#answer(
        packet,
        refusal.reason === 'topic' ? REASON.topicNameInvalid : REASON.quotaExceeded,
      );
    }
    // Another message in flight has taken its space.
    this.#waiting.push(inbound);
    this.#waiting.sort((a, b) => a.sequence - b.sequence);
    this.#state = 'catchingUp';
  }

  /** MQTT 3.1.1 could only acknowledge the message, so it stays with the other broker until the limit is raised. */
  #mayRefuse(refusal: Refused): boolean {
    return isPermanent(refusal) && this.#deps.writer.level === 5;
  }

  #drop(packet: Publish, why: string): void {
    this.#deps.onDropped();
    this.#deps.warn('LS_FORWARD_DROPPED', `${messageText(packet)} was dropped, because ${why}`);
  }

  /** MQTT 3.1.1 has no reason codes. */
  #answer({ qos, packetId }: Publish, reason: Reason): void {
    const { writer, write } = this.#deps;
    if (qos > 0) write(writer[qos === 1 ? 'puback' : 'pubrec'](packetId, reason));
  }
}
