/** Shows and ends the quarantine of a restored pair. Source: PROTOCOL.md §2 Quarantine. */
import * as z from 'zod';
import { resultSchema, type ApiRefusal } from '../../admin/index.ts';
import { errorText, turnsOf } from '../../base/index.ts';
import { listOf, quarantineSchema, type QuarantineReport } from '../../reports/index.ts';
import { logClientUrls } from '../address-lines.ts';
import { unconfirmedResult, withCommitTimeout } from '../commit-timeout.ts';
import type { ServerContext } from '../context.ts';
import { restoreErrors } from '../errors.ts';
import { consequencesOf } from '../quarantine/consequences.ts';
import { doneResult, endpoint, refusedResult } from './admin-endpoint.ts';

const sentences = (meaning: string) => listOf(z.string()).describe(meaning);

export const quarantineEndpoint = endpoint({
  role: 'look',
  meaning: 'Returns the quarantine of a restored pair, and what would happen if it ended now.',
  responseSchema: z.object({
    isServing: z.boolean(),
    quarantine: quarantineSchema.nullable(),
    overdue: sentences('What has expired or become due since the backup.'),
    starts: sentences('What would begin to act on other systems.'),
    missing: sentences('The queues and forwards that the store has, and the profile lacks.'),
  }),
  handle: async (server) => {
    const [quarantine, isServing] = [server.quarantine.current, server.pair.takesClients];
    if (quarantine === null || !isServing)
      return { isServing, quarantine, overdue: [], starts: [], missing: [] };
    const work = consequencesOf(server, quarantine.backupAt, server.connections.now());
    return { isServing, quarantine, ...(await turnsOf(server.clock).run(work)) };
  },
});

export const quarantineEndEndpoint = endpoint({
  role: 'decide',
  meaning: 'Ends the quarantine of a restored pair. Without one, it does nothing.',
  requestSchema: z.strictObject({
    clientsOnly: z.boolean().optional().describe('True: only accept clients, for a rehearsal.'),
  }),
  responseSchema: resultSchema({ quarantine: quarantineSchema.nullable().describe('What is left of it.') }),
  needsActive: () => true,
  event: ({ clientsOnly }) => ({
    order: 'quarantine',
    why: clientsOnly === true ? 'accept clients' : 'end it',
  }),
  handle: (server, { clientsOnly = false }) =>
    server.changes.serialised('quarantine', async () => {
      const { current } = server.quarantine;
      const next = clientsOnly && current !== null ? ({ ...current, allows: 'clients' } as const) : null;
      const refusal = current?.allows === next?.allows ? null : await change(server, next);
      return refusal ?? doneResult({ quarantine: next });
    }),
});

async function change(server: ServerContext, next: QuarantineReport | null): Promise<ApiRefusal | null> {
  const { quarantine, connections, declarations } = server;
  const portsRefusal = (why: string): ApiRefusal =>
    refusedResult('LS_QUARANTINE_PORTS', restoreErrors.LS_QUARANTINE_PORTS(why));
  const why = await connections.bind();
  if (why !== null) return portsRefusal(why);
  // The ports open with the commit, also if the operator no longer waits for that.
  const begun = new Promise<void>((resolve) =>
    quarantine.write(next, () => resolve(connections.beginAllowed())),
  ).then(() => {
    logClientUrls(server);
    // Forwards start when their queues are declared.
    return declarations.redeclare();
  });
  try {
    return (await withCommitTimeout(server, begun)) === 'unconfirmed' ? unconfirmedResult() : null;
  } catch (failure) {
    return portsRefusal(errorText(failure));
  }
}
