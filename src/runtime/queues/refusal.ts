/**
 * Refuses messages that exceed a limit, so that they are not acknowledged. MQTT clients get the same checks from
 * `publish-handler.ts`, in the order that QoS 2 needs.
 */
import {
  excessOf,
  queueAddress,
  SELECTOR_STEPS_MAX,
  type Broker,
  type MessageContent,
  type QueueRefusal,
} from '../../core/broker/index.ts';
import type { Admission, ConnectionContext, MqttOptions, Refused } from '../connections/index.ts';

const PREFIX = queueAddress('');

/** `isOverQuota`: see `temporarySizeQuota`. */
export function queueRefusals(
  broker: Pick<Broker, 'queues' | 'hasRecipients' | 'selectorStepsFor'>,
  isOverQuota?: (address: string, bytes: number) => boolean,
) {
  return (content: MessageContent): QueueRefusal | null => {
    const { address, payload, properties, isRetained, header } = content;
    if (broker.queues.isTooLarge(address, payload.length + properties.length)) return 'tooLarge';
    if (broker.selectorStepsFor(content) > SELECTOR_STEPS_MAX) return 'selectors';
    // An empty retained message only deletes one.
    if (isRetained && payload.length === 0) return null;
    if (isOverQuota?.(address, payload.length + properties.length) === true) return 'quota';
    if (header !== undefined || !address.startsWith(PREFIX)) return null;
    return broker.hasRecipients(address) ? null : 'unknown';
  };
}

const TEXTS = {
  unknown:
    'no queue has this name, and no client has subscribed to it. `lockstep queue list` shows all queues',
  tooLarge: 'it is larger than the sizeMax of a queue that would get it',
  selectors: 'its properties are too long for the selectors of its subscribers',
  quota:
    "the temporary queues of the recipient's user are full. Consume their messages, or raise autoQueues.temporaryPerUserSizeMax",
  diskFull: 'a disk of the pair is almost full. Free some space',
  full: 'a queue that would get it is full and refuses messages',
} as const;
const RETAINED_LIMITS = {
  messages: 'mqtt.retainedMessagesMax',
  bytes: 'mqtt.retainedSizeMax',
  perClient: 'mqtt.retainedPerClientMax',
} as const;

const refused = (reason: keyof typeof TEXTS): Refused => ({ reason, why: TEXTS[reason] });

export type MessageAdmissionDeps = Readonly<{
  broker: Broker;
  /** This object gets new values while the server runs. */
  options: MqttOptions;
  queueRefusal: ReturnType<typeof queueRefusals>;
  isDiskFull: () => boolean;
  whyNoMemory: ConnectionContext['whyNoMemory'];
}>;

export class MessageAdmission implements Admission {
  readonly #deps: MessageAdmissionDeps;

  constructor(deps: MessageAdmissionDeps) {
    this.#deps = deps;
  }

  admit(
    content: MessageContent,
    publisher: string,
    now: number,
    isAnswered = content.qos > 0,
    isMoved = false,
  ): MessageContent | Refused {
    const { broker, options, queueRefusal, isDiskFull } = this.#deps;
    const { address, payload, qos, isRetained, properties, header } = content;
    const topic = header === undefined ? this.#topicRefusal(address) : null;
    if (topic !== null) return topic;
    const reason = queueRefusal(content);
    if (reason !== null && (isAnswered || reason !== 'tooLarge')) return refused(reason);
    // An empty retained message deletes one, and so frees space.
    if (!isRetained || payload.length > 0) {
      if (isAnswered && isDiskFull()) return refused('diskFull');
      const why = isRetained ? this.#whyNotRetained(content, publisher) : null;
      if (why !== null) return { reason: 'retained', why };
    }
    const arrivedAt = content.arrivedAt ?? (broker.isRoutedToQueue(address) ? now : undefined);
    const wanted = isMoved || arrivedAt === undefined ? content.expiresAt : broker.expiryOf(content, now);
    const lifetimeMs = options.messageExpiryMax * 1000;
    const expiresAt = lifetimeMs > 0 ? Math.min(wanted ?? Infinity, now + lifetimeMs) : wanted;
    if (expiresAt === content.expiresAt && arrivedAt === content.arrivedAt) return content;
    return { address, payload, qos, isRetained, properties, expiresAt, arrivedAt, header };
  }

  whyRefused(content: MessageContent): Refused {
    return refused(this.#deps.broker.isAlwaysRefused(content) ? 'tooLarge' : 'full');
  }

  #topicRefusal(address: string): Refused | null {
    const { topicSizeMax: bytesMax, topicLevelsMax: levelsMax } = this.#deps.options;
    if (excessOf(address, { bytesMax, levelsMax }) === null) return null;
    const why = `its topic has more than ${bytesMax} bytes (mqtt.topicSizeMax) or ${levelsMax} levels (mqtt.topicLevelsMax)`;
    return { reason: 'topic', why };
  }

  #whyNotRetained(content: MessageContent, publisher: string): string | null {
    const { broker, options, whyNoMemory } = this.#deps;
    const { address, payload, properties } = content;
    if (!options.retainAvailable) return 'mqtt.retainAvailable is false';
    const {
      retainedMessagesMax: messages,
      retainedSizeMax: bytes,
      retainedPerClientMax: perClient,
    } = options;
    const candidate = { address, bytes: payload.length + properties.length, publisher };
    const excess = broker.retainedExcess(candidate, { messages, bytes, perClient });
    return excess === null
      ? whyNoMemory({ type: 'publish', from: publisher, ...content })
      : `${RETAINED_LIMITS[excess]} is reached. Delete retained messages that are no longer needed, or raise the limit`;
  }
}
