/**
 * One of several readers of a declared queue. It acknowledges most messages after a while. With MQTT 5, it refuses
 * some. Some messages always cost it its connection.
 */
import type { ServerName } from '../../../base/index.ts';
import { queueAddress } from '../../../core/broker/index.ts';
import type { QueueLog, QueueReaderView, QueueReadEvent } from './queue-log.ts';
import { SimClient, type SimDelivery, type SimClientDeps } from './sim-client.ts';
import type { SentMessage, SimTraffic } from './traffic.ts';

const ACK_MS_MAX = 60;
/** Fractions of the messages after which a reader disconnects for a while, with or without a DISCONNECT. */
const LEAVES_PART = 0.003;
const DROPS_PART = 0.003;
const AWAY_MS_MAX = 3_000;
const REFUSED_PART = 0.02;
/** One in this many messages of a publisher can't be read. */
const POISON = 60;

export class QueueReader implements QueueReaderView {
  readonly clientId: string;
  readonly unacked = new Map<number, SentMessage>();
  listensSince: number | null = null;
  readonly #deps: SimClientDeps;
  readonly #queue: QueueLog;
  readonly #traffic: SimTraffic;
  readonly #client: SimClient;
  readonly #read: (reading: QueueReadEvent) => void;
  #isSubscribed = false;
  #isStopped = false;

  constructor(
    deps: SimClientDeps,
    queue: QueueLog,
    traffic: SimTraffic,
    read: (reading: QueueReadEvent) => void,
  ) {
    this.clientId = deps.clientId;
    this.#deps = deps;
    this.#queue = queue;
    this.#traffic = traffic;
    this.#read = read;
    queue.readers.push(this);
    this.#client = new SimClient(deps, {
      connected: (isPresent) => this.#connected(isPresent),
      protocolError: (what) => traffic.reportViolation(`${deps.clientId} ${what}`),
      subscribed: () => {
        this.#isSubscribed = true;
        this.listensSince = deps.clock.now();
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
    const { isClean, clientId, clock } = this.#deps;
    if (!isClean && this.#isSubscribed) {
      if (!isPresent) this.#traffic.reportViolation(`the durable session of ${clientId} is gone`);
      this.listensSince = clock.now();
      return;
    }
    // A queue delivers its messages with QoS 1 at most. Without the queue, this would be an ordinary subscription.
    const isQueue = this.#queue.declaredAt !== null;
    this.#client.subscribe(queueAddress(this.#queue.name), isQueue && this.#deps.random.chance(0.5) ? 2 : 1);
  }

  #delivered({ payload, packetId, qos }: SimDelivery): void {
    const { random, clock } = this.#deps;
    const message = this.#queue.messageOf(payload);
    if (message === null)
      return this.#traffic.reportViolation(
        `${this.clientId} received a message that was never sent: ${payload.slice(0, 40)}`,
      );
    this.#traffic.note(`${this.clientId} received ${message.id}`);
    if (qos === 0) return;
    this.unacked.set(packetId, message);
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
    clock.after(random.unit() * ACK_MS_MAX, () => {
      // The identifier may belong to another message on a new connection.
      if (this.unacked.get(packetId) === message) this.#settle(packetId, message);
    });
  }

  #settle(packetId: number, { id }: SentMessage): void {
    const { mqtt5, random } = this.#deps;
    this.unacked.delete(packetId);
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
    this.unacked.clear();
    this.listensSince = null;
  }
}
