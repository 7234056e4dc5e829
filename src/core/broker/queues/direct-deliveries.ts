/**
 * The deliveries of a declared queue whose messages are not stored. Only the active server knows these messages, and an
 * acknowledgement ends them. Before anything else happens to one, the operation `bring` stores it.
 *
 * If the sender may repeat a message, `rememberSend` follows its acknowledgement or its `bring`. It must not come earlier: after a crash,
 * the repeat of a message that no program has finished would then be dropped. Source: PROTOCOL.md §2 Ack.
 */
import { required } from '../../../base/index.ts';
import { Message, type OpId } from '../operations/message.ts';
import type { Op } from '../operations/op.ts';
import type { DirectSend } from '../operations/submission.ts';
import type { GroupMember, UnackedDelivery } from './unacked-deliveries.ts';

/** A message that is not acknowledged within this time is stored. */
const UNSTORED_MS_MAX = 100;
/** The next request can arrive before a responder has acknowledged the last one. */
const HELD_MAX = 2;
/** While so many IDs of a queue are not committed, its further messages with an ID are stored. */
const UNREMEMBERED_MAX = 1_000;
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
  /** For those of the first two lists that have a resend ID. */
  readonly #sends = new Map<UnackedDelivery, DirectSend>();
  readonly #toRemember: Op[] = [];
  /** The resend IDs whose `rememberSend` is not applied yet. */
  readonly #unremembered = new Set<string>();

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

  /** Returns false if the message must take its turn in the journal, which then decides whether it is a repeat. */
  admits({ text }: DirectSend): boolean {
    return this.#unremembered.size < UNREMEMBERED_MAX && !this.#unremembered.has(text);
  }

  add(unacked: UnackedDelivery, send: DirectSend | null): void {
    this.#delivered.push(unacked);
    if (send === null) return;
    this.#sends.set(unacked, send);
    this.#unremembered.add(send.text);
  }

  onAcknowledged(unacked: UnackedDelivery): void {
    const index = this.#delivered.indexOf(unacked);
    if (index < 0) return;
    this.#delivered.splice(index, 1);
    this.#remember(unacked);
  }

  onRemembered(text: string): void {
    this.#unremembered.delete(text);
  }

  /** The next `takeOps` stores all messages and IDs so far. Returns false if it has nothing to store. */
  store(): boolean {
    for (const unacked of this.#delivered.splice(0)) this.#toPropose.push(unacked);
    return this.#toPropose.length + this.#toRemember.length > 0;
  }

  /** Returns the operations to propose. Call this before taking that of the delivery bounds, which it may raise. */
  takeOps(group: OpId): Op[] {
    if (this.#toPropose.length === 0) return this.#toRemember.splice(0);
    // Their bytes may belong to the buffer of a socket, and their consumers may keep them for long.
    Message.compactTogether(this.#toPropose.map((unacked) => ({ message: messageOf(unacked) })));
    const brings = this.#toPropose.splice(0).map((unacked): Op => {
      const [{ bounds, queue }, { priority, content }] = [unacked.source, messageOf(unacked)];
      bounds?.admit(queue.next + this.#proposed.length, priority, 0);
      this.#proposed.push(unacked);
      this.#remember(unacked);
      return { type: 'bring', group, ...content };
    });
    return [...brings, ...this.#toRemember.splice(0)];
  }

  #remember(unacked: UnackedDelivery): void {
    const send = this.#sends.get(unacked);
    if (send === undefined) return;
    this.#sends.delete(unacked);
    const at = required(messageOf(unacked).arrivedAt, 'the arrival of a message in a queue');
    this.#toRemember.push({ type: 'rememberSend', at, ...send });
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
