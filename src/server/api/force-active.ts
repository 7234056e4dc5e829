/**
 * Makes a server active although the record does not allow it. The operator has made sure that the other server is
 * off. Source: PROTOCOL.md §2 Force.
 */
import * as z from 'zod';
import { ignoredOperatorName, resultSchema, serverNameSchema } from '../../admin/index.ts';
import { mayForce, recordFits, serves } from '../../core/pair/index.ts';
import { doneResult, failedResult, endpoint, refusedInThisState } from './admin-endpoint.ts';

export const forceActiveEndpoint = endpoint({
  role: 'decide',
  meaning: 'Makes the server active although the record does not allow it. This is a last resort.',
  requestSchema: z.object({ by: ignoredOperatorName, why: z.string().min(1) }),
  expectedBody: 'a JSON object with why',
  responseSchema: resultSchema({ epoch: z.number(), nowServing: serverNameSchema }),
  event: ({ why }, { principal }) => ({ order: 'force-active', why: `${principal.name}: ${why}` }),
  handle: async ({ profile, pair, replication, status, clock }, { why }, { principal }) => {
    if (serves(pair.state)) return refusedInThisState('this server is already active');
    if (pair.state !== 'WAITING')
      return refusedInThisState(
        `this server is ${pair.state}, but only a server in state WAITING can be forced`,
      );
    const refusal = mayForce(replication.replica.view(), pair.peerServes);
    if (refusal !== null) return refusedInThisState(refusal);
    const request = { by: principal.name, why, at: new Date(clock.wall()).toISOString() };
    const known = replication.replica.view().recordSeen;
    if (
      known !== null &&
      !recordFits({ ...known, forced: [...known.forced, { ...request, epoch: known.epoch }] })
    )
      return refusedInThisState('the reason is too long for the record; use a shorter one');
    pair.emit({ type: 'forceAsked', request });
    const { claimTimeout, keeperTimeout } = profile.timing;
    await status.waitUntil(
      () => serves(pair.state) || pair.context.force === null,
      claimTimeout + 3 * keeperTimeout,
    );
    await status.waitUntil(() => serves(pair.state) || !pair.isClaiming, claimTimeout);
    return serves(pair.state)
      ? doneResult({ epoch: pair.context.claim?.epoch ?? 0, nowServing: profile.server })
      : failedResult('LS_FORCE_FAILED', status.current().why);
  },
});
