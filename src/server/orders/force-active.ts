/**
 * Makes a server active although the record does not allow it. The operator has made sure that the other server is
 * off. Source: PROTOCOL.md §2 Force.
 */
import * as z from 'zod';
import { named, report, serverName } from '../../admin/index.ts';
import { mayForce, recordFits, serves } from '../../core/pair/index.ts';
import { done, failed, order, refusedNow } from './order.ts';

export const forceActive = order({
  role: 'decide',
  meaning: 'Makes the server active although the record does not allow it. This is a last resort.',
  takes: z.object({ by: named, why: z.string().min(1) }),
  wanted: 'a JSON object with why',
  answers: report({ epoch: z.number(), nowServing: serverName }),
  event: ({ why }, { who }) => ({ order: 'force-active', why: `${who.name}: ${why}` }),
  act: async ({ profile, pair, replication, standing, clock }, { why }, { who }) => {
    if (serves(pair.state)) return refusedNow('this server is already active');
    if (pair.state !== 'WAITING')
      return refusedNow(`this server is ${pair.state}, but only a server in state WAITING can be forced`);
    const refusal = mayForce(replication.replica.view(), pair.peerServes);
    if (refusal !== null) return refusedNow(refusal);
    const word = { by: who.name, why, at: new Date(clock.wall()).toISOString() };
    const known = replication.replica.view().recordSeen;
    if (
      known !== null &&
      !recordFits({ ...known, forced: [...known.forced, { ...word, epoch: known.epoch }] })
    )
      return refusedNow('the reason is too long for the record; use a shorter one');
    pair.tell({ type: 'forceAsked', word });
    const { claimTimeout, keeperTimeout } = profile.timing;
    await standing.until(
      () => serves(pair.state) || pair.memory.force === null,
      claimTimeout + 3 * keeperTimeout,
    );
    await standing.until(() => serves(pair.state) || !pair.isClaiming, claimTimeout);
    return serves(pair.state)
      ? done({ epoch: pair.memory.claim?.epoch ?? 0, nowServing: profile.server })
      : failed('LS_FORCE_FAILED', standing.now().why);
  },
});
