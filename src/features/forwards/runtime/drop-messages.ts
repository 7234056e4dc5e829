/** Drops messages of a forward, or its dead letters, and counts them. */
import {
  queuedBytes,
  type Broker,
  type DropReason,
  type QueuedMessage,
  type Session,
} from '../../../core/broker/index.ts';
import type { ForwardLinkDeps } from './forward-link.ts';

/** Number and size of the messages in one operation. */
const [DROPPED_MAX, DROPPED_BYTES_MAX] = [1_000, 8 * 1024 ** 2] as const;

export type DropMessagesDeps = Readonly<{
  broker: Pick<Broker, 'queues' | 'attachReader' | 'drops'>;
  propose: ForwardLinkDeps['propose'];
}>;

/** The name of a declared queue, and why its messages are dropped. */
type Drop = Readonly<{ name: string; reason: DropReason }>;

/** `done` is called when they are gone. */
export function dropMessages(
  { broker, propose }: DropMessagesDeps,
  { name, reason }: Drop,
  numbers: readonly number[],
  done: (() => void) | null,
): void {
  const group = broker.queues.get(name)?.opId;
  if (group === undefined) return;
  broker.drops.count(name, reason, numbers.length);
  const reader = broker.attachReader(name);
  if (reader === null) return propose({ type: 'settleShared', group, numbers }, done);
  removeMessages(propose, reader, numbers, done);
}

/** Removes messages from a forward's own queue, without counting them. */
export function removeMessages(
  propose: DropMessagesDeps['propose'],
  { clientId, qos2 }: Session,
  numbers: readonly number[],
  done: (() => void) | null,
): void {
  // The other system may have some of them with QoS 2. Their packet identifiers must still be released.
  const isPerhapsSent = (number: number): boolean => number < qos2.assignedThrough;
  propose({ type: 'settle', clientId, numbers: numbers.filter(isPerhapsSent) }, null);
  propose({ type: 'drop', clientId, numbers: numbers.filter((number) => !isPerhapsSent(number)) }, done);
}

/**
 * Drops the oldest messages as long as `shouldDrop` returns true. It also gets the bytes of the earlier ones. Returns
 * false if there are none. Otherwise `done` is called when they are gone, and there may be more.
 */
export function dropOldestMessages(
  deps: DropMessagesDeps,
  what: Drop,
  shouldDrop: (queued: QueuedMessage, bytesBefore: number) => boolean,
  done: () => void,
): boolean {
  const numbers: number[] = [];
  let bytes = 0;
  for (const queued of deps.broker.queues.get(what.name)?.queue.since(0) ?? []) {
    if (numbers.length >= DROPPED_MAX || bytes >= DROPPED_BYTES_MAX || !shouldDrop(queued, bytes)) break;
    numbers.push(queued.number);
    bytes += queuedBytes(queued);
  }
  if (numbers.length > 0) dropMessages(deps, what, numbers, done);
  return numbers.length > 0;
}
