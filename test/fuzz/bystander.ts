/**
 * Clients that behave correctly during the fuzzing. They publish and subscribe to their own topics. Each
 * expected message must arrive once and in order. The first error is thrown.
 */
import type { ReceivedPacket } from '../conformance/harness/packet-checker.ts';
import { valueIn } from '../conformance/harness/packet-checker.ts';
import type { ConnectFields, Packets } from '../conformance/harness/packets.ts';
import { ResponseChecker } from './response-checker.ts';
import type { MemoryWire } from './memory-wire.ts';

/** All begin with this. */
export const BYSTANDER = 'by-';
export const BYSTANDERS_TOPIC = 'by/';

export class BystanderError extends Error {
  override name = 'BystanderError';
}

export class Bystander {
  readonly packets: Packets;
  readonly clientId: string;
  readonly #fields: ConnectFields;
  readonly #packetSizeMax: number;
  #wire: MemoryWire | null = null;
  #checker: ResponseChecker | null = null;
  protected isConnected = false;
  isPresent: boolean | null = null;

  constructor(packets: Packets, fields: ConnectFields & { clientId: string }, packetSizeMax: number) {
    this.packets = packets;
    this.clientId = fields.clientId;
    this.#fields = fields;
    this.#packetSizeMax = packetSizeMax;
  }

  get wire(): MemoryWire | null {
    return this.#wire;
  }

  /** The client has a keep-alive. */
  get isWatched(): boolean {
    return (this.#fields.keepAlive ?? 0) > 0;
  }

  connect(wire: MemoryWire): void {
    this.#wire = wire;
    this.#checker = new ResponseChecker(this.#packetSizeMax, new Set());
    this.isConnected = false;
    this.send(this.packets.connect(this.#fields));
  }

  /** Disconnects cleanly. */
  leave(): void {
    this.send(this.packets.disconnect());
    this.#wire = null;
  }

  send(...packets: readonly Buffer[]): void {
    for (const packet of packets) {
      this.#checker?.onSent(packet);
      this.#wire?.send(packet);
    }
  }

  /** Receives and answers packets. Returns false if there were none. */
  receive(): boolean {
    if (this.#wire === null || this.#checker === null) return false;
    let isNews = false;
    for (const bytes of this.#wire.takeReceived())
      for (const one of this.#checker.onReceived(bytes)) {
        isNews = true;
        this.#take(one);
      }
    if (!this.#wire.isOpen) throw new BystanderError(`${this.clientId} was disconnected`);
    return isNews;
  }

  protected take(heard: ReceivedPacket): void {
    throw new BystanderError(`${this.clientId} was sent a ${heard.type}`);
  }

  #take(heard: ReceivedPacket): void {
    if (heard.type === 'pingresp') return;
    if (heard.type !== 'connack') return this.take(heard);
    if (heard.codes[0] !== 0)
      throw new BystanderError(`${this.clientId} was refused with ${heard.codes[0] ?? ''}`);
    this.isConnected = true;
    this.isPresent = heard.isPresent;
  }
}

/** Numbers its messages by topic: 1, 2, 3… */
export class BystanderPublisher extends Bystander {
  readonly published = new Map<string, number>();
  readonly #unacknowledged = new Set<number>();
  #id = 0;

  publish(kind: string, qos: number): void {
    const topic = `${BYSTANDERS_TOPIC}${this.clientId}/${kind}`;
    const number = (this.published.get(topic) ?? 0) + 1;
    this.published.set(topic, number);
    if (qos > 0) {
      this.#id = (this.#id % 60_000) + 1;
      this.#unacknowledged.add(this.#id);
    }
    const properties = [['contentType', 'text']] as const;
    this.send(this.packets.publish({ topic, payload: String(number), qos, id: this.#id, properties }));
  }

  get isSettled(): boolean {
    return this.#unacknowledged.size === 0;
  }

  protected override take(heard: ReceivedPacket): void {
    const { type, id, codes } = heard;
    if (id === null || !this.#unacknowledged.has(id) || (codes[0] ?? 0) >= 0x80)
      throw new BystanderError(`${this.clientId} was answered with ${type} ${id ?? ''} ${codes.join()}`);
    if (type === 'pubrec') this.send(this.packets.pubrel(id));
    else this.#unacknowledged.delete(id);
  }
}

/** Receives messages, and records their numbers by topic. */
export class BystanderConsumer extends Bystander {
  readonly #filters: readonly (readonly [string, number])[];
  readonly #took: (topic: string, number: number, by: BystanderConsumer) => void;
  readonly #filling = new Set<number>();
  isSubscribed = false;

  constructor(
    deps: Readonly<{
      packets: Packets;
      fields: ConnectFields & { clientId: string };
      packetSizeMax: number;
      filters: readonly (readonly [string, number])[];
      took: (topic: string, number: number, by: BystanderConsumer) => void;
    }>,
  ) {
    super(deps.packets, deps.fields, deps.packetSizeMax);
    this.#filters = deps.filters;
    this.#took = deps.took;
  }

  subscribe(): void {
    this.send(this.packets.subscribe(60_001, this.#filters));
  }

  protected override take(heard: ReceivedPacket): void {
    const { type, id, topic, payload, qos } = heard;
    if (type === 'suback') {
      this.isSubscribed = heard.codes.every((code) => code < 0x80);
    } else if (type === 'pubrel' && id !== null) {
      this.#filling.delete(id);
      this.send(this.packets.pubcomp(id));
    } else if (type === 'publish') {
      if (qos === 2 && id !== null && this.#filling.has(id)) return;
      if (qos === 2 && id !== null) this.#filling.add(id);
      const isFromFive = topic.includes('-5/');
      if (this.packets.level === 5 && isFromFive && valueIn(heard, 'contentType') !== 'text')
        throw new BystanderError(`${this.clientId} misses a property of ${topic}=${payload.toString()}`);
      this.#took(topic, Number(payload.toString()), this);
      if (qos === 1 && id !== null) this.send(this.packets.puback(id));
      if (qos === 2 && id !== null) this.send(this.packets.pubrec(id));
    } else super.take(heard);
  }
}
