/**
 * A note beside the stores that the current one comes from a backup and has not been active since. Only the advice
 * for operators uses it, so a missing or damaged note counts as none.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { rm, writeDurably } from '../io/side-process/index.ts';

/** `backupAt`: the time of the backup. `seq`: its last entry. */
const noteSchema = z.object({ storeId: z.string(), backupAt: z.number(), seq: z.number() });
export type RestoreNote = Readonly<z.infer<typeof noteSchema>>;

const pathIn = (root: string): string => join(root, 'restored.json');

export const writeRestoreNote = (root: string, note: RestoreNote): Promise<void> =>
  writeDurably(pathIn(root), JSON.stringify(note));

/** Returns null unless the note is about the current store. */
export function readRestoreNote(root: string): RestoreNote | null {
  try {
    const note = noteSchema.parse(JSON.parse(readFileSync(pathIn(root), 'utf8')));
    return readFileSync(join(root, 'current'), 'utf8').trim() === note.storeId ? note : null;
  } catch {
    return null;
  }
}

export const removeRestoreNote = (root: string): Promise<void> =>
  rm(pathIn(root), { force: true }).catch(() => undefined);
