/**
 * A consumer that receives all messages, alone or as a member of a group. A durable consumer subscribes once and
 * expects its session to exist permanently. A clean one subscribes on each connection. Both acknowledge after a
 * while, or sometimes lose their connection instead. A QoS 2 message counts as received when it arrives. Its packet
 * identifier is kept until PUBREL, and anything with the same identifier before that is a repeat. Source:
 * MQTT-4.3.3-2.
 */
import type { SimQos } from './mqtt-bytes.ts';
import { SimClient, type SimDelivery, type SimClientDeps } from './sim-client.ts';
import type { ConsumerLog, SimTraffic } from './traffic.ts';

const ACK_MS_MAX = 30;

export type SimConsumerOptions = Readonly<{
  qos: SimQos;
  /** What all members of its group have received; null without a group. */
  group: ConsumerLog | null;
}>;

/** The consumer's subscription in one session. */
type SubscriptionState = { subscribedAt: number | null };

export class SimConsumer {
  readonly log: ConsumerLog;
  readonly #client: SimClient;
  readonly #deps: SimClientDeps;
  readonly #traffic: SimTraffic;
  readonly #options: SimConsumerOptions;
  readonly #subscription: SubscriptionState;
  /** Payloads by packet identifier. */
  readonly #unreleased = new Map<number, string>();
  #session = 0;
  /** The number of the connection. Acknowledgements belong to one connection. */
  #connection = 0;

  /**
   * `twinOf`: another consumer with the same name. This one then has a single connection and does not return.
   */
  constructor(
    deps: SimClientDeps,
    traffic: SimTraffic,
    options: Partial<SimConsumerOptions> = {},
    twinOf: SimConsumer | null = null,
  ) {
    this.#deps = deps;
    this.#traffic = traffic;
    const { qos, group } = (this.#options = { qos: 1, group: null, ...options });
    this.log = twinOf?.log ?? group ?? traffic.consumer(deps.clientId, !deps.isClean, qos);
    if (twinOf !== null) this.#subscription = twinOf.#subscription;
    else this.#subscription = group === null ? this.log : { subscribedAt: null };
    this.#client = new SimClient(deps, {
      connected: (isPresent) => this.#connected(isPresent),
      protocolError: (what) => traffic.reportViolation(`${deps.clientId} ${what}`),
      subscribed: () => {
        this.#subscription.subscribedAt ??= deps.clock.now();
        this.log.subscribedAt ??= deps.clock.now();
        this.log.listensSince = deps.clock.now();
      },
      delivered: (delivery) => this.#delivered(delivery),
      released: (packetId) => this.#released(packetId),
      lost: () => {
        this.#connection += 1;
        this.log.listensSince = null;
        if (twinOf !== null) this.#client.die();
      },
    });
  }

  start(): void {
    this.#client.start();
  }

  stop(): void {
    this.#connection += 1;
    this.#client.stop();
  }

  /** Leaves permanently, without a DISCONNECT. */
  die(): void {
    this.#connection += 1;
    this.#client.die();
  }

  /**
   * Starts another client with the same name. The last one to connect gets the session. Messages to either
   * count as received by this consumer.
   */
  twin(): SimConsumer {
    return new SimConsumer(this.#deps, this.#traffic, this.#options, this);
  }

  drop(): void {
    this.#client.drop();
  }

  #connected(isPresent: boolean): void {
    const { isDurable, name } = this.log;
    const { qos, group } = this.#options;
    // MQTT-3.1.2-6: a clean session starts empty.
    if (!isDurable) {
      this.#unreleased.clear();
      this.#session = this.#traffic.session();
    }
    if (isDurable && this.#subscription.subscribedAt !== null) {
      if (!isPresent) this.#traffic.reportViolation(`the durable session of ${name} is gone`);
      this.log.listensSince = this.#deps.clock.now();
      return;
    }
    this.#client.subscribe(group === null ? '#' : `$share/${name}/#`, qos);
  }

  #delivered(delivery: SimDelivery): void {
    const { qos, packetId } = delivery;
    if (qos === 2 && this.#unreleased.has(packetId)) this.#repeated(delivery);
    else this.#traffic.wasReceived(this.log, delivery, this.#session);
    if (qos === 0) return;
    if (qos === 2) this.#unreleased.set(packetId, delivery.payload);
    this.#acknowledgeLater(() =>
      qos === 1 ? this.#client.acknowledge(packetId) : this.#client.take(packetId),
    );
  }

  /** Source: MQTT-2.3.1-4, MQTT-3.3.1-1. */
  #repeated({ packetId, payload, isDup }: SimDelivery): void {
    if (this.#unreleased.get(packetId) !== payload)
      this.#traffic.reportViolation(
        `${this.log.name} got another message under ${packetId}, which it had not released`,
      );
    if (!isDup)
      this.#traffic.reportViolation(`${this.log.name} got ${packetId} again, and it was not marked DUP`);
  }

  #released(packetId: number): void {
    this.#unreleased.delete(packetId);
    this.#acknowledgeLater(() => this.#client.complete(packetId));
  }

  /** Acknowledges after a while on the same connection, or loses the connection. */
  #acknowledgeLater(send: () => void): void {
    const { clock, random } = this.#deps;
    const connection = this.#connection;
    if (random.chance(0.002)) return this.drop();
    clock.after(random.unit() * ACK_MS_MAX, () => {
      if (connection === this.#connection) send();
    });
  }
}
