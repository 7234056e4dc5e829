/** Returns dead letters to their queue or forward, or deletes them. A consumer may still process one that is deleted. */
import { mayUse, type Permissions } from '../../admin/index.ts';
import { deadLetterQueueOf, required } from '../../base/index.ts';
import type { ChangeAction, MessageChoice, MessageTally } from '../../runtime/queues/index.ts';
import type { ServerContext } from '../context.ts';
import { changeWork, type ChangeResult, type CommandWork } from './message-command.ts';
import { RepeatCounter } from './repeat-counter.ts';

/** Returns the action for a move. From a queue's dead letters to that queue, it is a return, which sends no message to another than its origin. */
export function moveAction(
  { broker }: Pick<ServerContext, 'broker'>,
  { from, to }: Readonly<{ from: string; to: string }>,
  operator: Permissions | null,
): ChangeAction | null {
  const { deadLetterQueues } = broker.queues;
  const { name, isOwn } = deadLetterQueues.locate(from);
  if (name !== to)
    return from === deadLetterQueueOf(to)
      ? { type: 'return', mayEnter: (queue) => queue === to }
      : { type: 'move', to };
  if (isOwn !== undefined || !deadLetterQueues.isShared(to)) return null;
  return {
    type: 'return',
    isForSeveral: true,
    mayEnter: (queue) =>
      broker.queues.get(queue) !== null && (operator === null || mayUse(operator, ['manage', queue])),
  };
}

/** `queue`: the name of the declared queue that they came from. `operator`: null if it may manage all queues. */
export const changeDeadLetters = (
  server: ServerContext,
  type: 'return' | 'discard',
  { queue, ...choice }: MessageChoice,
  tally: MessageTally,
  operator: Permissions | null = null,
): CommandWork<ChangeResult> =>
  changeWork(
    server.queueMessages.change(
      type === 'return'
        ? required(moveAction(server, { from: deadLetterQueueOf(queue), to: queue }, operator), 'a return')
        : { type: 'delete', includesHeld: true },
      { ...choice, queue: deadLetterQueueOf(queue) },
      tally,
    ),
  );

/** Warns if the dead letters that would return include some that were probably processed. */
export async function repeatWarnings(
  { queueMessages }: ServerContext,
  { queue, ...choice }: MessageChoice,
): Promise<string[]> {
  const [search, repeats] = [
    queueMessages.search({ ...choice, queue: deadLetterQueueOf(queue) }),
    new RepeatCounter(),
  ];
  while (!search.isDone && !repeats.hasEnough)
    await search.scan((queued) => {
      repeats.add(queued);
      return !repeats.hasEnough;
    });
  return repeats.warning === null ? [] : [repeats.warning];
}
