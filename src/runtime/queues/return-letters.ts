/** Requeues dead letters: sends them back to their queue. */
import {
  deadLettersOf,
  fromDeadLetter,
  type Broker,
  type Content,
  type Op,
  type Outcome,
} from '../../core/broker/index.ts';

export type ReturnParts = Readonly<{
  broker: Pick<Broker, 'queues'>;
  propose: (op: Op, done: (outcome: Outcome) => void) => void;
}>;

/** Limits on how much is proposed at a time. */
const PIECE = { messages: 500, bytes: 1024 * 1024 };

/** `next`: whether more can be requeued. `full`: the queue has no space for them. */
export type ReturnedPiece = Readonly<{ count: number; next: 'more' | 'none' | 'full' }>;

/**
 * Requeues some of the dead letters numbered below `through`, oldest first and without their expiry. Each is removed
 * only when the queue has it. If the server fails in between, the message is in both queues. Never resolves if this
 * server stops being active first.
 */
export async function returnLetters(
  { broker, propose }: ReturnParts,
  name: string,
  through: number,
): Promise<ReturnedPiece> {
  const letters = broker.queues.get(deadLettersOf(name));
  const target = broker.queues.get(name);
  if (letters === null || target === null) return { count: 0, next: 'none' };
  const {
    queue,
    terms: { bounds },
  } = target;
  const piece: Readonly<{ number: number; content: Content }>[] = [];
  let bytes = 0;
  let isFull = false;
  for (const queued of letters.queue.since(0)) {
    if (queued.number >= through || piece.length === PIECE.messages || bytes > PIECE.bytes) break;
    const content = { ...fromDeadLetter(queued.message.content).content, expiresAt: null };
    bytes += content.payload.length + content.properties.length;
    // A queue with `dropOldest` would make space by dropping other messages.
    isFull = queue.length + piece.length >= bounds.messages || queue.bytes + bytes > bounds.bytes;
    if (isFull) break;
    piece.push({ number: queued.number, content });
  }
  const proposed = (op: Op): Promise<Outcome> => new Promise((resolve) => propose(op, resolve));
  const outcomes = await Promise.all(
    piece.map(({ content }) => proposed({ type: 'send', name, ...content })),
  );
  const numbers = piece.flatMap(({ number }, n) => (outcomes[n]?.type === 'applied' ? [number] : []));
  if (numbers.length > 0) await proposed({ type: 'settleShared', group: letters.place, numbers });
  return {
    count: numbers.length,
    next: isFull || numbers.length < piece.length ? 'full' : piece.length > 0 ? 'more' : 'none',
  };
}
