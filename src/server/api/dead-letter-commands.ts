/** Returns dead letters to their queue or forward, or deletes them. A consumer may still process one that is deleted. */
import type { ApiRefusal } from '../../admin/index.ts';
import { countWithNoun } from '../../base/index.ts';
import { deadLetterQueueOf, ALREADY_RECEIVED, fromDeadLetter } from '../../core/broker/index.ts';
import type { MessageChoice } from '../../runtime/queues/index.ts';
import { unconfirmedResult, withCommitTimeout } from '../commit-timeout.ts';
import type { ServerContext } from '../context.ts';
import { doneResult } from './admin-endpoint.ts';
import type { CommandRun } from './message-command.ts';

type Result = Readonly<{ kind: 'done'; messages: number; isFull: boolean; missing?: number[] }> | ApiRefusal;

/** `repeatWarnings` reads about this much, and counts at least a KiB for each dead letter. */
const READ_BYTES_MAX = 4 * 1024 * 1024;

/** Runs the commands for one declared queue one after the other. */
export const inTurn = <T>({ changes }: ServerContext, queue: string, command: () => Promise<T>): Promise<T> =>
  changes.serialised(`queue ${queue}`, command);

/** `queue`: the name of the declared queue that they came from. */
export async function changeDeadLetters(
  server: ServerContext,
  type: 'return' | 'discard',
  { queue, ...choice }: MessageChoice,
  { tally, signal }: CommandRun,
): Promise<Result> {
  const change = server.queueMessages.change(
    type === 'return' ? { type: 'move', to: queue } : { type: 'delete', includesHeld: true },
    { ...choice, queue: deadLetterQueueOf(queue) },
    tally,
  );
  while (!change.isDone && !signal.aborted)
    if ((await withCommitTimeout(server.clock, change.step())) === 'unconfirmed') return unconfirmedResult();
  const { messages, obstacle, search, heldReport } = change;
  if (obstacle === 'interrupted') return unconfirmedResult();
  return doneResult({
    messages,
    isFull: obstacle !== null,
    ...heldReport,
    ...(choice.numbers && { missing: search.missing }),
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
