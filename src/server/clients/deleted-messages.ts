/** Counts the messages that are deleted with sessions: their own, and those of shared subscriptions that lose their last member. */
import type { Broker, Queue, Subscription } from '../../core/broker/index.ts';

/** `amqp`: present for a client of another protocol than MQTT. */
type Client = Readonly<{ clientId: string; queue: Readonly<{ length: number }>; amqp?: unknown }>;

export class DeletedMessages {
  readonly #broker: Pick<Broker, 'sharedSubscription' | 'sessionOf'>;
  readonly #membersLeft = new Map<Queue, number>();

  constructor(broker: Pick<Broker, 'sharedSubscription' | 'sessionOf'>) {
    this.#broker = broker;
  }

  /** Returns the number of messages that go with this session, if those that were added before end too. Call it before the session ends. */
  add({ clientId, queue, amqp }: Client): number {
    const session = amqp === undefined ? this.#broker.sessionOf(clientId) : null;
    let messages = queue.length;
    for (const subscription of session?.subscriptions.values() ?? [])
      messages += this.addSubscription(subscription);
    return messages;
  }

  /** The same for one subscription of a durable session. */
  addSubscription(subscription: Subscription): number {
    const shared = this.#broker.sharedSubscription(subscription)?.queue;
    if (shared?.isDurable !== true) return 0;
    const left = (this.#membersLeft.get(shared) ?? shared.members.size) - 1;
    this.#membersLeft.set(shared, left);
    return left === 0 ? shared.messages.length : 0;
  }
}
