/**
 * The traffic of the simulated clients: everything that they have sent and received, and every acknowledgement. The
 * checkers compare the servers with it.
 */

import type { SimQos } from './mqtt-bytes.ts';

export type SentMessage = {
  readonly id: string;
  readonly publisher: string;
  /** Increases with each message of its publisher. */
  readonly number: number;
  readonly topic: string;
  readonly payload: string;
  readonly qos: SimQos;
  readonly isRetained: boolean;
  /** Absent if it does not expire. */
  readonly expirySeconds?: number;
  /** Virtual time of the first attempt to send; null before that. */
  sentAt: number | null;
  /**
   * To the server, a repeat with QoS 1 is a separate message. Clients that missed the first can get it after
   * later ones.
   */
  isSentAgain: boolean;
  /** Acknowledged with PUBACK or PUBREC. */
  isAcknowledged: boolean;
  /** Its publisher uses MQTT 5, in which a server can report that it has no space. */
  canBeRefused: boolean;
  /** The servers had no space for it, and its publisher was told. */
  isRefused: boolean;
};

export type ConsumerLog = {
  readonly name: string;
  readonly isDurable: boolean;
  /** Several clients receive messages for this group, each message going to one of them. */
  readonly isGroup: boolean;
  /** The QoS of its subscription. */
  readonly qos: SimQos;
  /** Time at which its subscription was acknowledged; null before that. */
  subscribedAt: number | null;
  /** Since when it has been connected and subscribed; null while it is away. */
  listensSince: number | null;
  readonly received: Set<string>;
};

/** A delivery, for the checkers. `message`: null if nobody has sent such a message. */
export type ReceivedMessage = Readonly<{
  consumer: ConsumerLog;
  message: SentMessage | null;
  payload: string;
  topic: string;
  qos: SimQos;
  isRetained: boolean;
  isFirst: boolean;
  /** The number of the consumer's session. Messages for an earlier session can arrive later. */
  session: number;
}>;

export type TrafficEvents = Readonly<{
  /** Adds everything to the trace. */
  note: (text: string) => void;
  received: (received: ReceivedMessage) => void;
  reportViolation: (what: string) => void;
}>;

export class SimTraffic {
  readonly messages = new Map<string, SentMessage>();
  readonly consumers: ConsumerLog[] = [];
  acknowledged = 0;
  delivered = 0;
  #sessions = 0;
  readonly #events: TrafficEvents;

  constructor(events: TrafficEvents) {
    this.#events = events;
  }

  /** Adds this to the trace. */
  note(text: string): void {
    this.#events.note(text);
  }

  add(message: SentMessage): void {
    this.messages.set(message.id, message);
  }

  consumer(name: string, isDurable: boolean, qos: SimQos): ConsumerLog {
    return this.#log({ name, isDurable, isGroup: false, qos });
  }

  /** A consumer with durable sessions. */
  group(name: string, qos: SimQos): ConsumerLog {
    return this.#log({ name, isDurable: true, isGroup: true, qos });
  }

  /** A clean session starts. */
  session(): number {
    this.#sessions += 1;
    return this.#sessions;
  }

  wasAcknowledged(message: SentMessage): void {
    this.#events.note(`acknowledged ${message.id}`);
    if (!message.isAcknowledged) this.acknowledged += 1;
    message.isAcknowledged = true;
  }

  wasRefused(message: SentMessage): void {
    this.#events.note(`refused ${message.id}`);
    message.isRefused = true;
  }

  wasReceived(
    consumer: ConsumerLog,
    delivery: Readonly<{ topic: string; payload: string; qos: SimQos; isRetained: boolean }>,
    session = 0,
  ): void {
    const { topic, payload, qos, isRetained } = delivery;
    const id = payload.slice(0, Math.max(0, payload.indexOf('|')));
    const message = this.messages.get(id) ?? null;
    const isFirst = !consumer.received.has(id);
    consumer.received.add(id);
    this.delivered += 1;
    this.#events.note(`${consumer.name} received ${id}`);
    this.#events.received({ consumer, message, payload, topic, qos, isRetained, isFirst, session });
  }

  #log(fields: Pick<ConsumerLog, 'name' | 'isDurable' | 'isGroup' | 'qos'>): ConsumerLog {
    const log = { ...fields, subscribedAt: null, listensSince: null, received: new Set<string>() };
    this.consumers.push(log);
    return log;
  }

  /** Reports something that clients must never see. */
  reportViolation(what: string): void {
    this.#events.reportViolation(what);
  }
}
