/**
 * The directory of a witness. `id` identifies it. `pairs/` has a directory for each pair, with the pair's name
 * and key in `pair.json` and `pair-copy.json`, and its record in `copy-1` and `copy-2`. Only the owner can read any of it.
 */
import { createHash, randomUUID } from 'node:crypto';
import { lchown, readdir, readFile, stat, mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import { errorCode, errorText, nullIfMissing, CodedError } from '../../base/index.ts';
import { isJsonObject, isNonEmptyString } from '../../core/pair/index.ts';
import { jsonIn, lineOf, WitnessError, witnessErrors, type WitnessKeys } from '../witness-client/index.ts';
import {
  refusalUnlessLocal,
  makePrivateDirectory,
  mkdirRecursive,
  PRIVATE_DIRECTORY,
  writeFileDurably,
} from '../platform/index.ts';

export const PAIRS_MAX = 1_000;

/**
 * `added`: changes each time the pair is added, but not when its key is replaced. `given`: the `keysDigest` of what an
 * operator has added here, once the pair has changed its keys itself.
 */
export type PairEntry = Readonly<{ name: string; added: string; given?: string | undefined }> & WitnessKeys;

export const keysDigest = ({ key, otherKey = '' }: WitnessKeys): string =>
  createHash('sha256')
    .update(key + otherKey)
    .digest('hex');

export const pairsDirectory = (directory: string): string => join(directory, 'pairs');

/** The hash keeps names apart that a file system would confuse or refuse. */
export function pairDirectory(directory: string, name: string): string {
  const hash = createHash('sha256').update(name).digest('hex').slice(0, 12);
  return join(pairsDirectory(directory), `${name.replace(/[^\w-]/g, '_').slice(0, 64)}.${hash}`);
}

/** Older releases know only the first file, and write it without a checksum. So that one counts if it is valid. */
const entryFiles = (home: string): string[] => [join(home, 'pair.json'), join(home, 'pair-copy.json')];

const checksumOf = ({ name, key, added, otherKey = '' }: PairEntry): number =>
  crc32(JSON.stringify([name, key, added]) + otherKey);

/** Null if both files are missing or damaged. */
export async function readPairEntry(home: string): Promise<PairEntry | null> {
  for (const file of entryFiles(home)) {
    const entry = entryIn(await textOf(file));
    if (entry !== null) return entry;
  }
  return null;
}

/** Writes each file that does not have this entry yet. Returns those that were damaged. Durable when it fulfils. */
export async function writePairEntry(directory: string, home: string, entry: PairEntry): Promise<string[]> {
  const { name, key, added, otherKey, given } = entry;
  const line = lineOf({ name, key, added, otherKey, given, checksum: checksumOf(entry) });
  const damaged: string[] = [];
  for (const file of entryFiles(home)) {
    const text = await textOf(file);
    if (text === line) continue;
    if (text !== null && entryIn(text) === null) damaged.push(file);
    await writeFileDurably(file, line);
    await chownToOwner(directory, [file]);
  }
  return damaged;
}

function entryIn(text: string | null): PairEntry | null {
  const value = jsonIn(text ?? '');
  if (!isJsonObject(value)) return null;
  const { name, key, added, otherKey, given, checksum } = value;
  if (!isNonEmptyString(name) || !isNonEmptyString(key) || !isNonEmptyString(added)) return null;
  const entry = {
    name,
    key,
    added,
    ...(isNonEmptyString(otherKey) ? { otherKey } : {}),
    ...(isNonEmptyString(given) ? { given } : {}),
  };
  return checksum === undefined || checksum === checksumOf(entry) ? entry : null;
}

/** Null if the file is missing; empty if the disk can't read it. */
const textOf = (file: string): Promise<string | null> =>
  readFile(file, 'utf8').catch((error: unknown) => (errorCode(error) === 'EIO' ? '' : nullIfMissing(error)));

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

/** Returns the witness's ID, which is generated at the first start, and again if its file is damaged. */
export async function witnessId(directory: string): Promise<string> {
  const file = join(directory, 'id');
  const found = ((await textOf(file)) ?? '').trim();
  if (/^[\w-]+$/.test(found)) return found;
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
