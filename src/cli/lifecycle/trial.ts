/** Gives a pair on one machine what `lockstep pair` gives it, if its servers are started one by one. */
import { existsSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { dirname } from 'node:path';
import { errorText, type ServerName } from '../../base/index.ts';
import { isLoopbackHost, snapshotOf, valueAt, type Profile } from '../../profile/index.ts';
import { CliError, cliErrors } from '../errors.ts';
import { exitCode } from '../exit-codes.ts';
import { requestFor, savedProfileOf, type TargetOptions } from '../target-options.ts';
import { mkdirRecursive } from '../../io/platform/index.ts';
import { refuseForeignStore } from './data-owner.ts';

/** The values of `lock.file` in profiles/. */
const SHIPPED_LOCK = /^share\/(?:haprofile2\/)?(?:lock|enterprise)\.lck$/;

/** Any other directory may be a mount that is missing. A local one in its place would give each server its own lock. */
export function isTrial(profile: Profile): boolean {
  const file = valueAt(snapshotOf(profile).written, ['lock', 'file']);
  return typeof file === 'string' && SHIPPED_LOCK.test(file) && isLoopbackHost(profile.peer.host);
}

/** Returns the shipped profile that has other ports than this one; null if this one is not shipped. */
export const otherShippedProfile = (name: string): string | null =>
  name === 'haprofile1' ? 'haprofile2' : name === 'haprofile2' ? 'haprofile1' : null;

/** Leaves errors in the profile to the start itself. */
async function trialProfile(server: ServerName, options: TargetOptions): Promise<Profile | null> {
  const profile = await savedProfileOf(server, options).catch(() => null);
  return profile !== null && isTrial(profile) ? profile : null;
}

export async function prepareTrial(server: ServerName, options: TargetOptions): Promise<void> {
  const own = await trialProfile(server, options);
  if (own !== null) await prepare(own, options);
}

/** For `lockstep serve`, where the start would otherwise be refused. */
export async function prepareFreshTrial(server: ServerName, options: TargetOptions): Promise<void> {
  const own = await trialProfile(server, options);
  if (own?.lock.kind === 'share' && !existsSync(dirname(own.lock.file)) && !existsSync(own.store.path))
    await prepare(own, options);
}

async function prepare({ server, lock }: Profile, options: TargetOptions): Promise<void> {
  const own = requestFor(server, options, 'look');
  await refuseForeignStore(own);
  try {
    await mkdirRecursive(dirname(lock.file), mkdir);
  } catch (error) {
    throw new CliError('LS_CLI_FILE', cliErrors.LS_CLI_FILE(own.home, errorText(error)), exitCode('fault'));
  }
}
