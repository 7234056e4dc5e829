/** Reports MQTT's durable shared subscriptions as queues, under the name `$share/<group>/<filter>`. */
import { type Broker, type Queue } from '../../core/broker/index.ts';
import type { QueueReport } from '../../reports/index.ts';
import { fillOf } from './queue-flow.ts';
import type { QueueMeter } from './queue-meter.ts';

const NAME_MAX = 500;

/** Returns a declared queue, or that of a durable shared subscription; null if there is none of this name. */
export function queueNamed(broker: Pick<Broker, 'queue' | 'sharedSubscription'>, name: string): Queue | null {
  const [, group, filter = ''] = /^\$share\/([^/]+)\/(.+)$/s.exec(name) ?? [];
  const found =
    broker.queue(name) ?? (group === undefined ? null : broker.sharedSubscription({ group, filter })?.queue);
  return found?.isDurable === true ? found : null;
}

/** Returns null unless it is the queue of a durable shared subscription. */
export function sharedSubscriptionReport(
  queue: Queue | null,
  meter: Pick<QueueMeter, 'flowOf'>,
): QueueReport | null {
  if (queue?.kind !== 'shared' || !queue.isDurable) return null;
  const { messages, bounds } = queue;
  return {
    name: queue.name,
    state: 'ready',
    origin: 'subscription',
    messages: messages.length,
    bytes: messages.bytes,
    fill: fillOf(messages, bounds),
    oldestAt: messages.oldestAt,
    readers: queue.dispatcher.counters.consumers.size,
    deadLetters: 0,
    ...meter.flowOf(queue),
  };
}

/** Yields null for each other queue, so that the caller may pause. A filter can have 64 KiB, so names are cut for events. */
export function* monitoredSubscriptions(
  broker: Pick<Broker, 'durableQueues'>,
  meter: Pick<QueueMeter, 'flowOf'>,
): Iterable<QueueReport | null> {
  for (const queue of broker.durableQueues()) {
    const report = sharedSubscriptionReport(queue, meter);
    yield report && { ...report, name: report.name.slice(0, NAME_MAX) };
  }
}
