/** What a server reports about services, floating addresses and repositories. */
import * as z from 'zod';
import { listOf, timestamp, type Report } from './schema.ts';

export const serviceSchema = z.object({
  name: z.string(),
  state: z.enum(['runs', 'begins', 'ends', 'stuck', 'done', 'failed', 'stopped', 'waits', 'stands by']),
  since: z.number(),
  token: z.number().nullable().describe('Token of the running program; null if none is running.'),
  why: z.string(),
  holdsForMs: z
    .number()
    .describe('Time for which this server is guaranteed to keep the service; 0 if it does not have it.'),
  missingSince: z
    .number()
    .optional()
    .describe('Since when it should have been running, although no server is known to run it.'),
  isBlocked: z
    .boolean()
    .optional()
    .describe('It is running, but the files of its folder wait. `why` has the reason.'),
});
export type ServiceView = Report<typeof serviceSchema>;

export const addressSchema = z.object({
  name: z.string(),
  address: z.string(),
  interface: z.string(),
  is: z.string(),
  why: z.string(),
});
export type FloatingAddressStatus = Report<typeof addressSchema>;

export const repositorySummarySchema = z.object({
  name: z.string(),
  state: z.enum(['alike', 'copying', 'changed', 'waits', 'stopped', 'shared', 'empty']),
  text: z.string(),
  generation: z
    .number()
    .describe('Generation of the list of files that both servers have; 0 if there is none yet.'),
});

export const repositorySchema = z.object({
  ...repositorySummarySchema.shape,
  path: z.string(),
  sync: z.string(),
  files: z.number(),
  bytes: z.number(),
  checkedAt: timestamp,
  different: z.object({ count: z.number(), paths: listOf(z.string()) }),
  coming: z.object({ files: z.number(), bytes: z.number() }),
  leftOut: z.record(z.string(), z.string()).describe('Files that are not copied, with the reason.'),
});
export type RepositoryView = Report<typeof repositorySchema>;
