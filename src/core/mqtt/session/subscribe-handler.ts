/**
 * Handles SUBSCRIBE and UNSUBSCRIBE: decides what to ask of the broker, and what to answer for each filter.
 * Source: MQTT 3.1.1 §3.8 to §3.11; MQTT 5.0 §3.8 to §3.11.
 */
import { mqttErrors } from '../errors.ts';
import {
  excessOf,
  subscriptionKey,
  type OpOutcome,
  type Qos,
  type Subscription,
} from '../../broker/index.ts';
import type { Subscribe, Unsubscribe } from '../packet.ts';
import type { TopicPermissions } from '../permissions.ts';
import { isFailure, REASON, type Reason } from '../reasons.ts';
import { replyTo, type SessionClient, type ClientSession } from './client.ts';
import type { ClientReply, PendingAck, SessionEffect } from './effect.ts';
import type { MqttSessionDeps } from './deps.ts';

const GRANTED: Readonly<Record<Qos, Reason>> = {
  0: REASON.grantedQos0,
  1: REASON.grantedQos1,
  2: REASON.grantedQos2,
};

const EXPLANATIONS: Readonly<Partial<Record<Reason, string>>> = {
  [REASON.notAuthorized]: 'no rule allows this client to subscribe to this filter',
  [REASON.topicFilterInvalid]: 'the filter is longer or has more levels than this server allows',
  [REASON.quotaExceeded]:
    'this client has reached its limit of subscriptions, or the server has no memory for more',
};

/**
 * Adds the options that a bridge needs but can't express in MQTT 3.1.1. It does not get back the messages
 * that it brought. Messages keep their retain flag, so that the other broker retains them too. Source:
 * mosquitto.conf(5), try_private; MQTT 5.0 §3.8.3.1.
 */
export const withBridgeOptions = (packet: Subscribe): Subscribe => ({
  ...packet,
  subscriptions: packet.subscriptions.map((each) => ({
    ...each,
    isNoLocal: each.group === null,
    isRetainAsPublished: true,
  })),
});

export type SubscribeHandlerDeps = Pick<MqttSessionDeps, 'limits' | 'memory' | 'whyNoMemory' | 'warn'> &
  Readonly<{ permissions: () => TopicPermissions }>;

export class SubscribeHandler {
  readonly #client: SessionClient;
  readonly #session: ClientSession;
  readonly #deps: SubscribeHandlerDeps;
  /** Names of new subscriptions that are not committed yet: one set for each SUBSCRIBE, in order. */
  readonly #uncommitted: ReadonlySet<string>[] = [];

  constructor(client: SessionClient, session: ClientSession, deps: SubscribeHandlerDeps) {
    this.#client = client;
    this.#session = session;
    this.#deps = deps;
  }

  /**
   * Answers with one SUBACK that has a code for each filter. Source: MQTT-3.8.4-1, MQTT-3.8.4-5;
   * MQTT5-3.8.4-5, MQTT5-3.8.4-6.
   */
  subscribe({ packetId, subscriptions }: Subscribe): SessionEffect {
    const { clientId } = this.#client.connect;
    const added = new Set<string>();
    const whyFull = this.#session.isDurable
      ? (this.#deps.whyNoMemory?.({ type: 'subscribe', clientId, subscriptions }) ?? null)
      : null;
    const reasons = subscriptions.map((subscription) => this.#reasonFor(subscription, added, whyFull));
    const pendingAck = { type: 'suback', packetId, reasons } as const;
    const granted = subscriptions.filter((_, n) => !isFailure(reasons[n] ?? REASON.unspecifiedError));
    if (granted.length === 0) return this.#suback(pendingAck);
    // Subscriptions of a session that is not durable take effect immediately.
    this.#uncommitted.push(this.#session.isDurable ? added : new Set());
    if (!this.#session.isDurable) return { type: 'subscribeLocal', subscriptions: granted, pendingAck };
    return { type: 'propose', op: { type: 'subscribe', clientId, subscriptions: granted }, pendingAck };
  }

  /** Source: MQTT-3.10.4-4, MQTT-3.10.4-5. */
  unsubscribe({ packetId, filters }: Unsubscribe): SessionEffect {
    const { clientId } = this.#client.connect;
    for (const filter of filters) this.#deps.memory?.delete(subscriptionKey(filter));
    const pendingAck = { type: 'unsuback', packetId, existed: null } as const;
    if (!this.#session.isDurable) return { type: 'unsubscribeLocal', filters, pendingAck };
    return { type: 'propose', op: { type: 'unsubscribe', clientId, filters }, pendingAck };
  }

  reply(pendingAck: Extract<PendingAck, { type: 'suback' | 'unsuback' }>, outcome: OpOutcome): ClientReply {
    if (pendingAck.type === 'suback') {
      this.#uncommitted.shift();
      return this.#suback(pendingAck);
    }
    const existed = pendingAck.existed ?? (outcome.type === 'unsubscribed' ? outcome.existed : []);
    const reasons = existed.map((did) => (did ? REASON.success : REASON.noSubscriptionExisted));
    return replyTo(this.#client, this.#client.writer.unsuback(pendingAck.packetId, reasons));
  }

  #suback({ packetId, reasons }: Extract<PendingAck, { type: 'suback' }>): ClientReply {
    const { writer } = this.#client;
    const failure = reasons.find(isFailure);
    const reasonString = failure === undefined ? undefined : EXPLANATIONS[failure];
    const bytes =
      reasonString === undefined
        ? writer.suback(packetId, reasons)
        : writer.suback(packetId, reasons, { reasonString });
    return replyTo(this.#client, bytes);
  }

  /** `added`: names of the new subscriptions granted to this SUBSCRIBE so far. `whyFull`: why it may add none. */
  #reasonFor(subscription: Subscription, added: Set<string>, whyFull: string | null): Reason {
    const { permissions, limits, memory, warn } = this.#deps;
    const { filter, group, qos } = subscription;
    const excess = excessOf(filter, limits.topic) ?? (group === null ? null : excessOf(group, limits.topic));
    if (excess !== null) {
      warn('LS_MQTT_TOPIC', excess);
      return REASON.topicFilterInvalid;
    }
    if (!permissions().maySubscribe(filter)) return REASON.notAuthorized;
    const name = subscriptionKey(subscription);
    const known = [this.#session.subscriptions, added, ...this.#uncommitted];
    if (known.some((names) => names.has(name))) {
      // An UNSUBSCRIBE for it may not be committed yet.
      memory?.add(name);
      return GRANTED[qos];
    }
    const count = known.reduce((sum, { size }) => sum + size, 0);
    if (count >= limits.subscriptionsMax) {
      warn('LS_MQTT_SUBSCRIPTIONS', mqttErrors.LS_MQTT_SUBSCRIPTIONS(limits.subscriptionsMax));
      return REASON.quotaExceeded;
    }
    if (whyFull !== null) {
      warn('LS_MQTT_STATE_FULL', mqttErrors.LS_MQTT_STATE_FULL('a new subscription', whyFull));
      return REASON.quotaExceeded;
    }
    const limit = memory?.whyNot(name) ?? null;
    if (limit !== null) {
      warn('LS_MQTT_MEMORY', mqttErrors.LS_MQTT_MEMORY(limit));
      return REASON.quotaExceeded;
    }
    memory?.add(name);
    added.add(name);
    return GRANTED[qos];
  }
}
