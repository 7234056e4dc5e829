/** Checks this server's store, and takes an operator's decisions about damage. Source: PROTOCOL.md §2 Repair. */
import * as z from 'zod';
import { resultSchema } from '../../admin/index.ts';
import { lossesText, lostMessages } from '../../core/verdict/index.ts';
import { CHECK_RESULTS } from '../../runtime/replication/index.ts';
import { unconfirmedResult, withCommitTimeout } from '../commit-timeout.ts';
import type { ServerContext } from '../context.ts';
import { type IntegrityReport, lossesSchema } from '../../reports/index.ts';
import { doneResult, endpoint, refusedResult } from './admin-endpoint.ts';

export function integrityReportOf({ replication, repair }: ServerContext): IntegrityReport {
  const { wholeAt, repairs } = replication.replica.integrity.record;
  return { wholeAt, repairs, lost: repair.losses.unconfirmed };
}

export const storeEndpoint = endpoint({
  role: 'look',
  meaning: "Returns the progress or result of the last check of this server's store.",
  responseSchema: z.object({
    isServing: z.boolean(),
    check: z
      .object({
        number: z.number().describe('Counts the checks since the server started.'),
        bytes: z.number().describe('Read so far.'),
        result: z.enum(CHECK_RESULTS).nullable().describe('Null while it is running.'),
        why: z.string().describe('The first damage, or the reason for the interruption.'),
      })
      .nullable(),
    lastDamage: z
      .object({ number: z.number(), why: z.string() })
      .nullable()
      .describe('From the last check that found any, even if it is repaired by now.'),
    damaged: lossesSchema
      .nullable()
      .describe('The messages that the active server could give up; null while it is looking for them.'),
    whyNotGiveUp: z.string().nullable(),
  }),
  handle: ({ repair, pair }) => ({
    isServing: pair.takesClients,
    check: repair.check.report,
    lastDamage: repair.check.lastDamage,
    damaged: repair.damaged,
    whyNotGiveUp: repair.whyNotGiveUp(),
  }),
});

export const storeCheckEndpoint = endpoint({
  role: 'run',
  meaning: "Starts a check of this server's whole store, in place of one that is running.",
  requestSchema: z.strictObject({}),
  responseSchema: resultSchema({ number: z.number().describe('As in `GET /store`.') }),
  event: () => ({ order: 'store', why: 'check' }),
  handle: ({ repair }) => doneResult({ number: repair.check.start() }),
});

export const storeGiveUpEndpoint = endpoint({
  role: 'decide',
  meaning: "Gives up the active server's damaged messages. The other server then copies its store.",
  requestSchema: z.strictObject({
    messages: z.int().min(0).describe('The request is refused if more than this many are damaged.'),
  }),
  responseSchema: resultSchema({ lost: lossesSchema }),
  needsActive: () => true,
  event: ({ messages }) => ({ order: 'store', why: `give up damaged messages: ${messages}` }),
  handle: async ({ repair }, { messages }) => {
    const damaged = repair.damaged ?? [];
    const why =
      repair.whyNotGiveUp() ??
      (lostMessages(damaged) > messages ? `there are now ${lossesText(damaged)}. Repeat the command` : null);
    if (why !== null) return refusedResult('LS_STORE_REFUSED', `nothing was given up: ${why}`);
    const lost = await repair.giveUp();
    return lost === null ? unconfirmedResult() : doneResult({ lost });
  },
});

export const storeConfirmLossEndpoint = endpoint({
  role: 'decide',
  meaning: 'Ends the report of damaged messages that were given up, in the status and in alerts.',
  requestSchema: z.strictObject({}),
  responseSchema: resultSchema({ lost: lossesSchema }),
  needsActive: () => true,
  event: () => ({ order: 'store', why: 'confirm the loss of damaged messages' }),
  handle: async (server) => {
    const {
      repair: { losses },
      salvage,
    } = server;
    const lost = losses.unconfirmed;
    const confirmed = losses.confirm().then(() => salvage.lossesChanged());
    return (await withCommitTimeout(server, confirmed)) === 'unconfirmed'
      ? unconfirmedResult()
      : doneResult({ lost });
  },
});

export const storeRemoveOutdatedEndpoint = endpoint({
  role: 'decide',
  meaning:
    "Removes this server's outdated store, if a full synchronisation has no space beside it. Check the other store first.",
  requestSchema: z.strictObject({
    isDryRun: z.boolean().optional().describe('True: only report a refusal.'),
  }),
  responseSchema: resultSchema({}),
  event: ({ isDryRun }) => (isDryRun === true ? null : { order: 'store', why: 'remove the outdated store' }),
  handle: async ({ repair }, { isDryRun }) => {
    const why = repair.whyNotRemove() ?? (isDryRun === true ? null : await repair.removeOutdated());
    return why === null
      ? doneResult({})
      : refusedResult('LS_STORE_REFUSED', `the store was not removed: ${why}`);
  },
});
