/** Lists the longest queues, for an overview of the pair. `GET /clients` sorts and searches all of them. */
import * as z from 'zod';
import { listOf } from '../../admin/index.ts';
import { serves } from '../../core/pair/index.ts';
import { clientRow, clientRowOf } from './clients.ts';
import { endpoint } from './admin-endpoint.ts';

export const longestQueuesEndpoint = endpoint({
  role: 'look',
  meaning: 'Lists the ten clients with the longest queues.',
  responseSchema: z.object({
    isServing: z.boolean(),
    queues: listOf(clientRow)
      .nullable()
      .describe('Updated every ten seconds. Null if the server has just started or is not active.'),
  }),
  handle: (server) => ({
    isServing: serves(server.pair.state),
    queues:
      server.queueMonitor.longest
        // Clients may have read since then.
        ?.filter(({ queue }) => queue.length > 0)
        .sort((a, b) => b.queue.length - a.queue.length)
        .map((session) => clientRowOf(server, session)) ?? null,
  }),
});
