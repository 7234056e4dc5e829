/**
 * All bystanders: a publisher for each version with every QoS, and consumers for each version with clean and
 * durable sessions. One consumer comes and goes, and two share a subscription. `check`: all expected messages
 * have arrived.
 */
import { v3, v5, type Packets } from '../conformance/harness/packets.ts';
import {
  Bystander,
  BystanderConsumer,
  BystanderPublisher,
  BYSTANDER,
  BYSTANDERS_TOPIC,
  BystanderError,
} from './bystander.ts';
import type { MemoryWire } from './memory-wire.ts';

const EVERYTHING = ['0', '1', '2'].map((qos) => [`${BYSTANDERS_TOPIC}+/${qos}`, 2] as const);
const KEPT = EVERYTHING.slice(1);
const SHARED = [[`$share/${BYSTANDER}/${BYSTANDERS_TOPIC}+/shared`, 2]] as const;
const FOR_EVER = [['sessionExpiry', 0xffff_ffff]] as const;
/** Each adds four messages to the consumer's queue. */
const ROUNDS_AWAY_MAX = 10;

export class Bystanders {
  readonly #dial: () => MemoryWire;
  readonly #packetSizeMax: number;
  readonly #publishers: readonly BystanderPublisher[];
  readonly #consumers: readonly BystanderConsumer[];
  readonly #visitor: BystanderConsumer;
  #left: readonly MemoryWire[] = [];
  /** By consumer and topic: the last number received. */
  readonly #last = new Map<string, number>();
  readonly #shared = new Map<string, number>();
  #sharedCount = 0;
  #roundsAway = 0;
  /** Number of received messages. */
  taken = 0;

  constructor(dial: () => MemoryWire, packetSizeMax: number) {
    this.#dial = dial;
    this.#packetSizeMax = packetSizeMax;
    this.#publishers = [
      new BystanderPublisher(v3, { clientId: `${BYSTANDER}p-3` }, packetSizeMax),
      new BystanderPublisher(v5, { clientId: `${BYSTANDER}p-5` }, packetSizeMax),
    ];
    const all = (packets: Packets, name: string, more: Parameters<typeof v5.connect>[0] = {}) =>
      this.#consumer(packets, name, EVERYTHING, more);
    this.#visitor = this.#consumer(v3, 'visitor', KEPT, { clean: false });
    this.#consumers = [
      all(v3, 'clean-3'),
      all(v5, 'clean-5', { properties: [['topicAliasMaximum', 3]] }),
      all(v3, 'durable-3', { clean: false }),
      all(v5, 'durable-5', {
        clean: false,
        keepAlive: 300,
        properties: [...FOR_EVER, ['receiveMaximum', 3]],
      }),
      this.#visitor,
      this.#sharing(v3, 'shared-3'),
      this.#sharing(v5, 'shared-5', { clean: false, properties: FOR_EVER }),
    ];
  }

  get count(): number {
    return this.#all.filter(({ wire }) => wire !== null).length;
  }

  /** These sessions outlive their connections. */
  readonly durableCount = 4;

  connect(): void {
    for (const each of this.#all) each.connect(this.#dial());
  }

  subscribe(): void {
    for (const each of this.#consumers) each.subscribe();
  }

  /** One more round of messages. */
  publish(): void {
    // If it were offline for longer, its queue would be full and drop the oldest messages.
    this.#roundsAway = this.isVisited ? 0 : this.#roundsAway + 1;
    if (this.#roundsAway > ROUNDS_AWAY_MAX) this.move();
    for (const each of this.#publishers) {
      for (const qos of [0, 1, 2]) each.publish(String(qos), qos);
      each.publish('shared', 1 + (this.#sharedCount % 2));
    }
    this.#sharedCount += 1;
  }

  ping(): void {
    for (const each of this.#all) if (each.isWatched) each.send(each.packets.pingreq());
  }

  /** The consumer that comes and goes does this. */
  move(): void {
    const { wire } = this.#visitor;
    if (wire === null) this.#visitor.connect(this.#dial());
    else {
      this.#visitor.leave();
      this.#left = [...this.#left, wire];
    }
  }

  deliver(): boolean {
    this.#left = this.#left.filter(({ isGone }) => !isGone);
    const wires = [...this.#left, ...this.#all.flatMap(({ wire }) => wire ?? [])];
    return wires.map((wire) => wire.deliver()).includes(true);
  }

  receive(): boolean {
    return this.#all.map((each) => each.receive()).includes(true);
  }

  get isVisited(): boolean {
    return this.#visitor.wire !== null;
  }

  /** Throws `BystanderError` if messages are missing. */
  check(): void {
    for (const publisher of this.#publishers) {
      if (!publisher.isSettled) throw new BystanderError(`${publisher.clientId} was not answered`);
      for (const [topic, number] of publisher.published) this.#checkTopic(topic, number);
    }
    for (const each of this.#consumers)
      if (!each.isSubscribed || each.isPresent === null)
        throw new BystanderError(`${each.clientId} is not subscribed`);
  }

  get #all(): readonly Bystander[] {
    return [...this.#publishers, ...this.#consumers];
  }

  #checkTopic(topic: string, number: number): void {
    if (topic.endsWith('/shared')) {
      const taken = this.#shared.get(topic) ?? 0;
      if (taken !== number)
        throw new BystanderError(`of ${number} on ${topic} those that share took ${taken}`);
      return;
    }
    for (const each of this.#consumers) {
      if (each.clientId.includes('shared')) continue;
      if (each === this.#visitor && (!this.isVisited || topic.endsWith('/0'))) continue;
      const last = this.#last.get(`${each.clientId} ${topic}`) ?? 0;
      if (last !== number)
        throw new BystanderError(`${each.clientId} has ${last} on ${topic} and not ${number}`);
    }
  }

  #took(topic: string, number: number, { clientId }: BystanderConsumer): void {
    this.taken += 1;
    if (topic.endsWith('/shared')) {
      // Each message goes to one of them, in order on each connection.
      this.#shared.set(topic, (this.#shared.get(topic) ?? 0) + 1);
      const own = `${clientId} ${topic}`;
      const last = this.#last.get(own) ?? 0;
      if (number <= last) throw new BystanderError(`${clientId} took ${number} on ${topic} after ${last}`);
      this.#last.set(own, number);
      return;
    }
    const key = `${clientId} ${topic}`;
    const last = this.#last.get(key) ?? 0;
    if (number !== last + 1) throw new BystanderError(`${clientId} took ${number} on ${topic} after ${last}`);
    this.#last.set(key, number);
  }

  #sharing(packets: Packets, name: string, more: Parameters<typeof v5.connect>[0] = {}): BystanderConsumer {
    return this.#consumer(packets, name, SHARED, more);
  }

  #consumer(
    packets: Packets,
    name: string,
    filters: readonly (readonly [string, number])[],
    more: Parameters<typeof v5.connect>[0] = {},
  ): BystanderConsumer {
    return new BystanderConsumer({
      packets,
      fields: { ...more, clientId: `${BYSTANDER}${name}` },
      packetSizeMax: this.#packetSizeMax,
      filters,
      took: (topic, number, by) => this.#took(topic, number, by),
    });
  }
}
