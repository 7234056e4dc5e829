/** Samples the counters of the pair and of all queues on the active server, for their rates and their history. */
import type { SlicedWork } from '../../base/index.ts';
import { deadLetterQueueOf, isDeadLetterQueue, type Broker, type Queue } from '../../core/broker/index.ts';
import type { Connections, ConnectionsStats } from '../../runtime/connections/index.ts';
import { Monitor, type MonitorDeps } from '../../runtime/monitor/index.ts';
import type { QueueFlow } from '../../reports/index.ts';
import {
  flowOf,
  NO_COUNTS,
  sampleOf,
  type FlowConnections,
  type QueueSample,
  type FlowSources,
} from './queue-flow.ts';
import { QueueHistory, type PairCounts } from './queue-history.ts';

const SAMPLE_MS = 5_000;
/** Rates are those of this many samples. */
const SAMPLES_MAX = 6;

export type QueueMeterDeps = MonitorDeps &
  Pick<FlowSources, 'areCommitsStalled'> &
  Readonly<{
    broker: Pick<Broker, 'durableQueues' | 'queues' | 'space'>;
    connections: FlowConnections & Pick<Connections, 'stats'>;
  }>;

export class QueueMeter extends Monitor {
  readonly history = new QueueHistory();
  readonly #deps: QueueMeterDeps;
  /** Oldest first. A queue has none until its first message. */
  #samples = new WeakMap<Queue, QueueSample[]>();
  /** When the last complete round of samples began. */
  #sampledAt = 0;
  #pairCounts: PairCounts = { received: 0, delivered: 0, bytesIn: 0, bytesOut: 0 };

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
    this.#pairCounts = pairCountsOf(this.#deps.connections.stats());
  }

  /** Returns null if this server is not active. */
  flowOf(queue: Queue | null): QueueFlow | null {
    if (queue === null || !this.isRunning) return null;
    return flowOf(queue, this.#samplesOf(queue), this.#deps, this.now());
  }

  #samplesOf(queue: Queue): QueueSample[] {
    return this.#samples.get(queue) ?? [this.#firstSample(queue)];
  }

  /** Estimates what the queue had when its counters were 0. */
  #firstSample(queue: Queue): QueueSample {
    const { at, failures, messages, bytes, received, acknowledged } = sampleOf(queue, this.#sampledAt);
    const before = Math.max(0, messages - received + acknowledged);
    return { at, failures, messages: before, bytes: (bytes * before) / Math.max(1, messages), ...NO_COUNTS };
  }

  protected *poll(): SlicedWork<number> {
    const { broker } = this.#deps;
    const { queues } = broker;
    const at = this.now();
    const names = new Set<string>();
    this.#samplePair(at);
    for (const queue of broker.durableQueues()) {
      const { name } = queue;
      const isPartOfOther =
        isDeadLetterQueue(name) && queues.get(name.slice(deadLetterQueueOf('').length)) !== null;
      if (!isPartOfOther && queues.get(name)?.origin !== 'temporary') {
        names.add(name);
        this.#sample(queue, name, at);
        if (queue.declared !== null) yield* queue.source.delayed.recount(this.now());
      }
      yield;
    }
    this.history.addMeasured(at, at - this.#sampledAt);
    this.#sampledAt = at;
    yield* this.history.prune(at, (name) => names.has(name));
    return SAMPLE_MS;
  }

  #samplePair(at: number): void {
    const stats = this.#deps.connections.stats();
    const [before, counts] = [this.#pairCounts, pairCountsOf(stats)];
    this.#pairCounts = counts;
    this.history.addPair(
      at,
      at - this.#sampledAt,
      { queued: stats.queuedMessages, clients: stats.clients },
      {
        received: counts.received - before.received,
        delivered: counts.delivered - before.delivered,
        bytesIn: counts.bytesIn - before.bytesIn,
        bytesOut: counts.bytesOut - before.bytesOut,
      },
    );
  }

  #sample(queue: Queue, name: string, at: number): void {
    const sample = sampleOf(queue, this.now());
    if (sample.messages + sample.received + sample.acknowledged === 0 && !this.#samples.has(queue)) return;
    const samples = this.#samplesOf(queue);
    const last = samples.at(-1) ?? sample;
    this.history.add(name, at, sample.messages, {
      received: Math.max(0, sample.received - last.received),
      acknowledged: Math.max(0, sample.acknowledged - last.acknowledged),
      redelivered: Math.max(0, sample.redelivered - last.redelivered),
    });
    // Reusing the oldest keeps thousands of queues from filling the garbage collector's old space.
    samples.push(samples.length < SAMPLES_MAX ? sample : Object.assign(samples.shift() ?? {}, sample));
    this.#samples.set(queue, samples);
  }
}

const pairCountsOf = ({ messagesIn, messagesOut, bytesIn, bytesOut }: ConnectionsStats): PairCounts => ({
  ...{ received: messagesIn, delivered: messagesOut },
  ...{ bytesIn, bytesOut },
});
