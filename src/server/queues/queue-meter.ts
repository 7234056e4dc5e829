/** Samples the counters of all queues on the active server, for their rates and their history. */
import type { SlicedWork } from '../../base/index.ts';
import {
  deadLetterQueueOf,
  isDeadLetterQueue,
  subscriptionKey,
  type Broker,
  type Group,
} from '../../core/broker/index.ts';
import type { QueueFlow } from '../../core/verdict/index.ts';
import { Monitor, type MonitorDeps } from '../../runtime/monitor/index.ts';
import { flowOf, NO_COUNTS, sampleOf, type FlowConnections, type QueueSample } from './queue-flow.ts';
import { QueueHistory } from './queue-history.ts';

const SAMPLE_MS = 5_000;
/** Rates are those of this many samples. */
const SAMPLES_MAX = 6;

export type QueueMeterDeps = MonitorDeps &
  Readonly<{
    broker: Pick<Broker, 'groups' | 'queues' | 'space'>;
    connections: FlowConnections;
  }>;

export class QueueMeter extends Monitor {
  readonly history = new QueueHistory();
  readonly #deps: QueueMeterDeps;
  /** Oldest first. A queue has none until its first message. */
  #samples = new WeakMap<Group, QueueSample[]>();
  /** When the last complete round of samples began. */
  #sampledAt = 0;

  constructor(deps: QueueMeterDeps) {
    super(deps, 'rates of queues', SAMPLE_MS);
    this.#deps = deps;
  }

  /** Pair time (ms). */
  now(): number {
    return this.#deps.connections.knownPairTime() ?? this.#deps.clock.wall();
  }

  protected reset(): void {
    this.#samples = new WeakMap();
    this.#sampledAt = this.now();
  }

  /** Returns null if this server is not active. */
  flowOf(group: Group | null): QueueFlow | null {
    if (group === null || !this.isRunning) return null;
    return flowOf(group, this.#samplesOf(group), this.#deps, this.now());
  }

  #samplesOf(group: Group): QueueSample[] {
    return this.#samples.get(group) ?? [this.#firstSample(group)];
  }

  /** Estimates what the queue had when its counters were 0. */
  #firstSample(group: Group): QueueSample {
    const { at, failures, messages, bytes, received, acknowledged } = sampleOf(group, this.#sampledAt);
    const before = Math.max(0, messages - received + acknowledged);
    return { at, failures, messages: before, bytes: (bytes * before) / Math.max(1, messages), ...NO_COUNTS };
  }

  protected *poll(): SlicedWork<number> {
    const { groups, queues } = this.#deps.broker;
    const at = this.now();
    const names = new Set<string>();
    for (const group of groups.withDurableQueue()) {
      const name = group.declared?.name ?? subscriptionKey(group.names);
      const isPartOfOther =
        isDeadLetterQueue(name) && queues.get(name.slice(deadLetterQueueOf('').length)) !== null;
      if (!isPartOfOther && queues.get(name)?.origin !== 'temporary') {
        names.add(name);
        this.#sample(group, name, at);
        if (group.declared !== null && group.durable !== null)
          yield* group.durable.source.delayed.recount(this.now());
      }
      yield;
    }
    this.history.addMeasured(at, at - this.#sampledAt);
    this.#sampledAt = at;
    yield* this.history.prune(at, (name) => names.has(name));
    return SAMPLE_MS;
  }

  #sample(group: Group, name: string, at: number): void {
    const sample = sampleOf(group, this.now());
    if (sample.messages + sample.received + sample.acknowledged === 0 && !this.#samples.has(group)) return;
    const samples = this.#samplesOf(group);
    const last = samples.at(-1) ?? sample;
    this.history.add(name, at, sample.messages, {
      received: Math.max(0, sample.received - last.received),
      acknowledged: Math.max(0, sample.acknowledged - last.acknowledged),
      redelivered: Math.max(0, sample.redelivered - last.redelivered),
    });
    // Reusing the oldest keeps thousands of queues from filling the garbage collector's old space.
    samples.push(samples.length < SAMPLES_MAX ? sample : Object.assign(samples.shift() ?? {}, sample));
    this.#samples.set(group, samples);
  }
}
