/** Reports an unfinished upgrade, and takes its last step. Source: PROTOCOL.md §2 Formats. */
import * as z from 'zod';
import { resultSchema } from '../../admin/index.ts';
import { otherServer } from '../../base/index.ts';
import { isVirgin } from '../../core/pair/index.ts';
import { upgradeRefusalText } from '../../core/verdict/index.ts';
import { unconfirmedResult, withCommitTimeout } from '../commit-timeout.ts';
import type { ServerContext } from '../context.ts';
import type { UpgradeReport } from '../../reports/index.ts';
import { doneResult, endpoint, refusedResult } from './admin-endpoint.ts';

/** Returns null if the pair is current, or about to be. An empty store belongs to no pair yet. */
export function upgradeReportOf({ replication, pair, profile }: ServerContext): UpgradeReport | null {
  const { formats, replica } = replication;
  const { obstacle } = formats;
  if (obstacle === null || isVirgin(replica.view())) return null;
  const isOwn = obstacle === 'hold' && pair.upgradePeer?.holdsUpgrade !== true;
  return { waitsFor: obstacle, server: isOwn ? profile.server : otherServer(profile.server) };
}

export const storeUpgradeEndpoint = endpoint({
  role: 'decide',
  meaning:
    "Moves both stores to this release's format, which is permanent. The pair does this by itself, unless a profile holds it.",
  requestSchema: z.strictObject({
    raiseFormat: z
      .boolean()
      .optional()
      .describe('True: do it although a profile has `store.keepCompatibleWith`.'),
  }),
  responseSchema: resultSchema({
    wasCurrent: z.boolean().describe('True if the stores had that format already.'),
  }),
  needsActive: () => true,
  event: () => ({ order: 'store', why: 'upgrade the format' }),
  handle: async (server, { raiseFormat = false }) => {
    const { formats } = server.replication;
    const [upgrade, wasCurrent] = [upgradeReportOf(server), formats.isCurrent];
    if (upgrade !== null && !(upgrade.waitsFor === 'hold' && raiseFormat))
      return refusedResult('LS_STORE_UPGRADE', upgradeRefusalText(upgrade));
    const isDone = (await withCommitTimeout(server, formats.takeStep())) === null;
    return isDone ? doneResult({ wasCurrent }) : unconfirmedResult();
  },
});
