/** The names of directory accounts: as people type them, and as they own sessions and appear in rules. */

/** Starts the name of a directory account in rules, lists and logs. */
export const DIRECTORY_PREFIX = 'ldap:';

/** Removes the differences that a directory ignores: case, width, spaces and invisible characters. Source: RFC 4518 §2. */
export const foldName = (name: string): string =>
  name
    .replaceAll(/\p{Default_Ignorable_Code_Point}/gu, '')
    .normalize('NFKC')
    .toLowerCase()
    .replaceAll(/\s+/g, ' ')
    .trim();

/** `ldap:ann`, or `ldap:ann#2` for the second entry that has had this name. */
export const directoryUser = (name: string, generation: number): string =>
  `${DIRECTORY_PREFIX}${name}${generation === 1 && !name.includes('#') ? '' : `#${generation}`}`;

/** The reverse of `directoryUser`; null for any other user. */
export const accountNameOf = (user: string): string | null =>
  user.startsWith(DIRECTORY_PREFIX) ? user.slice(DIRECTORY_PREFIX.length).replace(/#\d+$/, '') : null;

/** The domain components of a DN, such as `corp.example.com`. Source: RFC 2247. */
export const domainOf = (dn: string): string =>
  [...dn.replaceAll(/\\./g, '_').matchAll(/(?:^|,)\s*dc\s*=([^,]*)/gi)]
    .map(([, label = '']) => foldName(label))
    .join('.');

/** A login name, folded. `short` is without the directory's own domain; `full` keeps one that follows an `@`. */
export type LoginName = Readonly<{ full: string; short: string }>;

/** Reads `ann`, `ann@corp` and `CORP\ann`. Returns null for `OTHER\ann`, and for an empty name. */
export function parseLoginName(
  typed: string,
  { base, domains }: Readonly<{ base: string; domains: readonly string[] }>,
): LoginName | null {
  const dns = domainOf(base);
  const own = [dns, ...(domains.length > 0 ? domains.map(foldName) : dns.split('.', 1))];
  const [, before, rest = ''] = /^(?:([^\\]+)\\)?(.*)$/s.exec(foldName(typed)) ?? [];
  const full = rest.trim();
  if (full === '' || full.includes('\\') || (before !== undefined && !own.includes(before))) return null;
  const [, name = full, after = ''] = /^(.+)@(.+)$/s.exec(full) ?? [];
  return { full, short: own.includes(after) ? name.trim() : full };
}
