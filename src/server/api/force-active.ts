/**
 * Makes a server active although the record does not allow it: with the store that it has, or after cutting off an entry
 * that it can't apply. Source: PROTOCOL.md §2 Force, Cut.
 */
import * as z from 'zod';
import { listOf, resultSchema, serverNameSchema } from '../../admin/index.ts';
import { mayForce, recordFits, serves, type ForceRequest } from '../../core/pair/index.ts';
import type { ServerContext } from '../context.ts';
import { doneResult, failedResult, endpoint, refusedInThisState, refusedResult } from './admin-endpoint.ts';

const forcedSchema = resultSchema({ epoch: z.number(), nowServing: serverNameSchema });
const RETIRED = 'this server is retired. If the second site is off, run lockstep unretire first';
const TOO_LONG = 'the reason is too long for the record; use a shorter one';

export const forceActiveEndpoint = endpoint({
  role: 'decide',
  meaning: 'Makes the server active although the record does not allow it. This is a last resort.',
  requestSchema: z.object({ why: z.string().min(1) }),
  expectedBody: 'a JSON object with why',
  responseSchema: forcedSchema,
  event: ({ why }, { principal }) => ({ order: 'force-active', why: `${principal.name}: ${why}` }),
  handle: async (server, { why }, { principal }) => {
    const { pair, replication } = server;
    if (serves(pair.state)) return refusedInThisState('this server is already active');
    if (pair.state !== 'WAITING')
      return refusedInThisState(
        `this server is ${pair.state}, but only a server in state WAITING can be forced`,
      );
    const refusal = server.retirement.isRetired
      ? RETIRED
      : mayForce(replication.replica.view(), pair.peerServes);
    if (refusal !== null) return refusedInThisState(refusal);
    const request = forceRequest(server, principal.name, why);
    return request === null ? refusedInThisState(TOO_LONG) : force(server, request);
  },
});

export const storeCutPlanEndpoint = endpoint({
  role: 'decide',
  meaning: 'Returns what `POST /store-cut` would undo on this server, or why it would be refused.',
  responseSchema: resultSchema({
    entry: z.number().describe("The entry that this server can't apply."),
    why: z.string(),
    undone: listOf(z.string()).describe('Lines for people.'),
    isPeerConnected: z.boolean(),
  }),
  handle: async ({ repair }) => {
    const plan = await repair.cut.plan();
    return typeof plan === 'string' ? notCut(plan) : doneResult(plan);
  },
});

export const storeCutEndpoint = endpoint({
  role: 'decide',
  meaning:
    "Sets the store aside, and makes the server active without the entry that it can't apply and all later ones. This is a last resort.",
  requestSchema: z.strictObject({
    entry: z.int().min(1).describe('As in `GET /store-cut`.'),
    why: z.string().min(1),
    isPeerOff: z.boolean().optional().describe('Must be true if the other server is not connected.'),
  }),
  responseSchema: forcedSchema,
  event: ({ entry, why }) => ({ order: 'store', why: `cut before entry ${entry}: ${why}` }),
  handle: async (server, { entry, why, isPeerOff = false }, { principal }) => {
    const request = forceRequest(server, principal.name, `cut before entry ${entry}: ${why}`);
    if (request === null) return notCut(TOO_LONG);
    if (server.retirement.isRetired) return notCut(RETIRED);
    const whyNot = await server.repair.cut.run({ entry, isPeerOff });
    return whyNot === null ? force(server, request) : notCut(whyNot);
  },
});

const notCut = (why: string) => refusedResult('LS_STORE_REFUSED', `nothing was cut: ${why}`);

/** Returns null if the record has no space for it. */
function forceRequest({ replication, clock }: ServerContext, by: string, why: string): ForceRequest | null {
  const request = { by, why, at: new Date(clock.wall()).toISOString() };
  const known = replication.replica.view().recordSeen;
  const fits =
    known === null || recordFits({ ...known, forced: [...known.forced, { ...request, epoch: known.epoch }] });
  return fits ? request : null;
}

async function force({ profile, pair, status, retirement }: ServerContext, request: ForceRequest) {
  await retirement.endWait();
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
}
