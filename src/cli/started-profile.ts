/**
 * Keeps a private copy of the profile with which a server has started. With it, commands reach the server whatever has
 * been typed into the profile since.
 */
import { createHash } from 'node:crypto';
import { mkdir, readFile, realpath } from 'node:fs/promises';
import { join } from 'node:path';
import { loadProfile, validateProfile, type Profile, type ProfileRequest } from '../profile/index.ts';
import { mkdirRecursive, platform, createPrivateFile, SHORT_WAIT_MS } from '../io/platform/index.ts';

/** The sections without which a profile is invalid, or no command finds the servers. */
const BASIC_SECTIONS = /^(server|kind|pair|peer|backchannel|admin|lock|gateway|store|listeners|tls|web)$/;

/** The profile's directory may be read-only, and only the profile says where the store is. */
async function copyOf({ file, server, home }: ProfileRequest): Promise<string> {
  const hash = createHash('sha256').update(await realpath(file).catch(() => file));
  return join(home, `started-${server}-${hash.digest('hex').slice(0, 12)}.yaml`);
}

/** Never rejects, because a server needs no copy to run. */
export async function keepStartedProfile(request: ProfileRequest, text: string): Promise<void> {
  try {
    const copy = await copyOf(request);
    await mkdirRecursive(request.home, mkdir);
    const file = await createPrivateFile(`${copy}.new`, 'w');
    await file.writeFile(text).finally(() => file.close());
    await platform.rename(`${copy}.new`, copy, SHORT_WAIT_MS);
  } catch {
    // Commands then use only the profile.
  }
}

/** Returns null if this machine has no copy that this user can read. */
export const startedProfile = (request: ProfileRequest): Promise<Profile | null> =>
  copyOf(request)
    .then(async (copy) => loadProfile({ ...request, text: await readFile(copy, 'utf8') }))
    .catch(() => null);

/** Stands in for the copy: the profile without the sections that are edited most. Null if it still has errors. */
export const basicProfile = (request: ProfileRequest): Promise<Profile | null> =>
  validateProfile({ ...request, sets: [] })
    .then(({ source }) => {
      const sections = Object.entries(source.values).filter(([name]) => BASIC_SECTIONS.test(name));
      return loadProfile({ ...request, text: JSON.stringify(Object.fromEntries(sections)) });
    })
    .catch(() => null);
