/**
 * A note beside the stores that the current one comes from a backup. The server starts a quarantine because of it, and
 * advises operators.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { rm, writeDurably } from '../io/side-process/index.ts';

/**
 * `backupAt`: the time of the backup. `seq`: its last entry. `isOver`: a server has been active since.
 * `formerPairId`: of the replaced store, if the backup has another.
 */
export type RestoreNote = Readonly<{
  storeId: string;
  backupAt: number;
  seq: number;
  isOver?: boolean;
  formerPairId?: string | undefined;
}>;

const pathIn = (root: string): string => join(root, 'restored.json');

export const writeRestoreNote = (root: string, note: RestoreNote): Promise<void> =>
  writeDurably(pathIn(root), JSON.stringify(note));

/** Returns null unless the note is about the current store. */
export function readRestoreNote(root: string): RestoreNote | null {
  try {
    // Checked by hand, because `lockstep status` reads it, and loading zod would slow that down.
    const { storeId, backupAt, seq, isOver, formerPairId } = JSON.parse(
      readFileSync(pathIn(root), 'utf8'),
    ) as Record<string, unknown>;
    const current = readFileSync(join(root, 'current'), 'utf8').trim();
    const isValid = storeId === current && typeof backupAt === 'number' && typeof seq === 'number';
    return isValid
      ? {
          storeId: current,
          backupAt,
          seq,
          isOver: isOver === true,
          ...(typeof formerPairId === 'string' && { formerPairId }),
        }
      : null;
  } catch {
    return null;
  }
}

export const removeRestoreNote = (root: string): Promise<void> =>
  rm(pathIn(root), { force: true }).catch(() => undefined);
