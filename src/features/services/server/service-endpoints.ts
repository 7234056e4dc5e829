/** Defines the endpoints that list and control services. If an operator stops one, it stays stopped on both servers. */
import * as z from 'zod';
import { listOf, resultSchema } from '../../../admin/index.ts';
import { serves } from '../../../core/pair/index.ts';
import { offInQuarantine } from '../../../core/verdict/index.ts';
import { serviceApiErrors } from '../../../server/errors.ts';
import {
  doneResult,
  endpoint,
  refusedInThisState,
  refusedResult,
} from '../../../server/api/admin-endpoint.ts';
import { serviceSchema } from '../../../reports/index.ts';

export const servicesEndpoint = endpoint({
  role: 'look',
  meaning: 'Lists the services of this server with their states.',
  responseSchema: z.object({
    isServing: z.boolean(),
    services: listOf(serviceSchema),
    isQuarantined: z.boolean().optional().describe('True: the pair is in quarantine, so the list is empty.'),
    member: z
      .object({ name: z.string(), registry: z.string(), silence: z.string().nullable() })
      .optional()
      .describe('Only on a member.'),
  }),
  handle: ({ pair, services, quarantine }) => ({
    isServing: serves(pair.state),
    services: services.statuses,
    ...(quarantine.current && { isQuarantined: true }),
  }),
});

export const serviceCommandEndpoint = endpoint({
  role: 'decide',
  meaning: 'Starts or stops a service, or moves it to the other server.',
  requestSchema: z.object({
    type: z.enum(['start', 'stop', 'move']),
    name: z.string(),
    why: z.string(),
  }),
  expectedBody: 'a command for services',
  responseSchema: resultSchema({}),
  // A service of the registry may run on either server.
  needsActive: ({ type }) => type !== 'move',
  event: ({ type, name, why }) => ({ order: 'service', why: `${type} ${name}: ${why}` }),
  handle: async ({ profile, services, quarantine, clock }, { type, name, why }, { principal }) => {
    if (quarantine.current !== null) return refusedInThisState(offInQuarantine('services'));
    if (type === 'move')
      return services.giveUp(name)
        ? doneResult({})
        : refusedResult(
            'LS_SERVICE_ELSEWHERE',
            serviceApiErrors.LS_SERVICE_ELSEWHERE(`the ${profile.server}`, name),
          );
    if (!services.hasService(name))
      return refusedResult('LS_SERVICE_UNKNOWN', serviceApiErrors.LS_SERVICE_UNKNOWN(name));
    const is = type === 'start' ? 'started' : 'stopped';
    return (
      (await services.saveOverride(name, { is, by: principal.name, why, at: clock.wall() })) ?? doneResult({})
    );
  },
});
