/**
 * A batch: messages that enter or leave a queue with one journal entry. Its operations are decided on the state that they
 * will meet (`proposeExclusive`), so none of them can be refused, and a failover keeps all or none.
 */
import { sourceQueueOf, turnsOf, type Clock } from '../../../base/index.ts';
import {
  asQueued,
  DEAD_LETTER_FORMS,
  DEAD_LETTER_SETTINGS,
  storedSizeOf,
  fromDeadLetter,
  queueAddress,
  type Broker,
  type DeclaredQueueView,
  type MessageContent,
  type Op,
} from '../../../core/broker/index.ts';
import {
  originalQueueOf,
  withOriginalTopic,
  withoutExpiry,
  withQueue,
  withStoredHops,
  type importLine,
} from '../../../core/translation/index.ts';
import type { ConnectionContext } from '../../connections/index.ts';
import type { DropTotals } from '../drop-totals.ts';

/**
 * Why a task has ended early. `tooLarge`: the target could never hold the next message. `gone`: the target was deleted.
 * `interrupted`: this server is no longer active, and its last batch may or may not be committed.
 */
export type Obstacle = 'full' | 'tooLarge' | 'gone' | 'diskFull' | 'interrupted';

/** What a task needs from the active server. */
export type TaskHost = Readonly<{
  context: ConnectionContext;
  /** False once the server has stopped being active since the task began. */
  isActive: () => boolean;
  /** As `proposeExclusive`. Resolves with false if the server stops being active first. */
  commit: (decide: () => readonly Op[]) => Promise<boolean>;
  /** Counts deleted messages. */
  drops: Pick<DropTotals, 'countPurged'>;
}>;

const BATCH_BYTES = 1024 * 1024;
/** The cost of a message that is far from the previous one, whose page may have to be read again. */
const PAGE_STEPS = 32;

export const stepsToRead = (number: number, previous = number - 1): number =>
  Math.min(number - previous, PAGE_STEPS);

export const sizeOf = ({ payload, properties }: MessageContent): number => payload.length + properties.length;

/** Returns a function that counts a message of a batch, and returns true if more may follow. */
export function batchLimit(clock: Clock): (steps: number, bytes: number) => boolean {
  let [stepsLeft, bytesLeft] = [turnsOf(clock).pieceSteps / 2, BATCH_BYTES];
  return (steps, bytes) => (stepsLeft -= steps) > 0 && (bytesLeft -= bytes) > 0;
}

/** `origin`: the queue that a dead letter belongs to. It never comes from a client. */
export type MovedMessage = ReturnType<typeof importLine>;

/**
 * Returns a message as it leaves this queue. A dead letter does not expire, and loses the properties of a dead letter.
 * A message from an exchange gets the address of its queue, and keeps exchange and key in its properties.
 */
export function leaving(
  { queues }: Pick<Broker, 'queues'>,
  queue: string,
  given: MessageContent,
): MovedMessage {
  const origin = queues.deadLetterQueues.originOf(queue, given);
  const stored = asQueued(given, origin ?? queue);
  if (origin === null && !queues.deadLetterQueues.has(queue))
    return { content: stored, letter: null, origin };
  const { content, letter } = fromDeadLetter(stored);
  return { content: withoutExpiry(content), letter, origin };
}

/** Takes a message that ActiveMQ has made a dead letter for one of the queue that it names. Its cause is among its own properties. */
export function withSentOrigin(moved: MovedMessage): MovedMessage {
  const origin = originalQueueOf(moved.content);
  if (origin === null) return moved;
  return { content: withQueue(moved.content, origin), letter: { why: '', at: 0 }, origin };
}

/** Upper limit of the bytes that are added to a dead letter, without the name of its queue. */
const DEAD_LETTER_BYTES = 128;

/** Returns a function that counts a new dead letter of this queue, and returns true if it pushes no other out. */
export function deadLetterSpace(
  { queues }: Pick<Broker, 'queues'>,
  name: string,
): (bytes: number) => boolean {
  const target = queues.deadLetterQueues.targetOf(name);
  const letters = queues.get(target.name);
  const { bounds } = letters?.settings ?? target.form.settings;
  if (target.form.limits === 'overfill' && bounds.whenFull !== 'dropOldest') return () => true;
  let [messages, bytes] = [letters?.queue.length ?? 0, letters?.queue.bytes ?? 0];
  return (more) =>
    (messages += 1) <= bounds.messages &&
    (bytes += more + DEAD_LETTER_BYTES + Buffer.byteLength(name)) <= bounds.bytes;
}

/**
 * Returns a message as it enters this queue. One that was sent to a topic keeps it. It may pass each forward again. It
 * keeps its time of arrival, unless `messageTtl` would count from that.
 */
export function entering(
  { broker, pairClock }: ConnectionContext,
  name: string,
  { content: given, letter, origin }: MovedMessage,
): MessageContent {
  const hasTtl = (broker.queue(name)?.policy.messageTtl ?? 0) > 0;
  const content = withStoredHops(hasTtl ? { ...given, arrivedAt: pairClock.now() } : given, null);
  const { deadLetterQueues } = broker.queues;
  const cause = { why: letter?.why ?? 'an operator put it here', at: letter?.at || pairClock.now() };
  if (origin !== null && deadLetterQueues.isShared(name))
    return DEAD_LETTER_FORMS.bySetting.mark(content, { queue: origin, ...cause });
  const queue = deadLetterQueues.ownerOf(name);
  const owner = broker.queues.get(queue ?? name);
  const addressed =
    owner?.settings.readers !== 'clients' || !content.address.startsWith(queueAddress(''))
      ? content
      : owner.origin === 'subscription'
        ? withOriginalTopic(content)
        : withQueue(content, owner.name);
  return queue === null ? addressed : DEAD_LETTER_FORMS.byDefault.mark(addressed, { queue, ...cause });
}

/** Collects the operations that add messages to a queue. Use it only within `decide`. */
export class BatchTarget {
  readonly ops: Op[] = [];
  readonly #name: string;
  readonly #bounds: DeclaredQueueView['settings']['bounds'] | undefined;
  readonly #share: number;
  #length: number;
  #bytes: number;

  constructor({ queues, space }: Pick<Broker, 'queues' | 'space'>, name: string) {
    const found = queues.get(name);
    const isFirstDeadLetter = found === null && queues.get(sourceQueueOf(name)) !== null;
    if (isFirstDeadLetter) this.ops.push({ type: 'declareQueue', name, settings: DEAD_LETTER_SETTINGS });
    this.#name = name;
    this.#bounds = isFirstDeadLetter
      ? DEAD_LETTER_SETTINGS.bounds
      : found
        ? space.boundsOf(found)
        : undefined;
    this.#share = space.share;
    this.#length = found?.queue.length ?? 0;
    this.#bytes = found?.queue.bytes ?? 0;
  }

  /** Returns null if the message fits without pushing another out. */
  obstacleFor(content: MessageContent): 'gone' | 'tooLarge' | 'full' | null {
    const bounds = this.#bounds;
    if (bounds === undefined) return 'gone';
    if (sizeOf(content) > bounds.bytes) return 'tooLarge';
    return this.#length >= bounds.messages || this.#bytes + sizeOf(content) > bounds.bytes ? 'full' : null;
  }

  /** True if the queue has its share of the disk. Only a message that comes from another queue may still be added. */
  get isAtShare(): boolean {
    return this.#length > 0 && storedSizeOf({ length: this.#length, bytes: this.#bytes }) >= this.#share;
  }

  /** Returns its operation. */
  add(content: MessageContent): Op {
    this.#length += 1;
    this.#bytes += sizeOf(content);
    const op: Op = { type: 'send', name: this.#name, ...content };
    this.ops.push(op);
    return op;
  }
}
