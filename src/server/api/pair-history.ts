/** Returns the rates of the whole pair in the last hour or day. */
import * as z from 'zod';
import { AdminError, adminErrors, listOf, timestamp } from '../../admin/index.ts';
import { serves } from '../../core/pair/index.ts';
import { HISTORY_RANGES } from '../queues/queue-history.ts';
import { endpoint } from './admin-endpoint.ts';

export const pairHistoryEndpoint = endpoint({
  role: 'look',
  meaning: 'Returns the rates of the pair in the last hour or day, also from before a takeover or a restart.',
  query: { range: '`hour` (the default) or `day`' },
  responseSchema: z.object({
    isServing: z.boolean(),
    pairTime: timestamp,
    everyMs: z.number(),
    points: listOf(
      z.object({
        at: timestamp.describe('The start of the interval.'),
        received: z.number().describe('Messages from clients, per second.'),
        delivered: z.number().describe('Messages to clients, per second.'),
        bytesIn: z.number().describe('Bytes from clients, per second, with those of their protocols.'),
        bytesOut: z.number(),
        queued: z.number().describe('The highest number of queued messages.'),
        clients: z.number().describe('The highest number of connected clients.'),
      }),
    ).describe('Oldest first, without the intervals in which no server measured.'),
  }),
  handle: ({ pair, queueMeter }, _, { query }) => {
    const range = query.get('range') ?? 'hour';
    if (range !== 'hour' && range !== 'day')
      throw new AdminError('LS_ADMIN_BODY', adminErrors.LS_ADMIN_BODY('a query with the range hour or day'));
    const pairTime = queueMeter.now();
    return {
      isServing: serves(pair.state),
      pairTime,
      everyMs: HISTORY_RANGES[range].everyMs,
      points: queueMeter.history.pairPoints(range, pairTime),
    };
  },
});
