/** Records which messages a command has moved or removed. Source: docs/clients/access.md. */
import { legacyPublicWhy } from '../../core/events/index.ts';
import type { MessageTally } from '../../runtime/queues/index.ts';
import { withCommitTimeout } from '../commit-timeout.ts';
import type { ServerContext } from '../context.ts';
import { recordCommand, type CommandOutcome } from './admin-endpoint.ts';

export async function recordTally(
  server: ServerContext,
  tally: MessageTally,
  outcome: CommandOutcome,
): Promise<void> {
  recordCommand(server, tally.command, tally.command.by, outcome);
  await server.eventReplication.flush();
  const ended = server.queueMessages.endTally(tally);
  // Otherwise a takeover just after the answer would record the command again.
  if (outcome.kind === 'done') await withCommitTimeout(server, ended);
}

/** Lets a server that becomes active record the commands that were in progress. */
export function recordInterrupted(
  server: Pick<ServerContext, 'queueMessages' | 'recorder' | 'eventReplication'>,
): void {
  server.queueMessages.onInterrupted = ({ by, text, briefText, order, why, publicWhy }) => {
    // The note of an older release has neither form.
    const entry = { order, why, publicWhy: briefText === undefined ? legacyPublicWhy(why) : publicWhy };
    recordCommand(server, entry, by, { kind: 'interrupted', why: text, briefWhy: briefText });
    return server.eventReplication.flush();
  };
}
