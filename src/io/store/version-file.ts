/**
 * `version.json` states which release last wrote a store and which formats the store uses. It is read before
 * any other file of the store, so a program that is too old leaves the store as it is. Source: PROTOCOL.md §2 Formats.
 */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import * as z from 'zod';
import { covers, type StoreFormats } from '../../core/pair/index.ts';
import { UNVERSIONED_STORE } from '../../migrations/files/index.ts';
import { storageErrorReason } from '../journal/index.ts';
import { StoreError, storeErrors } from './errors.ts';
import { copyOf, withCopy, type FileTexts } from './small-files.ts';

/** The program that opens a store: its version, and the formats that it knows. */
export type StoreProgram = Readonly<{ program: string; knows: StoreFormats }>;
export type StoreVersion = Readonly<{ program: string; uses: StoreFormats }>;

const number = z.int().positive();
/** Other keys are ignored, because a later release may have added some. */
const versionSchema = z.object({
  program: z.string(),
  uses: z.object({ journal: number, store: number }),
  checksum: z.number().optional(),
});

export const versionPathIn = (directory: string): string => join(directory, 'version.json');

const checksumOf = ({ program, uses }: StoreVersion): number =>
  crc32(`${program} ${uses.journal} ${uses.store}`);

export const versionFiles = (directory: string, version: StoreVersion): FileTexts =>
  withCopy(
    versionPathIn(directory),
    `${JSON.stringify({ ...version, checksum: checksumOf(version) }, null, 2)}\n`,
  );

/**
 * `hasCopies`: the release that last used the store keeps copies of its files. Earlier ones write no checksum either.
 * `damage`: why this comes from the copy, if it does.
 */
type StoredVersion = StoreVersion & Readonly<{ hasCopies: boolean; damage: string | null }>;

/** Rejects with `LS_STORE_NEWER` if the store uses formats that `knows` does not include. Changes nothing. */
export async function readVersion(directory: string, knows: StoreFormats): Promise<StoredVersion> {
  const version = await stored(versionPathIn(directory));
  if (covers(knows, version.uses)) return version;
  throw new StoreError('LS_STORE_NEWER', storeErrors.LS_STORE_NEWER(directory, version.program));
}

async function stored(path: string): Promise<StoredVersion> {
  const first = await versionAt(path);
  if (typeof first !== 'string') return first;
  const copy = await versionAt(copyOf(path));
  if (typeof copy !== 'string') return { ...copy, damage: `version.json is corrupt: ${first}` };
  if (first === 'ENOENT') return { ...UNVERSIONED_STORE, hasCopies: false, damage: null };
  throw new StoreError('LS_STORE_IDENTITY', storeErrors.LS_STORE_IDENTITY(path, first));
}

/** Returns the version, or the reason why there is none that can be trusted. */
async function versionAt(path: string): Promise<StoredVersion | string> {
  try {
    const { checksum, ...version } = versionSchema.parse(JSON.parse(await readFile(path, 'utf8')));
    if (checksum !== undefined && checksum !== checksumOf(version)) return 'its checksum is wrong';
    return { ...version, hasCopies: checksum !== undefined, damage: null };
  } catch (error) {
    if (error instanceof SyntaxError) return "it isn't JSON";
    return error instanceof z.ZodError ? 'it has another format' : storageErrorReason(error);
  }
}
