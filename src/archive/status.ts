/** What an archive says about itself: to the servers, and through a file to `lockstep archive status`. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import * as z from 'zod';
import { errorText } from '../base/index.ts';
import { isLocked, PRIVATE_FILE, platform } from '../io/platform/index.ts';
import { retirementOfferSchema, timestamp, type ArchiveReport } from '../reports/index.ts';
import {
  readJson,
  readTimelines,
  requireArchive,
  requireSpace,
  sizeOf,
  UNFINISHED,
  type Timeline,
} from './directory.ts';

const STATUS_FILE = 'status.json';
/** A report has no longer texts. */
const TEXT_MAX = 1_000;

const serverSchema = z.object({
  host: z.string(),
  port: z.int(),
  address: z.string(),
  /** `order`: the ID of the retirement in the archive's report. Null if the server has not answered. */
  answer: z
    .object({
      isActive: z.boolean(),
      order: z.string().nullable(),
      retirement: retirementOfferSchema.optional(),
    })
    .nullable(),
});
export type ServerProgress = Readonly<z.infer<typeof serverSchema>>;

const progressSchema = z.object({
  at: timestamp,
  pair: z.string(),
  archive: z.string(),
  lagMs: z.number(),
  stopped: z.string().nullable(),
  /** Why each server that does not answer doesn't. */
  unreachable: z.array(z.string()),
  /** The last entry that it has synced. */
  entry: z.int().default(0),
  /** The time of the active server's last answer, on that server's clock. */
  heardAt: timestamp.nullable().default(null),
  servers: z.array(serverSchema).default([]),
});
export type ArchiveProgress = Readonly<z.infer<typeof progressSchema>>;

export function reportOf(
  timelines: readonly Timeline[],
  { entry, lagMs, stopped, promotion }: Pick<ArchiveReport, 'entry' | 'lagMs' | 'stopped' | 'promotion'>,
): ArchiveReport {
  const bases = timelines.flatMap((timeline) => timeline.bases);
  const check = bases.findLast((base) => base.check !== null)?.check;
  return {
    ...{ entry, lagMs, promotion },
    stopped: stopped?.slice(0, TEXT_MAX) ?? null,
    coversFrom: bases[0]?.at ?? null,
    bytes: sizeOf(timelines),
    lastGap: timelines.at(-1)?.facts.gap ?? null,
    lastCheck: check ? { at: check.at, failure: check.failure?.slice(0, TEXT_MAX) ?? null } : null,
    shortenedAt: timelines.at(-1)?.facts.shortenedAt ?? null,
  };
}

export async function writeProgress(directory: string, progress: ArchiveProgress): Promise<void> {
  const path = join(directory, STATUS_FILE);
  await writeFile(path + UNFINISHED, JSON.stringify(progress), { mode: PRIVATE_FILE });
  await platform.rename(path + UNFINISHED, path);
}

export type LocalStatus = Readonly<{
  isRunning: boolean;
  /** As last written; null if it is missing. */
  progress: ArchiveProgress | null;
  timelines: readonly Timeline[];
}>;

export const readProgress = (directory: string): Promise<ArchiveProgress | null> =>
  readJson(join(directory, STATUS_FILE), progressSchema);

export async function readLocalStatus(directory: string): Promise<LocalStatus> {
  await requireArchive(directory);
  const progress = await readProgress(directory);
  // A full disk also keeps the archive from writing that down.
  const whyFull = await requireSpace(directory, 0).then(() => null, errorText);
  return {
    isRunning: isLocked(join(directory, 'server.lock')),
    progress: progress && { ...progress, stopped: progress.stopped ?? whyFull },
    timelines: await readTimelines(directory),
  };
}
