/** Runs a task on messages from the web console, and says why it has ended early. */
import { effect } from '@preact/signals';
import type { ApiRequestBody, ApiRefusal } from '../../../admin/index.ts';
import { countWithNoun } from '../../../base/index.ts';
import type { Endpoints } from '../../../server/index.ts';
import {
  followCommand,
  followTask,
  isInDoubt,
  type TaskConnection,
  type TaskHooks,
} from '../../../tasks/index.ts';
import { ApiError, NoResponseError, post } from '../../api.ts';
import { asSentence } from '../../format.ts';
import type { ResponseTo } from '../../responses.ts';
import { activeServer } from '../../state.ts';

type Request = ApiRequestBody<Endpoints['POST /queue-messages']['requestSchema']>;
type Step = Extract<Request, { task: string }>;
export type Start = Exclude<Request, Step>;
export type MessageChoice = Omit<Extract<Start, { type: 'delete' }>, 'type' | 'all'>;
export type Progress = Extract<ResponseTo<'POST /queue-messages'>, { kind: 'done' }>;

export type Hooks = TaskHooks<Progress>;

/**
 * `last`: null if it has not started. `problem`: why it is not complete. `isInDoubt`: it may have done more than `last`.
 * `isUnanswered`: no active server was reached.
 */
export type TaskEnd = Readonly<{
  last: Progress | null;
  problem: string | null;
  isInDoubt: boolean;
  isUnanswered: boolean;
}>;

export async function runTask(start: Start, isWanted: () => boolean, hooks: Hooks): Promise<TaskEnd> {
  const first = await send(start);
  if (first.kind !== 'done')
    return { last: null, problem: problemText(first), isInDoubt: false, isUnanswered: isUnanswered(first) };
  const isChange = 'all' in start || start.type === 'import';
  const last = await followTask(connectionOf(isWanted), first, { isChange, ...hooks });
  const { stopped } = last;
  return {
    last,
    problem: stopped === undefined ? null : problemText(stopped),
    isInDoubt: isInDoubt(last),
    isUnanswered: stopped !== undefined && isUnanswered(stopped),
  };
}

type CommandPath = '/declared-queues' | '/forward-queue' | '/retained-deletion';

/** Runs a command that moves or deletes messages as a task. */
export async function runCommand<P extends CommandPath>(
  path: P,
  body: Parameters<typeof post<P>>[1],
  { onProgress }: Readonly<{ onProgress?: (progress: Pick<Progress, 'messages'>) => void }> = {},
): Promise<ResponseTo<`POST ${P}`> | ApiRefusal> {
  const first = await untilTakeover(post(path, body, { task: 'yes' }));
  if (first === null) throw new NoResponseError();
  const started = first as Readonly<{ kind: 'done'; task?: string }>; // A refusal has no task.
  const isAtomic =
    'type' in body &&
    ['purge', 'delete', 'end'].includes(body.type) &&
    !('deadLetters' in body && body.deadLetters);
  const end = await followCommand(
    connectionOf(() => true),
    started,
    { isAtomic, onProgress },
  );
  if (end.kind === 'answered') return end.response as typeof first; // The response of that route.
  const count = `${isInDoubt(end) ? 'at least ' : ''}${countWithNoun(end.messages, 'message')}`;
  return {
    kind: 'failed',
    code: 'LS_QUEUE_TASK',
    why: `It stopped after ${count}. ${problemText(end.stopped)}`,
  };
}

/** The standby passes requests on to the active server, so there is one way to both. */
const connectionOf = (isWanted: () => boolean): TaskConnection<Progress> => ({
  send,
  others: [send],
  isStopped: () => !isWanted(),
});

type Stop = Pick<ApiRefusal, 'code' | 'why'>;

export const STOPPED = 'You have stopped it.';

const isUnanswered = ({ code }: Stop): boolean =>
  ['LS_CLI_INTERRUPTED', 'LS_ADMIN_SILENT', 'LS_ACCESS_ELSEWHERE'].includes(code);

function problemText(stop: Stop): string {
  if (isUnanswered(stop)) return 'The active server has changed or is not responding. Try again in a moment.';
  if (stop.code === 'LS_CLI_TAKEOVER') return 'The active server has changed, or the connection broke.';
  return stop.code === 'LS_CLI_STOPPED' ? STOPPED : asSentence(stop.why);
}

/** Returns null at a takeover, because a frozen server never answers. */
function untilTakeover<T>(request: Promise<T>): Promise<T | null> {
  const asked = activeServer.peek();
  let unwatch = (): void => undefined;
  const takeover = new Promise<null>((resolve) => {
    unwatch = effect(() => {
      if (activeServer.value !== asked) resolve(null);
    });
  });
  return Promise.race([request, takeover]).finally(unwatch);
}

async function send(request: Request): Promise<Progress | ApiRefusal> {
  const silent = { kind: 'failed', code: 'LS_ADMIN_SILENT', why: '' } as const;
  try {
    return (await untilTakeover(post('/queue-messages', request))) ?? silent;
  } catch (error) {
    if (error instanceof ApiError) return { kind: 'failed', code: error.code, why: error.message };
    if (error instanceof NoResponseError) return silent;
    throw error;
  }
}
