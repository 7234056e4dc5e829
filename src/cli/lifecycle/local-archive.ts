/** Gives the trial and the temporary pair an archive on their own machine. */
import { mkdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { mkdirRecursive } from '../../io/platform/index.ts';
import type { Profile } from '../../profile/index.ts';

const NAME = 'local';

/** The `--set` that adds it to a profile. */
export const archiveSetting = (secret: string): string => `archives.${NAME}.secret=${secret}`;

/** Writes the file for the profile's first archive. Returns the arguments of `archive serve`. */
export async function prepareArchive(profile: Profile, directory: string): Promise<string[]> {
  const [{ accessFile }, { writePrivate }] = await Promise.all([
    import('../archive/access-file.ts'),
    import('../../setup/index.ts'),
  ]);
  const [name = NAME] = Object.keys(profile.archives);
  const file = accessFile(join(dirname(directory), 'for-archive.yaml'), name, profile);
  await mkdirRecursive(dirname(directory), mkdir);
  await writePrivate(file);
  return [file.path, '--directory', directory];
}
