/**
 * One of several readers of a declared queue. It acknowledges most messages after a while. With MQTT 5, it refuses
 * some. Some messages always cost it its connection.
 */
import { addressOf } from '../../core/broker/index.ts';
import type { ServerName } from '../../core/pair/index.ts';
import type { QueueLog, Reader, Reading } from './queue-log.ts';
import { SimClient, type Delivery, type SimClientParts } from './sim-client.ts';
import type { SentMessage, Traffic } from './traffic.ts';

const ANSWER_MS_MAX = 60;
/** Fractions of the messages after which a reader disconnects for a while, with or without a DISCONNECT. */
const LEAVES_PART = 0.003;
const DROPS_PART = 0.003;
const AWAY_MS_MAX = 3_000;
const REFUSED_PART = 0.02;
/** One in this many messages of a publisher can't be read. */
const POISON = 60;

export class QueueReader implements Reader {
  readonly clientId: string;
  readonly open = new Map<number, SentMessage>();
  listensSince: number | null = null;
  readonly #parts: SimClientParts;
  readonly #queue: QueueLog;
  readonly #traffic: Traffic;
  readonly #client: SimClient;
  readonly #read: (reading: Reading) => void;
  #isSubscribed = false;
  #isStopped = false;

  constructor(parts: SimClientParts, queue: QueueLog, traffic: Traffic, read: (reading: Reading) => void) {
    this.clientId = parts.clientId;
    this.#parts = parts;
    this.#queue = queue;
    this.#traffic = traffic;
    this.#read = read;
    queue.readers.push(this);
    this.#client = new SimClient(parts, {
      connected: (isPresent) => this.#connected(isPresent),
      blamed: (what) => traffic.broken(`${parts.clientId} ${what}`),
      subscribed: () => {
        this.#isSubscribed = true;
        this.listensSince = parts.clock.now();
      },
      delivered: (delivery) => this.#delivered(delivery),
      lost: () => this.#away(),
    });
  }

  get server(): ServerName {
    return this.#client.server;
  }

  start(): void {
    this.#client.start();
  }

  stop(): void {
    this.#isStopped = true;
    this.#leave();
  }

  drop(): void {
    this.#client.drop();
  }

  #connected(isPresent: boolean): void {
    const { isClean, clientId, clock } = this.#parts;
    if (!isClean && this.#isSubscribed) {
      if (!isPresent) this.#traffic.broken(`the durable session of ${clientId} is gone`);
      this.listensSince = clock.now();
      return;
    }
    // A queue delivers its messages with QoS 1 at most. Without the queue, this would be an ordinary subscription.
    const isQueue = this.#queue.declaredAt !== null;
    this.#client.subscribe(addressOf(this.#queue.name), isQueue && this.#parts.random.chance(0.5) ? 2 : 1);
  }

  #delivered({ payload, packetId, qos }: Delivery): void {
    const { random, clock } = this.#parts;
    const message = this.#queue.messageOf(payload);
    if (message === null)
      return this.#traffic.broken(
        `${this.clientId} received a message that was never sent: ${payload.slice(0, 40)}`,
      );
    this.#traffic.note(`${this.clientId} received ${message.id}`);
    if (qos === 0) return;
    this.open.set(packetId, message);
    this.#read({ queue: this.#queue, reader: this, message });
    // Without a queue, nothing would ever free the reader from such a message.
    const isPoison = this.#queue.has(message) && message.number % POISON === 0;
    if (isPoison || random.chance(DROPS_PART)) return this.drop();
    if (random.chance(LEAVES_PART)) {
      this.#leave();
      return void clock.after(random.unit() * AWAY_MS_MAX, () => {
        if (!this.#isStopped) this.start();
      });
    }
    clock.after(random.unit() * ANSWER_MS_MAX, () => {
      // The identifier may belong to another message on a new connection.
      if (this.open.get(packetId) === message) this.#answer(packetId, message);
    });
  }

  #answer(packetId: number, { id }: SentMessage): void {
    const { mqtt5, random } = this.#parts;
    this.open.delete(packetId);
    if (mqtt5 != null && random.chance(REFUSED_PART)) return this.#client.refuse(packetId);
    this.#queue.acknowledged.add(id);
    this.#client.acknowledge(packetId);
  }

  /** Sends a DISCONNECT. */
  #leave(): void {
    this.#client.stop();
    this.#away();
  }

  #away(): void {
    this.open.clear();
    this.listensSince = null;
  }
}
