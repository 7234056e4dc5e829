/**
 * Merges the layers of a peer server's profile: its own file and the configuration from the enterprise server, which
 * has files for both servers of the pair and for each one. The own file contains only what is specific to the server,
 * and takes precedence. The last configuration is stored beside the server's store, so that the server can start if
 * no enterprise server responds.
 */
import { mkdir, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { platform } from '../io/platform/index.ts';
import { profileErrors, type ProfileIssue } from './errors.ts';
import { profileKeys, type Profile } from './sections.ts';
import { readSource, type ProfileSource } from './source.ts';
import { readTextFile } from './text-file.ts';
import { isRecord, valueAt } from './parse-yaml.ts';

/** The files from an enterprise server, most specific first. */
export type Configuration = readonly Readonly<{ name: string; text: string }>[];

/** What a peer server needs to know in order to ask. */
export type EnterpriseSource = Readonly<{
  urls: readonly string[];
  secret: string;
  pair: string;
  directory: string;
}>;

/** These identify the server and its enterprise servers, so only its own file may contain them. */
const OWN_SECTIONS: readonly string[] = ['server', 'kind', 'pair', 'store', 'enterprise'];

/** Returns `primary.yaml` and `common.yaml` for `primary`. */
export const configurationNames = (server: Profile['server']): readonly string[] => [
  `${server}.yaml`,
  'common.yaml',
];

/** Returns null if the server's own file contains everything. */
export function enterpriseOf({ values }: ProfileSource, home: string): EnterpriseSource | null {
  const at = (key: string): string => {
    const found = valueAt(values, key.split('.'));
    return typeof found === 'string' ? found : '';
  };
  const backups = valueAt(values, ['enterprise', 'backupUrls']);
  const others: readonly unknown[] = Array.isArray(backups) ? backups : [backups];
  const urls = [at('enterprise.primaryUrl'), ...others];
  if (urls[0] === '' || at('store.path') === '') return null;
  return {
    urls: urls.filter((url): url is string => typeof url === 'string' && url !== ''),
    secret: at('enterprise.secret'),
    pair: at('pair.name'),
    directory: join(resolve(home, at('store.path')), 'configuration'),
  };
}

/** Returns the last configuration that was stored; empty if there is none. */
export async function readCachedConfiguration(
  { directory }: EnterpriseSource,
  server: Profile['server'],
): Promise<Configuration> {
  const files = await Promise.all(
    configurationNames(server).map(async (name) => ({
      name,
      text: await readTextFile(join(directory, name)).catch(() => null),
    })),
  );
  return files.flatMap(({ name, text }) => (text === null ? [] : [{ name, text }]));
}

export async function cacheConfiguration(
  { directory }: EnterpriseSource,
  files: Configuration,
): Promise<void> {
  // It may contain addresses with which anyone can send messages.
  await mkdir(directory, { recursive: true, mode: 0o700 });
  for (const { name, text } of files) {
    const file = join(directory, name);
    await platform.remove(`${file}.new`, { force: true });
    await writeFile(`${file}.new`, text, { mode: 0o600 });
    await platform.rename(`${file}.new`, file);
  }
}

/**
 * Combines the server's own file and the files below it into one profile. Each error is reported at its own
 * place: errors in files from an enterprise server must be corrected there.
 */
export function mergeLayers(
  own: ProfileSource,
  files: Configuration,
  { pair }: EnterpriseSource,
): ProfileSource {
  const below = files.map(({ name, text }) => readSource(`enterprise server: ${pair}/${name}`, text, []));
  const all = [own, ...below];
  const layerOf = (path: readonly string[]): ProfileSource =>
    all.find(({ values }) => valueAt(values, path) !== undefined) ?? own;
  return {
    values: all.reduceRight<Record<string, unknown>>((under, { values }) => merged(values, under), {}),
    issues: [...all.flatMap(({ issues }) => issues), ...below.flatMap(forbiddenKeyIssues)],
    retired: all.flatMap(({ retired = [] }) => retired),
    reportedKeys: new Set(all.flatMap(({ reportedKeys }) => [...reportedKeys])),
    isReadable: all.every(({ isReadable }) => isReadable),
    where: (path, what) => layerOf(path).where(path, what),
  };
}

function forbiddenKeyIssues({ values, where }: ProfileSource): ProfileIssue[] {
  const secrets = profileKeys().filter(({ option }) => option.kind === 'text' && option.form === 'secret');
  const paths = [...OWN_SECTIONS.map((name) => [name]), ...secrets.map(({ path }) => path)];
  return paths
    .filter((path) => valueAt(values, path) !== undefined)
    .map((path) => ({
      where: where(path, 'key'),
      code: 'LS_PROFILE_NOT_HERE',
      text: profileErrors.LS_PROFILE_NOT_HERE(path.join('.')),
    }));
}

function merged(over: Record<string, unknown>, under: Record<string, unknown>): Record<string, unknown> {
  const all = { ...under, ...over };
  for (const [name, value] of Object.entries(over)) {
    const below = Object.hasOwn(under, name) ? under[name] : undefined;
    if (isRecord(value) && isRecord(below)) all[name] = merged(value, below);
  }
  return all;
}
