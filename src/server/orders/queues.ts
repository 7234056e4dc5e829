/** Lists the longest queues, for an overview of the pair. `GET /clients` sorts and searches all of them. */
import * as z from 'zod';
import { listOf } from '../../admin/index.ts';
import { serves } from '../../core/pair/index.ts';
import { clientRow, rowOf } from './clients.ts';
import { order } from './order.ts';

export const queuesPage = order({
  role: 'look',
  meaning: 'Lists the ten clients with the longest queues.',
  answers: z.object({
    isServing: z.boolean(),
    queues: listOf(clientRow)
      .nullable()
      .describe('Updated every ten seconds. Null if the server has just started or is not active.'),
  }),
  act: (server) => ({
    isServing: serves(server.pair.state),
    queues:
      server.queues.longest
        // Clients may have read since then.
        ?.filter(({ queue }) => queue.length > 0)
        .sort((a, b) => b.queue.length - a.queue.length)
        .map((session) => rowOf(server, session)) ?? null,
  }),
});
