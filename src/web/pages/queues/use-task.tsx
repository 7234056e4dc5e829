/** A hook that runs a task on the messages of a queue, request by request. The task stops when its component is closed. */
import { effect, useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import type { ApiRequestBody } from '../../../admin/index.ts';
import { countWithNoun } from '../../../base/index.ts';
import type { Endpoints } from '../../../server/index.ts';
import { ApiError, NoResponseError, post } from '../../api.ts';
import { asSentence, countText } from '../../format.ts';
import type { ResponseTo } from '../../responses.ts';
import { activeServer } from '../../state.ts';

type Request = ApiRequestBody<Endpoints['POST /queue-messages']['requestSchema']>;
type Step = Extract<Request, { task: string }>;
type Start = Exclude<Request, Step>;
export type MessageChoice = Omit<Extract<Start, { type: 'delete' }>, 'type' | 'all'>;
export type Progress = Extract<ResponseTo<'POST /queue-messages'>, { kind: 'done' }>;

type Hooks = Readonly<{
  onProgress?: (progress: Progress) => void;
  /** For an import: returns the piece of the file at this offset, or why it can't be read. */
  read?: (offset: number) => Promise<Step['file'] | string>;
}>;

/** `last`: null if it has not started. `problem`: why it is not complete. `isInDoubt`: it may have done more than `last`. */
type TaskEnd = Readonly<{ last: Progress | null; problem: string | null; isInDoubt: boolean }>;

export function useTask() {
  const progress = useSignal<Progress | 'starts' | null>(null);
  const current = useRef({ isWanted: false });
  const stop = (): void => void (current.current.isWanted = false);
  useEffect(() => stop, []);
  /** Stops the previous task. */
  const run = async (start: Start, hooks: Hooks = {}): Promise<TaskEnd> => {
    stop();
    const own = (current.current = { isWanted: true });
    progress.value = 'starts';
    const end = await runTask(start, () => own.isWanted, {
      ...hooks,
      onProgress: (next) => {
        if (current.current === own) progress.value = next;
        hooks.onProgress?.(next);
      },
    });
    if (current.current === own) progress.value = null;
    return end;
  };
  return { progress: progress.value, run, stop };
}

async function runTask(start: Start, isWanted: () => boolean, { onProgress, read }: Hooks): Promise<TaskEnd> {
  let last: Progress | null = null;
  for (let request: Request = start; ;) {
    const response: Progress | string = await send(request);
    if (typeof response === 'string' || response.stopped?.code === 'LS_QUEUE_TASK') {
      const problem = asSentence(typeof response === 'string' ? response : (response.stopped?.why ?? ''));
      const final = last?.task && ('all' in start || read) ? await finalCount(last.task, isWanted) : null;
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
export const STOPPED = 'You have stopped it.';
export const NO_ANSWER = 'The active server has changed or is not responding. Try again in a moment.';

/** Returns the reason if the request has failed. A frozen server never answers, so a takeover ends the wait. */
async function send(request: Request): Promise<Progress | string> {
  const asked = activeServer.peek();
  let unwatch = (): void => undefined;
  const takeover = new Promise<null>((resolve) => {
    unwatch = effect(() => {
      if (activeServer.value !== asked) resolve(null);
    });
  });
  try {
    const response = await Promise.race([post('/queue-messages', request), takeover]);
    if (response?.kind === 'done') return response;
    return response === null || response.code === 'LS_ACCESS_ELSEWHERE' ? NO_ANSWER : response.why;
  } catch (error) {
    if (error instanceof ApiError) return error.message;
    if (error instanceof NoResponseError) return NO_ANSWER;
    throw error;
  } finally {
    unwatch();
  }
}

/** `did`: for example `moved`. `bytes`: the size of an imported file. */
export function TaskProgress({
  progress,
  did,
  bytes = 0,
}: Readonly<{ progress: Progress | 'starts' | null; did: string; bytes?: number }>): JSX.Element | null {
  if (progress === null) return null;
  const { search, messages = 0, next = 0 }: Partial<Progress> = progress === 'starts' ? {} : progress;
  return (
    <label class="progress">
      <progress value={search?.checked ?? next} max={Math.max(1, search?.total ?? bytes)} />
      {search && `${countText(search.checked)} of ${countText(search.total)} checked, `}
      {countWithNoun(messages, 'message')} {did}
    </label>
  );
}
