/**
 * `identity.json` identifies the store. People may read it, but only programs write it, and its checksum
 * reveals manual changes. A store that claims with a wrong `recordSeen` or `isComplete` would lose messages.
 * Source: PROTOCOL.md §1, §2 Claim; REASONS.md A8, A9.
 */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import * as z from 'zod';
import { SERVERS } from '../../base/index.ts';
import {
  claimId,
  covers,
  epoch,
  FIRST_FORMATS,
  lockId,
  pairId,
  seq,
  storeId,
  version,
  type StoreFormats,
} from '../../core/pair/index.ts';
import type { StoreIdentity } from '../../ports/index.ts';
import { storageErrorReason } from '../journal/index.ts';
import { writeFileDurably } from '../platform/index.ts';
import { StoreError, storeErrors } from './errors.ts';

const integer = z.int().nonnegative();
const name = z.string().min(1);
const stampSchema = z.strictObject({ epoch: integer.transform(epoch), seq: integer.transform(seq) });
const storeIdSchema = name.transform(storeId);
const recordSchema = z.strictObject({
  pairId: name.transform(pairId),
  lockId: name.transform(lockId),
  version: integer.transform(version),
  epoch: integer.transform(epoch),
  claimId: name.transform(claimId),
  holder: z.enum(SERVERS),
  inSync: z.strictObject({
    primary: z.exactOptional(storeIdSchema),
    secondary: z.exactOptional(storeIdSchema),
  }),
  floor: z.record(name, stampSchema),
  forced: z.array(
    z.strictObject({ by: z.string(), why: z.string(), at: z.string(), epoch: integer.transform(epoch) }),
  ),
});
const identitySchema = z.strictObject({
  storeId: storeIdSchema,
  pairId: name.transform(pairId).nullable(),
  isComplete: z.boolean(),
  recordSeen: recordSchema.nullable(),
});
const fileSchema = z.strictObject({ identity: z.unknown(), checksum: z.string() });

const pathIn = (directory: string): string => join(directory, 'identity.json');
const checksumOf = (identity: unknown): string =>
  crc32(JSON.stringify(identity)).toString(16).padStart(8, '0');

/**
 * Put in front of the checksum if the store uses formats that the first release does not know. That release
 * has no other way to notice: it finds the checksum wrong, and leaves the store as it is.
 */
const GUARD = 'needs a later release than 0.1.0, ';
const isFirst = (uses: StoreFormats): boolean => covers(FIRST_FORMATS, uses);

/** Durable when it fulfils. */
export async function writeIdentity(
  directory: string,
  identity: StoreIdentity,
  uses: StoreFormats,
): Promise<void> {
  const checksum = `${isFirst(uses) ? '' : GUARD}${checksumOf(identity)}`;
  const text = JSON.stringify({ identity, checksum }, null, 2);
  await writeFileDurably(pathIn(directory), `${text}\n`);
}

/**
 * Rejects with `LS_STORE_IDENTITY` if the file is missing, was changed, or belongs to a store other than `expected`.
 */
export async function readIdentity(directory: string, expected: string): Promise<StoreIdentity> {
  const read = await tryIdentity(directory);
  if (typeof read === 'string') throw identityError(directory, read);
  if (read.storeId !== expected) throw identityError(directory, `it belongs to store ${read.storeId}`);
  return read;
}

/** Returns the identity, or the reason why there is none that can be trusted. */
export const tryIdentity = (directory: string): Promise<StoreIdentity | string> =>
  readFile(pathIn(directory), 'utf8').then(identityIn, storageErrorReason);

/** The same for the text of the file. */
export function identityIn(text: string): StoreIdentity | string {
  try {
    const { identity, checksum } = fileSchema.parse(JSON.parse(text));
    if (checksumOf(identity) !== checksum.replace(GUARD, '')) return 'its checksum is wrong';
    return identitySchema.parse(identity);
  } catch (error) {
    return error instanceof z.ZodError ? 'it has another format' : storageErrorReason(error);
  }
}

const identityError = (directory: string, why: string): StoreError =>
  new StoreError('LS_STORE_IDENTITY', storeErrors.LS_STORE_IDENTITY(pathIn(directory), why));
