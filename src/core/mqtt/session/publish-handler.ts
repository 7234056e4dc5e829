/**
 * Handles a client's PUBLISH and PUBREL: decides what to ask of the broker, and how to answer the client
 * once that is committed. Source: MQTT 3.1.1 §3.3, §4.3; MQTT 5.0 §3.3, §4.3, §4.9.
 */
import { IntMap, unreachable, isUtf8 } from '../../../base/index.ts';
import {
  excessOf,
  refusesOnlyRetaining,
  type MessageContent,
  type OpOutcome,
  type QueueRefusal,
  type Refused,
} from '../../broker/index.ts';
import { mqttErrors, MqttViolation, unexpected } from '../errors.ts';
import type { Ack, Publish } from '../packet.ts';
import type { TopicPermissions } from '../permissions.ts';
import { isFailure, REASON, type Reason } from '../reasons.ts';
import { storedProperties } from './stored-properties.ts';
import { InboundAliases } from './aliases.ts';
import { replyTo, type SessionClient, type ClientSession } from './client.ts';
import type { ClientReply, PendingAck, SessionEffect, AckVerdict } from './effect.ts';
import type { MqttSessionDeps } from './deps.ts';
import { unsupportedUse } from './capabilities.ts';

type PendingPublishAck = Extract<PendingAck, { type: 'puback' | 'pubrec' | 'pubcomp' }>;

const EXPLANATIONS: Readonly<Partial<Record<Reason, string>>> = {
  [REASON.notAuthorized]: 'no rule allows this client to publish to this topic',
  [REASON.quotaExceeded]:
    'the queue of a subscriber is full, the limit of retained messages is reached, or a server lacks disk space or memory',
  [REASON.topicNameInvalid]: 'the topic is longer or has more levels than this server allows',
  [REASON.payloadFormatInvalid]: 'the payload is marked as UTF-8 but is not valid UTF-8',
};

const QUEUE_REFUSALS = {
  unknown: {
    code: 'LS_MQTT_NO_QUEUE',
    reason: REASON.topicNameInvalid,
    reasonString: 'no queue has this name, and no client has subscribed to it',
  },
  tooLarge: {
    code: 'LS_MQTT_QUEUE_SIZE',
    reason: REASON.quotaExceeded,
    reasonString: 'the message is larger than the size limit of a queue that would get it',
  },
  selectors: {
    code: 'LS_MQTT_SELECTORS',
    reason: REASON.quotaExceeded,
    reasonString: 'the properties of the message are too long for the selectors of its subscribers',
  },
  quota: {
    code: 'LS_MQTT_TEMPORARY',
    reason: REASON.quotaExceeded,
    reasonString: "the temporary queues of the recipient's user are full",
  },
} as const satisfies Record<QueueRefusal, unknown>;

const isQueueRefusal = (reason: Refused['reason']): reason is QueueRefusal => reason in QUEUE_REFUSALS;

/** Words a refusal for the log. */
function errorFor(
  { isRetained }: MessageContent,
  { reason, why }: Refused,
): Readonly<{ code: string; text: string }> {
  if (isQueueRefusal(reason)) {
    const { code } = QUEUE_REFUSALS[reason];
    return { code, text: mqttErrors[code]() };
  }
  if (reason === 'retained') return { code: 'LS_MQTT_RETAINED', text: mqttErrors.LS_MQTT_RETAINED(why) };
  if (reason !== 'memory')
    return {
      code: reason === 'topic' ? 'LS_MQTT_TOPIC' : 'LS_MQTT_REFUSED',
      text: `was refused a message, because ${why}`,
    };
  const what = isRetained ? 'a new or larger retained message' : 'a further message with QoS 2';
  return { code: 'LS_MQTT_STATE_FULL', text: mqttErrors.LS_MQTT_STATE_FULL(what, why) };
}

export type PublishHandlerDeps = Pick<
  MqttSessionDeps,
  'limits' | 'admission' | 'whyNoMemory' | 'warn' | 'onDiscarded' | 'onDenied'
> &
  Readonly<{ permissions: () => TopicPermissions }>;

export class PublishHandler {
  readonly #client: SessionClient;
  readonly #session: ClientSession;
  readonly #deps: PublishHandlerDeps;
  readonly #aliases: InboundAliases;
  /**
   * Packet identifiers received on this connection whose handshake is not complete. Source: MQTT 5.0 §4.9.
   */
  readonly #unacknowledged = new IntMap<true>();
  /**
   * Packet identifiers received with QoS 2 and not released, for a session that is not durable. They end with
   * this connection, as the session does. Those of a durable session are in the replicated state.
   */
  readonly #received = new Set<number>();
  /** True if the client has ever asked not to get its own messages. */
  #isNoLocal: boolean;
  /** True from a denied message until the disconnection that answers it. */
  #isDenied = false;

  constructor(client: SessionClient, session: ClientSession, deps: PublishHandlerDeps) {
    this.#client = client;
    this.#session = session;
    this.#deps = deps;
    this.#aliases = new InboundAliases(deps.limits.aliasMax);
    this.#isNoLocal = [...session.subscriptions.values()].some(({ isNoLocal }) => isNoLocal);
  }

  /** Makes messages name their publisher from now on. */
  enableNoLocal(): void {
    this.#isNoLocal = true;
  }

  /** `now`: pair time. Throws `MqttViolation`. */
  publish(packet: Publish, now: number): SessionEffect {
    const { packetId, qos } = packet;
    const unsupported = unsupportedUse(packet, this.#deps.limits.capabilities);
    if (unsupported !== null)
      throw new MqttViolation('LS_MQTT_NOT_OFFERED', unsupported.reason, unsupported.text);
    const excess = packet.topic === '' ? null : excessOf(packet.topic, this.#deps.limits.topic);
    if (excess !== null) return this.#rejectLongTopic(packet, excess);
    const address = this.#aliases.topicOf(packet);
    // It would get no acknowledgement, and so be published again after each reconnection.
    if (qos !== 0 && this.#isDenied) return { type: 'nothing' };
    if (qos !== 0) this.#count(packetId);
    const content = this.#contentOf(packet, address, now);
    // A repeat was checked when the message first arrived, and its identifier stays in use until it is
    // released. For a durable session, only the commit shows whether this is a repeat, because the release
    // may be in progress. So a message that must not be published is not proposed, and is answered as the
    // repeat would be.
    const isRepeat = qos === 2 && this.#isRepeat(packetId);
    if (isRepeat && !this.#session.isDurable) return this.#receive(packetId, content);
    const isAllowed = this.#deps.permissions().mayPublish(address);
    const isInvalidUtf8 = packet.isText && !isUtf8(packet.payload);
    const refusal = isAllowed && !isInvalidUtf8 ? this.#whyNot(content, packetId) : null;
    if (isRepeat && (!isAllowed || isInvalidUtf8 || refusal !== null))
      return this.#reject(qos, packetId, REASON.success);
    if (!isAllowed) return this.#rejectUnauthorized(packet, address);
    if (isInvalidUtf8) return this.#rejectInvalidUtf8(packet);
    if (refusal === null) return this.#accept(packetId, content);
    return qos === 0
      ? this.#passRefused(content, refusal)
      : this.#rejectRefused(qos, packetId, content, refusal);
  }

  /**
   * Handles a PUBREL. An unknown identifier is answered too, because its PUBCOMP or the session may have been
   * lost. Source: MQTT-4.3.3-2.
   */
  release({ packetId }: Ack): SessionEffect {
    const pendingAck = { type: 'pubcomp', packetId } as const;
    if (this.#session.isDurable) {
      const { clientId } = this.#client.connect;
      return {
        type: 'propose',
        op: { type: 'release', clientId, packetId },
        pendingAck: { isKnown: true, ...pendingAck },
      };
    }
    const isKnown = this.#received.delete(packetId);
    // Waits for the commit of the message, because some clients count only PUBCOMPs.
    return { type: 'propose', op: { type: 'barrier' }, pendingAck: { isKnown, ...pendingAck } };
  }

  /** Returns the answer once the operation is committed. */
  reply(pendingAck: PendingPublishAck, outcome: OpOutcome): ClientReply {
    const { packetId } = pendingAck;
    switch (pendingAck.type) {
      case 'puback':
        return this.#acknowledge(pendingAck, outcome);
      case 'pubrec': {
        // If the message was refused in the meantime, its repeat is refused too.
        const isLost = pendingAck.isRepeat && !this.#received.has(packetId);
        return this.#acknowledge(pendingAck, isLost ? { type: 'refused' } : outcome);
      }
      case 'pubcomp': {
        const isKnown = pendingAck.isKnown && outcome.type !== 'absent';
        this.#unacknowledged.delete(packetId);
        const reason = isKnown ? REASON.success : REASON.packetIdentifierNotFound;
        return replyTo(this.#client, this.#client.writer.pubcomp(packetId, reason));
      }
      default:
        return unreachable(pendingAck);
    }
  }

  #acknowledge(
    { type, packetId, verdict }: Extract<PendingPublishAck, { type: 'puback' | 'pubrec' }>,
    outcome: OpOutcome,
  ): ClientReply {
    if (verdict === 'denied')
      return { type: 'close', finalBytes: null, code: 'LS_MQTT_DENIED', text: mqttErrors.LS_MQTT_DENIED() };
    if (typeof verdict === 'string') {
      const { code, reason, reasonString } = QUEUE_REFUSALS[verdict];
      const text = mqttErrors[code]();
      if (this.#client.writer.level !== 5) return { type: 'close', finalBytes: null, code, text };
      this.#deps.warn(code, text);
      return this.#writeAck(type, packetId, reason, reasonString);
    }
    if (verdict !== null) return this.#writeAck(type, packetId, verdict);
    if (outcome.type !== 'refused') {
      const isUnmatched = outcome.type === 'published' && !outcome.isMatched;
      return this.#writeAck(type, packetId, isUnmatched ? REASON.noMatchingSubscribers : REASON.success);
    }
    this.#received.delete(packetId);
    if (this.#client.writer.level === 5) return this.#writeAck(type, packetId, REASON.quotaExceeded);
    // Without an acknowledgement the client keeps the message. MQTT 3.1.1 has no other way to refuse it.
    return { type: 'close', finalBytes: null, code: 'LS_MQTT_REFUSED', text: mqttErrors.LS_MQTT_REFUSED() };
  }

  #writeAck(
    type: 'puback' | 'pubrec',
    packetId: number,
    reason: Reason,
    reasonString = EXPLANATIONS[reason],
  ): ClientReply {
    if (type === 'puback' || isFailure(reason)) this.#unacknowledged.delete(packetId);
    const { writer } = this.#client;
    const bytes =
      reasonString === undefined
        ? writer[type](packetId, reason)
        : writer[type](packetId, reason, { reasonString });
    return replyTo(this.#client, bytes);
  }

  /**
   * Publishes a message with QoS 2. A repeat is answered but not published again, even if the first one is
   * not committed yet. Source: MQTT-4.3.3-2.
   */
  #receive(packetId: number, content: MessageContent): SessionEffect {
    const { clientId } = this.#client.connect;
    const pendingAck = { type: 'pubrec', packetId, verdict: null, isRepeat: false } as const;
    if (this.#session.isDurable)
      return { type: 'propose', op: { type: 'receive', clientId, packetId, ...content }, pendingAck };
    if (this.#received.has(packetId))
      return { type: 'propose', op: { type: 'barrier' }, pendingAck: { ...pendingAck, isRepeat: true } };
    this.#received.add(packetId);
    const from = this.#fromOf(content);
    return { type: 'propose', op: { type: 'publish', ...content, from }, pendingAck };
  }

  #accept(packetId: number, content: MessageContent): SessionEffect {
    const { address, payload, qos, isRetained, properties, expiresAt, arrivedAt } = content;
    if (qos === 2) return this.#receive(packetId, content);
    const from = this.#fromOf(content);
    if (qos === 0 && !isRetained) return { type: 'pass', content, from };
    // MQTT-3.3.4-1
    const pendingAck = qos === 0 ? null : ({ type: 'puback', packetId, verdict: null } as const);
    // A spread would take longer than the rest of this function.
    const type = 'publish';
    const op = { type, address, payload, qos, isRetained, properties, expiresAt, arrivedAt, from } as const;
    return { type: 'propose', op, pendingAck };
  }

  /** A durable session also needs memory for the identifier of a message with QoS 2. */
  #whyNot(content: MessageContent, packetId: number): Refused | null {
    const { clientId } = this.#client.connect;
    const refusal = this.#deps.admission.whyNot(content, clientId, content.qos !== 0);
    if (refusal !== null || content.qos !== 2 || !this.#session.isDurable) return refusal;
    const why = this.#deps.whyNoMemory?.({ type: 'receive', clientId, packetId, ...content }) ?? null;
    return why === null ? null : { reason: 'memory', why };
  }

  #fromOf({ isRetained }: Pick<MessageContent, 'isRetained'>): string | null {
    return this.#isNoLocal || isRetained ? this.#client.connect.clientId : null;
  }

  #isRepeat(packetId: number): boolean {
    return this.#session.isDurable ? this.#session.qos2.received.has(packetId) : this.#received.has(packetId);
  }

  /**
   * Counts unacknowledged messages. A client that exceeds the limit it was given is disconnected with 0x93.
   * Source: MQTT 5.0 §3.3.4.
   */
  #count(packetId: number): void {
    if (this.#client.writer.level !== 5) return;
    this.#unacknowledged.set(packetId, true);
    const { receiveMax } = this.#deps.limits;
    if (this.#unacknowledged.size <= receiveMax) return;
    const what = `more than ${receiveMax} unacknowledged messages`;
    throw unexpected(5, 'MQTT-3.3.4-7', what, REASON.receiveMaximumExceeded);
  }

  /**
   * Refuses a message that the client may not publish. MQTT 3.1.1 can only close the connection, or acknowledge
   * what is dropped. Source: MQTT-3.3.5-2; MQTT 5.0 §3.4.2.1.
   */
  #rejectUnauthorized({ qos, packetId }: Publish, topic: string): SessionEffect {
    if (qos !== 0 && this.#client.writer.level === 5)
      return this.#reject(qos, packetId, REASON.notAuthorized);
    const isDropped = qos === 0 || this.#deps.limits.whenDenied === 'drop';
    if (qos !== 0) this.#deps.onDenied?.(topic, isDropped);
    if (isDropped) {
      this.#deps.onDiscarded?.();
      return qos === 0 ? { type: 'nothing' } : this.#reject(qos, packetId, REASON.success);
    }
    this.#isDenied = true;
    return this.#reject(qos, packetId, 'denied');
  }

  /** Source: MQTT 5.0 §3.3.2.3.2. */
  #rejectInvalidUtf8({ qos, packetId }: Publish): SessionEffect {
    const reason = REASON.payloadFormatInvalid;
    if (qos !== 0) return this.#reject(qos, packetId, reason);
    throw unexpected(5, '3.3.2.3.2', 'a payload that is marked as UTF-8 but is not valid UTF-8', reason);
  }

  /**
   * Refuses a message whose topic name is too long. If it also sets an alias, the connection is closed,
   * because the alias would have to store the name. The same happens if no answer is possible.
   */
  #rejectLongTopic({ qos, packetId, alias }: Publish, text: string): SessionEffect {
    const { level } = this.#client.writer;
    const reason = REASON.topicNameInvalid;
    if (qos === 0 || alias !== 0 || level !== 5)
      throw new MqttViolation('LS_MQTT_TOPIC', reason, text, level);
    this.#count(packetId);
    this.#deps.warn('LS_MQTT_TOPIC', text);
    return this.#reject(qos, packetId, reason);
  }

  /** QoS 0 has no answer, so the message goes to those that can have it. Source: MQTT-3.3.1-7 of 3.1.1, §3.3.1.3 of 5.0. */
  #passRefused(content: MessageContent, refusal: Refused): SessionEffect {
    const { code, text } = errorFor(content, refusal);
    this.#deps.warn(code, text);
    if (refusal.reason === 'selectors') return this.#accept(0, content);
    if (refusesOnlyRetaining(refusal)) return { type: 'pass', content, from: this.#fromOf(content) };
    this.#deps.onDiscarded?.();
    return { type: 'nothing' };
  }

  /** An acknowledged message must be kept. MQTT 3.1.1 can only close the connection, so that the client keeps it. */
  #rejectRefused(qos: 1 | 2, packetId: number, content: MessageContent, refusal: Refused): SessionEffect {
    const { reason } = refusal;
    if (isQueueRefusal(reason)) return this.#reject(qos, packetId, reason);
    const { code, text } = errorFor(content, refusal);
    if (this.#client.writer.level !== 5) return { type: 'close', finalBytes: null, code, text };
    if (reason !== 'diskFull') this.#deps.warn(code, text);
    return this.#reject(qos, packetId, reason === 'topic' ? REASON.topicNameInvalid : REASON.quotaExceeded);
  }

  /**
   * Answers after earlier messages are committed, so that acknowledgements keep the order of their messages.
   */
  #reject(qos: 1 | 2, packetId: number, verdict: AckVerdict): SessionEffect {
    const op = { type: 'barrier' } as const;
    const pendingAck: PendingAck =
      qos === 1
        ? { type: 'puback', packetId, verdict }
        : { type: 'pubrec', packetId, verdict, isRepeat: false };
    return { type: 'propose', op, pendingAck };
  }

  #contentOf(packet: Publish, address: string, now: number): MessageContent {
    const { payload, qos, isRetained } = packet;
    const properties = storedProperties(
      packet,
      this.#client.writer.level,
      this.#deps.limits,
      this.#deps.permissions().stamp,
    );
    const expiresAt = packet.expirySeconds === null ? null : now + packet.expirySeconds * 1000;
    return this.#deps.admission.withTimes({ address, payload, qos, isRetained, properties, expiresAt }, now);
  }
}
