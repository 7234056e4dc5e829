/**
 * Opens consumers of declared queues and of topics. A consumer of a topic reads a queue that only the active server
 * knows, which ends with its last consumer.
 */
import { required } from '../../base/index.ts';
import type { Queue } from './queues/queue.ts';
import { MessageFilter, selectorFrom } from './queues/message-filter.ts';
import type { QueueBounds } from './operations/queue-bounds.ts';
import type { State } from './state.ts';
import { ConsumerMember } from './consumers/consumer-member.ts';
import type { ConsumerOptions, QueueConsumer } from './consumers/queue-consumer.ts';

/**
 * A subscription that is not durable. `name`: consumers with the same one share it; it contains `#`, so that no MQTT
 * group has it. `noLocalFor`: the container whose messages it does not get.
 */
export type LocalSubscription = Readonly<{
  name: string;
  filter: string;
  selector: string | null;
  noLocalFor: string | null;
  bounds: QueueBounds;
}>;

export class ConsumerFactory {
  readonly #state: Pick<State, 'registry' | 'router'>;
  readonly #subscriptions = new Map<string, Readonly<{ subscription: LocalSubscription; queue: Queue }>>();

  constructor(state: Pick<State, 'registry' | 'router'>) {
    this.#state = state;
  }

  /** The queue must exist, and clients must read it. */
  ofQueue(name: string, selector: string | null, options: ConsumerOptions): QueueConsumer {
    const { registry } = this.#state;
    const queue = required(registry.queue(name), 'the queue of a consumer');
    return new ConsumerMember(options, selectorFrom(selector, 'queue'), {
      dispatch: registry.dispatch,
      queue,
      leave: (member) => queue.leave(member),
    });
  }

  /** Returns null if the subscription exists with another filter or selector. */
  ofTopic(subscription: LocalSubscription, options: ConsumerOptions): QueueConsumer | null {
    const { registry, router } = this.#state;
    const { name, filter, selector, noLocalFor, bounds } = subscription;
    const found = this.#subscriptions.get(name);
    if (
      found !== undefined &&
      (found.subscription.filter !== filter || found.subscription.selector !== selector)
    )
      return null;
    const queue =
      found?.queue ??
      router.openTopic({ group: name, filter }, MessageFilter.of(selector, 'revised', noLocalFor), bounds);
    if (found === undefined) this.#subscriptions.set(name, { subscription, queue });
    return new ConsumerMember(options, null, {
      dispatch: registry.dispatch,
      queue,
      leave: (member) => {
        router.leaveTopic(queue, member);
        if (queue.members.size === 0) this.#subscriptions.delete(name);
      },
    });
  }
}
