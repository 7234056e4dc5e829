/** Refuses features that can't work on this platform. */
import { stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { platform } from './current.ts';
import { UnsupportedError, type Feature } from './errors.ts';

/** Null if the feature works here. `where`: the key, option or path that asks for it. */
export const refusalOf = (feature: Feature, where: string): UnsupportedError | null =>
  platform.unsupported.includes(feature) ? new UnsupportedError(platform.name, feature, where) : null;

export function requireFeature(feature: Feature, where: string): void {
  const refusal = refusalOf(feature, where);
  if (refusal !== null) throw refusal;
}

/** Null if the directory is on a local disk, or need not be. It need not exist. */
export async function refusalUnlessLocal(
  feature: 'remoteLock' | 'remoteData',
  directory: string,
): Promise<UnsupportedError | null> {
  const refusal = refusalOf(feature, directory);
  return refusal === null || (await isLocal(directory)) ? null : refusal;
}

async function isLocal(directory: string): Promise<boolean> {
  const found = await stat(directory, { bigint: true }).catch(() => null);
  if (found !== null) return (await platform.mountOf(directory, found.dev)).kind === 'local';
  return dirname(directory) !== directory && isLocal(dirname(directory));
}
