/** Returns the depth and the rates of one queue in the last hour or day, for charts. */
import * as z from 'zod';
import { AdminError, adminErrors, listOf, timestamp } from '../../admin/index.ts';
import { serves } from '../../core/pair/index.ts';
import { HISTORY_RANGES } from '../queues/queue-history.ts';
import { queueNamed } from '../queues/shared-subscriptions.ts';
import { queueCounts } from '../../reports/index.ts';
import { endpoint } from './admin-endpoint.ts';
import { seesQueue } from './visibility.ts';

export const queueHistoryEndpoint = endpoint({
  role: 'look',
  uses: () => [],
  meaning:
    'Returns the depth and the rates of a queue in the last hour or day, also from before a takeover or a restart.',
  query: { name: 'name of the queue', range: '`hour` (the default) or `day`' },
  responseSchema: z.object({
    isServing: z.boolean(),
    pairTime: timestamp,
    everyMs: z.number(),
    points: listOf(
      z.object({
        at: timestamp.describe('The start of the interval.'),
        messages: z.number().describe('The highest depth. The other numbers are messages per second.'),
        ...queueCounts.shape,
      }),
    )
      .nullable()
      .describe(
        'Oldest first, without the intervals in which no server measured. Null if there is no such queue.',
      ),
  }),
  handle: ({ broker, pair, queueMeter }, _, { query, principal }) => {
    const [name, range] = [query.get('name'), query.get('range') ?? 'hour'];
    if (name === null || (range !== 'hour' && range !== 'day'))
      throw new AdminError(
        'LS_ADMIN_BODY',
        adminErrors.LS_ADMIN_BODY('a query with the name of a queue, and the range hour or day'),
      );
    const pairTime = queueMeter.now();
    return {
      isServing: serves(pair.state),
      pairTime,
      everyMs: HISTORY_RANGES[range].everyMs,
      points:
        queueNamed(broker, name) === null || !seesQueue(principal, name)
          ? null
          : queueMeter.history.pointsOf(name, range, pairTime),
    };
  },
});
