/** Checks the places of routed messages after each commit, against the model of the program's exchanges. */
import { AmqpMessage, amqpText } from '../../../core/amqp/index.ts';
import type { Broker } from '../../../core/broker/index.ts';
import { PLACES, type RoutingModel } from '../jms/routing-model.ts';
import type { Checker, CheckerView, InvariantViolation } from './checker.ts';

export function routedWhole({ routing }: CheckerView): Checker {
  let committed = 0;
  return {
    guarantee: 'a routed message is in all its queues or in none, and a dead letter in exactly one place',
    onCommit: ({ broker, replication }, { seq }) => {
      committed = Math.max(committed, seq);
      // A server that has just started or taken over may still be applying earlier entries.
      return routing === null || replication.replica.appliedSeq < committed ? null : check(broker, routing);
    },
  };
}

function check(broker: Broker, model: RoutingModel): InvariantViolation {
  const found = new Map<string, string[]>();
  for (const [place, queues] of Object.entries(PLACES))
    for (const name of queues) {
      const queue = broker.queues.get(name)?.queue;
      const readable = [...(queue?.since(0) ?? [])];
      // The ID of a damaged message is unknown until the store is repaired.
      if (readable.length < (queue?.length ?? 0)) return null;
      for (const { message } of readable) {
        const id = amqpText(new AmqpMessage(message.payload).properties().messageId) ?? '';
        const places = found.get(id) ?? [];
        if (places.includes(place)) return `${id} is twice in ${place}`;
        if (model.messages.get(id)?.places.some((one) => one === place) !== true)
          return `${id} is in ${name}`;
        found.set(id, [...places, place]);
      }
    }
  for (const [id, { isStored, owed }] of model.open) {
    const places = found.get(id);
    const missing =
      isStored || places !== undefined ? [...owed].find((place) => !places?.includes(place)) : undefined;
    if (missing !== undefined) return `${id} is missing from ${missing}`;
    if (owed.size === 0) model.open.delete(id);
  }
  return null;
}
