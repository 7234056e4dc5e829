/** Encodes forwarded messages as PUBLISH packets, and knows which ones the other broker would not take. */
import {
  NO_PROPERTIES,
  type Message,
  type MessageContent,
  type QueuedMessage,
} from '../../../../core/broker/index.ts';
import { toMqtt } from '../../../../core/translation/index.ts';
import { remoteTopicFor, whyOverCloudLimits, type CloudLimits } from '../../core/index.ts';
import {
  encodePublish,
  pairsPassed,
  publishSize,
  secondsLeft,
  withPair,
  type Connack,
  type ProtocolLevel,
  type PublishContent,
  type PublishHeader,
  type OutboundPublish,
} from '../../../../core/mqtt/index.ts';
import type { ForwardLinkDeps } from '../forward-link.ts';

/** A message that has passed this many pairs goes no further. */
const PAIRS_MAX = 8;
/** Upper limit of the bytes that forwarding adds to a message. */
const ADDED_MAX = 1_024;

export type PublishEncoderDeps = Readonly<{
  link: Pick<ForwardLinkDeps, 'target' | 'pair' | 'marks' | 'now' | 'toWall'>;
  level: ProtocolLevel;
  limits: CloudLimits;
  connack: Pick<Connack, 'packetSizeMax' | 'isRetainAvailable' | 'receiveMax'>;
}>;

export class PublishEncoder {
  readonly #deps: PublishEncoderDeps;
  /** The last second that was formatted, and its text up to the milliseconds. */
  #second = { from: NaN, text: '' };
  /** The last message that was translated, because it is checked before it is sent. */
  #translated: Readonly<{ message: Message; content: MessageContent }> | null = null;

  constructor(deps: PublishEncoderDeps) {
    this.#deps = deps;
  }

  /** How many unacknowledged messages the broker accepts. */
  get receiveMax(): number {
    return Math.max(1, this.#deps.connack.receiveMax);
  }

  /** `sending`: for a message of the forward's queue. */
  packet(queued: QueuedMessage, sending: Pick<OutboundPublish, 'packetId' | 'isDup'>): Buffer {
    return encodePublish(this.#deps.level, this.#contentOf(queued), this.#flagsOf(queued, sending), true);
  }

  /** A retained message about the forward itself. */
  status(topic: string, payload: string): Buffer {
    const { level, connack } = this.#deps;
    const content = { address: topic, payload: Buffer.from(payload), properties: NO_PROPERTIES };
    const flags = { qos: 0, packetId: 0, isDup: false, ids: [], alias: null, expirySeconds: null } as const;
    return encodePublish(level, content, { ...flags, isRetained: connack.isRetainAvailable }, true);
  }

  /** Returns why the other broker would not take the message; null if it would. */
  whyRefused(queued: QueuedMessage): string | null {
    const { level, link, limits, connack } = this.#deps;
    const { address, payload, properties } = this.#inMqttForm(queued.message);
    const bytes = payload.length + properties.length;
    if (pairsPassed(properties).length >= PAIRS_MAX) return `it has passed ${PAIRS_MAX} pairs`;
    const topic = remoteTopicFor(link.target.forward, address);
    if (topic === '') return 'its topic would be empty at the other broker';
    const why = whyOverCloudLimits(limits, topic, payload.length, this.#isRetained(queued));
    if (why !== null || bytes + 3 * topic.length + ADDED_MAX <= connack.packetSizeMax) return why;
    const flags = this.#flagsOf(queued, { packetId: 1, isDup: false });
    return publishSize(level, this.#contentOf(queued), flags) <= connack.packetSizeMax
      ? null
      : `the other broker takes packets of up to ${connack.packetSizeMax} bytes`;
  }

  #inMqttForm(message: Message): MessageContent {
    if (message.header === undefined) return message;
    if (this.#translated?.message !== message) this.#translated = { message, content: toMqtt(message) };
    return this.#translated.content;
  }

  #contentOf({ message }: QueuedMessage): PublishContent {
    const { level, link } = this.#deps;
    const { arrivedAt, payload, properties: own } = this.#inMqttForm(message);
    const address = remoteTopicFor(link.target.forward, message.address);
    if (level !== 5) return { address, payload, properties: NO_PROPERTIES };
    const properties = withPair(own, link.pair, {
      'lockstep-id': `${link.pair}/${link.marks.idOf(message)}`,
      'lockstep-time': arrivedAt === undefined ? undefined : this.#timeText(link.toWall(arrivedAt)),
    });
    return { address, payload, properties };
  }

  /** Like `toISOString`, which takes too long to call for each message. */
  #timeText(at: number): string {
    const ms = at % 1000;
    if (at - ms !== this.#second.from)
      this.#second = { from: at - ms, text: new Date(at).toISOString().slice(0, -4) };
    return `${this.#second.text}${String(ms).padStart(3, '0')}Z`;
  }

  #isRetained({ isRetained }: QueuedMessage): boolean {
    const { link, connack } = this.#deps;
    return isRetained && connack.isRetainAvailable && link.target.forward.retained !== 'none';
  }

  #flagsOf(
    queued: QueuedMessage,
    { packetId, isDup }: Pick<OutboundPublish, 'packetId' | 'isDup'>,
  ): PublishHeader {
    const { link } = this.#deps;
    const {
      message: { expiresAt },
      qos,
    } = queued;
    const left = secondsLeft(expiresAt, link.now()) ?? 0;
    return {
      qos,
      packetId,
      isDup,
      isRetained: this.#isRetained(queued),
      ids: [],
      alias: null,
      // None if it has expired and is sent anyway.
      expirySeconds: left > 0 ? left : null,
    };
  }
}
