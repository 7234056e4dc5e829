/** Returns what this server did for its clients in the last ten minutes, for charts. */
import * as z from 'zod';
import { listOf, timestamp } from '../../admin/index.ts';
import { TREND_MS } from '../monitoring/trends.ts';
import { endpoint } from './admin-endpoint.ts';

export const trendsEndpoint = endpoint({
  role: 'look',
  meaning:
    'Returns the throughput, queues and clients of the last ten minutes, for charts. Times when this server was not active are left out.',
  responseSchema: z.object({
    everyMs: z.number(),
    trends: listOf(
      z.object({
        at: timestamp,
        received: z.number().describe('Messages from clients, per second.'),
        delivered: z.number().describe('Messages to clients, per second.'),
        queued: z.number().describe('Queued messages.'),
        clients: z.number(),
      }),
    ),
  }),
  handle: ({ trends }) => ({ everyMs: TREND_MS, trends: trends.recent }),
});
