/**
 * `version.json` states which release last wrote a store and which formats the store uses. Stores of the
 * first release have none. It is read before any other file of the store, so a program that is too old leaves
 * the store as it is.
 * Source: PROTOCOL.md §2 Formats.
 */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import * as z from 'zod';
import { parseJson } from '../../core/events/index.ts';
import { covers, FIRST_FORMATS, type StoreFormats } from '../../core/pair/index.ts';
import { storageErrorReason } from '../journal/index.ts';
import { writeFileDurably } from '../platform/index.ts';
import { StoreError, storeErrors } from './errors.ts';

/** The program that opens a store: its version, and the formats that it knows. */
export type StoreProgram = Readonly<{ program: string; knows: StoreFormats }>;
export type StoreVersion = Readonly<{ program: string; uses: StoreFormats }>;

const FIRST: StoreVersion = {
  program: '0.1.0',
  uses: { journal: FIRST_FORMATS.journal, store: FIRST_FORMATS.store },
};

const number = z.int().positive();
/** Other keys are ignored, because a later release may have added some. */
const versionSchema = z.object({
  program: z.string(),
  uses: z.object({ journal: number, store: number }),
});

const pathIn = (directory: string): string => join(directory, 'version.json');

/** Durable when it fulfils. */
export const writeVersion = (directory: string, version: StoreVersion): Promise<void> =>
  writeFileDurably(pathIn(directory), `${JSON.stringify(version, null, 2)}\n`);

/** Rejects with `LS_STORE_NEWER` if the store uses formats that `knows` does not include. Changes nothing. */
export async function readVersion(directory: string, knows: StoreFormats): Promise<StoreVersion> {
  const version = await stored(directory);
  if (covers(knows, version.uses)) return version;
  throw new StoreError('LS_STORE_NEWER', storeErrors.LS_STORE_NEWER(directory, version.program));
}

export const isVersion = (text: string): boolean => versionSchema.safeParse(parseJson(text)).success;

async function stored(directory: string): Promise<StoreVersion> {
  try {
    return versionSchema.parse(JSON.parse(await readFile(pathIn(directory), 'utf8')));
  } catch (error) {
    const why = error instanceof z.ZodError ? 'it has another format' : storageErrorReason(error);
    if (why === 'ENOENT') return FIRST;
    throw new StoreError('LS_STORE_IDENTITY', storeErrors.LS_STORE_IDENTITY(pathIn(directory), why));
  }
}
