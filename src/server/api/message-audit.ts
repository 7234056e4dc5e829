/** Records which messages a command has moved or removed. Source: docs/reference/access.md. */
import type { MessageTally } from '../../runtime/queues/index.ts';
import { withCommitTimeout } from '../commit-timeout.ts';
import type { ServerContext } from '../context.ts';
import { recordCommand } from './admin-endpoint.ts';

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
