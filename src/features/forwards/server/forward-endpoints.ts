/** Defines the endpoints that list and control forwards, which send messages to other systems. */
import * as z from 'zod';
import { AdminError, adminErrors, listOf, resultSchema } from '../../../admin/index.ts';
import { turnsOf } from '../../../base/index.ts';
import { seesPreviews } from '../../../server/api/visibility.ts';
import { addressOrigin } from '../core/index.ts';
import { serves } from '../../../core/pair/index.ts';
import { deadLetterOwnerOf, forwardQueueName, withOtherProfile } from '../runtime/index.ts';
import { withCommitTimeout, unconfirmedResult } from '../../../server/commit-timeout.ts';
import { forwardApiErrors } from '../../../server/errors.ts';
import type { ServerContext } from '../../../server/context.ts';
import {
  deadLetterSchema,
  DEAD_LETTERS_SHOWN_MAX,
  listDeadLetters,
} from '../../../server/api/dead-letters.ts';
import { doneResult, endpoint, refusedResult } from '../../../server/api/admin-endpoint.ts';
import { queueFactsIn, type QueueReportDeps } from '../../../server/api/queue-facts.ts';
import { type ForwardReport, forwardSchema } from '../../../reports/index.ts';
import { tryForwardOfFile } from './try-forward.ts';

/** A queue that takes longer than this to fill is treated as never filling. */
const TIME_TO_FULL_MS_MAX = 365 * 86_400_000;

export function forwardReportsOf(
  server: QueueReportDeps & Pick<ServerContext, 'forwards' | 'settings' | 'readiness'>,
): ForwardReport[] {
  const unreachable = server.readiness.whyUnready('forward');
  const factsOf = queueFactsIn(server);
  return server.forwards.list().map((status) => ({
    ...withOtherProfile(status, () => server.settings.differs('forwards')),
    unreachable: unreachable.get(status.name) ?? null,
    to: status.to === null ? null : addressOrigin(status.to),
    roomMs: status.roomMs !== null && status.roomMs < TIME_TO_FULL_MS_MAX ? status.roomMs : null,
    ...factsOf(forwardQueueName(status.name)),
    ...(status.queue !== undefined && { fill: factsOf(status.queue).fill }),
  }));
}

export const forwardsEndpoint = endpoint({
  role: 'look',
  meaning: 'Lists the forwards with their states, and the messages that were set aside.',
  query: {
    name: 'name of a forward: adds `from`',
    aside: `name of a forward: adds the oldest ${DEAD_LETTERS_SHOWN_MAX} of its messages that were set aside`,
  },
  responseSchema: z.object({
    isServing: z.boolean(),
    forwards: listOf(forwardSchema),
    from: listOf(z.string())
      .optional()
      .describe(
        'Filters of the topics that the forward sends, or its queue. Absent if it is not in the profile.',
      ),
    aside: listOf(deadLetterSchema).optional(),
  }),
  handle: async (server, _, { query, principal }) => {
    const name = query.get('aside');
    const forwards = forwardReportsOf(server);
    const from = server.profile.forwards[query.get('name') ?? '']?.from;
    const common = { isServing: serves(server.pair.state), forwards, ...(from && { from }) };
    if (name === null) return common;
    if (!forwards.some((one) => one.name === name))
      throw new AdminError('LS_ADMIN_BODY', adminErrors.LS_ADMIN_BODY('the name of a forward'));
    return {
      ...common,
      aside: await turnsOf(server.clock).run(
        listDeadLetters(server.broker, ownerOf(server, name), seesPreviews(server, principal)),
      ),
    };
  },
});

export const forwardCommandEndpoint = endpoint({
  role: 'run',
  meaning:
    "Pauses or resumes a forward, or tests its connection without sending anything. The test uses the forward in this server's profile, even if that is not applied yet.",
  requestSchema: z.discriminatedUnion('type', [
    z.object({ type: z.enum(['pause', 'resume']), name: z.string(), why: z.string() }),
    z.object({ type: z.literal('try'), name: z.string() }),
  ]),
  expectedBody: 'a command for forwards',
  responseSchema: resultSchema({
    trouble: z
      .object({ why: z.string(), todo: z.string() })
      .nullable()
      .describe('Why the connection test failed; null if it succeeded.'),
    warnings: listOf(z.string())
      .optional()
      .describe('What the test found that works, but may not do what you expect.'),
    isUnproven: z
      .literal(true)
      .optional()
      .describe('Present if the test could not show that the forward works. A warning says why.'),
    isApplied: z
      .literal(false)
      .optional()
      .describe('Present if the test used settings of the profile that are not applied yet.'),
  }),
  // Either server may have to connect after a takeover.
  needsActive: ({ type }) => type !== 'try',
  event: (body) =>
    body.type === 'try' ? null : { order: 'forward', why: `${body.type} ${body.name}: ${body.why}` },
  handle: async (server, body, { principal }) => {
    const { forwards } = server;
    const { type, name } = body;
    if (type === 'try') {
      const { result, isApplied } = await tryForwardOfFile(server, name);
      const more = isApplied ? {} : { isApplied };
      return result.kind === 'works'
        ? doneResult({
            trouble: null,
            warnings: result.warnings,
            ...(result.isUnproven && { isUnproven: true }),
            ...more,
          })
        : doneResult({ trouble: { why: result.why, todo: result.todo }, ...more });
    }
    const refusal = await withCommitTimeout(
      server,
      type === 'pause' ? forwards.pause(name, principal.name, body.why) : forwards.resume(name),
    );
    if (refusal === 'unconfirmed') return unconfirmedResult();
    return refusal === null ? doneResult({ trouble: null }) : refusedBy(refusal);
  },
});

export const ownerOf = ({ broker, profile }: ServerContext, name: string): string =>
  deadLetterOwnerOf(broker, profile.forwards, name);

export const refusedBy = (why: string) =>
  refusedResult('LS_FORWARD_ORDER', forwardApiErrors.LS_FORWARD_ORDER(why));
