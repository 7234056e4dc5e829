/** Keeps the running tasks of a server, whichever route has started them. `POST /queue-messages` continues and stops them. */
import type { QueueUse } from '../../admin/index.ts';
import type { MessageTally } from '../../runtime/queues/index.ts';
import { withCommitTimeout } from '../commit-timeout.ts';
import type { ServerContext } from '../context.ts';
import { RunningTasks } from '../operators/running-tasks.ts';
import type { MessageTask } from './queue-message-tasks.ts';

type Task = MessageTask &
  Readonly<{
    /** The grants that each step needs; null if only the role allows the task. */
    uses: readonly QueueUse[] | null;
    onIdle: () => void;
    onEnded: () => Promise<void>;
  }>;
type Tasks = RunningTasks<Task & Readonly<{ isActive: () => boolean }>>;

const TASKS = new WeakMap<ServerContext['queueMessages'], Tasks>();

export function tasksOf({ queueMessages, clock }: ServerContext): Tasks {
  const tasks = TASKS.get(queueMessages) ?? new RunningTasks(clock);
  TASKS.set(queueMessages, tasks);
  queueMessages.onEnded = () => tasks.close();
  return tasks;
}

/** Returns the task's ID. Its empty tally is stored first, so that the other server can confirm a count of 0 too. */
export async function addTask(
  server: ServerContext,
  operator: string,
  task: Task,
  tally?: MessageTally,
): Promise<string> {
  const id = tasksOf(server).add(
    operator,
    { ...task, isActive: server.queueMessages.whileActive() },
    tally?.id,
  );
  if (tally !== undefined) await withCommitTimeout(server.clock, server.queueMessages.storeTally(tally));
  return id;
}
