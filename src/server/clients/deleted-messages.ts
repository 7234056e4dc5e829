/** Counts the messages that are deleted with sessions: their own, and those of shared subscriptions that lose their last member. */
import type { Broker, Group } from '../../core/broker/index.ts';
import type { ListedClient } from './listed-clients.ts';

export class DeletedMessages {
  readonly #broker: Pick<Broker, 'groups' | 'sessionOf'>;
  readonly #membersLeft = new Map<Group, number>();

  constructor(broker: Pick<Broker, 'groups' | 'sessionOf'>) {
    this.#broker = broker;
  }

  /** Returns the number of messages that go with this session, if those that were added before end too. Call it before the session ends. */
  add({ clientId, queue, amqp }: ListedClient): number {
    const session = amqp === undefined ? this.#broker.sessionOf(clientId) : null;
    let messages = queue.length;
    for (const subscription of session?.subscriptions.values() ?? []) {
      const group = this.#broker.groups.named(subscription);
      if (!group?.durable) continue;
      const left = (this.#membersLeft.get(group) ?? group.memberCount) - 1;
      this.#membersLeft.set(group, left);
      if (left === 0) messages += group.durable.queue.length;
    }
    return messages;
  }
}
