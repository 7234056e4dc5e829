/**
 * The deliveries of a declared queue whose messages are not stored. Only the active server knows these messages, and an
 * acknowledgement ends them. Before anything else happens to one, the operation `bring` stores it. Source: PROTOCOL.md §2 Ack.
 */
import { required } from '../../../base/index.ts';
import { Message, type OpId } from '../operations/message.ts';
import type { Op } from '../operations/op.ts';
import type { GroupMember, UnackedDelivery } from './unacked-deliveries.ts';

/** A message that is not acknowledged within this time is stored. */
const UNSTORED_MS_MAX = 100;
/** The next request can arrive before a responder has acknowledged the last one. */
const HELD_MAX = 2;
/** A larger message is always stored, so that these need no limit of their own. */
export const DIRECT_BYTES_MAX = 64 * 1024;

export const takesDirect = ({ consumer, groupDeliveries }: GroupMember): boolean =>
  consumer?.takesDirect?.() === true && (groupDeliveries?.unsettled ?? 0) < HELD_MAX;

const messageOf = ({ unstored }: UnackedDelivery): Message =>
  required(unstored, 'a message that is not stored');

/** Each list has the oldest first. */
export class DirectDeliveries {
  /** Those that an acknowledgement still ends. */
  readonly #delivered: UnackedDelivery[] = [];
  /** Those that will be stored, whatever their consumers do. */
  readonly #toPropose: UnackedDelivery[] = [];
  readonly #proposed: UnackedDelivery[] = [];

  get isStoring(): boolean {
    return this.#toPropose.length + this.#proposed.length > 0;
  }

  /** True while a message is on its way back to the queue. No other may pass it. */
  get isReturning(): boolean {
    return this.isStoring && (this.#toPropose.some(isReturning) || this.#proposed.some(isReturning));
  }

  /** The pair time at which to call `store`. */
  get dueAt(): number {
    const [oldest] = this.#delivered;
    return oldest === undefined ? Infinity : (messageOf(oldest).arrivedAt ?? 0) + UNSTORED_MS_MAX;
  }

  add(unacked: UnackedDelivery): void {
    this.#delivered.push(unacked);
  }

  onAcknowledged(unacked: UnackedDelivery): void {
    const index = this.#delivered.indexOf(unacked);
    if (index >= 0) this.#delivered.splice(index, 1);
  }

  /** The next `takeOps` stores all messages so far. Returns false if it has nothing to store. */
  store(): boolean {
    for (const unacked of this.#delivered.splice(0)) this.#toPropose.push(unacked);
    return this.#toPropose.length > 0;
  }

  /** Returns the operations to propose. Call this before taking that of the delivery bounds, which it may raise. */
  takeOps(group: OpId): Op[] {
    if (this.#toPropose.length === 0) return [];
    // Their bytes may belong to the buffer of a socket, and their consumers may keep them for long.
    Message.compactTogether(this.#toPropose.map((unacked) => ({ message: messageOf(unacked) })));
    return this.#toPropose.splice(0).map((unacked) => {
      const [{ bounds, queue }, { priority, content }] = [unacked.source, messageOf(unacked)];
      bounds?.admit(queue.next + this.#proposed.length, priority, 0);
      this.#proposed.push(unacked);
      return { type: 'bring', group, ...content };
    });
  }

  /** Call this when a `bring` has added a message to the queue. Returns false if it was none of these. */
  onStored(): boolean {
    const unacked = this.#proposed.shift();
    if (unacked === undefined) return false;
    const { bounds, queue } = unacked.source;
    const number = queue.next - 1;
    bounds?.onDelivered({ number, message: messageOf(unacked) });
    unacked.onStored(number);
    return true;
  }

  /** Forgets all messages, because their queue has ended or this server is no longer active. */
  end(): void {
    for (const list of [this.#proposed, this.#toPropose, this.#delivered])
      for (const unacked of list.splice(0)) unacked.onStored();
  }
}

const isReturning = ({ stage }: UnackedDelivery): boolean => stage === 'returning';
