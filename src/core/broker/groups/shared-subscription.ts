/**
 * An MQTT shared subscription, `$share/<group>/<filter>`. It has a queue, and decides from its members where that keeps messages:
 *
 *     a durable session with QoS 1 or 2    on both servers. Operations move the earlier, local messages there
 *     another session with QoS 1 or 2      on the active server
 *     only members with QoS 0              nowhere
 *
 * When the last such durable session leaves, the stored messages are retired. Connected members get them first. They end when
 * no member is connected any more, or when another server takes over. Source: MQTT 5.0 §4.8.2.
 */
import { required } from '../../../base/index.ts';
import type { OpId } from '../operations/message.ts';
import type { Subscription } from '../operations/subscription.ts';
import type { Queue } from '../queues/queue.ts';
import type { Session } from '../sessions/session.ts';

export class SharedSubscription {
  readonly queue: Queue;
  /** Number of members with QoS 1 or 2. */
  readonly #reliable = { durable: 0, local: 0 };

  constructor(queue: Queue) {
    this.queue = queue;
  }

  /**
   * Returns true if the session was not a member before. `opId`: the operation's ID, for a store that begins with it; null: begin
   * none, because one will be restored.
   */
  join(session: Session, subscription: Subscription, opId: OpId | null): boolean {
    const { queue } = this;
    this.#count(session, queue.members.get(session), -1);
    this.#count(session, subscription, 1);
    const isNew = queue.join(session, subscription);
    if (subscription.qos > 0) this.#setBounds(session);
    if (this.#reliable.durable > 0 && opId !== null && !queue.isDurable) {
      const group = required(queue.names.group, 'the name of a group');
      queue.store({ group, filter: queue.names.filter, bounds: session.bounds }, opId);
    }
    this.#chooseIntake();
    return isNew;
  }

  leave(session: Session): void {
    this.#count(session, this.queue.subscriptionOf(session), -1);
    this.queue.leave(session);
    this.#chooseIntake();
  }

  /** Call this when a member has returned, or has new bounds. */
  adoptBounds(session: Session): void {
    if (this.queue.subscriptionOf(session).qos > 0) this.#setBounds(session);
  }

  #chooseIntake(): void {
    const { durable, local } = this.#reliable;
    this.queue.setIntake(durable > 0 ? 'stored' : local > 0 ? 'local' : 'transient');
  }

  #count({ isDurable }: Session, subscription: Subscription | undefined, by: 1 | -1): void {
    if (subscription !== undefined && subscription.qos > 0)
      this.#reliable[isDurable ? 'durable' : 'local'] += by;
  }

  /** The queue has the bounds of the member that joined or returned last, so they follow the servers' options. */
  #setBounds({ isDurable, bounds }: Session): void {
    const { queue } = this;
    if (!isDurable) queue.localBounds = bounds;
    else if (queue.record !== null) queue.record.bounds = bounds;
  }
}
