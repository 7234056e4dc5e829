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
  epoch,
  lockId,
  pairId,
  seq,
  storeId,
  version,
  type StoreFormats,
} from '../../core/pair/index.ts';
import { withGuard, withoutGuard } from '../../migrations/files/index.ts';
import type { StoreIdentity } from '../../ports/index.ts';
import { storageErrorReason } from '../journal/index.ts';
import { StoreError, storeErrors } from './errors.ts';
import { copyOf, withCopy, type FileTexts } from './small-files.ts';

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

export const identityPathIn = (directory: string): string => join(directory, 'identity.json');
const checksumOf = (identity: unknown): string =>
  crc32(JSON.stringify(identity)).toString(16).padStart(8, '0');

export function identityFiles(directory: string, identity: StoreIdentity, uses: StoreFormats): FileTexts {
  const checksum = withGuard(checksumOf(identity), uses);
  return withCopy(identityPathIn(directory), `${JSON.stringify({ identity, checksum }, null, 2)}\n`);
}

/**
 * Returns the identity of the store `expected`, and why it is that of the copy, if it is. `hasCopy`: no earlier release
 * has used the store since the copy was written. Rejects with `LS_STORE_IDENTITY` if neither file can be trusted.
 */
export async function readIdentity(
  directory: string,
  expected: string,
  hasCopy: boolean,
): Promise<Readonly<{ identity: StoreIdentity; damage: string | null }>> {
  const own = async (path: string): Promise<StoreIdentity | string> => {
    const read = await identityAt(path);
    return typeof read === 'string' || read.storeId === expected
      ? read
      : `it belongs to store ${read.storeId}`;
  };
  const path = identityPathIn(directory);
  const first = await own(path);
  const copy = hasCopy ? await own(copyOf(path)) : 'outdated';
  if (typeof first !== 'string') {
    // Both are written at the same time, so after a crash either may be ahead.
    const isBehind = typeof copy !== 'string' && seenVersion(copy) > seenVersion(first);
    return { identity: isBehind ? copy : first, damage: null };
  }
  if (typeof copy === 'string')
    throw new StoreError('LS_STORE_IDENTITY', storeErrors.LS_STORE_IDENTITY(path, first));
  return { identity: copy, damage: `identity.json is corrupt: ${first}` };
}

const seenVersion = ({ recordSeen }: StoreIdentity): number => recordSeen?.version ?? 0;

/** Returns the identity, or the reason why there is none that can be trusted. */
export const tryIdentity = (directory: string): Promise<StoreIdentity | string> =>
  identityAt(identityPathIn(directory));

const identityAt = (path: string): Promise<StoreIdentity | string> =>
  readFile(path, 'utf8').then(identityIn, storageErrorReason);

function identityIn(text: string): StoreIdentity | string {
  try {
    const { identity, checksum } = fileSchema.parse(JSON.parse(text));
    if (checksumOf(identity) !== withoutGuard(checksum)) return 'its checksum is wrong';
    return identitySchema.parse(identity);
  } catch (error) {
    return error instanceof z.ZodError ? 'it has another format' : "it isn't JSON";
  }
}
