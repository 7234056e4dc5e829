/** A queue that is soon full, and what operators see of a queue. */
import { required } from '../../../../src/base/index.ts';
import { fromDeadLetter } from '../../../../src/core/broker/index.ts';
import { plainQueue } from '../../../../src/runtime/queues/stored-settings.ts';
import { flowOf } from '../../../../src/server/queues/queue-flow.ts';
import type { AmqpPair } from '../../../support/memory/amqp-pair.ts';

export function addSmallQueue(pair: AmqpPair, messages: number): Promise<void> {
  const { name, settings } = plainQueue('small');
  return pair.commit({
    type: 'defineQueue',
    origin: 'operator',
    name,
    settings: { ...settings, bounds: { ...settings.bounds, messages } },
  });
}

export const stallOf = ({ server: { broker, connections } }: AmqpPair, name: string) =>
  flowOf(required(broker.groups.queue(name), name), [], connections, connections.now())?.stall;

export const deadLetterReasons = (pair: AmqpPair, name: string): unknown[] =>
  Array.from(
    pair.server.broker.queues.get(`DLQ.${name}`)?.queue.since(0) ?? [],
    ({ message }) => fromDeadLetter(message.content).letter?.why,
  );
