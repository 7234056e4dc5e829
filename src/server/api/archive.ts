/** What an archive asks of each server, besides backups. Source: docs/internals/archive.md. */
import { AdminError, adminErrors } from '../../admin/index.ts';
import { seq } from '../../core/pair/index.ts';
import { paced } from '../../io/backchannel/index.ts';
import { archiveReportSchema, journalOfferSchema } from '../../reports/index.ts';
import { appliedEntries, offeredJournal } from '../../runtime/replication/index.ts';
import { endpoint } from './admin-endpoint.ts';

export const archiveEndpoint = endpoint({
  role: 'decide',
  isForArchives: true,
  meaning: "For archives: takes an archive's report, and returns which entries this server has.",
  requestSchema: archiveReportSchema,
  responseSchema: journalOfferSchema,
  handle: ({ archives, replication: { replica }, pair, clock }, report, { principal }) => {
    if (principal.archive !== undefined) archives.onReport(principal.archive, report);
    return {
      at: clock.wall(),
      role: pair.takesClients ? 'active' : pair.state === 'PASSIVE' ? 'standby' : 'none',
      formats: replica.store.uses,
      journal: offeredJournal(replica),
    } as const;
  },
});

export const journalEndpoint = endpoint({
  // The entries contain the messages of all clients.
  role: 'decide',
  isForArchives: true,
  meaning: 'For archives: streams the committed entries of the journal, while this server has them.',
  query: { after: 'the number of the entry after which the stream starts' },
  responseSchema: 'application/octet-stream',
  handle: ({ archives, replication, pair, openLineProbe, clock }, _, { principal, query, isLocal }) => {
    const after = query.get('after') ?? '';
    if (!/^\d{1,15}$/.test(after))
      throw new AdminError('LS_ADMIN_BODY', adminErrors.LS_ADMIN_BODY('the number of an entry as after'));
    let isWanted = true;
    const close = (): void => void (isWanted = false);
    if (principal.archive !== undefined) archives.onStream(principal.archive, close);
    const bytes = appliedEntries(replication.replica, seq(Number(after)), {
      clock,
      isWanted: () => isWanted,
    });
    return { bytes: isLocal || pair.peerHello === null ? bytes : paced(bytes, openLineProbe()), close };
  },
});
