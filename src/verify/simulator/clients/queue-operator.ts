/**
 * An operator who creates, changes, purges and deletes one queue while clients use it and the pair has its faults. A
 * command that gets no answer is not repeated, so it may or may not have taken effect.
 */
import { SERVERS } from '../../../base/index.ts';
import {
  deadLetterQueueOf,
  type DeclaredQueueView,
  type Op,
  type OpOutcome,
  type QueueSettings,
} from '../../../core/broker/index.ts';
import type { ServerCore } from '../../../runtime/server/index.ts';
import type { SimPair } from '../pair/sim-pair.ts';
import type { SimRandom } from '../time/sim-random.ts';
import { SimPublisher } from './publisher.ts';
import { QueueLog, type QueueReadEvent } from './queue-log.ts';
import { QueueReader } from './queue-reader.ts';
import type { SimClientDeps } from './sim-client.ts';
import type { SimTraffic } from './traffic.ts';

const NAME = 'managed';
/** Starts with `$`, so that the consumers of `#` don't get it. */
const TOPIC = '$managed/orders';
const ACTIVE_STATES: readonly string[] = ['ACTIVE', 'ACTIVE_SYNC', 'STANDALONE'];

/** The time between two commands. */
const PAUSE_MS_MAX = 5_000;
/** Some messages are published shortly before each command, so that they are queued or in flight. */
const BURST = { messagesMax: 20, beforeMsMax: 100 };
const INTERVAL_MS = 400;
const READERS = 2;

/** The stages of a command. `begins`: the server has shown with a commit that it is active, and proposes `op` next. */
export type QueueCommandEvent = Readonly<
  | { stage: 'asked' }
  | { stage: 'begins'; server: ServerCore; op: Op }
  | { stage: 'done'; server: ServerCore; op: Op; outcome: OpOutcome }
>;

export type QueueOperatorDeps = Readonly<{
  pair: SimPair;
  random: SimRandom;
  client: (clientId: string, isClean: boolean) => SimClientDeps;
  traffic: SimTraffic;
  onRead: (reading: QueueReadEvent) => void;
  onCommand: (event: QueueCommandEvent) => void;
  report: (text: string) => void;
}>;

export class QueueOperator {
  readonly log: QueueLog;
  readonly publisher: SimPublisher;
  readonly readers: readonly QueueReader[];
  readonly #deps: QueueOperatorDeps;
  /** Changes with each command. Later answers to earlier ones are ignored. */
  #turn = 0;
  #isStopped = false;

  constructor(deps: QueueOperatorDeps) {
    const { random, client, traffic, onRead } = deps;
    this.#deps = deps;
    this.log = new QueueLog({ name: NAME, settings: drawSettings(random) }, traffic, () => true);
    const drawn = (name: string): SimClientDeps => client(`${NAME}-${name}`, random.chance(0.5));
    this.publisher = new SimPublisher(drawn('sender'), traffic, INTERVAL_MS, () => ({ topic: TOPIC }));
    this.readers = Array.from(
      { length: READERS },
      (_, n) => new QueueReader(drawn(String(n)), this.log, traffic, onRead),
    );
  }

  /** The first command comes within `withinMs`. */
  start(withinMs: number): void {
    this.#schedule(this.#deps.random.unit() * withinMs);
  }

  stop(): void {
    this.#isStopped = true;
  }

  #schedule(ms: number): void {
    const { pair, random } = this.#deps;
    pair.clock.after(ms, () => {
      if (this.#isStopped) return;
      this.#schedule(random.unit() * PAUSE_MS_MAX);
      const active = SERVERS.map((name) => pair.machines[name]).filter(({ server }) =>
        ACTIVE_STATES.includes(server?.pair.state ?? ''),
      );
      if (active.length === 0) return;
      const machine = random.oneOf(active);
      const { server } = machine;
      const turn = (this.#turn += 1);
      this.publisher.burst(random.below(BURST.messagesMax));
      const isCurrent = (): boolean => turn === this.#turn && machine.server === server;
      pair.clock.after(random.unit() * BURST.beforeMsMax, () => {
        if (server !== null && !machine.isFrozen) this.#command(server, isCurrent);
      });
    });
  }

  #command(server: ServerCore, isCurrent: () => boolean): void {
    const { onCommand, report } = this.#deps;
    const { pipeline } = server.replication;
    if (!isCurrent() || !ACTIVE_STATES.includes(server.pair.state)) return;
    onCommand({ stage: 'asked' });
    pipeline.propose({ type: 'barrier' }, () => {
      if (!isCurrent()) return;
      const op = this.#drawOp(server.broker.queues.get(NAME));
      onCommand({ stage: 'begins', server, op });
      report(`an operator proposes ${op.type} on the ${server.me}`);
      if (op.type === 'endQueue') pipeline.propose({ type: 'endQueue', name: deadLetterQueueOf(NAME) }, null);
      pipeline.propose(op, (outcome) => {
        if (isCurrent()) onCommand({ stage: 'done', server, op, outcome });
      });
    });
  }

  #drawOp(queue: DeclaredQueueView | null): Op {
    const { random } = this.#deps;
    if (queue === null || random.chance(0.4))
      return { type: 'defineQueue', origin: 'operator', name: NAME, settings: drawSettings(random) };
    return random.chance(0.75) ? { type: 'purgeQueue', queue: queue.opId } : { type: 'endQueue', name: NAME };
  }
}

/** The queue always gets the publisher's messages, and is never full. */
const drawSettings = (random: SimRandom): QueueSettings => ({
  readers: 'clients',
  filters: random.oneOf([[TOPIC], ['$managed/#'], ['$managed/+', TOPIC]]),
  qos: 1,
  bounds: {
    messages: 100_000 + random.below(1_000),
    bytes: 1024 ** 3,
    whenFull: random.oneOf(['refuse', 'dropOldest']),
  },
  failuresMax: 1 + random.below(5),
});
