/**
 * Defines the endpoint through which members use the pair's registry, which records which member has which service.
 * Either server accepts the request.
 */
import * as z from 'zod';
import { report, time } from '../../admin/index.ts';
import { errorText } from '../../base/index.ts';
import { serviceOrderFaults } from '../faults.ts';
import { done, failed, order, refused } from './order.ts';

const whole = z.int().nonnegative();

export const registryOrder = order({
  role: 'member',
  meaning: 'Reads the service registry, or takes, keeps or releases a service. Members use this.',
  takes: z.strictObject({
    type: z.enum(['join', 'read', 'take', 'keep', 'free']),
    by: z
      .string()
      .regex(/^[\w.@-]{1,64}#\w{1,32}$/)
      .describe('The name of the member, followed by # and an ID of its process.'),
    service: z
      .string()
      .regex(/^([A-Za-z][\w-]{0,63})?$/)
      .describe('Empty for `join` and `read`.'),
    token: whole,
    beats: whole.describe('For `take`: the value that was last read.'),
  }),
  answers: report({
    token: z.number().nullable(),
    rows: z.record(
      z.string(),
      z.object({ owner: z.string().nullable(), token: z.number(), beats: z.number() }),
    ),
    hasRival: z.boolean(),
    words: z.record(
      z.string(),
      z.object({ is: z.enum(['started', 'stopped']), by: z.string(), why: z.string(), at: time }),
    ),
  }),
  act: async ({ profile, services }, question) => {
    const registry = services.pairRegistry;
    if (registry === null)
      return refused('LS_REGISTRY_ELSEWHERE', serviceOrderFaults.LS_REGISTRY_ELSEWHERE(profile.pair.name));
    try {
      const answer = await registry.ask(question);
      return done({ ...answer, words: question.type === 'read' ? services.words() : {} });
    } catch (failure) {
      return failed('LS_REGISTRY_NOBODY', serviceOrderFaults.LS_REGISTRY_NOBODY(errorText(failure)));
    }
  },
});
