/**
 * Returns dead letters to their queue or forward, or deletes them. A reader that has one of them in flight may still
 * process it.
 */
import type { ApiRefusal } from '../../admin/index.ts';
import { deadLetterQueueOf } from '../../core/broker/index.ts';
import { requeueDeadLetters } from '../../runtime/queues/index.ts';
import { commit, unconfirmedResult, withCommitTimeout } from '../commit-timeout.ts';
import type { ServerContext } from '../context.ts';
import { doneResult } from './admin-endpoint.ts';

type Result = Readonly<{ kind: 'done'; messages: number; isFull: boolean; missing?: number[] }> | ApiRefusal;

/** Runs the commands for one declared queue one after the other, so that none moves a message twice. */
export const inTurn = <T>({ changes }: ServerContext, queue: string, command: () => Promise<T>): Promise<T> =>
  changes.serialised(`queue ${queue}`, command);

/** `queue`: the name of the declared queue that they came from. Without `numbers`, all of them return. */
export async function returnDeadLetters(
  server: ServerContext,
  queue: string,
  numbers?: readonly number[],
): Promise<Result> {
  const { broker, replication, clock } = server;
  const chosen = numbers === undefined ? null : choose(server, queue, numbers);
  // Messages that fail again in the meantime remain dead letters.
  const which = chosen?.found ?? broker.queues.get(deadLetterQueueOf(queue))?.queue.next ?? 0;
  const deps = { broker, propose: replication.pipeline.propose.bind(replication.pipeline) };
  for (let messages = 0; ;) {
    const batch = await withCommitTimeout(clock, requeueDeadLetters(deps, queue, which));
    if (batch === 'unconfirmed') return unconfirmedResult();
    messages += batch.count;
    if (batch.next !== 'more')
      return doneResult({
        messages,
        isFull: batch.next === 'full',
        ...(chosen && { missing: chosen.missing }),
      });
  }
}

export async function discardDeadLetters(
  server: ServerContext,
  queue: string,
  numbers: readonly number[],
): Promise<Result> {
  const letters = server.broker.queues.get(deadLetterQueueOf(queue));
  const { found, missing } = choose(server, queue, numbers);
  if (letters !== null && found.length > 0) {
    const outcome = await commit(server, { type: 'settleShared', group: letters.opId, numbers: found });
    if (outcome === 'unconfirmed') return unconfirmedResult();
    await countPurged(server, letters.name, found.length);
  }
  return doneResult({ messages: found.length, isFull: false, missing });
}

/** Resolves when both servers have the new total, so that a failover after the command does not lose it. */
export async function countPurged(server: ServerContext, queue: string, messages: number): Promise<void> {
  server.drops.countPurged(queue, messages);
  await commit(server, { type: 'barrier' });
}

/** Sorts the numbers, and finds those of them that are dead letters. */
function choose(
  { broker }: ServerContext,
  queue: string,
  numbers: readonly number[],
): Record<'found' | 'missing', number[]> {
  const letters = broker.queues.get(deadLetterQueueOf(queue))?.queue;
  const chosen: Record<'found' | 'missing', number[]> = { found: [], missing: [] };
  for (const number of [...new Set(numbers)].sort((a, b) => a - b))
    chosen[letters?.get(number) ? 'found' : 'missing'].push(number);
  return chosen;
}
