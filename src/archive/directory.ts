/** The files of an archive, which commands may read while it runs. docs/internals/archive.md describes them. */
import { statSync } from 'node:fs';
import { readdir, readFile, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import * as z from 'zod';
import { errorText, nullIfMissing } from '../base/index.ts';
import { writeFileDurably } from '../io/platform/index.ts';
import { archiveCheckSchema, archiveGapSchema, timestamp } from '../reports/index.ts';
import { archiveError } from './errors.ts';

export const FORMAT = 1;
export const [FORMAT_FILE, FACTS_FILE] = ['archive.format', 'timeline.json'];
/** Ends the name of whatever is not complete. A start deletes it. */
export const UNFINISHED = '.new';

const FILE_NAME = /^(\d{20})(?:\.seg|-(\d+)\.backup|-(?:(part|base)-)?(\d+)\.index)$/;

/** The disk may be the witness's too, so the archive leaves this much of it free. */
const RESERVE = { bytes: 256 * 1024 * 1024, part: 0.05 } as const;

const factsSchema = z.object({
  /** What is missing between the previous timeline and this one. */
  gap: archiveGapSchema.nullable(),
  /** The entries through `seq` are all that was acknowledged until `at`. */
  complete: z.object({ seq: z.int(), at: timestamp }),
  formats: z.object({ journal: z.int(), store: z.int() }),
  shortenedAt: timestamp.nullable(),
});
export type TimelineFacts = Readonly<z.infer<typeof factsSchema>>;

/** `isChainBroken`: the base backup may be whole, but the entries after it are not. */
const checkSchema = archiveCheckSchema.extend({ isChainBroken: z.boolean().optional() });
type Check = Readonly<z.infer<typeof checkSchema>>;

/** `at`: on the active server's clock, and not before the time of entry `seq`. */
export type Base = Readonly<{ path: string; seq: number; at: number; bytes: number; check: Check | null }>;
type SegmentFile = Readonly<{ path: string; firstSeq: number; bytes: number }>;
/**
 * `entries`: it is about those from `first` through `last`. The others are about the messages in the base backup of entry
 * `last`. There are `parts` of them, a number that only the one of the kind `base` has.
 */
export type IndexFile = Readonly<{
  path: string;
  kind: 'entries' | 'part' | 'base';
  first: number;
  last: number;
  parts: number;
  bytes: number;
}>;

/** Base backups and an unbroken chain of entries, each oldest first. */
export type Timeline = Readonly<{
  number: number;
  path: string;
  facts: TimelineFacts;
  bases: readonly Base[];
  segments: readonly SegmentFile[];
  indexes: readonly IndexFile[];
}>;

export const timelinePath = (directory: string, number: number): string =>
  join(directory, String(number).padStart(6, '0'));
export const baseName = (seq: number, at: number): string =>
  `${String(seq).padStart(20, '0')}-${Math.ceil(at)}.backup`;
export const indexName = (first: number, rest: number | `${'part' | 'base'}-${number}`): string =>
  `${String(first).padStart(20, '0')}-${rest}.index`;
export const checkPath = ({ path }: Pick<Base, 'path'>): string => `${path}.check`;

export const sizeOf = (timelines: readonly Timeline[]): number =>
  timelines
    .flatMap(({ bases, segments, indexes }) => [...bases, ...segments, ...indexes])
    .reduce((sum, { bytes }) => sum + bytes, 0);

/** What is known from a base backup alone. Its date is a moment after its last entry, so that moment is not covered. */
export const completeWith = (base: Base | undefined): TimelineFacts['complete'] => ({
  seq: base?.seq ?? 0,
  at: (base?.at ?? 1) - 1,
});

/** Returns false if the directory has no archive. Rejects if it is of a later release. */
export async function hasArchive(directory: string): Promise<boolean> {
  const text = await readFile(join(directory, FORMAT_FILE), 'utf8').catch(nullIfMissing);
  if (Number(text) > FORMAT) throw archiveError('LS_ARCHIVE_NEWER', directory);
  return text !== null;
}

export async function requireArchive(directory: string): Promise<void> {
  const isThere = await hasArchive(directory).catch((error: unknown) => {
    if (error instanceof Error && 'errno' in error)
      throw archiveError('LS_ARCHIVE_DIRECTORY', directory, errorText(error));
    throw error;
  });
  if (!isThere) throw archiveError('LS_ARCHIVE_DIRECTORY', directory, 'it has no archive');
}

/** Returns them oldest first. */
export async function readTimelines(directory: string): Promise<Timeline[]> {
  const numbers = (await readdir(directory)).filter((name) => /^\d{6}$/.test(name)).sort();
  const timelines: Timeline[] = [];
  for (const number of numbers) timelines.push(await readTimeline(directory, Number(number)));
  return timelines;
}

export async function readTimeline(directory: string, number: number): Promise<Timeline> {
  const path = timelinePath(directory, number);
  // First, so that the segments have at least what it says.
  const stored = await readJson(join(path, FACTS_FILE), factsSchema);
  const names = ((await readdir(path).catch(nullIfMissing)) ?? []).sort();
  const [bases, segments, indexes]: [Base[], SegmentFile[], IndexFile[]] = [[], [], []];
  for (const name of names) {
    const [, digits, at, kind, count] = FILE_NAME.exec(name) ?? [];
    const [file, seq] = [join(path, name), Number(digits)];
    // There are thousands, and an asynchronous call takes ten times as long.
    const bytes = digits === undefined ? undefined : statSync(file, { throwIfNoEntry: false })?.size;
    if (bytes === undefined) continue;
    if (at !== undefined) {
      const check = await readJson(checkPath({ path: file }), checkSchema);
      bases.push({ path: file, seq, at: Number(at), bytes, check });
    } else if (count === undefined) segments.push({ path: file, firstSeq: seq, bytes });
    else if (kind === 'part' || kind === 'base')
      indexes.push({ path: file, kind, first: seq, last: seq, parts: Number(count), bytes });
    else indexes.push({ path: file, kind: 'entries', first: seq, last: Number(count), parts: 1, bytes });
  }
  const facts = stored ?? {
    ...{ gap: null, shortenedAt: null },
    ...{ complete: completeWith(bases.at(-1)), formats: { journal: 1, store: 1 } },
  };
  return { number, path, facts, bases, segments, indexes };
}

/** Returns null if the file is missing or damaged. No restore depends on such a file. */
export async function readJson<T>(path: string, schema: z.ZodType<T>): Promise<T | null> {
  try {
    return schema.parse(JSON.parse(await readFile(path, 'utf8')));
  } catch {
    return null;
  }
}

export const writeJson = (path: string, value: unknown): Promise<void> =>
  writeFileDurably(path, `${JSON.stringify(value)}\n`);

/** `usable`: the free space without the reserve, which may be negative. */
export async function diskOf(
  directory: string,
): Promise<Readonly<{ size: number; free: number; usable: number }>> {
  const { bsize, blocks, bavail } = await statfs(directory);
  const [size, free] = [bsize * blocks, bsize * bavail];
  return { size, free, usable: free - Math.min(RESERVE.bytes, RESERVE.part * size) };
}

export async function requireSpace(directory: string, bytes: number): Promise<void> {
  const { free, usable } = await diskOf(directory);
  if (usable < bytes) throw archiveError('LS_ARCHIVE_FULL', directory, free);
}
