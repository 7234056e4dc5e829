/** What an archive and a server tell each other every second, and what the status says about an archive. */
import * as z from 'zod';
import { listOf, timestamp, type Report } from './schema.ts';

const reason = z.string().max(2_000);
const count = z.int().nonnegative();

export const archiveGapSchema = z.object({
  from: timestamp,
  to: timestamp,
  why: reason,
});

export const archiveCheckSchema = z.object({
  at: timestamp,
  failure: reason.nullable().describe('Null if the check has passed.'),
});

export const archiveReportSchema = z.object({
  entry: count.describe('The last entry that it has synced.'),
  lagMs: z.number().describe('It has everything that was acknowledged this long ago.'),
  coversFrom: timestamp.nullable().describe('Null until it has its first base backup.'),
  bytes: count,
  stopped: reason.nullable().describe("Why it can't store entries; null if it can."),
  lastGap: archiveGapSchema.nullable(),
  lastCheck: archiveCheckSchema.nullable(),
  shortenedAt: timestamp.nullable().describe('When it last deleted something early, for lack of space.'),
});
export type ArchiveReport = Report<typeof archiveReportSchema>;

export const archiveStatusSchema = z.object({
  name: z.string(),
  silentMs: z.number().describe('Time since its last report, or since this server has expected one.'),
  report: archiveReportSchema.nullable(),
});
export type ArchiveStatus = Report<typeof archiveStatusSchema>;

export const journalOfferSchema = z.object({
  at: timestamp,
  role: z.enum(['active', 'standby', 'none']),
  formats: z.object({ journal: count, store: count }),
  journal: z
    .object({
      pairId: z.string(),
      firstSeq: count,
      appliedSeq: count,
      epochs: listOf(z.object({ epoch: count, claimId: z.string(), firstSeq: count })),
    })
    .nullable()
    .describe('The applied entries that this server still has. Null if its store is incomplete or damaged.'),
});
export type JournalOffer = Report<typeof journalOfferSchema>;
