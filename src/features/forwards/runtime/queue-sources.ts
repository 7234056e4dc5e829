/**
 * The queues that forwards read, while this server is active. A source outlives a change of its forward's other settings,
 * so that no other consumer gets the messages that were in flight.
 */
import { shellQuote, type Cancel } from '../../../base/index.ts';
import type { ConnectionContext } from '../../../runtime/connections/index.ts';
import { fetchQueueOf, forwardedQueue, type ForwardFailure } from '../core/index.ts';
import type { Forwards } from '../options.ts';
import { forwardQueueName } from './flow-meter.ts';
import type { Forwarder } from './forwarder.ts';
import { QueueSource, type Demand } from './queue-source.ts';

const CHECK_MS = 1_000;
const NO_DEMAND: Demand = { most: 0, least: 0 };
/** A refused message becomes a dead letter only when a later one is accepted, so the forward needs more of them. */
const DEMAND_AFTER_REFUSAL: Demand = { most: 10_000, least: 128 };

export type QueueSourcesDeps = Readonly<{
  context: ConnectionContext;
  forwards: () => Forwards;
  running: ReadonlyMap<string, Forwarder>;
  isPaused: (name: string) => boolean;
  /** Creates a missing queue as for a client. Returns false if it can't. */
  ensureQueue: (name: string) => boolean;
}>;

export class QueueSources {
  readonly #deps: QueueSourcesDeps;
  /** By the name of the forward. */
  readonly #sources = new Map<string, QueueSource>();
  /** The queues that don't exist and are not being created. */
  readonly #missing = new Set<string>();
  #timer: Cancel = () => undefined;

  constructor(deps: QueueSourcesDeps) {
    this.#deps = deps;
  }

  get(name: string): QueueSource | null {
    return this.#sources.get(name) ?? null;
  }

  /** Call this when forwards have started, stopped, paused or resumed. It repeats until `stop`. */
  update(): void {
    const { forwards, running, isPaused } = this.#deps;
    const all = new Map(Object.entries(forwards()));
    for (const [name, { isStopped, forward }] of running) if (!isStopped) all.set(name, forward);
    for (const [name, source] of this.#sources) {
      if (source.queue === forwardedQueue(all.get(name) ?? { from: [] })) continue;
      source.close();
      this.#sources.delete(name);
    }
    for (const [name, forward] of all) {
      const queue = forwardedQueue(forward);
      if (queue !== null)
        (this.get(name) ?? this.#open(name, queue))?.check(
          isPaused(name) && running.get(name)?.health.isConnected !== true,
        );
    }
    this.#timer();
    if ([...all.values()].some((forward) => (forwardedQueue(forward) ?? fetchQueueOf(forward)) !== null))
      this.#schedule();
  }

  /** Creates the missing queues of the running forwards. */
  ensureQueues(): void {
    const { context, running, ensureQueue } = this.#deps;
    this.#missing.clear();
    for (const { forward } of running.values()) {
      for (const queue of [forwardedQueue(forward), fetchQueueOf(forward)])
        if (queue !== null && context.broker.queues.get(queue) === null && !ensureQueue(queue))
          this.#missing.add(queue);
    }
  }

  stop(): void {
    this.#timer();
    for (const source of this.#sources.values()) source.close();
    this.#sources.clear();
    this.#missing.clear();
  }

  /** Returns why the forward gets no messages from its queue; null if it does. */
  failureOf(name: string): ForwardFailure | null {
    const queue = this.get(name)?.queue;
    if (queue === undefined) return null;
    const found = this.#deps.context.broker.queues.get(queue);
    const command = (verb: string): string => `\`lockstep queue ${verb} ${shellQuote(queue)}\``;
    if (found === null && this.#missing.has(queue))
      return {
        kind: 'setUp',
        why: `there is no queue ${queue}`,
        todo: `Correct \`from\`, or run ${command('create')}`,
      };
    return found?.terms?.isPaused === true
      ? { kind: 'later', why: `the queue ${queue} is paused`, todo: `To continue, run ${command('resume')}` }
      : null;
  }

  #schedule(): void {
    const { context } = this.#deps;
    this.#timer = context.clock.after(CHECK_MS, () => {
      if (context.isOverloaded()) return this.#schedule();
      this.ensureQueues();
      this.update();
    });
  }

  /** Returns null if the forward's own queue is not declared yet. */
  #open(name: string, queue: string): QueueSource | null {
    const { context, running, isPaused } = this.#deps;
    const own = context.broker.attachReader(forwardQueueName(name));
    if (own === null) return null;
    const paused = {
      why: 'an operator has paused it',
      todo: `to continue, run lockstep forward resume ${name}`,
    };
    const failure = () => (isPaused(name) ? paused : (running.get(name)?.failure ?? null));
    const source = new QueueSource({
      ...{ context, name, queue, own },
      client: { user: null, address: null, forward: { name, failure } },
      demand: () => demandOf(running.get(name)),
    });
    this.#sources.set(name, source);
    return source;
  }
}

/** One half is in flight, while the other waits for its references or its removal to be committed. */
function demandOf(forwarder: Forwarder | undefined): Demand {
  if (forwarder?.isSending !== true) return NO_DEMAND;
  return forwarder.hasRefusals ? DEMAND_AFTER_REFUSAL : { most: 2 * forwarder.inFlightMax, least: 0 };
}
