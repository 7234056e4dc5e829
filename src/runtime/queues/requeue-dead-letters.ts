/** Requeues dead letters: sends them back to their queue. */
import {
  deadLetterQueueOf,
  fromDeadLetter,
  type Broker,
  type MessageContent,
  type MessageQueue,
  type Op,
  type OpOutcome,
  type QueuedMessage,
} from '../../core/broker/index.ts';

export type RequeueDeps = Readonly<{
  broker: Pick<Broker, 'queues'>;
  propose: (op: Op, done: (outcome: OpOutcome) => void) => void;
}>;

/** Limits on how much is proposed at a time. */
const BATCH = { messages: 500, bytes: 1024 * 1024 };

/** `next`: whether more can be requeued. `full`: the queue has no space for them. */
export type RequeuedBatch = Readonly<{ count: number; next: 'more' | 'none' | 'full' }>;

/**
 * Requeues some dead letters, oldest first and without their expiry. `which`: their numbers in ascending order, or a
 * number that all of them are below. Each is removed only when the queue has it. If the server fails in between, the
 * message is in both queues. Never resolves if this server stops being active first.
 */
export async function requeueDeadLetters(
  { broker, propose }: RequeueDeps,
  name: string,
  which: number | readonly number[],
): Promise<RequeuedBatch> {
  const deadLetters = broker.queues.get(deadLetterQueueOf(name));
  const target = broker.queues.get(name);
  if (deadLetters === null || target === null) return { count: 0, next: 'none' };
  const {
    queue,
    settings: { bounds },
  } = target;
  const batch: Readonly<{ number: number; content: MessageContent }>[] = [];
  let bytes = 0;
  let isFull = false;
  for (const queued of chosenIn(deadLetters.queue, which)) {
    if (batch.length === BATCH.messages || bytes > BATCH.bytes) break;
    const content = { ...fromDeadLetter(queued.message.content).content, expiresAt: null };
    bytes += content.payload.length + content.properties.length;
    // A queue with `dropOldestMessages` would make space by dropping other messages.
    isFull = queue.length + batch.length >= bounds.messages || queue.bytes + bytes > bounds.bytes;
    if (isFull) break;
    batch.push({ number: queued.number, content });
  }
  const proposed = (op: Op): Promise<OpOutcome> => new Promise((resolve) => propose(op, resolve));
  const outcomes = await Promise.all(
    batch.map(({ content }) => proposed({ type: 'send', name, ...content })),
  );
  const numbers = batch.flatMap(({ number }, n) => (outcomes[n]?.type === 'applied' ? [number] : []));
  if (numbers.length > 0) await proposed({ type: 'settleShared', group: deadLetters.opId, numbers });
  return {
    count: numbers.length,
    next: isFull || numbers.length < batch.length ? 'full' : batch.length > 0 ? 'more' : 'none',
  };
}

function* chosenIn(queue: MessageQueue, which: number | readonly number[]): Iterable<QueuedMessage> {
  if (typeof which === 'number') {
    for (const queued of queue.since(0)) {
      if (queued.number >= which) return;
      yield queued;
    }
    return;
  }
  for (const number of which) {
    const queued = queue.get(number);
    if (queued !== null) yield queued;
  }
}
