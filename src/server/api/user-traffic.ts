/** Lists the users whose clients send or receive most. */
import * as z from 'zod';
import { AdminError, adminErrors, listOf } from '../../admin/index.ts';
import { addToTopN, isTrafficSort, trafficValue, turnsOf } from '../../base/index.ts';
import { serves } from '../../core/pair/index.ts';
import { readTraffic } from '../../runtime/connections/index.ts';
import { endpoint } from './admin-endpoint.ts';
import { TRAFFIC_SORTS_TEXT, trafficSchema } from './traffic-schema.ts';

const USERS_MAX = 100;

const userSchema = z.object({
  user: z.string().nullable().describe('Null: all anonymous clients.'),
  connections: z.number(),
  traffic: trafficSchema,
});
type Row = z.infer<typeof userSchema>;

export const userTrafficEndpoint = endpoint({
  role: 'look',
  meaning: `Lists the ${USERS_MAX} busiest users, each with the traffic of all its clients, also of those that have left.`,
  query: {
    sort: `${TRAFFIC_SORTS_TEXT}. Default: \`in\``,
    search: 'only users with this text in their name; ignores case',
  },
  responseSchema: z.object({ isServing: z.boolean(), users: listOf(userSchema), matches: z.number() }),
  handle: async ({ connections, pair, clock }, _, { query }) => {
    const [sort, search] = [query.get('sort') ?? 'in', query.get('search')?.toLowerCase() ?? ''];
    if (!isTrafficSort(sort))
      throw new AdminError('LS_ADMIN_BODY', adminErrors.LS_ADMIN_BODY('a valid query for users'));
    const isBefore = (a: Row, b: Row): boolean => {
      const lead = trafficValue(a.traffic, sort) - trafficValue(b.traffic, sort);
      return lead > 0 || (lead === 0 && (a.user ?? '') < (b.user ?? ''));
    };
    const users: Row[] = [];
    let matches = 0;
    await turnsOf(clock).each(connections.trafficTable.users(), (one) => {
      if (!(one.name ?? '').toLowerCase().includes(search)) return;
      matches += 1;
      const row = {
        user: one.name,
        connections: one.connections,
        traffic: readTraffic(one, connections.now()),
      };
      addToTopN(users, row, isBefore, USERS_MAX);
    });
    return { isServing: serves(pair.state), users, matches };
  },
});
