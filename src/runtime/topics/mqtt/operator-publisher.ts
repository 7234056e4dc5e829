/**
 * Publishes the messages of operators, with the limits and refusals that apply to an MQTT 5 client. Every message goes
 * through the journal, even with QoS 0, so a result means that both servers have it. Source: PROTOCOL.md §2 Ack.
 */
import { bytesText } from '../../../base/index.ts';
import {
  NO_PROPERTIES,
  excessOf,
  type MessageContent,
  type OpOutcome,
  type Qos,
  type QueueRefusal,
} from '../../../core/broker/index.ts';
import {
  cappedExpiry,
  encodeMessageProperties,
  isUtf8,
  publishSize,
  type NamedProperties,
  type SessionLimits,
} from '../../../core/mqtt/index.ts';
import type { BrokerPlugin, ConnectionContext } from '../../connections/index.ts';
import { refusal, topicErrors, type TopicRefusal } from '../errors.ts';
import { nameRefusal, textRefusal, topicRefusal } from '../topic-refusals.ts';

export type OperatorMessage = Readonly<{
  topic: string;
  payload: Uint8Array;
  qos: Qos;
  isRetained: boolean;
  expirySeconds: number | null;
  properties: Readonly<NamedProperties>;
}>;

/** How long a message waits while the server accepts nothing from clients, and how often it checks. */
const [WAIT_MS_MAX, CHECK_MS] = [10_000, 5] as const;

const QUEUE_REFUSALS: Readonly<Record<QueueRefusal, string>> = {
  unknown:
    'no queue has this name, and no client has subscribed to it. `lockstep queue list` shows all queues',
  tooLarge: 'it is larger than the sizeMax of a queue that would get it',
  selectors: 'its properties are too long for the selectors of its subscribers',
};
const RETAINED_LIMITS = {
  messages: 'mqtt.retainedMessagesMax',
  bytes: 'mqtt.retainedSizeMax',
  perClient: 'mqtt.retainedPerClientMax',
} as const;

const notPublished = (why: string): TopicRefusal =>
  refusal('LS_TOPIC_PUBLISH', topicErrors.LS_TOPIC_PUBLISH(why));

export class OperatorPublisher implements BrokerPlugin {
  readonly #context: ConnectionContext;
  readonly #queueRefusal: (content: MessageContent) => QueueRefusal | null;
  /** Each gives up waiting for a commit. */
  readonly #pending = new Set<() => void>();
  #isActive = false;

  constructor(context: ConnectionContext, queueRefusal: (content: MessageContent) => QueueRefusal | null) {
    this.#context = context;
    this.#queueRefusal = queueRefusal;
  }

  begin(): void {
    this.#isActive = true;
  }

  end(): void {
    this.#isActive = false;
    for (const giveUp of this.#pending) giveUp();
    this.#pending.clear();
  }

  /** `inactive`: nothing was proposed. `unconfirmed`: this server stopped being active before the commit. */
  async publish(
    message: OperatorMessage,
    limits: SessionLimits,
  ): Promise<Readonly<{ kind: 'done'; isMatched: boolean }> | TopicRefusal | 'inactive' | 'unconfirmed'> {
    const obstacle = formRefusal(message) ?? (await this.#whenAccepting());
    if (obstacle !== null) return obstacle;
    const { topic: address, payload, qos, isRetained } = message;
    const seconds = cappedExpiry(message.expirySeconds, limits.messageExpirySecondsMax);
    const expiresAt = seconds === null ? null : this.#context.pairClock.now() + seconds * 1000;
    const content = {
      address,
      payload,
      qos,
      isRetained,
      properties: encodeMessageProperties(message.properties),
      expiresAt,
    };
    const why = whyNotAllowed(content, message.expirySeconds, limits) ?? this.#whyNoSpace(content, limits);
    if (why !== null) return notPublished(why);
    const outcomes = await this.#commit([content]);
    if (outcomes === 'unconfirmed') return outcomes;
    const [outcome] = outcomes;
    return outcome?.type === 'published'
      ? { kind: 'done', isMatched: outcome.isMatched }
      : notPublished('a queue that would get it is full and refuses messages');
  }

  /**
   * Deletes retained messages as a client does: with an empty retained message for each. They have QoS 0, so they
   * don't fill the sessions of clients, and no full queue refuses them. `find` is called when the server accepts messages.
   */
  async deleteRetained(
    find: () => readonly string[],
  ): Promise<Readonly<{ kind: 'done'; deleted: number }> | TopicRefusal | 'inactive' | 'unconfirmed'> {
    const obstacle = await this.#whenAccepting();
    if (obstacle !== null) return obstacle;
    const empty = {
      payload: new Uint8Array(),
      qos: 0,
      isRetained: true,
      properties: NO_PROPERTIES,
      expiresAt: null,
    } as const;
    const outcomes = await this.#commit(find().map((address) => ({ address, ...empty })));
    return outcomes === 'unconfirmed' ? outcomes : { kind: 'done', deleted: outcomes.length };
  }

  /** Returns null as soon as the server accepts messages. */
  async #whenAccepting(): Promise<TopicRefusal | 'inactive' | null> {
    const { clock } = this.#context;
    const end = clock.now() + WAIT_MS_MAX;
    while (this.#isActive && this.#context.isThrottling()) {
      if (clock.now() >= end) return refusal('LS_TOPIC_BUSY', topicErrors.LS_TOPIC_BUSY(WAIT_MS_MAX / 1000));
      await new Promise<void>((resolve) => void clock.after(CHECK_MS, resolve));
    }
    return this.#isActive ? null : 'inactive';
  }

  #whyNoSpace(content: MessageContent, limits: SessionLimits): string | null {
    const { address, payload, properties, isRetained } = content;
    const queueRefusal = this.#queueRefusal(content);
    if (queueRefusal !== null) return QUEUE_REFUSALS[queueRefusal];
    // An empty retained message deletes one, and so frees space.
    if (isRetained && payload.length === 0) return null;
    if (this.#context.isDiskFull()) return 'a disk of the pair is almost full. Free some space';
    const candidate = { address, bytes: payload.length + properties.length, publisher: '' };
    const excess = isRetained ? this.#context.broker.retainedExcess(candidate, limits.retained) : null;
    return excess === null
      ? null
      : `${RETAINED_LIMITS[excess]} is reached. Delete retained messages that are no longer needed, or raise the limit`;
  }

  /** Waits for a commit even without messages, so that a caller's loop lets the server do other work. */
  #commit(contents: readonly MessageContent[]): Promise<readonly OpOutcome[] | 'unconfirmed'> {
    const context = this.#context;
    const arrivedAt = context.pairClock.now();
    return new Promise((resolve) => {
      const giveUp = (): void => resolve('unconfirmed');
      if (!this.#isActive) return giveUp();
      this.#pending.add(giveUp);
      const outcomes: OpOutcome[] = [];
      for (const content of contents) {
        // Older releases can't read the time, and no pair with one of them has queues.
        const time = context.broker.isRoutedToQueue(content.address) ? { arrivedAt } : {};
        context.propose({ type: 'publish', from: null, ...time, ...content }, (outcome) =>
          outcomes.push(outcome),
        );
      }
      context.propose({ type: 'barrier' }, () => {
        this.#pending.delete(giveUp);
        resolve(outcomes);
      });
    });
  }
}

/** Refuses what no valid PUBLISH could contain. */
function formRefusal({ topic, payload, properties }: OperatorMessage): TopicRefusal | null {
  const { isText, contentType, responseTopic, correlationData, user } = properties;
  const texts = [contentType ?? '', ...user.flatMap(({ name, value }) => [name, value])];
  const found =
    topicRefusal(topic) ??
    (responseTopic === null ? null : nameRefusal('the response topic', responseTopic)) ??
    texts.map((text) => textRefusal('a property', text)).find((one) => one !== null);
  if (found !== undefined) return found;
  if ((correlationData?.length ?? 0) > 0xffff)
    return notPublished('its correlation data has more than 65,535 bytes');
  return isText && !isUtf8(payload)
    ? notPublished('its payload is marked as UTF-8 but is not valid UTF-8')
    : null;
}

function whyNotAllowed(
  content: MessageContent,
  expirySeconds: number | null,
  limits: SessionLimits,
): string | null {
  const { address, qos, isRetained } = content;
  const { capabilities, topic, packetSizeMax } = limits;
  if (qos > capabilities.qosMax) return `mqtt.qosMax is ${capabilities.qosMax}. Use a lower QoS`;
  if (isRetained && !capabilities.isRetainAvailable)
    return "mqtt.retainAvailable is false, so it can't be retained";
  if (excessOf(address, topic) !== null)
    return `its topic has more than ${topic.bytesMax} bytes (mqtt.topicSizeMax) or ${topic.levelsMax} levels (mqtt.topicLevelsMax)`;
  const size = publishSize(5, content, {
    qos,
    isRetained,
    expirySeconds,
    packetId: 1,
    isDup: false,
    ids: [],
    alias: null,
  });
  return size > packetSizeMax
    ? `its packet would have ${size} bytes, and mqtt.packetSizeMax is ${bytesText(packetSizeMax)}`
    : null;
}
