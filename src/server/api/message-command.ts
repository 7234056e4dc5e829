/**
 * Makes a task of a command that moves or removes messages. If its caller does not ask for the task, the request itself
 * takes all its steps.
 */
import type { ApiRefusal, QueueUse, RequestContext } from '../../admin/index.ts';
import { STEP_MS, type MessageChange, type MessageTally } from '../../runtime/queues/index.ts';
import { unconfirmedResult, withCommitTimeout } from '../commit-timeout.ts';
import type { ServerContext } from '../context.ts';
import { doneResult, type AuditEntry } from './admin-endpoint.ts';
import type { MessageTask } from './queue-message-tasks.ts';
import { addTask, endTask } from './task-registry.ts';

export const TASK_QUERY = {
  task: 'yes: a command that moves or deletes messages only returns `task`. `POST /queue-messages` runs and stops it, and knows its count after a takeover',
};

type Result = Readonly<{ kind: 'done'; messages: number }> | ApiRefusal;

export type CommandWork<R> = Readonly<{
  /** Commits at most one batch. Returns null while more is to do. */
  next: () => Promise<R | ApiRefusal | null>;
  /** The response if a batch is not confirmed in time. */
  unconfirmed?: () => ApiRefusal;
  /** Releases what the command keeps others from using. */
  release?: () => void;
}>;

type Command<R> = Readonly<{
  entry: AuditEntry;
  uses: readonly QueueUse[] | null;
  /** Called at the first step. */
  begin: (tally: MessageTally) => CommandWork<R> | ApiRefusal;
}>;
type Started = Readonly<{ kind: 'done'; task: string; messages: number; isFull: boolean }>;

export const asksForTask = ({ query }: RequestContext): boolean => query.get('task') === 'yes';

export async function runMessageCommand<R extends Result>(
  server: ServerContext,
  context: RequestContext,
  { entry, uses, begin }: Command<R>,
): Promise<R | ApiRefusal | Started> {
  const { queueMessages, clock } = server;
  const operator = context.principal.name;
  const tally = queueMessages.startTally({ ...entry, by: operator });
  let work: CommandWork<R> | ApiRefusal | undefined;
  let result: R | ApiRefusal | null = null;
  const advance = async (): Promise<R | ApiRefusal | null> => {
    work ??= begin(tally);
    if ('kind' in work) return (result = work);
    const { next, unconfirmed = unconfirmedResult } = work;
    const outcome = await withCommitTimeout(server, next());
    return (result = outcome === 'unconfirmed' ? unconfirmed() : outcome);
  };
  const refusal = (): ApiRefusal | null => (result === null || result.kind === 'done' ? null : result);
  const release = (): (() => void) | undefined => (work && 'release' in work ? work.release : undefined);
  const task: MessageTask = {
    step: async () => {
      for (const end = clock.now() + STEP_MS; (await advance()) === null && clock.now() < end;);
      return {};
    },
    isDone: () => result !== null,
    progress: () => ({
      messages:
        result?.kind === 'done' ? result.messages : (queueMessages.committed(tally.id)?.messages ?? 0),
      next: 0,
      ...(result !== null && { result }),
      ...(result?.kind === 'failed' && { stopped: { code: result.code, why: result.why } }),
    }),
    refusal,
    isBlocking: () => release() !== undefined,
    close: () => release()?.(),
  };
  if (asksForTask(context))
    return doneResult({
      task: await addTask(server, task, { operator, uses, tally }),
      messages: 0,
      isFull: false,
    });
  try {
    for (;;) {
      const last = await advance();
      if (last !== null) return last;
    }
  } finally {
    await endTask(server, task, tally);
  }
}

export type ChangeResult = Readonly<{ kind: 'done'; messages: number; isFull: boolean; missing?: number[] }> &
  MessageChange['heldReport'];

export const changeWork = (change: MessageChange): CommandWork<ChangeResult> => ({
  next: async () => {
    await change.step();
    const { messages, obstacle, search, heldReport } = change;
    if (obstacle === 'interrupted') return unconfirmedResult();
    if (!change.isDone) return null;
    const missing = search.hasNumbers && { missing: search.missing };
    return doneResult({ messages, isFull: obstacle !== null, ...heldReport, ...missing });
  },
});
