/**
 * Checks that a worker gets the messages of all its groups in the order of their arrival. Groups can move when another
 * worker attaches, so only messages that were sent since then count. Source: docs/reference/queues.md.
 */
import type { Checker, CheckerView } from './checker.ts';

export function noGroupStarves({ jms }: CheckerView): Checker {
  /** For each group of a worker, the highest number that the worker has seen since it got that group. */
  const workers = new Map<string, Map<string, number>>();
  return {
    guarantee: 'no message group starves',
    onJmsDelivery: ({ clientId, copy: { message } }) => {
      const { groupId, number, isAccepted } = message;
      if (groupId === undefined || jms === null || number <= jms.workersSince) return null;
      const key = `${clientId} ${jms.workersSince}`;
      const groups = workers.get(key) ?? new Map<string, number>();
      const highest = groups.get(groupId) ?? number;
      workers.set(key, groups.set(groupId, highest));
      for (const [id, before] of groups) groups.set(id, Math.max(before, number));
      return isAccepted && highest > number
        ? `${clientId} has the group ${groupId}, but got message ${highest} before its ${message.id}`
        : null;
    },
  };
}
