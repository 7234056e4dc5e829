/** Drops messages of a durable queue on the active server's decision, and counts them. */
import {
  Group,
  holderOf,
  queuedBytes,
  type Broker,
  type DropReason,
  type Op,
  type QueuedMessage,
  type Session,
  type Subscriber,
} from '../../core/broker/index.ts';

/** Number and size of the messages in one operation. */
const [DROPPED_MAX, DROPPED_BYTES_MAX] = [1_000, 8 * 1024 ** 2] as const;

export type DropMessagesDeps = Readonly<{
  broker: Pick<Broker, 'drops' | 'clientDrops'>;
  propose: (op: Op, done: (() => void) | null) => void;
}>;

/** Whose messages are dropped, and why. */
type Drop = Readonly<{ owner: Subscriber; reason: DropReason }>;

/** `done` is called when they are gone. */
export function dropMessages(
  { broker, propose }: DropMessagesDeps,
  { owner, reason }: Drop,
  numbers: readonly number[],
  done: (() => void) | null,
): void {
  if (owner.declared !== null) broker.drops.count(owner.declared.name, reason, numbers.length);
  else broker.clientDrops.count('full', numbers.length, owner instanceof Group ? null : owner.clientId);
  if (!(owner instanceof Group)) removeMessages(propose, owner, numbers, done);
  else if (owner.durable !== null)
    propose({ type: 'settleShared', group: owner.durable.opId, numbers }, done);
}

/** Removes messages from a session or from a forward's own queue, without counting them. */
export function removeMessages(
  propose: DropMessagesDeps['propose'],
  { clientId, qos2 }: Session,
  numbers: readonly number[],
  done: (() => void) | null,
): void {
  // The other side may have some of them with QoS 2. Their packet identifiers must still be released.
  const isPerhapsSent = (number: number): boolean => number < qos2.assignedThrough;
  propose({ type: 'settle', clientId, numbers: numbers.filter(isPerhapsSent) }, null);
  propose({ type: 'drop', clientId, numbers: numbers.filter((number) => !isPerhapsSent(number)) }, done);
}

/** Returns true for a message that no policy may drop: a prepared branch has locked it, or a client may have it with QoS 2. */
export const isKept = (owner: Subscriber, number: number): boolean =>
  owner instanceof Group
    ? owner.durable?.source.isLocked(number) === true
    : owner.declared === null && number < owner.qos2.assignedThrough;

/**
 * Drops the oldest messages as long as `shouldDrop` returns true. It also gets the bytes of the earlier ones. Returns
 * false if there are none. Otherwise `done` is called when they are gone, and there may be more.
 */
export function dropOldestMessages(
  deps: DropMessagesDeps,
  what: Drop,
  shouldDrop: (queued: QueuedMessage, bytesBefore: number, countBefore: number) => boolean,
  done: () => void,
): boolean {
  const numbers: number[] = [];
  let bytes = 0;
  for (const queued of holderOf(what.owner)?.queue.since(0) ?? []) {
    if (isKept(what.owner, queued.number)) continue;
    const { length } = numbers;
    if (length >= DROPPED_MAX || bytes >= DROPPED_BYTES_MAX || !shouldDrop(queued, bytes, length)) break;
    numbers.push(queued.number);
    bytes += queuedBytes(queued);
  }
  if (numbers.length > 0) dropMessages(deps, what, numbers, done);
  return numbers.length > 0;
}
