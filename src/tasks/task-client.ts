/** Continues a task until it is complete or stopped. */
import { stopOf, type TaskStop } from './task-stops.ts';

type Progress = Readonly<{
  kind: 'done';
  task: string | null;
  messages: number;
  next: number;
  result?: unknown;
  stopped?: TaskStop | undefined;
}>;
type Failure = TaskStop & Readonly<{ kind: 'refused' | 'failed' }>;
type FilePiece = Readonly<{ offset: number; data: string; isLast: boolean }>;
type Step = Readonly<{ type: 'continue' | 'stop'; task: string; file?: FilePiece | undefined }>;

/** A server that is silent or was replaced gives the failure LS_ADMIN_SILENT. */
type Send<P> = (step: Step) => Promise<P | Failure>;

export type TaskConnection<P> = Readonly<{
  /** Reaches the server that has started the task. */
  send: Send<P>;
  /** One for each way to reach a server that may be active now. */
  others: readonly Send<P>[];
  /** True once the operator wants it to stop. */
  isStopped: () => boolean;
  /** Called when the wait for an active server starts, and when it ends. */
  onWaiting?: (isWaiting: boolean) => void;
}>;

export type TaskHooks<P> = Readonly<{
  /** Gets the response to each step. */
  onProgress?: ((progress: P) => void | Promise<void>) | undefined;
  /** For an import: returns the piece of the file at this offset, or why it can't be read. */
  read?: ((offset: number) => Promise<FilePiece | TaskStop | undefined>) | undefined;
}>;

/** How long a client waits for a new active server, which knows the count. */
const [TAKEOVER_MS_MAX, POLL_MS] = [20_000, 250] as const;
const UNREACHED: readonly string[] = ['LS_ACCESS_ELSEWHERE', 'LS_ADMIN_SILENT'];
const IN_DOUBT: readonly unknown[] = ['LS_CLI_INTERRUPTED', 'LS_QUEUE_TASK', 'LS_ACCESS_UNCONFIRMED'];

/** Returns true if the task may have done more than it has reported. */
export const isInDoubt = ({ stopped }: Pick<Progress, 'stopped'>): boolean =>
  IN_DOUBT.includes(stopped?.code);

/** Returns the last progress, with `stopped` unless the task is complete. `isChange`: its count matters after a takeover. */
export async function followTask<P extends Progress>(
  connection: TaskConnection<P>,
  first: P,
  { isChange, ...hooks }: TaskHooks<P> & Readonly<{ isChange: boolean }>,
): Promise<P> {
  const last = await takeSteps(connection, first, hooks);
  if (!isChange || first.task === null || !isInDoubt(last)) return last;
  const found = await finalCount(connection, first.task);
  if (found === null) return last;
  return {
    ...last,
    messages: found.messages,
    next: Math.max(found.next, last.next),
    stopped: stopOf('LS_CLI_TAKEOVER'),
  };
}

async function takeSteps<P extends Progress>(
  { send, isStopped }: TaskConnection<P>,
  first: P,
  { onProgress, read }: TaskHooks<P>,
): Promise<P> {
  let last = first;
  while (last.task !== null) {
    const piece = await read?.(last.next);
    const [file, unreadable] =
      piece !== undefined && 'code' in piece ? [undefined, piece] : [piece, undefined];
    const stopped = isStopped() ? stopOf('LS_CLI_STOPPED') : unreadable;
    const response = await send({ type: stopped === undefined ? 'continue' : 'stop', task: last.task, file });
    if (response.kind !== 'done') {
      const { code, why } = response;
      return { ...last, stopped: UNREACHED.includes(code) ? stopOf('LS_CLI_INTERRUPTED') : { code, why } };
    }
    if (stopped !== undefined) return { ...response, stopped };
    last = response;
    await onProgress?.(last);
  }
  return last;
}

/** Asks the server that is active now what the task had committed. Returns null if none knows. */
async function finalCount<P extends Progress>(
  { others, isStopped, onWaiting }: TaskConnection<P>,
  task: string,
): Promise<P | null> {
  const wait = { end: performance.now() + TAKEOVER_MS_MAX };
  const ask = async (send: Send<P>): Promise<P | null> => {
    while (!isStopped() && performance.now() < wait.end) {
      const response = await send({ type: 'stop', task });
      if (response.kind === 'done') return response;
      if (response.code === 'LS_QUEUE_TASK') break;
      await new Promise((resolve) => void setTimeout(resolve, POLL_MS));
    }
    return null;
  };
  onWaiting?.(true);
  const found = await Promise.race(others.map(ask));
  wait.end = 0;
  onWaiting?.(false);
  return found;
}

/** `answered`: the response of the route. `stopped`: the command has ended early, after this many messages. */
export type CommandEnd<Report> = Readonly<
  { kind: 'answered'; response: Report | Failure } | { kind: 'stopped'; messages: number; stopped: TaskStop }
>;

/**
 * Follows a command that another route has started with `task=yes`.
 * `isAtomic`: it removes all its messages or none.
 */
export async function followCommand<Report extends Readonly<{ kind: 'done'; task?: string | undefined }>>(
  connection: TaskConnection<Progress>,
  first: Report,
  { isAtomic, onProgress }: Pick<TaskHooks<Progress>, 'onProgress'> & Readonly<{ isAtomic: boolean }>,
): Promise<CommandEnd<Report>> {
  if (first.task === undefined) return { kind: 'answered', response: first };
  const start: Progress = { kind: 'done', task: first.task, messages: 0, next: 0 };
  const { messages, stopped, result } = await followTask(connection, start, { isChange: true, onProgress });
  if (stopped === undefined) return { kind: 'answered', response: result as Report | Failure }; // Sent for that route.
  return isAtomic && messages > 0
    ? { kind: 'answered', response: { ...first, messages } }
    : { kind: 'stopped', messages, stopped };
}
