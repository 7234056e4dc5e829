/**
 * Foresees which messages an operation will push out of full queues. That can be a million, after a limit was lowered or
 * if a large message follows small ones. The active server then drops them first, with small operations. Nothing here
 * changes the replicated state. Source: PROTOCOL.md §1 (state); queues/overflow.ts.
 */
import { queuedBytes } from './checkpoint/stored-page.ts';
import { DROPPED_BECAUSE } from './operations/trail-notes.ts';
import { Queue } from './queues/queue.ts';
import type { Subscriber } from './groups/queue-registry.ts';
import { readerClientId } from './operations/declared-queue.ts';
import { lowerQos, Message, type MessageContent, NO_OP_ID } from './operations/message.ts';
import type { Op } from './operations/op.ts';
import type { QueueBounds } from './operations/queue-bounds.ts';
import type { SharedFilter } from './operations/subscription.ts';
import type { Recipients } from './route-cache.ts';
import type { State } from './state.ts';
import type { SpaceRequest, Submissions } from './submissions.ts';

/** Drops for each queue that count as a part of adding a message. */
const USUAL_DROPS = 2;
/** A lower estimate is not worth checking against selectors and refusals. */
const UNCHECKED_DROPS_MAX = 8;

/** What an operation adds to a queue that drops its oldest messages. `message`: the first of them. */
type Addition = { readonly message: Message; length: number; bytes: number };

/** `committed`: counts its messages as dropped. */
export type DropOp = Readonly<{ op: Op; size: number; committed: () => void }>;

export class OverflowForecast {
  readonly #state: State;
  readonly #submissions: Submissions;

  constructor(state: State, submissions: Submissions) {
    this.#state = state;
    this.#submissions = submissions;
  }

  /** Returns true if the operation leaves a queue above its limits. Estimates are too low until it is applied. */
  lowersLimits(op: Op): boolean {
    if (op.type === 'defineQueue' || op.type === 'declareQueue')
      return isAbove(this.#queueNamed(op.name), op.settings.bounds);
    if (op.type !== 'openSession' && op.type !== 'configureSession' && op.type !== 'subscribe') return false;
    const { sessions, registry } = this.#state;
    const session = sessions.get(op.clientId);
    if (session === null) return false;
    const bounds = op.type === 'subscribe' ? session.bounds : op.queue;
    const filters: Iterable<SharedFilter> =
      op.type === 'subscribe' ? op.subscriptions : session.subscriptions.values();
    // A shared subscription adopts the limits of its last member.
    for (const names of filters)
      if (names.group !== null && isAbove(registry.subscription(names)?.queue ?? null, bounds)) return true;
    return isAbove(session, bounds);
  }

  /**
   * Estimates how many more messages than usual the operation will push out; null if it adds none. `pendingBytes`: the
   * size of the operations that will be applied before it.
   */
  dropsFor(op: Op, pendingBytes: number): number | null {
    const rough = this.#roughDropsFor(op, pendingBytes);
    if (rough === null || rough <= UNCHECKED_DROPS_MAX) return rough;
    let drops = 0;
    for (const [owner, { length, bytes }] of this.#additionsOf(op))
      drops += Math.min(
        estimate(owner, length, bytes, pendingBytes),
        owner.messages.next - firstToDrop(owner),
      );
    return drops;
  }

  /**
   * Returns operations, for up to `sizeMax` messages each, that drop what `op` would push out now. Only they may be applied
   * during the iteration.
   */
  *dropOps(op: Op, sizeMax: number): Generator<DropOp, void> {
    for (const [owner, { message, ...added }] of this.#additionsOf(op)) {
      const { messages: queue, bounds } = owner;
      let [length, bytes] = [queue.length + added.length, queue.bytes + added.bytes];
      const numbers: number[] = [];
      const isFull = (): boolean => length > bounds.messages || bytes > bounds.bytes;
      if (!isFull()) continue;
      for (const queued of queue.since(firstToDrop(owner))) {
        if (owner instanceof Queue && owner.isKept(queued.number)) continue;
        numbers.push(queued.number);
        length -= 1;
        bytes -= queuedBytes(queued);
        if (!isFull()) break;
        if (numbers.length >= sizeMax) yield this.#dropOp(owner, message, numbers.splice(0));
      }
      if (numbers.length > 0) yield this.#dropOp(owner, message, numbers);
    }
  }

  #dropOp(owner: Subscriber, message: Message, numbers: readonly number[]): DropOp {
    const size = numbers.length;
    this.#state.registry.dispatch.context.trail?.noteAll(
      'dropped',
      owner.opId,
      numbers,
      null,
      DROPPED_BECAUSE.full,
    );
    if (owner instanceof Queue) {
      const op = { type: 'settleShared', group: owner.opId ?? NO_OP_ID, numbers } as const;
      return { op, size, committed: () => owner.countDropped(message, size) };
    }
    const op = { type: 'drop', clientId: owner.clientId, numbers } as const;
    return { op, size, committed: () => this.#state.router.countDropped(owner, message, size) };
  }

  /** Runs for each message, so it assumes that all recipients of its address get it. */
  #roughDropsFor(op: Op, pendingBytes: number): number | null {
    switch (op.type) {
      case 'publish':
      case 'receive':
        return this.#roughDrops(op, pendingBytes);
      case 'submit':
        return this.#roughDrops(op.content, pendingBytes);
      case 'transact':
      case 'xaCommitPart':
      case 'xaResolve':
        return (
          this.#workOf(op)?.sends.reduce(
            (sum, { content }) => sum + this.#roughDrops(content, pendingBytes),
            0,
          ) ?? null
        );
      case 'send':
      case 'fireWill':
      case 'publishWill':
        return Infinity;
      default:
        return null;
    }
  }

  #roughDrops({ address, payload, properties }: MessageContent, pendingBytes: number): number {
    const { sessions, queues } = this.#state.router.recipientsOf(address);
    const bytes = payload.length + properties.length;
    let drops = 0;
    for (const { session } of sessions)
      if (session.isDurable) drops += estimate(session, 1, bytes, pendingBytes);
    for (const queue of queues) if (queue.isDurable) drops += estimate(queue, 1, bytes, pendingBytes);
    return drops;
  }

  /** Leaves out a queue if in doubt, because the operation itself drops whatever is still necessary. */
  #additionsOf(op: Op): ReadonlyMap<Subscriber, Addition> {
    const additions = new Map<Subscriber, Addition>();
    const add = (owner: Subscriber | null, message: Message): void => {
      if (!owner?.isDurable || owner.bounds.whenFull !== 'dropOldest' || message.bytes > owner.bounds.bytes)
        return;
      const addition = additions.get(owner) ?? { message, length: 0, bytes: 0 };
      addition.length += 1;
      addition.bytes += message.bytes;
      additions.set(owner, addition);
    };
    if (op.type === 'send') add(this.#queueNamed(op.name), new Message(NO_OP_ID, op));
    for (const { message, recipients } of this.#routesOf(op)) {
      for (const { session, qos } of recipients.sessions)
        if (session.declared === null ? lowerQos(qos, message.qos) > 0 : session.clientId !== publisherOf(op))
          add(session, message);
      for (const queue of recipients.queues)
        if (!queue.isRetired && !selectsById(queue) && (queue.declared !== null || message.qos > 0))
          add(queue, message);
    }
    // A transaction makes space by itself where it consumes, and needs these messages to be there.
    const work = this.#workOf(op);
    for (const { queue } of work === null ? [] : [...work.settles, ...work.rejects]) {
      const found = this.#state.registry.at(queue);
      if (found !== null) additions.delete(found);
    }
    return additions;
  }

  /** Returns the messages that would be accepted now. */
  #routesOf(op: Op): Iterable<Readonly<{ message: Message; recipients: Recipients }>> {
    const { router, sessions, wills } = this.#state;
    router.selectors.renew();
    const work = op.type === 'submit' ? { sender: op.sender, sends: [op] } : this.#workOf(op);
    if (work !== null) {
      const planned = this.#submissions.plan(work, NO_OP_ID);
      return planned instanceof Map ? planned.values() : [];
    }
    if (op.type === 'receive' && sessions.get(op.clientId)?.qos2.received.has(op.packetId) !== false)
      return [];
    const will =
      op.type === 'fireWill' || op.type === 'publishWill' ? wills.get(op.clientId)?.will : undefined;
    const content =
      op.type === 'publish' || op.type === 'receive' ? op : will && { ...will, expiresAt: null };
    if (content === undefined) return [];
    const message = new Message(NO_OP_ID, content);
    const recipients = router.accepting(message, publisherOf(op), null);
    if (recipients === null) return [];
    // A will gets its times only when it is applied, and a selector may read them.
    const queues = recipients.queues.filter(({ filter }) => will === undefined || filter === null);
    return [{ message, recipients: { sessions: recipients.sessions, queues } }];
  }

  /** Returns null unless the operation commits a transaction. */
  #workOf(op: Op): Required<Omit<SpaceRequest, 'from'>> | null {
    return op.type === 'transact' ? op : this.#state.branches.committedBy(op);
  }

  #queueNamed(name: string): Subscriber | null {
    return this.#state.registry.queue(name) ?? this.#state.sessions.get(readerClientId(name));
  }
}

const publisherOf = (op: Op): string | null =>
  op.type === 'publish' ? op.from : op.type === 'receive' ? op.clientId : null;

/** The ID of an MQTT message follows from its position in the journal, which is not known yet. */
const selectsById = ({ filter }: Queue): boolean => filter?.selector?.text.includes('JMSMessageID') === true;

/** Messages that may be in flight with QoS 2 stay. */
const firstToDrop = (owner: Subscriber): number => (owner instanceof Queue ? 0 : owner.qos2.assignedThrough);

const isAbove = (owner: Subscriber | null, bounds: QueueBounds): boolean =>
  owner?.isDurable === true && estimate({ messages: owner.messages, bounds }, 1, 0, 0) > 0;

/** Assumes that the oldest messages have the average size. `length` and `bytes`: what is added. */
function estimate(
  { messages: queue, bounds }: Pick<Subscriber, 'messages' | 'bounds'>,
  length: number,
  bytes: number,
  pendingBytes: number,
): number {
  const overLength = queue.length + length - bounds.messages;
  const overBytes =
    bytes + Math.max(queue.bytes - bounds.bytes, Math.min(0, queue.bytes + pendingBytes - bounds.bytes));
  if ((overLength <= 0 && overBytes <= 0) || bounds.whenFull !== 'dropOldest') return 0;
  const drops = Math.max(overLength, (overBytes * queue.length) / Math.max(queue.bytes, 1));
  return Math.max(0, Math.min(drops, queue.length) - USUAL_DROPS * length);
}
