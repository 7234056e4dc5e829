/**
 * A publisher of numbered messages. Most have QoS 1, some are retained, some have QoS 0, and with a durable session
 * half have QoS 2. It keeps messages until they are fully acknowledged, and sends them again first on the next
 * connection, in order. Source: MQTT-4.4.0-1, MQTT-4.3.3-1.
 */
import type { SimRandom } from '../time/sim-random.ts';
import type { SimQos } from './mqtt-bytes.ts';
import { SimClient, type SimClientDeps } from './sim-client.ts';
import type { SentMessage, SimTraffic } from './traffic.ts';

/** All possible names of publishers. */
export const PUBLISHERS = ['p1', 'p2', 'p3'] as const;

/** The publisher that uses MQTT 5. */
export const PUBLISHER_5 = 'p5';

const UNACKNOWLEDGED_MAX = 20;
const FILLER_BYTES = { usual: 120, rare: 3_000 };

export type MessageLabel = Pick<SentMessage, 'topic' | 'expirySeconds'>;

export class SimPublisher {
  readonly #client: SimClient;
  readonly #deps: SimClientDeps;
  readonly #traffic: SimTraffic;
  readonly #random: SimRandom;
  readonly #intervalMs: number;
  readonly #label: ((id: string) => MessageLabel) | null;
  /** Messages without a PUBACK or PUBREC. */
  readonly #unacked = new Map<number, SentMessage>();
  /** Messages with a PUBREC but no PUBCOMP. */
  readonly #releasing = new Set<number>();
  #hasSession = false;
  /**
   * The QoS of all retained messages. Order is only guaranteed within one QoS (MQTT-4.6.0-6). Otherwise a
   * repeat with QoS 1 could be retained after a later QoS 2 message, whose own repeat would be ignored as
   * known.
   */
  readonly #retainedQos: SimQos;
  #number = 0;
  /** Messages of a burst that are still to be made. */
  #burstLeft = 0;
  #isPublishing = false;

  /** `label`: returns the topic and the expiry of a new message; null for the usual topics. */
  constructor(
    deps: SimClientDeps,
    traffic: SimTraffic,
    intervalMs: number,
    label: ((id: string) => MessageLabel) | null = null,
  ) {
    this.#deps = deps;
    this.#traffic = traffic;
    this.#random = deps.random;
    this.#intervalMs = intervalMs;
    this.#label = label;
    this.#retainedQos = this.#drawAckedQos();
    this.#client = new SimClient(deps, {
      connected: (isPresent) => this.#connected(isPresent),
      protocolError: (what) => traffic.reportViolation(`${deps.clientId} ${what}`),
      acknowledged: (packetId) => {
        this.#acknowledged(packetId, 'PUBACK');
        this.#fill();
      },
      refused: (packetId) => this.#refused(packetId),
      onPubrec: (packetId) => this.#onPubrec(packetId),
      completed: (packetId) => {
        this.#releasing.delete(packetId);
        this.#fill();
      },
    });
  }

  start(): void {
    this.#isPublishing = true;
    this.#client.start();
    this.#scheduleNext();
  }

  /** Connects, but publishes only on request. */
  connect(): void {
    this.#client.start();
  }

  /** Publishes one more message, with QoS 1: its publisher sends nothing after it. */
  publishOne(bytes?: number): SentMessage {
    return this.#publishNext(1, bytes);
  }

  /** Publishes this many messages as fast as they are acknowledged. */
  burst(count: number): void {
    this.#burstLeft += count;
    this.#fill();
  }

  /** Stops creating messages. Unacknowledged ones are still sent. */
  finish(): void {
    this.#isPublishing = false;
  }

  /** True if all messages are fully acknowledged. */
  get isDrained(): boolean {
    return this.#unacked.size + this.#releasing.size === 0;
  }

  stop(): void {
    this.#client.stop();
  }

  drop(): void {
    this.#client.drop();
  }

  get #hasCapacity(): boolean {
    return this.#unacked.size + this.#releasing.size < UNACKNOWLEDGED_MAX;
  }

  #fill(): void {
    for (; this.#burstLeft > 0 && this.#hasCapacity; this.#burstLeft -= 1) this.#publishNext();
  }

  #scheduleNext(): void {
    this.#deps.clock.after(this.#random.unit() * 2 * this.#intervalMs, () => {
      if (!this.#isPublishing) return;
      if (this.#hasCapacity) this.#publishNext();
      this.#scheduleNext();
    });
  }

  /** If `qos` is undefined, the QoS and the retain flag are chosen at random. */
  #publishNext(qos?: SimQos, bytes?: number): SentMessage {
    this.#number += 1;
    const packetId = (this.#number % 0xffff) + 1;
    const { clientId } = this.#client;
    const isRetained = qos === undefined && this.#random.chance(0.1);
    const filler = this.#random.below(this.#random.chance(0.03) ? FILLER_BYTES.rare : FILLER_BYTES.usual);
    const id = `${clientId}:${this.#number}`;
    const message: SentMessage = {
      id,
      publisher: clientId,
      number: this.#number,
      ...(this.#label?.(id) ?? { topic: `${isRetained ? 'kept' : 'plain'}/${clientId}` }),
      payload: `${id}|${'x'.repeat(bytes ?? filler)}`,
      qos: qos ?? this.#drawQos(isRetained),
      isRetained,
      sentAt: null,
      isSentAgain: false,
      isAcknowledged: false,
      canBeRefused: this.#deps.mqtt5 != null,
      isRefused: false,
    };
    this.#traffic.add(message);
    if (message.qos !== 0) this.#unacked.set(packetId, message);
    this.#send(message, packetId);
    return message;
  }

  #drawQos(isRetained: boolean): SimQos {
    if (isRetained) return this.#retainedQos;
    return this.#random.chance(0.1) ? 0 : this.#drawAckedQos();
  }

  #drawAckedQos(): SimQos {
    return !this.#deps.isClean && this.#random.chance(0.5) ? 2 : 1;
  }

  #send(message: SentMessage, packetId: number): void {
    if (!this.#client.isConnected) return;
    const isDup = message.sentAt !== null;
    message.isSentAgain = isDup;
    message.sentAt ??= this.#deps.clock.now();
    const { topic, payload, qos, isRetained, expirySeconds } = message;
    this.#client.publish({ topic, payload, qos, packetId, isRetained, isDup, expirySeconds });
  }

  #connected(isPresent: boolean): void {
    const { clientId, isClean } = this.#deps;
    if (this.#hasSession && !isPresent && !isClean)
      this.#traffic.reportViolation(`the durable session of ${clientId} is gone`);
    this.#hasSession = true;
    for (const packetId of this.#releasing) this.#client.release(packetId);
    for (const [packetId, message] of this.#unacked) this.#send(message, packetId);
  }

  #acknowledged(packetId: number, by: 'PUBACK' | 'PUBREC'): void {
    const message = this.#unacked.get(packetId);
    if (message === undefined || message.sentAt === null || (message.qos === 2) !== (by === 'PUBREC'))
      return this.#traffic.reportViolation(
        `${this.#client.clientId} got a ${by} for ${packetId}, but did not expect one`,
      );
    this.#unacked.delete(packetId);
    this.#traffic.wasAcknowledged(message);
  }

  /** Other clients would send it again later. Here it is given up, so that the order can be checked. */
  #refused(packetId: number): void {
    const message = this.#unacked.get(packetId);
    if (message !== undefined) this.#traffic.wasRefused(message);
    this.#unacked.delete(packetId);
    this.#fill();
  }

  #onPubrec(packetId: number): void {
    if (!this.#releasing.has(packetId)) this.#acknowledged(packetId, 'PUBREC');
    this.#releasing.add(packetId);
    this.#client.release(packetId);
  }
}
