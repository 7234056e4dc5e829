/** One forward of a run: its destination, the faults of that destination, and what the checkers know of both. */
import type { Broker, DropReason } from '../../../core/broker/index.ts';
import { forwardQueueName } from '../../../features/forwards/runtime/index.ts';
import { idOfStored, type QueueAccount } from '../clients/queue-log.ts';
import { SENSOR_TOPICS, type Sensor } from '../clients/sensor.ts';
import type { SentMessage } from '../clients/traffic.ts';
import { AmqpEndpoint } from './amqp-endpoint.ts';
import { BatchEndpoint } from './batch-endpoint.ts';
import { SimDestination, isDestinationRefusal, type DestinationOutage } from './destination.ts';
import type { EndpointDeps, SimEndpoint } from './endpoint.ts';
import { MqttEndpoint } from './mqtt-endpoint.ts';
import { PairEndpoint } from './pair-endpoint.ts';
import { needsAmqp, type ForwardPlan } from './plan.ts';
import { QueueArrivals } from './queue-arrivals.ts';
import { RemoteQueue } from './remote-queue.ts';

const OUTAGES: readonly DestinationOutage[] = [
  ...(['unreachable', 'unauthorised', 'busy', 'unavailable', 'silence'] as const),
  ...(['refuse', 'unclear', 'close'] as const),
];

/** Average times between two faults of a destination, and maximum durations of a fault. */
const MEANS_MS = [2_000, 8_000, 30_000];
const DURATIONS_MS = [300, 5_000, 40_000];

/** Fraction of the destinations at which one topic stays blocked after the faults, if other topics may pass it. */
const BLOCKED_PART = 0.2;

export type SimForwardDeps = EndpointDeps & Readonly<{ plan: ForwardPlan; sensor: Sensor }>;

/** The messages in the queue of a forward. */
export type ForwardBacklog = Readonly<{
  /** The numbers of those that the destination accepts. Those that are still to be fetched are negative. */
  good: readonly number[];
  /** The lengths of the runs of bad messages. */
  badRuns: readonly number[];
}>;

export class SimForward implements QueueAccount {
  readonly plan: ForwardPlan;
  /** The name of its queue. */
  readonly name: string;
  readonly destination: SimDestination;
  readonly endpoint: SimEndpoint;
  readonly arrivals: QueueArrivals;
  /** The queue whose messages are fetched into its own; null if it reads topics. */
  readonly remoteQueue: RemoteQueue | null;
  readonly #deps: SimForwardDeps;
  #hasFaults = false;
  #backlog: Readonly<{ key: string; backlog: ForwardBacklog }> | null = null;

  constructor(deps: SimForwardDeps) {
    const { plan, sensor, clock, note } = deps;
    const { kind, source, refusal } = plan;
    this.#deps = deps;
    this.plan = plan;
    this.name = source?.queue.name ?? forwardQueueName(kind);
    this.destination = new SimDestination(sensor.bad, refusal, (text) => note(`${kind}: ${text}`));
    this.endpoint = endpointFor(deps, this.destination);
    this.arrivals = new QueueArrivals(this.name);
    this.remoteQueue = source === undefined ? null : new RemoteQueue(clock, (id) => this.arrivals.has(id));
  }

  get dropReasons(): readonly DropReason[] {
    const whenFull = this.plan.source?.queue.settings.bounds.whenFull;
    // The forward's own limits don't apply to a queue that it reads.
    if (whenFull !== undefined) return whenFull === 'refuse' ? ['expired'] : ['expired', 'full', 'disk'];
    const { limits, expired } = this.plan.settings;
    const dropsExpired = expired === 'drop' || !('kind' in this.plan.endpointSettings);
    return [
      ...(limits.messagesMax > 0 ? (['full'] as const) : []),
      ...(limits.ageMax > 0 ? (['age'] as const) : []),
      ...(dropsExpired && this.#deps.sensor.hasExpiry ? (['expired'] as const) : []),
      ...(limits.full === 'refuse' ? [] : (['disk'] as const)),
    ];
  }

  get isRefusing(): boolean {
    return (this.plan.source?.queue.settings.bounds.whenFull ?? this.plan.settings.limits.full) === 'refuse';
  }

  get dropsNewestAt(): number {
    const { messagesMax, full } = this.plan.settings.limits;
    return this.plan.source === undefined && messagesMax > 0 && full === 'dropNewest'
      ? messagesMax
      : Infinity;
  }

  messages(): readonly SentMessage[] {
    return [...this.#deps.sensor.traffic.messages.values(), ...(this.remoteQueue?.messages.values() ?? [])];
  }

  isConfirmed(id: string): boolean {
    return this.destination.stored.has(id);
  }

  /** Call this only after the faults. */
  backlogIn({ queues }: Pick<Broker, 'queues'>): ForwardBacklog {
    const queue = queues.get(this.name)?.queue;
    const unfetched = [...(this.remoteQueue?.messages.values() ?? [])].filter((one) => !one.isAcknowledged);
    const key = `${queue?.next} ${queue?.length} ${unfetched.length}`;
    if (this.#backlog?.key === key) return this.#backlog.backlog;
    const good = unfetched.map(({ number }) => -number);
    const runs: number[] = [];
    let run = 0;
    for (const { number, message } of queue?.since(0) ?? []) {
      const arrival = {
        id: idOfStored(message),
        topic: message.address.slice(message.address.indexOf('/') + 1),
      };
      if (this.destination.isBad(arrival.id)) run += 1;
      if (!this.destination.accepts(arrival)) continue;
      good.push(number);
      runs.push(run);
      run = 0;
    }
    this.#backlog = { key, backlog: { good, badRuns: [...runs, run].filter((length) => length > 0) } };
    return this.#backlog.backlog;
  }

  startFaults(): void {
    const { random, report } = this.#deps;
    const { settings, endpointSettings, refusal } = this.plan;
    const { ackTimeout, expired, limits, inFlightMax, isInFlightMaxSet } = settings;
    const shown = { ackTimeout, expired, ...limits, ...(isInFlightMaxSet ? { inFlightMax } : {}) };
    report(
      `forward ${this.plan.kind}: ${JSON.stringify(shown)} to ${JSON.stringify({ ...endpointSettings, refusal })}`,
    );
    this.#hasFaults = true;
    this.#next(random.oneOf(MEANS_MS));
    this.endpoint.startFaults?.();
    this.remoteQueue?.fillWhile(() => this.#hasFaults, random);
  }

  stopFaults(): void {
    this.#hasFaults = false;
    this.destination.responsesToLose = 0;
    this.destination.blocked = null;
    this.#setOutage(null);
    this.endpoint.stopFaults?.();
    if (!this.plan.isExact && !needsAmqp(this.plan.kind) && this.#deps.random.chance(BLOCKED_PART))
      this.#block();
  }

  #next(meanMs: number): void {
    const { clock, random } = this.#deps;
    clock.after(-Math.log(1 - random.unit()) * meanMs, () => {
      if (!this.#hasFaults) return;
      this.#injectFault();
      this.#next(meanMs);
    });
  }

  #injectFault(): void {
    const { random } = this.#deps;
    const { destination } = this;
    const fault = random.oneOf(['outage', 'outage', 'hangUp', 'loseAnswers', 'block'] as const);
    if (fault === 'hangUp') {
      this.#report('closes its connections');
      this.endpoint.disconnect();
      this.remoteQueue?.broker.disconnect();
    } else if (fault === 'loseAnswers') {
      destination.responsesToLose = 1 + random.below(2);
      this.#report(`loses ${destination.responsesToLose} answers`);
    } else if (fault === 'block' && destination.blocked === null) {
      this.#block();
      this.#later(() => {
        this.#report('takes all topics');
        destination.blocked = null;
      });
    } else if (fault === 'outage' && destination.outage === null) {
      this.#setOutage(
        random.oneOf(OUTAGES.filter((one) => destination.mayRefuseAll || !isDestinationRefusal(one))),
      );
      this.#later(() => this.#setOutage(null));
    }
  }

  #block(): void {
    const { random } = this.#deps;
    const response = random.oneOf(['unavailable', 'silence'] as const);
    const topic = random.oneOf(SENSOR_TOPICS);
    this.destination.blocked = { topic, response };
    this.#report(`blocks the topic ${topic}: ${response}`);
  }

  #setOutage(outage: DestinationOutage | null): void {
    if (this.destination.outage === outage) return;
    this.#report(outage === null ? 'is back' : `has an outage: ${outage}`);
    this.destination.outage = outage;
    this.endpoint.changed?.();
  }

  #later(end: () => void): void {
    const { clock, random } = this.#deps;
    clock.after(random.unit() * random.oneOf(DURATIONS_MS), () => {
      if (this.#hasFaults) end();
    });
  }

  #report(text: string): void {
    this.#deps.report(`the destination of ${this.plan.kind} ${text}`);
  }
}

function endpointFor(deps: SimForwardDeps, destination: SimDestination): SimEndpoint {
  const { clock, random } = deps;
  const settings = deps.plan.endpointSettings;
  if ('level' in settings) return new MqttEndpoint(clock, destination, settings);
  if ('kind' in settings) return new BatchEndpoint(clock, random, destination, settings);
  return settings.isPair
    ? new PairEndpoint(deps, destination, settings.credit)
    : new AmqpEndpoint(clock, destination, settings);
}
