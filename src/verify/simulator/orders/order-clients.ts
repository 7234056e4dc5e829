/** The failing programs of a run: a shop sends orders, workers send them on, and a shipper finishes them. */
import type { SimClient, SimClientDeps } from '../clients/sim-client.ts';
import { FailoverConnection } from '../jms/failover-connection.ts';
import type { JmsLogEvents } from '../jms/jms-log.ts';
import type { JmsProgram, ProgramDeps } from '../jms/programs.ts';
import type { SimPair } from '../pair/sim-pair.ts';
import { AmqpWorker } from './amqp-worker.ts';
import { mqttWorker } from './mqtt-worker.ts';
import { DEAD_ORDERS, OrderLog, type OrderEvent } from './order-log.ts';
import { OrderOperator } from './order-operator.ts';
import { OrderPlaces, ordersIn } from './order-places.ts';
import type { OrderPlan } from './order-plan.ts';
import { shipper, shop } from './shop-and-shipper.ts';

type OrderClientsDeps = Readonly<{
  pair: SimPair;
  client: (clientId: string) => SimClientDeps;
  events: JmsLogEvents;
  onOrder: (event: OrderEvent) => void;
}>;

export class OrderClients {
  readonly plan: OrderPlan;
  readonly log: OrderLog;
  readonly places: OrderPlaces;
  readonly operator: OrderOperator;
  readonly connections: readonly (FailoverConnection | SimClient)[];
  isDatabaseDown = false;
  isShipperStuck = false;
  readonly #pair: SimPair;
  readonly #shop: JmsProgram;
  #isFinishing = false;

  constructor(plan: OrderPlan, { pair, client, events, onOrder }: OrderClientsDeps) {
    const orders = new OrderLog(pair.clock, events, onOrder);
    const depsOf = (clientId: string): ProgramDeps => ({
      ...client(clientId),
      ...{ log: orders.jms, isFinishing: () => this.#isFinishing },
    });
    const workerDeps = { orders, isDatabaseDown: () => this.isDatabaseDown };
    const workers = plan.workers.map((style, n) => {
      const clientId = `worker-${n + 1}-${style}`;
      if (style === 'mqtt') return mqttWorker(client(clientId), workerDeps);
      const connection: FailoverConnection = new FailoverConnection(
        { ...depsOf(clientId), ...(style === 'proton' ? { product: style } : {}) },
        (session) => new AmqpWorker(session, connection, style, workerDeps).work(),
      );
      return connection;
    });
    this.plan = plan;
    this.log = orders;
    this.places = new OrderPlaces(orders);
    this.operator = new OrderOperator(pair, orders);
    this.#pair = pair;
    this.#shop = shop(depsOf('shop'), orders);
    this.connections = [
      this.#shop.connection,
      ...workers,
      shipper(depsOf('shipper'), orders, () => this.isShipperStuck),
    ];
    if (plan.hasBackoff) orders.count('runs with backoff');
  }

  /** Stops creating orders, and ends the faults of programs and operator. */
  finish(): void {
    this.#isFinishing = true;
    this.isDatabaseDown = this.isShipperStuck = false;
    this.operator.resume();
  }

  /** Returns what the programs still have to do; null if only bad orders are left, as dead letters. */
  workLeft(): string | null {
    const queues = this.#pair.active?.broker.queues;
    if (queues === undefined) return 'the pair is not whole';
    if (!this.#shop.isIdle()) return 'the shop waits';
    const waiting = this.plan.queues.find(({ name }) => queues.get(name)?.queue.length !== 0);
    if (waiting !== undefined) return `orders wait in ${waiting.name}`;
    const dead = queues.get(DEAD_ORDERS);
    const hasGood = dead !== null && ordersIn(this.log, dead).some(({ order }) => order.flaw === null);
    return hasGood ? `good orders wait in ${DEAD_ORDERS}` : null;
  }
}
