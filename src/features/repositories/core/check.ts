/**
 * Checks the profile's repositories. If two were in one directory, or one within the other, they would copy
 * and delete each other's files.
 */
import { SERVERS } from '../../../base/index.ts';
import type { RepositoriesSettings, SwapsSettings } from './repository-options.ts';
import { isIPv6 } from './swap.ts';

/** `path`: from the top of the profile. */
export type RepositoryIssue = Readonly<{
  path: readonly string[];
  found?: string;
  wanted: string;
  /** Earlier releases accepted the pattern, although it excluded nothing. */
  isWarning?: boolean;
}>;

/**
 * `own`: paths to which this server writes all the time, by key. In a repository, each write would be a
 * change to copy.
 */
export function checkRepositories(
  repositories: RepositoriesSettings,
  own: Readonly<Record<string, unknown>>,
): RepositoryIssue[] {
  const all = Object.entries(repositories);
  const patterns = all.flatMap(([name, { path, ignore, swapIn }]) => [
    ...patternIssues(['repositories', name, 'ignore'], ignore, path),
    ...patternIssues(['repositories', name, 'swapIn'], swapIn, path),
  ]);
  const pathIssues = all.flatMap(([name, { path }], at): RepositoryIssue[] => {
    const inside = Object.entries(own).find(
      ([, file]) => typeof file === 'string' && file !== '' && isWithin(file, path),
    );
    if (inside !== undefined)
      return [
        { path: ['repositories', name, 'path'], wanted: `a directory that does not contain ${inside[0]}` },
      ];
    const other = all
      .slice(0, at)
      .find(([, { path: before }]) => isWithin(path, before) || isWithin(before, path));
    return other === undefined
      ? []
      : [
          {
            path: ['repositories', name, 'path'],
            wanted: `a separate directory, neither inside that of repositories.${other[0]} nor around it`,
          },
        ];
  });
  return [...pathIssues, ...patterns];
}

/**
 * Characters with a meaning in other programs: `**`, `!`, `./`, `{a,b}`, `[Tt]`, `[0-9]`, and the backslash
 * of Windows. Here they are ordinary characters, so the pattern would match no file.
 */
const FOREIGN_SIGN = /\*\*|^!|^\.\.?\/|\{.*,.*\}|\[(?:([a-z])\1|(?:\w-\w)+)\]|\\/i;
/** Several patterns in one text: `*.bak;*.old`, `Thumbs.db,desktop.ini`, `*.aa *.bb`. */
const SEVERAL = /[*.].*;.*[*.]|\.\w+,[^\s*,]+\.\w+$|^\*\.[^\s,]+ +\*\./;

function patternIssues(
  path: readonly string[],
  patterns: readonly string[],
  directory: string,
): RepositoryIssue[] {
  const wrong = patterns.filter(
    (pattern) =>
      FOREIGN_SIGN.test(pattern) ||
      SEVERAL.test(pattern) ||
      (directory.startsWith('/') && isWithin(pattern, directory)),
  );
  const wanted =
    'names such as "*.log" or "cache", which match at every depth, or paths from the top of the directory such as "conf/local.yaml". The only wildcards are * and ?. Write several patterns as a list: ["*.log", "cache"]';
  return wrong.map((found) => ({ path, found, wanted, isWarning: true }));
}

const isWithin = (path: string, directory: string): boolean =>
  `${plain(path)}/`.startsWith(`${plain(directory)}/`);
const plain = (path: string): string =>
  path
    .replace(/^\.\//, '')
    .replace(/\/+$/, '')
    .replaceAll(/\/+(\.\/)*/g, '/');

/** Checks that each address has only one partner. With two, it could not be changed back. */
export function checkSwaps(swaps: SwapsSettings, repositories: RepositoriesSettings): RepositoryIssue[] {
  const taken = new Map<string, string>();
  const wrong = Object.entries(swaps).flatMap(([name, addresses]) =>
    SERVERS.flatMap((server): RepositoryIssue[] => {
      const [address, path] = [addresses[server], ['swaps', name, server]];
      const other = taken.get(address);
      taken.set(address, `swaps.${name}.${server}`);
      if (!/^[\w:][\w.:-]*$/.test(address)) return [{ path, wanted: 'an IP address or a host name' }];
      if (isIPv6(address) !== isIPv6(addresses.primary))
        return [{ path, wanted: "an address of the same kind as the primary's: both IPv6 or neither" }];
      return other === undefined
        ? []
        : [{ path, wanted: `an address that appears only once: ${other} has it too` }];
    }),
  );
  const unknown = Object.entries(repositories).flatMap(([name, { swap }]) =>
    swap.some((one) => !Object.hasOwn(swaps, one))
      ? [
          {
            path: ['repositories', name, 'swap'],
            wanted: `names from swaps: ${Object.keys(swaps).join(', ') || 'there are none yet'}`,
          },
        ]
      : [],
  );
  return [...wrong, ...unknown];
}
