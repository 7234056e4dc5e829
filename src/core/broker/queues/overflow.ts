/** Queue overflow: whether a queue is full, and which messages are dropped to make space. */
import type { Message } from '../operations/message.ts';
import type { QueueBounds } from '../operations/queue-bounds.ts';
import type { DropReason } from './drops.ts';
import type { MessageQueue } from './message-queue.ts';

type Size = Pick<MessageQueue, 'length' | 'bytes' | 'onFull'>;

type Target = Readonly<{
  queue: MessageQueue;
  bounds: QueueBounds;
  from: number;
  locks?: Readonly<{ isLocked(number: number): boolean }> | undefined;
}>;

/** `overfill`: a queue that refuses messages when it is full takes this one anyway. */
export type Limits = 'keep' | 'overfill';

export function isFullFor(queue: Size, bounds: QueueBounds, message: Message): boolean {
  if (queue.length >= bounds.messages) return true;
  if (queue.bytes + message.bytes <= bounds.bytes) return false;
  queue.onFull?.();
  return true;
}

/** Returns why a queue with these bounds has dropped messages when this one arrived. */
export const dropReason = (bounds: QueueBounds, message: Message): DropReason =>
  message.bytes > bounds.bytes ? 'tooLarge' : 'full';

/**
 * Makes space in a full queue by dropping its oldest messages, which `discard` removes. A client that reconnects needs
 * the newest ones, and the publisher is not at fault. Messages numbered below `from` stay. So do locked ones, even if the
 * queue then exceeds its limits. `hasSpace`: the new message may be added.
 * `dropped`: number of dropped messages, including the new one if there is no other way.
 */
export function makeSpace(
  message: Message,
  { queue, bounds, from, locks }: Target,
  discard: (number: number) => void,
): Readonly<{ hasSpace: boolean; dropped: number }> {
  if (message.bytes > bounds.bytes) return NO_SPACE;
  if (bounds.whenFull === 'dropNewest' && isFullFor(queue, bounds, message)) return NO_SPACE;
  let [dropped, next] = [0, from];
  while (isFullFor(queue, bounds, message)) {
    let oldest = queue.from(next);
    while (oldest !== null && locks?.isLocked(oldest.number) === true)
      oldest = queue.from((next = oldest.number + 1));
    if (oldest === null && next > from) break;
    dropped += 1;
    if (oldest === null) return { hasSpace: false, dropped };
    queue.onOverflow?.(message, true);
    discard(oldest.number);
  }
  return dropped === 0 ? HAS_SPACE : { hasSpace: true, dropped };
}

const HAS_SPACE = { hasSpace: true, dropped: 0 } as const;
const NO_SPACE = { hasSpace: false, dropped: 1 } as const;

/** The sizes that queues will have after the steps of a transaction so far. */
export class PlannedSpace {
  readonly #sizes = new Map<Size, { length: number; bytes: number }>();
  readonly #startsEmpty: boolean;

  /** `startsEmpty`: ignore the messages that the queues have now. */
  constructor(startsEmpty = false) {
    this.#startsEmpty = startsEmpty;
  }

  /** Counts the message. Returns false if the queue was full for it. */
  add(queue: Size, bounds: QueueBounds, message: Message): boolean {
    const size = this.#sizeOf(queue);
    const hasSpace = !isFullFor(size, bounds, message);
    if (!hasSpace) queue.onFull?.();
    size.length += 1;
    size.bytes += message.bytes;
    return hasSpace;
  }

  /** True if `add` has returned false for this queue. */
  isOverfull(queue: Size, bounds: QueueBounds): boolean {
    const size = this.#sizes.get(queue);
    return size !== undefined && (size.length > bounds.messages || size.bytes > bounds.bytes);
  }

  remove(queue: Size, bytes: number): void {
    const size = this.#sizeOf(queue);
    size.length -= 1;
    size.bytes -= bytes;
  }

  #sizeOf(queue: Size): { length: number; bytes: number } {
    const { length, bytes } = this.#startsEmpty ? { length: 0, bytes: 0 } : queue;
    const size = this.#sizes.get(queue) ?? { length, bytes };
    this.#sizes.set(queue, size);
    return size;
  }
}
