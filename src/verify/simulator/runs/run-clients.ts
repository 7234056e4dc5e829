/** Draws the clients of a run: publishers, consumers, readers of queues, JMS programs, and the destinations of forwards. */
import { LATE, LATECOMER } from '../checkers/index.ts';
import { ClientActions } from '../clients/client-actions.ts';
import { SimConsumer } from '../clients/consumer.ts';
import { WillClient } from '../clients/will-client.ts';
import { SimPublisher, PUBLISHER_5, PUBLISHERS } from '../clients/publisher.ts';
import { QueueLog, type QueueReadEvent } from '../clients/queue-log.ts';
import { QueueOperator, type QueueCommandEvent } from '../clients/queue-operator.ts';
import { QueueReader } from '../clients/queue-reader.ts';
import { queueClients } from '../clients/queue-clients.ts';
import { Sensor } from '../clients/sensor.ts';
import type { SimClient, SimClientDeps } from '../clients/sim-client.ts';
import { SimTraffic, type ReceivedMessage } from '../clients/traffic.ts';
import { SimForward } from '../forwards/sim-forward.ts';
import type { ForwardsPlan } from '../forwards/sim-forwards.ts';
import { JmsClients, type JmsPlan } from '../jms/jms-clients.ts';
import type { JmsDeliveryEvent } from '../jms/jms-log.ts';
import { OrderClients } from '../orders/order-clients.ts';
import type { OrderEvent } from '../orders/order-log.ts';
import type { Plant } from '../pair/plant.ts';
import type { SimPair } from '../pair/sim-pair.ts';
import { SimRandom } from '../time/sim-random.ts';
import type { RunPlan } from './run-plan.ts';
import type { Trace } from './trace.ts';

/** Minimum average time between two messages of a publisher. The maximum is fifty times as long. */
const FASTEST_MS = 120;

/**
 * Fractions of runs that have groups of consumers, MQTT 5 clients, and durable consumers that subscribe during
 * the run.
 */
const GROUPS_PART = 0.05;
const MQTT5_PART = 0.15;
const LATECOMERS_PART = 0.2;

/** Session expiry. */
/** Longer than a run, but shorter than the difference between the clocks, so a server that goes by its own clock ends sessions too early. */
const EXPIRY_SECONDS = 900;

export type RunClientOptions = Readonly<{
  /** Virtual time of the phase with faults. */
  safetyMs: number;
  /** True to add groups that receive all messages; null to let the seed decide. */
  hasGroups: boolean | null;
  /** True to add MQTT 5 clients that publish and consume; null to let the seed decide. */
  hasMqtt5: boolean | null;
  /** Adds debug lines, for reading a single run. */
  isVerbose: boolean;
  plant: Plant;
}>;

type RunClientsDeps = Readonly<{
  pair: SimPair;
  plan: RunPlan;
  options: RunClientOptions;
  /** The run's main random numbers. */
  random: SimRandom;
  trace: Trace;
  onReceived: (received: ReceivedMessage) => void;
  onRead: (reading: QueueReadEvent) => void;
  onQueueCommand: (event: QueueCommandEvent) => void;
  onJmsDelivery: (event: JmsDeliveryEvent) => void;
  onOrder: (event: OrderEvent) => void;
  onViolation: (promise: string, what: string) => void;
}>;

export class RunClients {
  readonly traffic: SimTraffic;
  /** Null if the servers write no trail in this run. */
  readonly actions: ClientActions | null;
  readonly publishers: SimPublisher[] = [];
  readonly consumers: SimConsumer[] = [];
  readonly willClients: WillClient[] = [];
  readonly readers: QueueReader[] = [];
  readonly queues: QueueLog[] = [];
  readonly forwards: SimForward[] = [];
  /** Null if the run has no forwards. */
  readonly sensor: Sensor | null;
  /** Null if nobody manages a queue in this run. */
  readonly operator: QueueOperator | null;
  /** Null if the run has no AMQP. */
  readonly jms: JmsClients | null;
  /** Null if the run has no failing programs. */
  readonly orders: OrderClients | null;
  /** Consumers that subscribe during the run. */
  readonly latecomers: { consumer: SimConsumer; afterMs: number }[] = [];
  /** While true, no client sends pings. */
  areSilent = false;
  /** How many bytes of large messages may still be published. */
  largeBytesLeft = 0;
  readonly #deps: RunClientsDeps;
  readonly #random: SimRandom;

  constructor(deps: RunClientsDeps) {
    const { queueRandom, operatorRandom, forwards, jms } = deps.plan;
    this.#deps = deps;
    this.#random = deps.random;
    this.actions = deps.plan.hasTrail ? new ClientActions() : null;
    this.traffic = new SimTraffic({
      note: (text) => deps.trace.addToHash(text),
      received: deps.onReceived,
      reportViolation: (what) => deps.onViolation('clients see what MQTT promises', what),
    });
    this.#addUsualClients();
    if (queueRandom !== null) this.#addQueues(queueRandom);
    this.sensor = forwards === null ? null : this.#addForwards(forwards);
    this.operator = operatorRandom === null ? null : this.#addOperator(operatorRandom);
    this.jms = jms === null ? null : this.#createJms(jms);
    this.orders = this.#createOrders();
  }

  /** The clients that start with the pair. */
  get initial(): readonly Pick<SimClient, 'start' | 'drop'>[] {
    return [
      ...this.publishers,
      ...this.consumers,
      ...this.willClients,
      ...this.readers,
      ...(this.jms?.connections ?? []),
      ...(this.orders?.connections ?? []),
    ];
  }

  /** Creates the consumer that subscribes at the end of the run. */
  createLateConsumer(): SimConsumer {
    return new SimConsumer(this.#client(LATE, true), this.traffic);
  }

  /** Creates a publisher that waits for its acknowledgements for as long as they take. */
  createPatientPublisher(random: SimRandom): SimPublisher {
    return new SimPublisher({ ...this.#client('patient', true, random), isPatient: true }, this.traffic, 0);
  }

  /** Publishes a message of this size, as far as `largeBytesLeft` allows. */
  publishLarge(wanted: number): void {
    const bytes = Math.min(Math.round(wanted), this.largeBytesLeft);
    this.largeBytesLeft -= bytes;
    if (bytes === 0) return;
    this.#deps.trace.addToStory(`a message of ${bytes} bytes is published`);
    this.publishers[0]?.publishOne(bytes);
  }

  #addUsualClients(): void {
    for (const name of PUBLISHERS.slice(0, 1 + this.#random.below(PUBLISHERS.length))) {
      const intervalMs = FASTEST_MS * 50 ** this.#random.unit();
      const isClean = this.#random.chance(0.5);
      this.publishers.push(new SimPublisher(this.#client(name, isClean), this.traffic, intervalMs));
    }
    for (const qos of [1, 2] as const)
      this.consumers.push(new SimConsumer(this.#client(`durable${qos}`, false), this.traffic, { qos }));
    const qos = this.#random.chance(0.5) ? 2 : 1;
    this.consumers.push(new SimConsumer(this.#client('clean', true), this.traffic, { qos }));
    this.willClients.push(new WillClient(this.#client('mortal', true), this.traffic));
    const drawn = { groups: this.#random.chance(GROUPS_PART), mqtt5: this.#random.chance(MQTT5_PART) };
    if (this.#deps.options.hasGroups ?? drawn.groups) this.#addGroups();
    if (this.#deps.options.hasMqtt5 ?? drawn.mqtt5) this.#addMqtt5();
    if (this.#random.chance(LATECOMERS_PART)) this.#addLatecomers();
  }

  /** Uses durable sessions, with few messages in flight. */
  #addMqtt5(): void {
    const client = (clientId: string): SimClientDeps => ({
      ...this.#client(clientId, false),
      mqtt5: { receiveMax: 1 + this.#random.below(6), expirySeconds: EXPIRY_SECONDS },
    });
    this.publishers.push(
      new SimPublisher(client(PUBLISHER_5), this.traffic, FASTEST_MS * 20 ** this.#random.unit()),
    );
    for (const qos of [1, 2] as const)
      this.consumers.push(new SimConsumer(client(`durable5-${qos}`), this.traffic, { qos }));
  }

  /** Durable sessions get retained messages in pieces, and continue after a failover. */
  #addLatecomers(): void {
    for (const qos of [1, 2] as const) {
      const consumer = new SimConsumer(this.#client(`${LATECOMER}${qos}`, false), this.traffic, { qos });
      this.latecomers.push({ consumer, afterMs: this.#random.below(this.#deps.options.safetyMs) });
    }
  }

  #addQueues(random: SimRandom): void {
    const { queues, publisher, readers } = queueClients(random, {
      client: (clientId, isClean) => this.#client(clientId, isClean, random),
      expirySeconds: EXPIRY_SECONDS,
      traffic: this.traffic,
      queued: this.#ownTraffic(),
      read: this.#deps.onRead,
    });
    this.queues.push(...queues);
    this.publishers.push(publisher);
    this.readers.push(...readers);
  }

  #addOperator(random: SimRandom): QueueOperator {
    const { pair, trace, onRead, onQueueCommand } = this.#deps;
    const operator = new QueueOperator({
      ...{ pair, random, onRead },
      client: (clientId, isClean) => ({
        ...this.#client(clientId, isClean, random),
        mqtt5: random.chance(0.7) ? { receiveMax: 3, expirySeconds: EXPIRY_SECONDS } : null,
      }),
      traffic: this.#ownTraffic(),
      onCommand: onQueueCommand,
      report: (text) => trace.addToStory(text),
    });
    this.publishers.push(operator.publisher);
    this.readers.push(...operator.readers);
    return operator;
  }

  #addForwards({ random, isLimited, plans, queues }: ForwardsPlan): Sensor {
    const client = (clientId: string, isClean: boolean): SimClientDeps => ({
      ...this.#client(clientId, isClean, random),
      mqtt5: random.chance(0.7) ? { receiveMax: 5, expirySeconds: EXPIRY_SECONDS } : null,
    });
    const traffic = this.#ownTraffic();
    const sensor = new Sensor(client('sensor', random.chance(0.2)), traffic, isLimited);
    this.publishers.push(sensor.publisher);
    for (const plan of plans)
      this.forwards.push(
        new SimForward({
          ...{ plan, sensor, clock: this.#deps.pair.clock, plant: this.#deps.options.plant },
          random: new SimRandom(random.below(2 ** 32)),
          report: (text) => this.#deps.trace.addToStory(text),
          note: (text) => {
            this.#deps.trace.addToHash(text);
            if (this.#deps.options.isVerbose) this.#deps.trace.addUnhashed(text);
          },
        }),
      );
    for (const declared of queues) {
      const queue = new QueueLog(
        declared,
        traffic,
        () => true,
        // At its share of a full disk, it drops the messages with QoS 0.
        sensor.hasExpiry ? ['full', 'disk', 'expired'] : ['full', 'disk'],
      );
      this.queues.push(queue);
      for (let n = random.below(3); n > 0; n -= 1)
        this.readers.push(
          new QueueReader(
            client(`${queue.name}-${n}`, random.chance(0.5)),
            queue,
            traffic,
            this.#deps.onRead,
          ),
        );
    }
    return sensor;
  }

  #createJms({ random, hasPrograms, mixRandom, xaRandom, routingRandom }: JmsPlan): JmsClients {
    const { pair, trace, options, onJmsDelivery, onViolation } = this.#deps;
    return new JmsClients({
      ...{ pair, hasPrograms, mixRandom, xaRandom, routingRandom },
      client: (clientId, own = random) => this.#client(clientId, false, own),
      events: {
        note: (text) => {
          trace.addToHash(text);
          if (options.isVerbose) trace.addUnhashed(text);
        },
        onDelivery: onJmsDelivery,
        reportViolation: (what) => onViolation('clients see what AMQP promises', what),
      },
    });
  }

  #createOrders(): OrderClients | null {
    const { pair, plan, onOrder } = this.#deps;
    const { jms } = this;
    if (jms === null || plan.orders === null) return null;
    return new OrderClients(plan.orders, {
      ...{ pair, onOrder, events: jms.log.events },
      client: (clientId) => this.#client(clientId, false, plan.jms?.random),
    });
  }

  /** Returns a record for messages that the usual consumers don't get. */
  #ownTraffic(): SimTraffic {
    return new SimTraffic({
      note: (text) => this.#deps.trace.addToHash(text),
      received: () => undefined,
      reportViolation: (what) => this.#deps.onViolation('readers see what MQTT promises', what),
    });
  }

  /** Durable members, one for each QoS that is stored. */
  #addGroups(): void {
    for (const qos of [1, 2] as const) {
      const group = this.traffic.group(`group${qos}`, qos);
      for (const member of ['a', 'b', 'c'])
        this.consumers.push(
          new SimConsumer(this.#client(`${group.name}${member}`, false), this.traffic, { qos, group }),
        );
    }
  }

  #client(clientId: string, isClean: boolean, random = this.#random): SimClientDeps {
    const { clock, primary, secondary } = this.#deps.pair;
    return {
      clientId,
      isClean,
      clock,
      random: new SimRandom(random.below(2 ** 32)),
      ports: { primary: primary.port, secondary: secondary.port },
      isSilent: () => this.areSilent,
      actions: this.actions ?? undefined,
    };
  }
}
