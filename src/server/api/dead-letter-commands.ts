/** Returns dead letters to their queue or forward, or deletes them. A consumer may still process one that is deleted. */
import type { ApiRefusal } from '../../admin/index.ts';
import { countWithNoun } from '../../base/index.ts';
import { deadLetterQueueOf, ALREADY_RECEIVED, fromDeadLetter } from '../../core/broker/index.ts';
import type { MessageTally } from '../../runtime/queues/index.ts';
import { commit, unconfirmedResult, withCommitTimeout } from '../commit-timeout.ts';
import type { ServerContext } from '../context.ts';
import { doneResult } from './admin-endpoint.ts';

type Result = Readonly<{ kind: 'done'; messages: number; isFull: boolean; missing?: number[] }> | ApiRefusal;

/** `repeatWarnings` reads about this much, and counts at least a KiB for each dead letter. */
const READ_BYTES_MAX = 4 * 1024 * 1024;

/** Runs the commands for one declared queue one after the other. */
export const inTurn = <T>({ changes }: ServerContext, queue: string, command: () => Promise<T>): Promise<T> =>
  changes.serialised(`queue ${queue}`, command);

/** `queue`: the name of the declared queue that they came from. Without `numbers`, all of them return. */
export async function returnDeadLetters(
  server: ServerContext,
  queue: string,
  numbers: readonly number[] | undefined,
  tally: MessageTally,
): Promise<Result> {
  const move = server.queueMessages.change(
    { type: 'move', to: queue },
    { queue: deadLetterQueueOf(queue), numbers },
    tally,
  );
  while (!move.isDone)
    if ((await withCommitTimeout(server.clock, move.step())) === 'unconfirmed') return unconfirmedResult();
  const { messages, obstacle, search, heldReport } = move;
  if (obstacle === 'interrupted') return unconfirmedResult();
  return doneResult({
    messages,
    isFull: obstacle !== null,
    ...heldReport,
    ...(numbers && { missing: search.missing }),
  });
}

/** Warns if the first of the dead letters that would return include some that were probably processed. */
export function repeatWarnings(
  { broker }: ServerContext,
  queue: string,
  numbers?: readonly number[],
): string[] {
  const letters = broker.queues.get(deadLetterQueueOf(queue))?.queue;
  let [repeats, bytes] = [0, 0];
  for (const one of numbers ?? letters?.since(0) ?? []) {
    const { message } = (typeof one === 'number' ? letters?.get(one) : one) ?? {};
    if (message && fromDeadLetter(message.content).letter?.why === ALREADY_RECEIVED) repeats += 1;
    bytes += Math.max(1024, message?.bytes ?? 0);
    if (bytes > READ_BYTES_MAX) break;
  }
  const count = `${bytes > READ_BYTES_MAX ? 'at least ' : ''}${countWithNoun(repeats, 'dead letter has', 'dead letters have')}`;
  return repeats === 0
    ? []
    : [`${count} the reason "${ALREADY_RECEIVED}", so a program may process the same message twice`];
}

export async function discardDeadLetters(
  server: ServerContext,
  queue: string,
  numbers: readonly number[],
  tally: MessageTally,
): Promise<Result> {
  const letters = server.broker.queues.get(deadLetterQueueOf(queue));
  const { found, missing } = choose(server, queue, numbers);
  if (letters !== null && found.length > 0) {
    for (const op of tally.addNumbers(letters.queue, found)) server.replication.pipeline.propose(op, null);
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
