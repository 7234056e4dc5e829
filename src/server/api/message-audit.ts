/** Records which messages a command has moved or removed. Source: docs/reference/access.md. */
import type { ApiRefusal } from '../../admin/index.ts';
import type { MessageTally } from '../../runtime/queues/index.ts';
import { withCommitTimeout } from '../commit-timeout.ts';
import type { ServerContext } from '../context.ts';
import { recordCommand, type AuditEntry } from './admin-endpoint.ts';

type Result = Readonly<{ kind: 'done'; messages: number }> | ApiRefusal;

export async function withTally<R extends Result>(
  server: ServerContext,
  entry: AuditEntry,
  by: string,
  command: (tally: MessageTally) => Promise<R>,
): Promise<R> {
  const tally = server.queueMessages.startTally({ ...entry, by });
  const result = await command(tally);
  const outcome: Result = result;
  const unconfirmed = tally.messages === 0 ? '' : `. Up to ${tally.text()}`;
  const why = outcome.kind === 'done' ? tally.text(outcome.messages) : outcome.why + unconfirmed;
  await recordTally(server, tally, { kind: outcome.kind, why });
  return result;
}

export async function recordTally(
  server: ServerContext,
  tally: MessageTally,
  outcome: Readonly<{ kind: string; why: string }>,
): Promise<void> {
  recordCommand(server, tally.command, tally.command.by, outcome);
  await server.eventReplication.flush();
  const ended = server.queueMessages.endTally(tally);
  // Otherwise a takeover just after the answer would record the command again.
  if (outcome.kind === 'done') await withCommitTimeout(server.clock, ended);
}

/** Lets a server that becomes active record the commands that were in progress. */
export function recordInterrupted(
  server: Pick<ServerContext, 'queueMessages' | 'recorder' | 'eventReplication'>,
): void {
  server.queueMessages.onInterrupted = ({ by, text, order, why }) => {
    recordCommand(server, { order, why }, by, { kind: 'interrupted', why: text });
    return server.eventReplication.flush();
  };
}

/** Adds all messages of these queues. Propose their removal in the same turn. */
export function tallyQueues(
  { broker, replication }: ServerContext,
  tally: MessageTally,
  names: readonly string[],
): void {
  for (const { queue } of names.flatMap((name) => broker.queues.get(name) ?? []))
    for (const op of tally.add(queue.length, queue.since(0))) replication.pipeline.propose(op, null);
}
