/**
 * Decides whether a new message may enter the broker, and sets its times. Every protocol and forward asks it, so a limit
 * is checked only here. Whether a queue has space can change until the proposal, so `SpaceGate` checks that.
 */
import {
  excessOf,
  queueAddress,
  SELECTOR_STEPS_MAX,
  type Broker,
  type MessageContent,
  type Refused,
} from '../../core/broker/index.ts';
import type { ConnectionContext } from './connection-context.ts';
import type { MqttOptions } from './mqtt/options.ts';

const QUEUE_PREFIX = queueAddress('');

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
  messages: 'retainedMessagesMax',
  bytes: 'retainedSizeMax',
  perClient: 'retainedPerClientMax',
} as const;

const refused = (reason: keyof typeof TEXTS): Refused => ({ reason, why: TEXTS[reason] });

export type AdmissionDeps = Readonly<{
  broker: Broker;
  /** This object gets new values while the server runs. */
  options: MqttOptions;
  /** See `temporarySizeQuota`. */
  isOverQuota: (address: string, bytes: number) => boolean;
  isDiskFull: () => boolean;
  whyNoMemory: ConnectionContext['whyNoMemory'];
}>;

export class Admission {
  readonly #deps: AdmissionDeps;

  constructor(deps: AdmissionDeps) {
    this.#deps = deps;
  }

  /** Returns `whyNot`, or else `withTimes`. */
  admit(
    content: MessageContent,
    publisher: string,
    now: number,
    isAnswered = content.qos > 0,
    isMoved = false,
  ): MessageContent | Refused {
    // An MQTT client keeps what it was told at its connection, so its session checks this.
    if (content.isRetained && content.payload.length > 0 && !this.#deps.options.retainAvailable)
      return { reason: 'retained', why: 'mqtt.retainAvailable is false' };
    return this.whyNot(content, publisher, isAnswered) ?? this.withTimes(content, now, isMoved);
  }

  /**
   * Returns null if the message is within all limits. `publisher`: the client that a retained message counts for.
   * `isAnswered`: the sender learns of a refusal. Otherwise a queue that is too small drops and counts the message, and
   * the other subscribers get it.
   *
   * The caller checks the address of an AMQP message, because its queue may still wait for a commit.
   */
  whyNot(content: MessageContent, publisher: string, isAnswered: boolean): Refused | null {
    const { broker, isOverQuota, isDiskFull } = this.#deps;
    const { address, payload, properties, isRetained, header } = content;
    const bytes = payload.length + properties.length;
    const topic = header === undefined ? this.#topicRefusal(address) : null;
    if (topic !== null) return topic;
    if (isAnswered && broker.queues.isTooLarge(content, bytes)) return refused('tooLarge');
    const selectors = broker.selectorStepsFor(content) > SELECTOR_STEPS_MAX ? refused('selectors') : null;
    // An empty retained message deletes one, and so frees space.
    if ((isAnswered && selectors !== null) || (isRetained && payload.length === 0)) return selectors;
    if (isOverQuota(address, bytes)) return refused('quota');
    if (header === undefined && address.startsWith(QUEUE_PREFIX) && !broker.hasRecipients(address))
      return refused('unknown');
    if (isAnswered && isDiskFull()) return refused('diskFull');
    return (isRetained ? this.#whyNotRetained(content, publisher) : null) ?? selectors;
  }

  /** Sets the expiry and `arrivedAt`. `now`: pair time. `isMoved`: it is not new, so it gets no default time to live. */
  withTimes(content: MessageContent, now: number, isMoved = false): MessageContent {
    const { broker, options } = this.#deps;
    const { address, payload, qos, isRetained, properties, header } = content;
    const arrivedAt = content.arrivedAt ?? (broker.isRoutedToQueue(address) ? now : undefined);
    const wanted = isMoved || arrivedAt === undefined ? content.expiresAt : broker.expiryOf(content, now);
    const lifetimeMs = options.messageExpiryMax * 1000;
    const expiresAt = lifetimeMs > 0 ? Math.min(wanted ?? Infinity, now + lifetimeMs) : wanted;
    if (expiresAt === content.expiresAt && arrivedAt === content.arrivedAt) return content;
    return { address, payload, qos, isRetained, properties, expiresAt, arrivedAt, header };
  }

  /** Returns the limit on retained messages that this one would exceed; null if there is none. */
  retainedLimitFor(
    { address, payload, properties }: Pick<MessageContent, 'address' | 'payload' | 'properties'>,
    publisher: string,
  ): string | null {
    if (payload.length === 0) return null;
    const { broker, options } = this.#deps;
    const excess = broker.retainedExcess(
      { address, bytes: payload.length + properties.length, publisher },
      {
        messages: options.retainedMessagesMax,
        bytes: options.retainedSizeMax,
        perClient: options.retainedPerClientMax,
      },
    );
    if (excess === null) return null;
    const key = RETAINED_LIMITS[excess];
    return `mqtt.${key} is ${options[key]}${excess === 'bytes' ? ' bytes' : ''}. Delete retained messages that are no longer needed, or raise the limit`;
  }

  /** Returns the reason for the outcome `refused`. Only the commit shows whether a queue is full. */
  whyRefused(content: MessageContent): Refused {
    return refused(this.#deps.broker.isAlwaysRefused(content) ? 'tooLarge' : 'full');
  }

  #topicRefusal(address: string): Refused | null {
    const { topicSizeMax: bytesMax, topicLevelsMax: levelsMax } = this.#deps.options;
    if (excessOf(address, { bytesMax, levelsMax }) === null) return null;
    const why = `its topic has more than ${bytesMax} bytes (mqtt.topicSizeMax) or ${levelsMax} levels (mqtt.topicLevelsMax)`;
    return { reason: 'topic', why };
  }

  #whyNotRetained(content: MessageContent, publisher: string): Refused | null {
    const { isDiskFull, whyNoMemory } = this.#deps;
    const limit = isDiskFull() ? TEXTS.diskFull : this.retainedLimitFor(content, publisher);
    if (limit !== null) return { reason: 'retained', why: limit };
    const why = whyNoMemory({ type: 'publish', from: publisher, ...content });
    return why === null ? null : { reason: 'memory', why };
  }
}
