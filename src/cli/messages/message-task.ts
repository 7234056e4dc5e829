/** Runs a task on messages, request by request, with its progress in a terminal. Ctrl-C stops it. */
import { setTimeout as sleep } from 'node:timers/promises';
import { AdminError, QUICK_MS_MAX, type ApiRefusal } from '../../admin/index.ts';
import { countText, countWithNoun } from '../../base/index.ts';
import { printRefusal, sendToActive, type Servers } from '../access/active-server.ts';
import { untilTakeover } from '../access/takeover-watch.ts';
import { cliErrors } from '../errors.ts';
import { exitCode } from '../exit-codes.ts';
import type { BodyOf, ResponseOf, ServerClient } from '../target-options.ts';
import { stripUnprintable } from '../terminal/quote-client-id.ts';
import { onSignals, stopSignals } from '../terminal/signals.ts';

type Request = BodyOf<'POST /queue-messages'>;
type Step = Extract<Request, { task: string }>;
export type TaskStart = Exclude<Request, Step>;
export type Progress = Extract<ResponseOf<'POST /queue-messages'>, { kind: 'done' }>;

type Hooks = Readonly<{
  /** Gets each response. */
  onProgress?: (progress: Progress) => void | Promise<void>;
  /** For an import: returns the piece of the file at this offset. */
  read?: (offset: number) => Promise<Step['file']>;
}>;

/** After Ctrl-C, the server has this long to report its count. */
const STOP_MS = 1_500;
/** How long a command waits for a new active server, which knows the count. */
const [TAKEOVER_MS_MAX, POLL_MS] = [20_000, 250] as const;

/**
 * Returns the last progress, with `stopped` unless the task is complete. Returns null if the server refuses to start it,
 * after printing the reason.
 */
export async function runTask(
  servers: Servers,
  start: TaskStart,
  hooks: Hooks = {},
): Promise<Progress | null> {
  let active = servers.own;
  const first = await sendToActive(servers, (client) => (active = client).post('/queue-messages', start));
  if (first.kind !== 'done') return refused(first);
  // A change follows a count, which has shown the warning before the question.
  if (first.warning !== undefined && !('all' in start))
    console.error(`warning: ${stripUnprintable(first.warning)}`);
  return finishTask({ servers, active, isChange: 'all' in start || start.type === 'import' }, first, hooks);
}

/** The query that makes a task of a command. An earlier release ignores it, and responds when the command is done. */
export const AS_TASK = { task: 'yes' } as const;

type CommandReport = Readonly<{ kind: 'done'; messages: number; task?: string | undefined }>;
type Stoppable = Pick<Progress, 'stopped'>;

/**
 * Runs a command that `request` sends with `AS_TASK`. Returns null if it has failed, after printing the reason.
 * `isAtomic`: it removes all its messages or none.
 */
export async function runCommand<Report extends CommandReport>(
  servers: Servers,
  request: (client: ServerClient) => Promise<Report | ApiRefusal>,
  { isAtomic = false, mayRepeat = true } = {},
): Promise<(Report & Stoppable) | null> {
  let active = servers.own;
  const first = await sendToActive(servers, (client) => request((active = client)));
  if (first.kind !== 'done') return refused(first);
  const { task } = first;
  if (task === undefined) return first;
  const last = await finishTask(
    { servers, active, isChange: true },
    { kind: 'done', task, messages: 0, next: 0 },
  );
  const { messages, stopped } = last;
  if (stopped === undefined) {
    const result = last.result as Report | ApiRefusal; // The response of the route that `request` has called.
    return result.kind === 'done' ? result : refused(result);
  }
  // A command that has changed something is not repeated, because it could take further messages.
  if (messages === 0 && stopped.code === 'LS_CLI_TAKEOVER' && mayRepeat)
    return runCommand({ own: active === servers.own ? servers.peer : servers.own, peer: active }, request, {
      isAtomic,
      mayRepeat: false,
    });
  if (!isAtomic) return { ...first, messages, stopped };
  if (messages > 0) return { ...first, messages };
  reportStop(
    last,
    isInDoubt(last) ? 'It has removed either all messages or none.' : 'No message was removed.',
  );
  return null;
}

function refused(refusal: ApiRefusal): null {
  printRefusal(refusal);
  return null;
}

async function finishTask(
  { servers, active, isChange }: Readonly<{ servers: Servers; active: ServerClient; isChange: boolean }>,
  first: Progress,
  hooks: Hooks = {},
): Promise<Progress> {
  const cancel = new AbortController();
  const removeHandlers = onSignals(
    stopSignals(),
    () => {
      cancel.abort();
      // Repeats, because the request to stop may follow another one.
      setInterval(() => [servers.own, servers.peer].forEach((client) => client.abort()), STOP_MS).unref();
    },
    () => process.exit(exitCode('refused')),
  );
  try {
    const last = await runSteps({ servers, active, signal: cancel.signal }, first, hooks);
    return isChange && isInDoubt(last)
      ? await withFinalCount(servers, { ...last, task: first.task }, cancel.signal)
      : last;
  } finally {
    removeHandlers();
  }
}

async function runSteps(
  { servers, active, signal }: Readonly<{ servers: Servers; active: ServerClient; signal: AbortSignal }>,
  first: Progress,
  { onProgress, read }: Hooks,
): Promise<Progress> {
  let last = first;
  while (last.task !== null) {
    const file = await unlessAborted(signal, read?.(last.next));
    const type = signal.aborted ? 'stop' : 'continue';
    const response = await untilTakeover(
      servers,
      active,
      active.post('/queue-messages', { type, task: last.task, file }),
    ).catch(asFailure);
    showProgress('');
    if (response.kind !== 'done') return { ...last, stopped: interruption(response) };
    last = response;
    if (type === 'stop')
      return { ...last, stopped: { code: 'LS_CLI_STOPPED', why: cliErrors.LS_CLI_STOPPED() } };
    await unlessAborted(signal, onProgress?.(last));
    if (last.task !== null) showProgress(`${progressText(last)}; Ctrl-C stops`);
  }
  return last;
}

/** A pipe may never be ready. */
function unlessAborted<T>(signal: AbortSignal, work: T | Promise<T>): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    const giveUp = (): void => resolve(undefined);
    signal.addEventListener('abort', giveUp);
    void Promise.resolve(work)
      .then(resolve, reject)
      .finally(() => signal.removeEventListener('abort', giveUp));
    if (signal.aborted) giveUp();
  });
}

const isInDoubt = ({ stopped }: Stoppable): boolean =>
  ['LS_CLI_INTERRUPTED', 'LS_QUEUE_TASK', 'LS_ACCESS_UNCONFIRMED'].includes(stopped?.code ?? '');

/** Goes in front of a count that may be too low. */
export const atLeast = (last: Stoppable): string => (isInDoubt(last) ? 'at least ' : '');

/** Asks the server that is active now what the task had committed. Returns `last` if none knows. */
async function withFinalCount(
  { own, peer }: Servers,
  last: Progress,
  signal: AbortSignal,
): Promise<Progress> {
  const end = performance.now() + TAKEOVER_MS_MAX;
  const wait = { isOver: false };
  const ask = async (client: ServerClient) => {
    for (; !wait.isOver && !signal.aborted && performance.now() < end; await sleep(POLL_MS)) {
      const response = await client
        .post('/queue-messages', { type: 'stop', task: last.task ?? '' }, { timeoutMs: QUICK_MS_MAX })
        .catch(asFailure);
      if (response.kind === 'done' || response.code === 'LS_QUEUE_TASK') return response;
    }
    return null;
  };
  showProgress('waiting for an active server, which knows the count; Ctrl-C stops');
  const found = await Promise.race([own, peer].map(ask));
  wait.isOver = true;
  for (const client of [own, peer]) client.abort();
  showProgress('');
  if (found?.kind !== 'done') return last;
  return {
    ...last,
    messages: found.messages,
    next: Math.max(found.next, last.next),
    stopped: { code: 'LS_CLI_TAKEOVER', why: cliErrors.LS_CLI_TAKEOVER() },
  };
}

function asFailure(error: unknown): Readonly<{ kind: 'failed'; code: string; why: string }> {
  if (error instanceof AdminError) return { kind: 'failed', code: error.code, why: error.message };
  throw error;
}

const interruption = ({ code, why }: Readonly<{ code: string; why: string }>): Progress['stopped'] =>
  code === 'LS_ACCESS_ELSEWHERE' || code === 'LS_ADMIN_SILENT'
    ? { code: 'LS_CLI_INTERRUPTED', why: cliErrors.LS_CLI_INTERRUPTED() }
    : { code, why };

const progressText = ({ search, messages }: Progress): string =>
  search === undefined
    ? `${countWithNoun(messages, 'message')} so far`
    : `${countText(search.checked)} of ${countText(search.total)} checked, ${countWithNoun(messages, 'message')} so far`;

function showProgress(text: string): void {
  if (process.stderr.isTTY) process.stderr.write(`\r\x1b[K${text}`);
}

/** Prints why a task is not complete, and sets the exit code. `rest`: how to do the rest. */
export function reportStop({ stopped }: Stoppable, rest = 'For the rest, run the command again.'): void {
  if (stopped === undefined) return;
  console.error(
    `stopped: ${stripUnprintable(stopped.why)} [${stopped.code}]${rest === '' ? '' : `\n${rest}`}`,
  );
  process.exitCode = exitCode('refused');
}
