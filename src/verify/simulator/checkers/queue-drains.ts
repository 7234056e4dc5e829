/**
 * Checks that the queues drain: once the pair has recovered, they are declared, and they are empty while readers
 * are connected, except for messages whose backoff has not ended.
 */
import type { ServerCore } from '../../../runtime/server/index.ts';
import type { Checker, CheckerView } from './checker.ts';

export function queueDrains({ pair, queues, managedQueue }: CheckerView): Checker {
  return {
    guarantee: 'nothing waits in a queue while readers are connected',
    onQuietPublish: ({ sentAt }) => {
      const undeclared = queues.find(({ declaredAt }) => declaredAt === null);
      if (undeclared !== undefined) return `the queue ${undeclared.name} was never declared`;
      for (const { name, readers } of managedQueue === null ? queues : [...queues, managedQueue]) {
        const waiting = pair.active === null ? 0 : dueIn(pair.active, name);
        const reader = readers.find(({ listensSince }) => (listensSince ?? Infinity) < (sentAt ?? 0));
        if (waiting > 0 && reader !== undefined)
          return `${waiting} messages wait in the queue ${name}, but ${reader.clientId} is connected`;
      }
      return null;
    },
  };
}

function dueIn({ broker, connections }: ServerCore, name: string): number {
  const backoff = broker.queue(name)?.source.backoff;
  const notDue =
    backoff !== undefined && backoff.dueAt > connections.now() ? backoff.count + backoff.heldBack : 0;
  return (broker.queues.get(name)?.queue.length ?? 0) - notDue;
}
