/** Defines the endpoints that list and control services. If an operator stops one, it stays stopped on both servers. */
import * as z from 'zod';
import { listOf, named, report } from '../../admin/index.ts';
import { serves } from '../../core/pair/index.ts';
import { serviceOrderFaults } from '../faults.ts';
import { done, order, refused } from './order.ts';

export const service = z.object({
  name: z.string(),
  state: z.enum(['runs', 'begins', 'ends', 'stuck', 'done', 'failed', 'stopped', 'waits', 'stands by']),
  since: z.number(),
  token: z.number().nullable().describe('Token of the running program; null if none is running.'),
  why: z.string(),
  holdsForMs: z
    .number()
    .describe('Time for which this server is guaranteed to keep the service; 0 if it does not have it.'),
});

export const servicesPage = order({
  role: 'look',
  meaning: 'Lists the services of this server with their states.',
  answers: z.object({
    isServing: z.boolean(),
    services: listOf(service),
    member: z
      .object({ name: z.string(), registry: z.string(), silence: z.string().nullable() })
      .optional()
      .describe('Only on a member.'),
  }),
  act: ({ pair, services }) => ({ isServing: serves(pair.state), services: services.standings }),
});

export const serviceOrder = order({
  role: 'decide',
  meaning: 'Starts or stops a service, or moves it to the other server.',
  takes: z.object({
    type: z.enum(['start', 'stop', 'move']),
    name: z.string(),
    by: named,
    why: z.string(),
  }),
  wanted: 'a command for services',
  answers: report({}),
  // A service of the registry may run on either server.
  needsActive: ({ type }) => type !== 'move',
  event: ({ type, name, why }) => ({ order: 'service', why: `${type} ${name}: ${why}` }),
  act: async ({ profile, services, clock }, { type, name, why }, { who }) => {
    if (type === 'move')
      return services.giveUp(name)
        ? done({})
        : refused(
            'LS_SERVICE_ELSEWHERE',
            serviceOrderFaults.LS_SERVICE_ELSEWHERE(`the ${profile.server}`, name),
          );
    if (!services.knows(name))
      return refused('LS_SERVICE_UNKNOWN', serviceOrderFaults.LS_SERVICE_UNKNOWN(name));
    const is = type === 'start' ? 'started' : 'stopped';
    return (await services.keepWord(name, { is, by: who.name, why, at: clock.wall() })) ?? done({});
  },
});
