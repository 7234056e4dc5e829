/**
 * Publishes a message to its topic when its delay ends, so that it reaches the subscribers of that moment. Until then it is
 * a delayed message of one queue that no client can name. One transaction takes it from there and publishes it. The
 * messages of a topic keep their order, so only the first waits at the gate, and the others stay on disk.
 */
import { turnsOf, type Cancel } from '../../base/index.ts';
import {
  DELAYED_QUEUE_NAME,
  queueAddress,
  readMessage,
  userProperty,
  namedActor,
  withUserProperties,
  type DeclaredQueueView,
  type MessageContent,
  type QueueConsumer,
  type Rejection,
  type Submission,
  type SubmitOutcome,
  type UnackedDelivery,
} from '../../core/broker/index.ts';
import type {
  Admission,
  BrokerPlugin,
  ConnectionContext,
  Destinations,
  Transaction,
} from '../connections/index.ts';
import type { ClientQueue } from './client-queues.ts';
import { plainQueue } from './stored-settings.ts';

export const DELAYED_QUEUE: ClientQueue = { ...plainQueue(DELAYED_QUEUE_NAME), origin: 'operator' };

const [TOPIC, SENDER] = ['delayed-topic', 'delayed-sender'] as const;
const SERVER = { actor: namedActor('server', '') };
const IN_FLIGHT_MAX = 100;
const BATCH_BYTES = 1024 * 1024;
/** Beyond this many due messages that wait, or this much memory for the first of each topic, other topics wait too. */
const WAITING = { messagesMax: 100_000, bytesMax: 16 * 1024 * 1024, topicBytes: 1024 } as const;
/** After a takeover, subscribers that are not durable get this long to return. */
const RETURN_MS = 3_000;
const NOT_PUBLISHED = 'its topic did not take it';

/** Returns the submission that puts a delayed message for a topic into `DELAYED_QUEUE`. `now`: pair time. */
export function intoDelayedQueue(
  { content, duplicateId }: Submission,
  container: string,
  now: number,
): Submission {
  const { address } = content;
  // A client ID can have characters that a property may not.
  const properties = withUserProperties(content.properties, {
    [TOPIC]: address,
    [SENDER]: Buffer.from(container).toString('base64'),
  });
  return {
    content: { ...content, address: queueAddress(DELAYED_QUEUE.name), qos: 1, properties, arrivedAt: now },
    // Such an ID counts for each address.
    duplicateId:
      duplicateId?.kind === 'explicit'
        ? { kind: 'explicit', text: `${address} ${duplicateId.text}` }
        : duplicateId,
  };
}

export type DelayedPublisherDeps = Readonly<{ admission: Admission; destinations: () => Destinations }>;

/** The due messages of one topic. */
type Line = {
  readonly topic: string;
  readonly due: UnackedDelivery[];
  /** After a refusal, the first message goes alone. */
  batchMax: number;
  /** `held`: the server is about to switch over. */
  state:
    | Readonly<{ type: 'flowing' | 'held' }>
    | Readonly<{ type: 'waiting'; commit: Transaction; bytes: number }>;
};

/** `queue`: tells it from one with the same name, after an operator has deleted or purged that. */
type Reading = {
  readonly queue: DeclaredQueueView['queue'];
  readonly consumer: QueueConsumer;
  readonly lines: Map<string, Line>;
  messages: number;
  /** Of the lines that wait. */
  readonly waiting: { messages: number; bytes: number };
};

export class DelayedPublisher implements BrokerPlugin {
  readonly #deps: DelayedPublisherDeps;
  readonly #context: ConnectionContext;
  #reading: Reading | null = null;
  /** `starting`: until the claim is applied and subscribers are back. `leaving`: they get no more messages in a switchover. */
  #state: 'starting' | 'publishing' | 'leaving' = 'starting';
  #cancelStart: Cancel | null = null;

  constructor(deps: DelayedPublisherDeps, context: ConnectionContext) {
    this.#deps = deps;
    this.#context = context;
  }

  claimed(): void {
    const { broker, clock } = this.#context;
    if (!broker.queues.get(DELAYED_QUEUE.name)?.queue.length) return this.undrained();
    this.#cancelStart = clock.after(RETURN_MS, () => {
      if (this.#state === 'starting') this.#state = 'publishing';
      this.delivered();
    });
  }

  async drain(): Promise<void> {
    this.#state = 'leaving';
    stopWaiting(this.#reading);
  }

  delivered(): void {
    const { broker } = this.#context;
    const queue = this.#state === 'starting' ? undefined : broker.queues.get(DELAYED_QUEUE.name)?.queue;
    if (queue === this.#reading?.queue) return;
    this.#stop();
    if (queue === undefined) return;
    const reading: Reading = {
      queue,
      lines: new Map(),
      messages: 0,
      waiting: { messages: 0, bytes: 0 },
      consumer: broker.consumers.ofQueue(DELAYED_QUEUE.name, null, {
        clientId: DELAYED_QUEUE.name,
        identity: SERVER,
        mode: 'acknowledge',
        credit: () => this.#credit,
        fits: () => true,
        onReady: () => this.#take(reading),
      }),
    };
    this.#reading = reading;
  }

  undrained(): void {
    this.#state = 'publishing';
    const reading = this.#reading;
    if (reading === null) return;
    for (const line of reading.lines.values()) if (line.state.type === 'held') this.#schedule(reading, line);
    reading.consumer.offer();
  }

  end(): void {
    this.#stop();
    this.#cancelStart?.();
    this.#state = 'starting';
  }

  get #credit(): number {
    if (this.#reading === null || this.#state === 'leaving') return 0;
    const { messages, waiting } = this.#reading;
    const isFull = waiting.messages >= WAITING.messagesMax || waiting.bytes >= WAITING.bytesMax;
    return isFull ? 0 : Math.max(IN_FLIGHT_MAX - (messages - waiting.messages), 0);
  }

  #stop(): void {
    const reading = this.#reading;
    this.#reading = null;
    stopWaiting(reading);
    reading?.consumer.close('interrupted');
  }

  #take(reading: Reading): void {
    const { consumer, lines } = reading;
    while (this.#state === 'publishing') {
      const { message, unacked = null } = consumer.take() ?? {};
      if (message === undefined || unacked === null) break;
      const topic = userProperty(message.properties, TOPIC);
      if (topic === null || message.header === undefined) {
        consumer.reject(unacked, 'it names no topic');
        continue;
      }
      const line: Line = lines.get(topic) ?? {
        topic,
        due: [],
        batchMax: IN_FLIGHT_MAX,
        state: { type: 'flowing' },
      };
      line.due.push(unacked);
      reading.messages += 1;
      if (line.state.type === 'waiting') reading.waiting.messages += 1;
      if (!lines.has(topic)) this.#schedule(reading, line);
      lines.set(topic, line);
    }
    consumer.offer();
  }

  #schedule(reading: Reading, line: Line): void {
    const { readQueue } = this.#context;
    line.state = { type: 'flowing' };
    readQueue.defer(() => {
      if (reading !== this.#reading) return;
      if (line.due.length === 0) reading.lines.delete(line.topic);
      else if (this.#state === 'leaving') line.state = { type: 'held' };
      else this.#publish(reading, line);
      reading.consumer.offer();
    });
  }

  /** Commits the first messages of the line, and goes on after the outcome. */
  #publish(reading: Reading, line: Line): void {
    const { consumer, waiting } = reading;
    const commit = this.#deps.destinations().beginTransaction({ keepsDeliveries: true });
    const { count, bytes, container } = this.#fill(commit, reading, line);
    const remove = (messages: number): readonly UnackedDelivery[] => {
      reading.messages -= messages;
      return line.due.splice(0, messages);
    };
    if (count === 0) {
      for (const unacked of remove(1)) consumer.release(unacked);
      return this.#schedule(reading, line);
    }
    const onWait = (): void => {
      if (line.state.type === 'waiting') return;
      line.state = { type: 'waiting', commit, bytes: bytes + WAITING.topicBytes };
      waiting.messages += line.due.length;
      waiting.bytes += line.state.bytes;
      if (this.#state === 'leaving' || reading !== this.#reading) commit.stopWaiting();
      else consumer.offer();
    };
    const done = (outcome: SubmitOutcome): void => {
      const hasWaited = line.state.type === 'waiting';
      if (line.state.type === 'waiting') {
        waiting.messages -= line.due.length;
        waiting.bytes -= line.state.bytes;
      }
      line.batchMax = outcome.type === 'accepted' ? Math.min(2 * line.batchMax, IN_FLIGHT_MAX) : 1;
      if (outcome.type === 'accepted') remove(count);
      else if (count === 1 && !(hasWaited && outcome.why === 'full'))
        for (const unacked of remove(1)) giveBack(consumer, unacked, outcome);
      this.#schedule(reading, line);
    };
    commit.commit({ container, connection: 0, window: 0, client: SERVER }, done, {
      waitMs: count === 1 ? Infinity : 0,
      onWait,
    });
  }

  /** Adds the next batch to the transaction. It is empty if the first message is gone or damaged, or has failed. */
  #fill(commit: Transaction, { queue, consumer }: Reading, { topic, due, batchMax }: Line) {
    const { broker, clock, pairClock } = this.#context;
    const countMax = Math.min(batchMax, turnsOf(clock).pieceSteps / broker.recipientCount(topic));
    const needsSender = broker.hasNoLocalAt(topic);
    const batch = { count: 0, bytes: 0, container: '' };
    for (const unacked of due) {
      const stored = readMessage(queue.get(unacked.number))?.content;
      if (stored === undefined) break;
      const container = Buffer.from(userProperty(stored.properties, SENDER) ?? '', 'base64').toString();
      if (batch.count > 0 && needsSender && container !== batch.container) break;
      const content = this.#deps.admission.admit(dueContent(stored, topic), '', pairClock.now(), false);
      if ('reason' in content) {
        if (batch.count === 0) consumer.fail(unacked, content.why);
        break;
      }
      commit.acknowledge(unacked);
      commit.send({ content, duplicateId: null });
      batch.container = container;
      batch.bytes += content.payload.length;
      if ((batch.count += 1) >= countMax || batch.bytes >= BATCH_BYTES) break;
    }
    return batch;
  }
}

const dueContent = (stored: MessageContent, address: string): MessageContent => ({
  ...stored,
  address,
  properties: withUserProperties(stored.properties, { [TOPIC]: undefined, [SENDER]: undefined }),
  arrivedAt: undefined,
  header: stored.header && { ...stored.header, deliverAt: null },
});

/** A message that no waiting helps returns to its queue. It has failed only if it is the cause itself. */
function giveBack(consumer: QueueConsumer, unacked: UnackedDelivery, { why }: Rejection): void {
  consumer.fail(
    unacked,
    `${NOT_PUBLISHED} (${why})`,
    undefined,
    why === 'full' || why === 'gone' ? 'refused' : 'own',
  );
}

function stopWaiting(reading: Reading | null): void {
  for (const { state } of reading?.lines.values() ?? [])
    if (state.type === 'waiting') state.commit.stopWaiting();
}
