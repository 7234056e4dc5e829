/** Drops messages of a durable queue on the active server's decision, and counts them. */
import {
  DROPPED_BECAUSE,
  queuedBytes,
  type Backlog,
  type Broker,
  type DropReason,
  type Op,
  type QueuedMessage,
} from '../../core/broker/index.ts';

/** Number and size of the messages in one operation. */
const [DROPPED_MAX, DROPPED_BYTES_MAX] = [1_000, 8 * 1024 ** 2] as const;

export type DropMessagesDeps = Readonly<{
  broker: Pick<Broker, 'drops' | 'clientDrops' | 'trail'>;
  propose: (op: Op, done: (() => void) | null) => void;
}>;

/** Whose messages are dropped, and why. */
type Drop = Readonly<{ owner: Backlog; reason: DropReason }>;

/** `done` is called when they are gone. */
export function dropMessages(
  { broker, propose }: DropMessagesDeps,
  { owner, reason }: Drop,
  numbers: readonly number[],
  done: (() => void) | null,
): void {
  if (owner.declared !== null) broker.drops.count(owner.declared.name, reason, numbers.length);
  else broker.clientDrops.count('full', numbers.length, owner.kind === 'session' ? owner.name : null);
  if (reason === 'expired') broker.trail?.noteAll('expired', owner.opId, numbers, null);
  else
    broker.trail?.noteAll(
      'dropped',
      owner.opId,
      numbers,
      null,
      DROPPED_BECAUSE[reason === 'disk' || reason === 'age' ? reason : 'full'],
    );
  removeMessages(propose, owner, numbers, done);
}

/** The same without counting them. */
export function removeMessages(
  propose: DropMessagesDeps['propose'],
  owner: Backlog,
  numbers: readonly number[],
  done: (() => void) | null,
): void {
  const ops = owner.removalOf(numbers);
  for (const op of ops) propose(op, op === ops.at(-1) ? done : null);
}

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
  for (const queued of what.owner.isDurable ? what.owner.messages.since(0) : []) {
    if (what.owner.isKept(queued.number)) continue;
    const { length } = numbers;
    if (length >= DROPPED_MAX || bytes >= DROPPED_BYTES_MAX || !shouldDrop(queued, bytes, length)) break;
    numbers.push(queued.number);
    bytes += queuedBytes(queued);
  }
  if (numbers.length > 0) dropMessages(deps, what, numbers, done);
  return numbers.length > 0;
}
