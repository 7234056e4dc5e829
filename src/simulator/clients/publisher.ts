/**
 * A publisher of numbered messages. Most have QoS 1, some are retained, some have QoS 0, and with a durable session
 * half have QoS 2. It keeps messages until they are fully acknowledged, and sends them again first on the next
 * connection, in order. Source: MQTT-4.4.0-1, MQTT-4.3.3-1.
 */
import type { SimRandom } from '../time/sim-random.ts';
import type { SimQos } from './mqtt-bytes.ts';
import { SimClient, type SimClientParts } from './sim-client.ts';
import type { SentMessage, Traffic } from './traffic.ts';

/** All possible names of publishers. */
export const PUBLISHERS = ['p1', 'p2', 'p3'] as const;

/** The publisher that uses MQTT 5. */
export const PUBLISHER_5 = 'p5';

const UNACKNOWLEDGED_MAX = 20;
const FILLER_BYTES = { usual: 120, rare: 3_000 };

export type Label = Pick<SentMessage, 'topic' | 'expirySeconds'>;

export class Publisher {
  readonly #client: SimClient;
  readonly #parts: SimClientParts;
  readonly #traffic: Traffic;
  readonly #random: SimRandom;
  readonly #intervalMs: number;
  readonly #label: ((id: string) => Label) | null;
  /** Messages without a PUBACK or PUBREC. */
  readonly #waiting = new Map<number, SentMessage>();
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
  #owed = 0;
  #isMaking = false;

  /** `label`: returns the topic and the expiry of a new message; null for the usual topics. */
  constructor(
    parts: SimClientParts,
    traffic: Traffic,
    intervalMs: number,
    label: ((id: string) => Label) | null = null,
  ) {
    this.#parts = parts;
    this.#traffic = traffic;
    this.#random = parts.random;
    this.#intervalMs = intervalMs;
    this.#label = label;
    this.#retainedQos = this.#drawKeptQos();
    this.#client = new SimClient(parts, {
      connected: (isPresent) => this.#connected(isPresent),
      blamed: (what) => traffic.broken(`${parts.clientId} ${what}`),
      acknowledged: (packetId) => {
        this.#acknowledged(packetId, 'PUBACK');
        this.#fill();
      },
      refused: (packetId) => this.#refused(packetId),
      taken: (packetId) => this.#taken(packetId),
      completed: (packetId) => {
        this.#releasing.delete(packetId);
        this.#fill();
      },
    });
  }

  start(): void {
    this.#isMaking = true;
    this.#client.start();
    this.#later();
  }

  /** Publishes one more message, with QoS 1: its publisher sends nothing after it. */
  publishOne(): SentMessage {
    return this.#make(1);
  }

  /** Publishes this many messages as fast as they are acknowledged. */
  burst(count: number): void {
    this.#owed += count;
    this.#fill();
  }

  /** Stops creating messages. Unacknowledged ones are still sent. */
  finish(): void {
    this.#isMaking = false;
  }

  /** True if all messages are fully acknowledged. */
  get isDrained(): boolean {
    return this.#waiting.size + this.#releasing.size === 0;
  }

  stop(): void {
    this.#client.stop();
  }

  drop(): void {
    this.#client.drop();
  }

  get #hasRoom(): boolean {
    return this.#waiting.size + this.#releasing.size < UNACKNOWLEDGED_MAX;
  }

  #fill(): void {
    for (; this.#owed > 0 && this.#hasRoom; this.#owed -= 1) this.#make();
  }

  #later(): void {
    this.#parts.clock.after(this.#random.unit() * 2 * this.#intervalMs, () => {
      if (!this.#isMaking) return;
      if (this.#hasRoom) this.#make();
      this.#later();
    });
  }

  /** If `qos` is undefined, the QoS and the retain flag are chosen at random. */
  #make(qos?: SimQos): SentMessage {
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
      payload: `${id}|${'x'.repeat(filler)}`,
      qos: qos ?? this.#drawQos(isRetained),
      isRetained,
      sentAt: null,
      isSentAgain: false,
      isAcknowledged: false,
      canBeRefused: this.#parts.mqtt5 != null,
      isRefused: false,
    };
    this.#traffic.made(message);
    if (message.qos !== 0) this.#waiting.set(packetId, message);
    this.#send(message, packetId);
    return message;
  }

  #drawQos(isRetained: boolean): SimQos {
    if (isRetained) return this.#retainedQos;
    return this.#random.chance(0.1) ? 0 : this.#drawKeptQos();
  }

  #drawKeptQos(): SimQos {
    return !this.#parts.isClean && this.#random.chance(0.5) ? 2 : 1;
  }

  #send(message: SentMessage, packetId: number): void {
    if (!this.#client.isConnected) return;
    const isDup = message.sentAt !== null;
    message.isSentAgain = isDup;
    message.sentAt ??= this.#parts.clock.now();
    const { topic, payload, qos, isRetained, expirySeconds } = message;
    this.#client.publish({ topic, payload, qos, packetId, isRetained, isDup, expirySeconds });
  }

  #connected(isPresent: boolean): void {
    const { clientId, isClean } = this.#parts;
    if (this.#hasSession && !isPresent && !isClean)
      this.#traffic.broken(`the durable session of ${clientId} is gone`);
    this.#hasSession = true;
    for (const packetId of this.#releasing) this.#client.release(packetId);
    for (const [packetId, message] of this.#waiting) this.#send(message, packetId);
  }

  #acknowledged(packetId: number, by: 'PUBACK' | 'PUBREC'): void {
    const message = this.#waiting.get(packetId);
    if (message === undefined || message.sentAt === null || (message.qos === 2) !== (by === 'PUBREC'))
      return this.#traffic.broken(
        `${this.#client.clientId} got a ${by} for ${packetId}, but did not expect one`,
      );
    this.#waiting.delete(packetId);
    this.#traffic.wasAcknowledged(message);
  }

  /** Other clients would send it again later. Here it is given up, so that the order can be checked. */
  #refused(packetId: number): void {
    const message = this.#waiting.get(packetId);
    if (message !== undefined) this.#traffic.wasRefused(message);
    this.#waiting.delete(packetId);
    this.#fill();
  }

  #taken(packetId: number): void {
    if (!this.#releasing.has(packetId)) this.#acknowledged(packetId, 'PUBREC');
    this.#releasing.add(packetId);
    this.#client.release(packetId);
  }
}
