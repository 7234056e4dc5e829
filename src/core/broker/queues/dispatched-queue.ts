/** What a dispatcher and its parts know about their `Queue`. */
import type { DeclaredQueue } from '../operations/declared-queue.ts';
import type { Message, OpId } from '../operations/message.ts';
import type { Subscription } from '../operations/subscription.ts';
import type { DispatchQueue } from './dispatch-queue.ts';
import type { QueuePolicy } from './queue-policy.ts';
import type { GroupMember, UnackedDelivery } from './unacked-deliveries.ts';

export type Source = DispatchQueue<UnackedDelivery>;

export interface DispatchedQueue {
  readonly name: string;
  /** The messages that both servers have; null if it has no such part at the moment. */
  readonly stored: Source | null;
  /** Names `stored` in operations. */
  readonly opId: OpId | null;
  /** The messages that only the active server has. */
  readonly local: Source;
  /** `stored`, or else `local`. */
  readonly source: Source;
  /** Null for a subscription that ends with its members. */
  readonly declared: DeclaredQueue | null;
  readonly policy: QueuePolicy;
  /** True if `stored` takes no new messages, because no durable member needs it any more. */
  readonly isRetired: boolean;
  /** True if a member that is not connected now may read it later. */
  readonly expectsMembers: boolean;
  subscriptionOf(member: GroupMember): Subscription;
  /** Requeues a message that was taken out for a member but couldn't be delivered. */
  requeueUnsent(message: Message): void;
}
