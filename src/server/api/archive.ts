/** What an archive asks of each server, besides backups. Source: docs/internals/archive.md. */
import { AdminError, adminErrors } from '../../admin/index.ts';
import { seq } from '../../core/pair/index.ts';
import { forwardClientId } from '../../features/forwards/runtime/index.ts';
import { paced } from '../../io/backchannel/index.ts';
import { archiveReportSchema, journalOfferSchema } from '../../reports/index.ts';
import { appliedEntries, offeredJournal } from '../../runtime/replication/index.ts';
import { pairLabel } from '../../runtime/server/index.ts';
import type { ServerContext } from '../context.ts';
import { endpoint } from './admin-endpoint.ts';

export const archiveEndpoint = endpoint({
  role: 'decide',
  isForArchives: true,
  meaning: "For archives: takes an archive's report, and returns which entries this server has.",
  requestSchema: archiveReportSchema,
  responseSchema: journalOfferSchema,
  handle: (server, report, { principal: { archive } }) => {
    const { archives, retirement, pair, clock } = server;
    const { replica } = server.replication;
    if (archive !== undefined) {
      // After a move back, the archive of the first move still reports that promotion.
      const isForeign = report.promotion && report.promotion.pairId !== replica.store.identity.pairId;
      const promotion = isForeign ? null : report.promotion;
      archives.onReport(archive, { ...report, promotion });
      retirement.onReport(archive, promotion);
    }
    return {
      at: clock.wall(),
      role: pair.takesClients ? 'active' : pair.state === 'PASSIVE' ? 'standby' : 'none',
      formats: replica.store.uses,
      journal: offeredJournal(replica, retirement.finalSeq()),
      retirement: { ...retirement.offerTo(archive, report.promotion), warnings: moveWarnings(server) },
    } as const;
  },
});

/** The other broker keeps messages for a client ID, and the default one changes with the pair's identity. */
function moveWarnings({ profile, replication }: ServerContext): string[] {
  const label = pairLabel(profile.pair.name, replication.replica.store.identity.pairId ?? '');
  return Object.entries(profile.forwards)
    .filter(([, { enabled, back, mqtt }]) => enabled && back.from.length > 0 && mqtt.clientId === '')
    .map(
      ([name, forward]) =>
        `The forward ${name} misses what the other broker keeps for it, unless the second site sets its mqtt.clientId to ${forwardClientId({ name, forward }, label)}`,
    );
}

export const journalEndpoint = endpoint({
  // The entries contain the messages of all clients.
  role: 'decide',
  isForArchives: true,
  meaning: 'For archives: streams the committed entries of the journal, while this server has them.',
  query: { after: 'the number of the entry after which the stream starts' },
  responseSchema: 'application/octet-stream',
  handle: (
    { archives, retirement, replication, pair, openLineProbe, clock },
    _,
    { principal, query, isLocal },
  ) => {
    const after = query.get('after') ?? '';
    if (!/^\d{1,15}$/.test(after))
      throw new AdminError('LS_ADMIN_BODY', adminErrors.LS_ADMIN_BODY('the number of an entry as after'));
    let isWanted = true;
    const close = (): void => void (isWanted = false);
    if (principal.archive !== undefined) archives.onStream(principal.archive, close);
    const bytes = appliedEntries(replication.replica, seq(Number(after)), {
      clock,
      isWanted: () => isWanted,
      finalSeq: () => retirement.finalSeq(),
    });
    return { bytes: isLocal || pair.peerHello === null ? bytes : paced(bytes, openLineProbe()), close };
  },
});
