/**
 * The directory of a witness. `id` identifies it. `pairs/` has a directory for each pair, with the pair's name
 * and key in `pair.json`, and its record in `copy-1` and `copy-2`. Only the owner can read any of it.
 */
import { createHash, randomUUID } from 'node:crypto';
import { lchown, readdir, readFile, stat, mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { errorCode, errorText, nullIfMissing, CodedError } from '../../base/index.ts';
import { isJsonObject, isNonEmptyString } from '../../core/pair/index.ts';
import { jsonIn, WitnessError, witnessErrors } from '../witness-client/index.ts';
import {
  refusalUnlessLocal,
  makePrivateDirectory,
  mkdirRecursive,
  PRIVATE_DIRECTORY,
  writeFileDurably,
} from '../platform/index.ts';

export const PAIRS_MAX = 1_000;

/** `added`: changes each time the pair is added, but not when its key is replaced. */
export type PairEntry = Readonly<{ name: string; key: string; added: string }>;

export const pairsDirectory = (directory: string): string => join(directory, 'pairs');

/** The hash keeps names apart that a file system would confuse or refuse. */
export function pairDirectory(directory: string, name: string): string {
  const hash = createHash('sha256').update(name).digest('hex').slice(0, 12);
  return join(pairsDirectory(directory), `${name.replace(/[^\w-]/g, '_').slice(0, 64)}.${hash}`);
}

export const entryFile = (home: string): string => join(home, 'pair.json');

/** Null if the file is missing or has the wrong form. */
export async function readPairEntry(home: string): Promise<PairEntry | null> {
  const value = jsonIn((await readFile(entryFile(home), 'utf8').catch(nullIfMissing)) ?? '');
  if (!isJsonObject(value)) return null;
  const { name, key, added } = value;
  return isNonEmptyString(name) && isNonEmptyString(key) && isNonEmptyString(added)
    ? { name, key, added }
    : null;
}

/** The directories of all pairs. Names that start with a dot belong to pairs that are being added or removed. */
export async function pairDirectories(directory: string): Promise<string[]> {
  const names = (await readdir(pairsDirectory(directory)).catch(nullIfMissing)) ?? [];
  return names.filter((name) => !name.startsWith('.')).map((name) => join(pairsDirectory(directory), name));
}

/** Creates the directory if it is missing. */
export async function prepareDirectory(directory: string): Promise<void> {
  const refusal = await refusalUnlessLocal('remoteData', directory);
  if (refusal !== null) throw refusal;
  await makePrivateDirectory(directory);
  // On Windows, this one must inherit the access of the service's account.
  if ((await mkdirRecursive(pairsDirectory(directory), (path) => mkdir(path, PRIVATE_DIRECTORY))) !== null)
    await chownToOwner(directory, [pairsDirectory(directory)]);
}

/** Returns the witness's ID, which is generated at the first start. */
export async function witnessId(directory: string): Promise<string> {
  const file = join(directory, 'id');
  const found = ((await readFile(file, 'utf8').catch(nullIfMissing)) ?? '').trim();
  if (found !== '') return found;
  const id = randomUUID();
  await writeFileDurably(file, `${id}\n`);
  await chownToOwner(directory, [file]);
  return id;
}

/** Root adds pairs, but the witness runs as the owner of its directory and must be able to use the files. */
export async function chownToOwner(directory: string, paths: readonly string[]): Promise<void> {
  if (process.getuid?.() !== 0) return;
  const { uid, gid } = await stat(directory);
  for (const path of paths) await lchown(path, uid, gid);
}

export const describeFsError = (error: unknown): string => errorCode(error) ?? errorText(error);

/** Turns an error of the file system into a sentence that names the directory. */
export async function inDirectory<T>(directory: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    if (error instanceof CodedError) throw error;
    const code = 'LS_WITNESS_DIRECTORY';
    throw new WitnessError(code, witnessErrors[code](directory, describeFsError(error)));
  }
}
