/**
 * Defines the endpoint through which members use the pair's registry, which records which member has which service.
 * Either server accepts the request.
 */
import * as z from 'zod';
import { resultSchema, timestamp } from '../../../admin/index.ts';
import { errorText } from '../../../base/index.ts';
import { serviceApiErrors } from '../../../server/errors.ts';
import { doneResult, failedResult, endpoint, refusedResult } from '../../../server/api/admin-endpoint.ts';

const integer = z.int().nonnegative();

export const registryEndpoint = endpoint({
  role: 'member',
  meaning: 'Reads the service registry, or takes, keeps or releases a service. Members use this.',
  requestSchema: z.strictObject({
    type: z.enum(['join', 'read', 'take', 'keep', 'free']),
    by: z
      .string()
      .regex(/^[\w.@-]{1,64}#\w{1,32}$/)
      .describe('The name of the member, followed by # and an ID of its process.'),
    service: z
      .string()
      .regex(/^([A-Za-z][\w-]{0,63})?$/)
      .describe('Empty for `join` and `read`.'),
    token: integer,
    beats: integer.describe('For `take`: the value that was last read.'),
  }),
  responseSchema: resultSchema({
    token: z.number().nullable(),
    rows: z.record(
      z.string(),
      z.object({ owner: z.string().nullable(), token: z.number(), beats: z.number() }),
    ),
    hasRival: z.boolean(),
    words: z.record(
      z.string(),
      z.object({ is: z.enum(['started', 'stopped']), by: z.string(), why: z.string(), at: timestamp }),
    ),
  }),
  handle: async ({ profile, services }, request) => {
    const registry = services.pairRegistry;
    if (registry === null)
      return refusedResult(
        'LS_REGISTRY_ELSEWHERE',
        serviceApiErrors.LS_REGISTRY_ELSEWHERE(profile.pair.name),
      );
    try {
      const response = await registry.request(request);
      return doneResult({ ...response, words: request.type === 'read' ? services.overrides() : {} });
    } catch (failure) {
      return failedResult('LS_REGISTRY_NOBODY', serviceApiErrors.LS_REGISTRY_NOBODY(errorText(failure)));
    }
  },
});
