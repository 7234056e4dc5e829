/** What a server reports about its store: damage, missing messages and an unfinished upgrade. */
import * as z from 'zod';
import { listOf, serverNameSchema, type Report } from './schema.ts';

const loss = z.object({
  name: z.string().describe('A queue or session, with its kind.'),
  messages: z.number(),
});
export type DamageLoss = Report<typeof loss>;

export const lossesSchema = listOf(loss);

export const integritySchema = z.object({
  wholeAt: z.number().nullable().describe('When a check last found the store whole; null if none has.'),
  repairs: listOf(z.number()).describe(
    "When a damaged store was last replaced by a copy of the other server's.",
  ),
  lost: lossesSchema.describe('Damaged messages that were given up, until an operator confirms the loss.'),
});
export type IntegrityReport = Report<typeof integritySchema>;

export const salvageReportSchema = z.object({
  id: z.string().describe('For `lockstep salvage`.'),
  server: serverNameSchema.describe('The server that has the messages.'),
  messages: z.number(),
  acknowledged: z.number().describe('How many of them are known to have been acknowledged.'),
  isExact: z.boolean().describe('False if there may be more messages than were counted.'),
});
export type SalvageReport = Report<typeof salvageReportSchema>;

export const upgradeSchema = z.object({
  waitsFor: z
    .enum(['release', 'sync', 'hold'])
    .describe(
      'release: `server` runs an earlier release. sync: the pair has no standby. hold: `server` has `store.keepCompatibleWith`.',
    ),
  server: serverNameSchema,
});
export type UpgradeReport = Report<typeof upgradeSchema>;
