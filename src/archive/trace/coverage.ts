/** Which entries the index files of a timeline cover, and which properties they have. */
import { join } from 'node:path';
import * as z from 'zod';
import { platform } from '../../io/platform/index.ts';
import { readJson, readTimelines, writeJson, type IndexFile, type Timeline } from '../directory.ts';

const SETTINGS_FILE = 'index.json';
const settingsSchema = z.object({ properties: z.array(z.string()) });

/** What has no index: the entries after `after` through `through`, or the messages in the base backup of entry `after`. */
export type Missing = Readonly<{ kind: 'entries' | 'base'; after: number; through: number }>;

/** An earlier file has the entries before `from`. */
export type UsedFile = IndexFile & Readonly<{ from: number }>;

/** Returns the files that a trace needs, oldest first. Others were replaced by a larger one, and will be deleted. */
export function usedFiles(timeline: Timeline): UsedFile[] {
  const used = baseFiles(timeline).map((file) => ({ ...file, from: 0 }));
  let next = 0;
  const files = timeline.indexes.filter(({ kind }) => kind === 'entries');
  for (const file of files.sort((a, b) => a.first - b.first || b.last - a.last)) {
    if (file.last >= next) used.push({ ...file, from: Math.max(next, file.first) });
    next = Math.max(next, file.last + 1);
  }
  return used;
}

/** Only the oldest base backup needs them. Returns none unless it has all. */
function baseFiles({ indexes, bases: [base] }: Timeline): IndexFile[] {
  const files = indexes.filter(({ kind, last }) => kind !== 'entries' && last === base?.seq);
  return files.some(({ kind, parts }) => kind === 'base' && parts === files.length) ? files : [];
}

/** Returns 0 if none is. */
export const lastIndexed = ({ indexes }: Timeline): number =>
  indexes.reduce((max, { kind, last }) => (kind === 'entries' ? Math.max(max, last) : max), 0);

/** Returns it oldest first, up to entry `end`. Each range lies between two base backups, so that damage affects only one. */
export function missingIn(timeline: Timeline, end: number): Missing[] {
  const [first] = timeline.bases;
  if (first === undefined) return [];
  const used = usedFiles(timeline);
  const missing: Missing[] = [];
  if (used.every(({ kind }) => kind === 'entries'))
    missing.push({ kind: 'base', after: first.seq, through: first.seq });
  let after = first.seq;
  for (const { first: next, last } of [
    ...used.filter(({ kind }) => kind === 'entries'),
    { first: Infinity, last: 0 },
  ]) {
    const stop = Math.min(next - 1, end);
    for (const through of [...timeline.bases.map(({ seq }) => seq).filter((seq) => seq < stop), stop])
      if (through > after) missing.push({ kind: 'entries', after, through: (after = through) });
    after = Math.max(after, last);
  }
  return missing;
}

export const readProperties = async (directory: string): Promise<readonly string[]> =>
  (await readJson(join(directory, SETTINGS_FILE), settingsSchema))?.properties ?? [];

/** A new property needs a new index. Returns true if it has deleted one for that. */
export async function setProperties(directory: string, properties: readonly string[]): Promise<boolean> {
  const before = await readProperties(directory);
  const isKept = properties.every((name) => before.includes(name));
  const outdated = isKept ? [] : (await readTimelines(directory)).flatMap(({ indexes }) => indexes);
  for (const { path } of outdated) await platform.remove(path, { force: true });
  if (!isKept || before.length > properties.length)
    await writeJson(join(directory, SETTINGS_FILE), { properties });
  return outdated.length > 0;
}
