/** Runs a command that moves or removes messages: within its request, or as a task if the caller asks for that. */
import type { ApiRefusal, QueueUse, RequestContext } from '../../admin/index.ts';
import { STEP_MS, type MessageTally } from '../../runtime/queues/index.ts';
import type { ServerContext } from '../context.ts';
import { messageTaskErrors } from '../errors.ts';
import { doneResult, type AuditEntry } from './admin-endpoint.ts';
import { recordTally } from './message-audit.ts';
import { addTask } from './task-registry.ts';

/** It is in the query, because an earlier release ignores it there and runs the command at once. */
export const TASK_QUERY = {
  task: 'yes: a command that moves or deletes messages only returns `task`. `POST /queue-messages` runs and stops it, and knows its count after a takeover',
};

/** Once `signal` is aborted, the command starts no further batch. */
export type CommandRun = Readonly<{ tally: MessageTally; signal: AbortSignal; isTask: boolean }>;
type Result = Readonly<{ kind: 'done'; messages: number }> | ApiRefusal;
type Command<R> = Readonly<{
  entry: AuditEntry;
  uses: readonly QueueUse[] | null;
  run: (run: CommandRun) => Promise<R>;
}>;
type Started = Readonly<{ kind: 'done'; task: string; messages: number; isFull: boolean }>;

export async function runMessageCommand<R extends Result>(
  server: ServerContext,
  { principal, query }: RequestContext,
  { entry, uses, run }: Command<R>,
): Promise<R | Started> {
  const { queueMessages, clock } = server;
  const tally = queueMessages.startTally({ ...entry, by: principal.name });
  const cancel = new AbortController();
  const { signal } = cancel;
  const control = { tally, signal, isTask: query.get('task') === 'yes' };
  let work: Promise<R> | undefined;
  let result: R | undefined;
  const execute = async (): Promise<R> => {
    const outcome = await run(control);
    await recordTally(server, tally, auditOutcome(outcome, control));
    return (result = outcome);
  };
  if (!control.isTask) return execute();
  const stop = (): void => {
    if (result === undefined) cancel.abort();
  };
  const task = await addTask(
    server,
    principal.name,
    {
      uses,
      step: async () => {
        await Promise.race([
          (work ??= execute()),
          new Promise<void>((resolve) => void clock.after(STEP_MS, resolve)),
        ]);
        return {};
      },
      isDone: () => result !== undefined,
      progress: () => ({
        messages: queueMessages.committed(tally.id)?.messages ?? 0,
        next: 0,
        result,
        stopped: whyStopped(result, signal),
      }),
      onIdle: () => {
        if (work !== undefined) stop();
      },
      onEnded: async () => {
        stop();
        // `step` reports the error.
        await work?.catch(() => undefined);
        if (work === undefined) await queueMessages.endTally(tally);
      },
    },
    tally,
  );
  return doneResult({ task, messages: 0, isFull: false });
}

function whyStopped(
  result: Result | undefined,
  signal: AbortSignal,
): Readonly<{ code: string; why: string }> | undefined {
  if (result?.kind === 'failed') return { code: result.code, why: result.why };
  return signal.aborted ? { code: 'LS_QUEUE_TASK', why: messageTaskErrors.LS_QUEUE_TASK() } : undefined;
}

function auditOutcome(
  result: Result,
  { tally, signal }: CommandRun,
): Readonly<{ kind: string; why: string }> {
  if (result.kind === 'done')
    return { kind: signal.aborted ? 'stopped' : 'done', why: tally.text(result.messages) };
  return { kind: result.kind, why: result.why + (tally.messages === 0 ? '' : `. Up to ${tally.text()}`) };
}
