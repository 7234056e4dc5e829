/** Checks that a forward accepts a fetched message only when it is in the queue here. Source: docs/features/queue-forwards.md. */
import type { Checker, CheckerView } from './checker.ts';

export function fetchedAfterCommit({ forwards }: Pick<CheckerView, 'forwards'>): Checker {
  return {
    guarantee: 'a fetched message is accepted only after its commit',
    onCommit: () => {
      for (const { name, remoteQueue } of forwards) {
        const id = remoteQueue?.acceptedEarly[0];
        if (id !== undefined) return `${id} was accepted before it was in ${name}`;
      }
      return null;
    },
  };
}
