/**
 * The queues in which operators find the messages of a forward. One that reads a queue may still have messages of topics,
 * from earlier settings. Commands then apply to those first.
 */
import {
  deadLetterQueueOf,
  readMessage,
  type Broker,
  type DeclaredQueueView,
} from '../../../core/broker/index.ts';
import { forwardedQueue } from '../core/index.ts';
import type { Forwards } from '../options.ts';
import { forwardQueueName } from './flow-meter.ts';
import { isReference } from './message-reference.ts';

type Queues = Pick<Broker, 'queues'>;

/** Null if the forward reads no queue, or is in no profile. */
export const queueReadBy = (forwards: Forwards, name: string): string | null =>
  forwardedQueue({ from: forwards[name]?.from ?? [] });

/** The queue with the messages that wait; null if there is none. */
export function backlogOf({ queues }: Queues, forwards: Forwards, name: string): DeclaredQueueView | null {
  const [own, read] = [queues.get(forwardQueueName(name)), queueReadBy(forwards, name)];
  if (own !== null && own.settings.filters.length > 0) return own;
  const first = own && readMessage(own.queue.from(0));
  if (first !== null && !isReference(first)) return own;
  return read === null ? null : queues.get(read);
}

/** The name of the queue whose dead letters are those of the forward. */
export function deadLetterOwnerOf({ queues }: Queues, forwards: Forwards, name: string): string {
  const own = forwardQueueName(name);
  return queues.get(deadLetterQueueOf(own))?.queue.length ? own : (queueReadBy(forwards, name) ?? own);
}
