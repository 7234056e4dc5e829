/** Runs a task on messages, request by request, and finds out its count after a takeover. */
import { effect } from '@preact/signals';
import type { ApiRequestBody, ApiRefusal } from '../../../admin/index.ts';
import { countWithNoun } from '../../../base/index.ts';
import type { Endpoints } from '../../../server/index.ts';
import { ApiError, NoResponseError, post } from '../../api.ts';
import { asSentence } from '../../format.ts';
import type { ResponseTo } from '../../responses.ts';
import { activeServer } from '../../state.ts';

type Request = ApiRequestBody<Endpoints['POST /queue-messages']['requestSchema']>;
type Step = Extract<Request, { task: string }>;
export type Start = Exclude<Request, Step>;
export type MessageChoice = Omit<Extract<Start, { type: 'delete' }>, 'type' | 'all'>;
export type Progress = Extract<ResponseTo<'POST /queue-messages'>, { kind: 'done' }>;

export type Hooks = Readonly<{
  onProgress?: (progress: Progress) => void;
  /** For an import: returns the piece of the file at this offset, or why it can't be read. */
  read?: (offset: number) => Promise<Step['file'] | string>;
}>;

/** `last`: null if it has not started. `problem`: why it is not complete. `isInDoubt`: it may have done more than `last`. */
export type TaskEnd = Readonly<{ last: Progress | null; problem: string | null; isInDoubt: boolean }>;

/** `start` may be the first step of a task that another route has started. */
export async function runTask(
  start: Request,
  isWanted: () => boolean,
  { onProgress, read }: Hooks,
): Promise<TaskEnd> {
  let last: Progress | null =
    'task' in start ? { kind: 'done', task: start.task, messages: 0, next: 0 } : null;
  for (let request: Request = start; ;) {
    const response: Progress | string = await send(request);
    if (typeof response === 'string' || IN_DOUBT.includes(response.stopped?.code)) {
      const problem = asSentence(typeof response === 'string' ? response : (response.stopped?.why ?? ''));
      const final =
        last?.task && ('all' in start || 'task' in start || read)
          ? await finalCount(last.task, isWanted)
          : null;
      return last && final
        ? {
            last: { ...last, messages: final.messages, next: Math.max(final.next, last.next) },
            problem: 'The active server has changed, or the connection broke.',
            isInDoubt: false,
          }
        : { last, problem, isInDoubt: last !== null };
    }
    last = response;
    onProgress?.(response);
    const { task, next, stopped } = response;
    if (task === null)
      return {
        last,
        problem: stopped ? asSentence(stopped.why) : null,
        isInDoubt: false,
      };
    const file = isWanted() ? await read?.(next) : STOPPED;
    if (typeof file === 'string') {
      void send({ type: 'stop', task });
      return { last, problem: file, isInDoubt: false };
    }
    request = { type: 'continue', task, file };
  }
}

type CommandPath = '/declared-queues' | '/forward-queue' | '/retained-deletion';

/** Runs a command that moves or deletes messages as a task. An earlier release runs it within the first request. */
export async function runCommand<P extends CommandPath>(
  path: P,
  body: Parameters<typeof post<P>>[1],
  hooks: Hooks = {},
): Promise<ResponseTo<`POST ${P}`> | ApiRefusal> {
  const first = await untilTakeover(post(path, body, { task: 'yes' }));
  if (first === null) throw new NoResponseError();
  const { task } = first as Readonly<{ task?: string }>; // A refusal has none.
  if (task === undefined) return first;
  const { last, problem, isInDoubt } = await runTask({ type: 'continue', task }, () => true, hooks);
  if (problem === null) return last?.result as typeof first; // The response of that route.
  const messages = last?.messages ?? 0;
  // A purge deletes all messages or none.
  if ('type' in body && body.type === 'purge' && messages > 0) return { ...first, messages };
  const why = `It stopped after ${isInDoubt ? 'at least ' : ''}${countWithNoun(messages, 'message')}. ${problem}`;
  return { kind: 'failed', code: 'LS_QUEUE_TASK', why };
}

/** Asks the server that is active now what the task had committed. */
async function finalCount(task: string, isWanted: () => boolean): Promise<Progress | null> {
  for (const end = Date.now() + TAKEOVER_MS_MAX; isWanted() && Date.now() < end;) {
    const response = await send({ type: 'stop', task });
    if (response !== NO_ANSWER) return typeof response === 'string' ? null : response;
    await new Promise((resolve) => void setTimeout(resolve, RETRY_MS));
  }
  return null;
}

const [TAKEOVER_MS_MAX, RETRY_MS] = [20_000, 500] as const;
const IN_DOUBT: readonly unknown[] = ['LS_QUEUE_TASK', 'LS_ACCESS_UNCONFIRMED'];
export const STOPPED = 'You have stopped it.';
export const NO_ANSWER = 'The active server has changed or is not responding. Try again in a moment.';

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

/** Returns the reason if the request has failed. */
async function send(request: Request): Promise<Progress | string> {
  try {
    const response = await untilTakeover(post('/queue-messages', request));
    if (response?.kind === 'done') return response;
    return response === null || response.code === 'LS_ACCESS_ELSEWHERE' ? NO_ANSWER : response.why;
  } catch (error) {
    // The standby passes requests on to the active server, and reports if that one is silent.
    if (error instanceof ApiError) return error.code === 'LS_ADMIN_SILENT' ? NO_ANSWER : error.message;
    if (error instanceof NoResponseError) return NO_ANSWER;
    throw error;
  }
}
