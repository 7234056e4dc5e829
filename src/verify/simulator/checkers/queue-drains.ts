/**
 * Checks that the queues drain: once the pair has recovered, they are declared, and they are empty while readers
 * are connected.
 */
import type { Checker, CheckerView } from './checker.ts';

export function queueDrains({ pair, queues }: Pick<CheckerView, 'pair' | 'queues'>): Checker {
  return {
    guarantee: 'nothing waits in a queue while readers are connected',
    onQuietPublish: ({ sentAt }) => {
      for (const { name, declaredAt, readers } of queues) {
        if (declaredAt === null) return `the queue ${name} was never declared`;
        const waiting = pair.active?.broker.queues.get(name)?.queue.length ?? 0;
        const reader = readers.find(({ listensSince }) => (listensSince ?? Infinity) < (sentAt ?? 0));
        if (waiting > 0 && reader !== undefined)
          return `${waiting} messages wait in the queue ${name}, but ${reader.clientId} is connected`;
      }
      return null;
    },
  };
}
