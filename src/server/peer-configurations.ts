/** Reads the configurations of peer servers from the repository `peers` of an enterprise server. */
import { join } from 'node:path';
import type { ConfigurationFiles, ConfigurationSource } from '../admin/index.ts';
import { errorText, nullIfMissing } from '../base/index.ts';
import { readdir, readFile, stat } from '../io/side-process/index.ts';
import { configurationNames, nearestKey, readTextFile, type Profile } from '../profile/index.ts';

/**
 * Returns null if this is not an enterprise server, or if it has no secret to authenticate itself to peer servers.
 */
export function configurationsOf({ kind, enterprise, repositories }: Profile): ConfigurationSource | null {
  const directory = repositories['peers']?.path;
  if (kind !== 'enterprise' || enterprise.secret === '' || directory === undefined) return null;
  return {
    secret: enterprise.secret,
    files: ({ pair, server }) =>
      /^[\w-][\w.-]*$/.test(pair)
        ? filesIn(join(directory, pair), configurationNames(server))
        : Promise.resolve(null),
  };
}

/**
 * Returns null if there are no files. Rejects if one can't be read or has a wrong name, because without it, the peer
 * server would allow what it forbids.
 */
async function filesIn(directory: string, wanted: readonly string[]): Promise<ConfigurationFiles | null> {
  const existing = (await readdir(directory).catch(nullIfMissing)) ?? [];
  for (const name of existing) {
    const intended = intendedName(name);
    if (intended !== null && wanted.includes(intended) && !existing.includes(intended))
      throw new Error(`${join(directory, name)} must have the name ${intended}`);
  }
  const files = wanted
    .filter((name) => existing.includes(name))
    .map(async (name) => {
      const file = join(directory, name);
      const text = await readTextFile(file, { readFile, stat }).catch((error: unknown) => {
        throw new Error(`${file} can't be read: ${errorText(error)}`, { cause: error });
      });
      return { name, text };
    });
  return files.length === 0 ? null : Promise.all(files);
}

const NAMES = [...new Set([...configurationNames('primary'), ...configurationNames('secondary')])];

/**
 * Returns the name that was probably intended, for example for `common (1).yaml`, `commom.yaml` or `common.conf`.
 * Null for other files, for example README or `common.yaml~`.
 */
function intendedName(name: string): string | null {
  const [, stem, isYaml] =
    /^(.+?)(?:[ -]+(?:copy|kopie))?(?: ?\(\d+\))?\.(?:(ya?ml)(?:\.txt)?|conf|cfg|txt)$/i.exec(name) ?? [];
  if (stem === undefined) return null;
  const intended = `${stem.toLowerCase()}.yaml`;
  return NAMES.includes(intended) ? intended : isYaml === undefined ? null : nearestKey(intended, NAMES);
}
