/** Says before an operator's change which messages it would cost. */
import { bytesText, countText, countWithNoun, visibleText } from '../../base/index.ts';
import type { DeclaredQueue, DeclaredQueueView, QueueBounds } from '../../core/broker/index.ts';

const queueText = (name: string): string => `the queue ${visibleText(JSON.stringify(name))}`;

/** Returns null if the queue drops nothing because of its new settings. */
export function dropWarning(
  { name, queue, settings, terms }: DeclaredQueueView,
  next: DeclaredQueue,
): string | null {
  const amounts = [
    ['ttlMs', 'messageTtl', queue.length > 0 ? Infinity : 0],
    ['messages', 'readyMax', queue.length],
    ['bytes', 'readySizeMax', queue.bytes],
  ] as const;
  // 0 means no limit.
  for (const [limit, key, amount] of amounts)
    if (
      (next.terms?.readyLimits?.[limit] || Infinity) <
      Math.min(amount, terms?.readyLimits?.[limit] || Infinity)
    )
      return `${queueText(name)} has ${countWithNoun(queue.length, 'message')}, and will remove at once those beyond its new ${key}, the oldest first`;
  const { bounds } = next.settings;
  const overflow = bounds.whenFull === 'dropOldest' ? overflowOf(queue, settings.bounds, bounds) : null;
  if (overflow === null) return null;
  return `${queueText(name)} has no space within its new limits. The next message will drop ${overflow.isEstimate ? 'about ' : ''}${countText(overflow.count)} of its ${countWithNoun(queue.length, 'message')}, the oldest first`;
}

/** Returns how many messages must leave before one more fits; null if none, or if the new limits are no stricter. */
export function overflowOf(
  queue: Readonly<{ length: number; bytes: number }>,
  had: QueueBounds,
  { messages, bytes, whenFull }: QueueBounds,
): Readonly<{ count: number; isEstimate: boolean }> | null {
  const isStricter = messages < had.messages || bytes < had.bytes || whenFull !== had.whenFull;
  if (!isStricter || queue.length === 0) return null;
  const byCount = queue.length + 1 - messages;
  // From the average size, because most messages are not in memory.
  const bySize = queue.length + 1 - Math.floor((queue.length * bytes) / queue.bytes);
  const count = Math.min(queue.length, Math.max(byCount, bySize));
  return count > 0 ? { count, isEstimate: bySize > byCount } : null;
}

/** Returns null if the queue keeps its messages when it is full. */
export function pauseWarning({ name, queue, settings: { bounds } }: DeclaredQueueView): string | null {
  if (bounds.whenFull !== 'dropOldest') return null;
  const messages = countWithNoun(Math.max(0, bounds.messages - queue.length), 'more message');
  const bytes = bytesText(Math.max(0, bounds.bytes - queue.bytes));
  return `${queueText(name)} has space for ${messages} or ${bytes}. After that, each new message drops the oldest one. To keep them, set its whenFull to refuse`;
}
