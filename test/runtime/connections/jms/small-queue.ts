/** A queue that is soon full, and what operators see of a queue. */
import { QUEUE_DEFAULTS, required } from '../../../../src/base/index.ts';
import { fromDeadLetter, withSettings } from '../../../../src/core/broker/index.ts';
import { ownSettingsText, plainQueue } from '../../../../src/runtime/queues/stored-settings.ts';
import { flowOf } from '../../../../src/server/queues/queue-flow.ts';
import type { AmqpPair } from '../../../support/memory/amqp-pair.ts';

/** It has the defaults of its other settings, or `SettingsSweep` would add them with an entry. */
export function addSmallQueue(pair: AmqpPair, messagesMax: number): Promise<void> {
  const queue = { ...plainQueue('small'), terms: { ownSettings: ownSettingsText({ messagesMax }) } };
  return pair.commit({
    type: 'defineQueue',
    origin: 'operator',
    ...withSettings(queue, { ...QUEUE_DEFAULTS, messagesMax }),
  });
}

/** Returns the operation that gives a queue this `from`. */
export const collecting = (name: string, from: string, deadLetterQueue?: string) =>
  ({
    type: 'defineQueue',
    origin: 'operator',
    name,
    settings: { ...plainQueue(name).settings, filters: [from] },
    ...(deadLetterQueue === undefined ? {} : { terms: { deadLetterQueue } }),
  }) as const;

export const stallOf = ({ server: { broker, connections } }: AmqpPair, name: string) =>
  flowOf(required(broker.queue(name), name), [], { connections, broker }, connections.now())?.stall;

export const deadLetterReasons = (pair: AmqpPair, name: string): unknown[] =>
  Array.from(
    pair.server.broker.queues.get(`DLQ.${name}`)?.queue.since(0) ?? [],
    ({ message }) => fromDeadLetter(message.content).letter?.why,
  );
