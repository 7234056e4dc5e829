/** Sends the requests of `lockstep queue` to the active server. */
import { LIST_MS_MAX } from '../../admin/index.ts';
import { sourceQueueOf, type ServerName } from '../../base/index.ts';
import { unknownQueueText } from '../../core/verdict/index.ts';
import { readFromActive, sendToActive } from '../access/active-server.ts';
import { serversOf } from '../access/servers.ts';
import { exitCode } from '../exit-codes.ts';
import { AS_TASK, runCommand, type Progress } from '../messages/message-task.ts';
import type { BodyOf, ResponseOf, ServerClient, TargetOptions } from '../target-options.ts';
import { requireConfirmation } from '../terminal/confirm.ts';
import { quoteClientId } from '../terminal/quote-client-id.ts';

export type QueueFlags = TargetOptions & Readonly<{ on: ServerName; yes?: boolean }>;
export type QueuesPage = ResponseOf<'GET /declared-queues'>;
export type QueueRow = QueuesPage['queues'][number];
type Body = BodyOf<'POST /declared-queues'>;
type Done = Extract<ResponseOf<'POST /declared-queues'>, { kind: 'done' }>;

export const YES = ['--yes', 'do it without asking', false] as const;

export const confirm = ({ yes = false }: QueueFlags, question: string, what: string): Promise<void> =>
  requireConfirmation(question, what, { flag: '--yes', isConfirmed: yes });

export const fetchQueues = async (
  flags: QueueFlags,
  name: string | null = null,
  more: Readonly<{ only?: 'yes'; shared?: 'yes'; search?: string }> = {},
): Promise<QueuesPage> =>
  readFromActive(await serversOf(flags.on, flags), (client) =>
    client.get('/declared-queues', { name, ...more }, { timeoutMs: LIST_MS_MAX }),
  );

/** Has only the row of this queue, because a list of thousands is slow. */
export const fetchQueue = (flags: QueueFlags, name: string): Promise<QueuesPage> =>
  fetchQueues(flags, name, { only: 'yes' });

/** Dead letters have a row of their own only if a profile or a command has declared their queue. */
export const listedName = ({ queues }: QueuesPage, name: string): string =>
  queues.some((one) => one.name === name) ? name : sourceQueueOf(name);

/** Returns null if there is no such queue, after printing that. */
export function rowIn({ queues }: QueuesPage, name: string): QueueRow | null {
  const row = queues.find((one) => one.name === name);
  if (row !== undefined) return row;
  console.error(unknownQueueText(name, quoteClientId(name)));
  process.exitCode = exitCode('refused');
  return null;
}

/** Returns null if the command failed, after printing the reason. */
export async function sendCommand(
  flags: QueueFlags,
  body: Body,
): Promise<(Done & Pick<Progress, 'stopped'>) | null> {
  const request = (client: ServerClient) => client.post('/declared-queues', body, { query: AS_TASK });
  return runCommand<Done>(await serversOf(flags.on, flags), request, {
    // Dead letters among those of other queues are deleted in batches.
    isAtomic: body.type !== 'return' && !(body.type === 'purge' && body.deadLetters === true),
  });
}

/** Asks first if the command would drop messages. A script only gets the warning afterwards. */
export async function confirmDrops(
  flags: QueueFlags,
  body: Extract<Body, { type: 'create' | 'set' | 'pause' | 'resume' }>,
): Promise<void> {
  if (flags.yes === true || !process.stdin.isTTY) return;
  const warning = await warningFor(flags, body);
  if (warning !== undefined) await confirm(flags, `Warning: ${warning}.`, 'the change');
}

/** Asks if dead letters would be processed twice. A script only gets the warning. */
export async function confirmRepeats(
  flags: QueueFlags,
  warning: string | undefined,
  what: string,
): Promise<void> {
  if (warning === undefined) return;
  if (process.stdin.isTTY) await confirm(flags, `Warning: ${warning}.`, what);
  else console.error(`warning: ${warning}`);
}

/** Changes nothing. */
export async function warningFor(
  flags: QueueFlags,
  body: Extract<Body, { type: 'create' | 'set' | 'pause' | 'resume' | 'return' }>,
): Promise<string | undefined> {
  // The command itself reports a failure.
  const report = await sendToActive(await serversOf(flags.on, flags), (client) =>
    client.post('/declared-queues', { ...body, dryRun: true }),
  ).catch(() => null);
  return report?.kind === 'done' ? report.warnings?.[0] : undefined;
}
