/** The end of a run, after the pair has recovered: the checks that need a pair without faults. */
import { SERVERS } from '../../../base/index.ts';
import { deadLetterQueueOf } from '../../../core/broker/index.ts';
import type { Sensor } from '../clients/sensor.ts';
import type { JmsClients } from '../jms/jms-clients.ts';
import type { OrderClients } from '../orders/order-clients.ts';
import { PLACES } from '../jms/routing-model.ts';
import { MIXED_QUEUE } from '../jms/consumer-mix.ts';
import { DEAD_ORDERS } from '../orders/order-log.ts';
import type { SimPair } from '../pair/sim-pair.ts';
import { Recovery } from './recovery.ts';
import type { RunClients } from './run-clients.ts';
import type { RunMonitor } from './run-monitor.ts';

/**
 * The phases in which all clients are silent: the wait for data in flight, the timeout for the acknowledgement of
 * the single message, and the deadline for its delivery. Their sum plus one ping interval is shorter than the
 * clients' timeout.
 */
const QUIET_MS = { before: 200, acknowledged: 800, delivered: 200 };

/** Time for both servers to apply everything after the clients have left. */
const REST_MS = 5_000;

/** How often the checkers see the forwards and the workers while they work off their queues. */
const POLL_MS = 1_000;

/** Enough for full queues of bad orders that each wait for all their delays in turn. */
const ORDERS_MS_MAX = 180_000;

export class FinalPhase {
  readonly #pair: SimPair;
  readonly #clients: RunClients;
  readonly #monitor: RunMonitor;
  readonly #recovery: Recovery;

  constructor(pair: SimPair, clients: RunClients, monitor: RunMonitor) {
    this.#pair = pair;
    this.#clients = clients;
    this.#monitor = monitor;
    this.#recovery = new Recovery(pair, clients, monitor);
  }

  /**
   * A new client gets the retained messages. Then all clients leave, and the checkers examine what remains.
   */
  async run(faultsEndedAt: number): Promise<void> {
    const { publishers, consumers, readers, latecomers, willClients, sensor, jms, orders } = this.#clients;
    if (orders !== null) await this.#finishOrders(orders);
    const late = this.#clients.createLateConsumer();
    late.start();
    await this.#monitor.run(REST_MS);
    await this.#publishQuietly();
    if (jms !== null) await this.#finishJms(jms);
    for (const willClient of willClients) willClient.disconnect();
    await this.#monitor.run(REST_MS);
    const clients = [
      ...publishers,
      ...consumers,
      ...readers,
      ...latecomers.map(({ consumer }) => consumer),
      late,
    ];
    for (const client of clients) if (client !== sensor?.publisher) client.stop();
    if (sensor !== null) await this.#finishForwards(sensor, faultsEndedAt);
    await this.#monitor.run(REST_MS);
    // Entries are still written when a forward retries its last messages, and when a temporary queue expires.
    if (sensor !== null || jms !== null) await this.#monitor.runUntil(() => this.#haveAppliedAll(), REST_MS);
    this.#monitor.check((checker) => checker.onEnd?.());
  }

  async #finishOrders(orders: OrderClients): Promise<void> {
    const end = this.#pair.clock.now() + ORDERS_MS_MAX;
    while (orders.workLeft() !== null && this.#pair.clock.now() < end) {
      void orders.operator.returnAll();
      if (!(await this.#monitor.run(POLL_MS))) return;
    }
    const broker = this.#pair.active?.broker;
    const changes = broker && orders.places.update(broker);
    if (changes !== undefined) this.#monitor.check((checker) => checker.onOrdersChanged?.(changes));
    this.#monitor.check((checker) => checker.onOrdersEnd?.());
    for (const connection of orders.connections) connection.stop();
  }

  async #finishJms(jms: JmsClients): Promise<void> {
    await this.#recovery.wait('after it had recovered');
    const broker = this.#pair.active?.broker;
    const forwarded = this.#clients.forwards.flatMap(({ name }) => [name, deadLetterQueueOf(name)]);
    const queued =
      broker === undefined
        ? null
        : jms.log.findQueued(broker, [
            DEAD_ORDERS,
            MIXED_QUEUE,
            deadLetterQueueOf(MIXED_QUEUE),
            ...forwarded,
            ...PLACES.lost,
          ]);
    if (queued !== null) this.#monitor.check((checker) => checker.onJmsEnd?.(queued));
    jms.stop();
  }

  /** The forwards deliver their backlogs. Then they get a run of bad messages, with no fault to explain a delay. */
  async #finishForwards(sensor: Sensor, faultsEndedAt: number): Promise<void> {
    const isWaiting = (): boolean => {
      const broker = this.#pair.active?.broker;
      if (broker === undefined) return true;
      return this.#clients.forwards.some((forward) => forward.backlogIn(broker).good.length > 0);
    };
    const deliver = async (): Promise<void> => {
      do {
        await this.#recovery.wait('after it had recovered');
        await this.#monitor.run(POLL_MS);
        this.#monitor.check((checker) => checker.onForwardPoll?.(faultsEndedAt));
      } while (this.#monitor.broken === null && isWaiting());
    };
    await deliver();
    if (this.#monitor.broken !== null) return;
    this.#monitor.trace.addToStory('the sensor publishes a run of bad messages');
    sensor.publishBadRun();
    await deliver();
    sensor.publisher.stop();
  }

  #haveAppliedAll(): boolean {
    const [one, other] = SERVERS.map(
      (name) => this.#pair.machines[name].server?.replication.replica.appliedSeq,
    );
    return one === other;
  }

  /** Publishes one message while no client sends anything else. */
  async #publishQuietly(): Promise<void> {
    this.#clients.areSilent = true;
    await this.#monitor.run(QUIET_MS.before);
    const message = this.#clients.publishers[0]?.publishOne();
    await this.#monitor.runUntil(() => message?.isAcknowledged === true, QUIET_MS.acknowledged);
    await this.#monitor.run(QUIET_MS.delivered);
    if (message !== undefined) this.#monitor.check((checker) => checker.onQuietPublish?.(message));
    this.#clients.areSilent = false;
  }
}
