/**
 * Keeps the running tasks of a server, whichever route has started them, and records how each has ended.
 * `POST /queue-messages` continues and stops them.
 */
import type { QueueUse } from '../../admin/index.ts';
import type { MessageTally } from '../../runtime/queues/index.ts';
import { hasArchive } from '../adapters.ts';
import { withCommitTimeout } from '../commit-timeout.ts';
import type { ServerContext } from '../context.ts';
import { RunningTasks } from '../operators/running-tasks.ts';
import { recordCommand, type CommandOutcome } from './admin-endpoint.ts';
import { recordTally } from './message-audit.ts';
import type { MessageTask } from './queue-message-tasks.ts';

type Task = MessageTask &
  Readonly<{
    /** The grants that each step needs; null if only the role allows the task. */
    uses: readonly QueueUse[] | null;
    isActive: () => boolean;
    onIdle: () => void;
    onEnded: () => Promise<void>;
  }>;

const TASKS = new WeakMap<ServerContext['queueMessages'], RunningTasks<Task>>();

export function tasksOf({ queueMessages, clock }: ServerContext): RunningTasks<Task> {
  const tasks = TASKS.get(queueMessages) ?? new RunningTasks<Task>(clock);
  TASKS.set(queueMessages, tasks);
  queueMessages.onEnded = () => tasks.close();
  return tasks;
}

/**
 * Returns the task's ID. `tally`: absent if it has no event at its end. The empty tally is stored first, so that the other
 * server can confirm a count of 0 too.
 */
export async function addTask(
  server: ServerContext,
  task: MessageTask,
  {
    operator,
    uses,
    tally,
  }: Readonly<{ operator: string; uses: Task['uses']; tally: MessageTally | undefined }>,
): Promise<string> {
  const tasks = tasksOf(server);
  const onIdle = (): void => {
    if (task.isBlocking?.() === true) void tasks.end(id);
    else if (tally?.messages)
      recordCommand(server, tally.command, operator, {
        kind: 'unfinished',
        ...tallyWords(tally, task.progress().messages),
      });
  };
  const isActive = server.queueMessages.whileActive();
  const onEnded = (): Promise<void> => endTask(server, task, tally);
  const id = tasks.add(operator, { ...task, uses, isActive, onIdle, onEnded }, tally?.id);
  if (tally !== undefined) await withCommitTimeout(server, server.queueMessages.storeTally(tally));
  return id;
}

export async function endTask(server: ServerContext, task: MessageTask, tally?: MessageTally): Promise<void> {
  task.close?.();
  if (tally === undefined) return;
  const entries = hasArchive(server.profile) ? tally.entries : null;
  await recordTally(server, tally, outcomeOf(task, tally, entries === null ? '' : `; entry ${entries}`));
}

function outcomeOf(task: MessageTask, tally: MessageTally, where: string): CommandOutcome {
  const refusal = task.refusal?.() ?? null;
  if (refusal !== null) {
    const { kind, why } = refusal;
    return tally.messages === 0
      ? { kind, why }
      : { kind, ...tallyWords(tally, tally.messages, `${why}. Up to `, where) };
  }
  const { messages, stopped } = task.progress();
  const isUnconfirmed = tally.messages > messages;
  const code = stopped === undefined ? '' : ` (${stopped.code})`;
  return {
    kind: task.isDone() && stopped === undefined && !isUnconfirmed ? 'done' : 'stopped',
    ...tallyWords(tally, Math.max(tally.messages, messages), isUnconfirmed ? 'up to ' : '', code + where),
  };
}

const tallyWords = (tally: MessageTally, messages: number, before = '', after = '') => ({
  why: before + tally.text(messages) + after,
  briefWhy: before + tally.briefText(messages) + after,
});
