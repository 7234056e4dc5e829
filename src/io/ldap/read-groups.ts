/**
 * Reads all groups of an account, one level of nesting at a time. An incomplete list is an error, because a rule may
 * deny something to a missing group. Source: RFC 4519 §3.5, §3.6; RFC 2307; [MS-ADA3] primaryGroupID.
 */
import { domainOf, foldName, UNREAD_GROUPS } from '../../core/access/index.ts';
import type { DirectoryEntry } from '../../ports/index.ts';
import type { LdapConnection, Search } from './ldap-connection.ts';
import type { LdapEntry } from './ldap-entry.ts';
import type { LdapOptions } from './options.ts';
import { hasResult, refusal } from './step-error.ts';

const GROUPS_MAX = 2_000;
const VALUES_PER_SEARCH = 100;
/** Results that a working server gives: limits, a referral, a missing or invalid base, no permission. */
const UNREADABLE = [1, 3, 4, 10, 11, 32, 34, 48, 50, 53];
const TOO_MANY = [4, 11];
/** An account may have its home page in `labeledURI`. */
const IS_DYNAMIC = '(|(memberURL=*)(&(labeledURI=*)(!(objectClass=person))(!(objectClass=posixAccount))))';
const HAS_MEMBERS = '(member=*)(uniqueMember=*)(memberUid=*)';
/** In OpenLDAP 2.5.21, `(member=*)` does not match a dynamic group. */
const IS_GROUP = `(|${HAS_MEMBERS}${IS_DYNAMIC}(objectClass=group)(objectClass=posixGroup))`;

type Values = NonNullable<Search['anyOf']>;

const groupBaseOf = ({ groupBase, base }: LdapOptions): string =>
  groupBase || (/(?:^|,)\s*(dc\s*=.*)$/i.exec(base)?.[1] ?? base);

/** Where the groups in between may be: in the domain, or else in what both bases have in common. */
function nestingBaseOf(options: LdapOptions): string {
  const base = groupBaseOf(options);
  if (domainOf(base) !== '') return groupBaseOf({ ...options, groupBase: '', base });
  const ancestors = base.split(/(?<!\\),/).map((_, n, parts) => parts.slice(n).join(','));
  return ancestors.find((dn) => isBelow(options.base, dn)) ?? base;
}

/** `hasDenials`: a rule denies something to a group. Otherwise the groups that count only for those may be unreadable. */
export async function readGroups(
  connection: LdapConnection,
  options: LdapOptions,
  account: LdapEntry,
  hasDenials: boolean,
): Promise<Pick<DirectoryEntry, 'groups' | 'denyOnlyGroups'>> {
  if (options.groups === 'none') return { groups: [] };
  const base = groupBaseOf(options);
  try {
    const primary =
      options.kind === 'activeDirectory' ? [await primaryGroup(connection, options, account)] : [];
    const near = await nestedGroups(options, base, [account, ...primary], (search) =>
      connection.search('groups', { isPaged: true, ...search }),
    );
    // A POSIX group is found by its number, even if its members are hidden.
    if (near.every((group) => group.first('gidNumber') !== null || !isBelow(group.dn, base)))
      await requireReadableGroups(connection, options);
    const all = await nestedGroups(options, nestingBaseOf(options), [account, ...near], (search) =>
      withDynamicGroups(connection, search),
    )
      .then((found) => requireListedGroups(nestingBaseOf(options), account, found))
      .catch((error: unknown) => {
        if (hasDenials || options.groups === 'all') throw error;
        requireListedGroups(base, account, near);
        return null;
      });
    const foundBelow = new Set(near.slice(primary.length).map(({ dn }) => dn));
    const dnsOf = (some: readonly LdapEntry[]): string[] =>
      some
        .filter(isSecurityGroup)
        .map(({ dn }) => dn)
        .filter((dn) => foundBelow.has(dn) || isBelow(dn, base))
        .sort();
    const allowing =
      options.groups === 'direct'
        ? await directGroups(connection, options, account)
        : options.groups === 'all'
          ? (all ?? near)
          : near;
    const groups = new Set(
      dnsOf(allowing).filter((dn) => options.groupScope === 'sub' || depthOf(dn) === depthOf(base) + 1),
    );
    if (all === null) return { groups: [...groups], denyOnlyGroups: [UNREAD_GROUPS] };
    const further = dnsOf(all).filter((dn) => !groups.has(dn));
    return { groups: [...groups], ...(further.length > 0 && { denyOnlyGroups: further }) };
  } catch (error) {
    throw hasResult(error, UNREADABLE) ? refusal('groups', error.message) : error;
  }
}

async function withDynamicGroups(connection: LdapConnection, search: Search): Promise<LdapEntry[]> {
  try {
    return await connection.search('groups', search);
  } catch (error) {
    if (!hasResult(error, TOO_MANY)) throw error;
    return [
      ...(await connection.search('groups', { isPaged: true, ...search })),
      ...(await connection.search('groups', { ...search, filters: [IS_DYNAMIC] })),
    ];
  }
}

/** A server hides what may not be read, so an account would just seem to have no groups. */
export async function requireReadableGroups(connection: LdapConnection, options: LdapOptions): Promise<void> {
  const base = groupBaseOf(options);
  const some = await connection.search('groups', {
    base,
    filters: [`(|${HAS_MEMBERS})`],
    attributes: ['cn'],
    countMax: 1,
  });
  if (some.length === 0)
    throw refusal(
      'groups',
      `no group with members is visible below ${base}. Check ldap.groupBase and the permissions of ldap.bindDn. If the directory has no groups, set ldap.groups to none`,
    );
}

/** Returns the DNs of the groups that have one of these names, and that `readGroups` could return. */
export async function findGroups(
  connection: LdapConnection,
  options: LdapOptions,
  names: readonly string[],
): Promise<string[]> {
  const search = { base: groupBaseOf(options), filters: [IS_GROUP], attributes: ['groupType'] };
  const pending =
    options.groups === 'none' ? [] : names.map((name) => ['cn', name.trim().normalize()] as const);
  const dns = new Set<string>();
  while (pending.length > 0) {
    const found = await withDynamicGroups(connection, {
      anyOf: pending.splice(0, VALUES_PER_SEARCH),
      ...search,
    });
    for (const { dn } of found.filter(isSecurityGroup)) dns.add(dn);
  }
  return [...dns].sort();
}

/** Returns the known groups of the account, and those below `base` that contain it or them. */
async function nestedGroups(
  options: LdapOptions,
  base: string,
  [account, ...known]: readonly [LdapEntry, ...LdapEntry[]],
  find: (search: Search) => Promise<LdapEntry[]>,
): Promise<LdapEntry[]> {
  const isWindows = options.kind === 'activeDirectory';
  const search = { base, filters: [IS_GROUP], attributes: ['groupType', 'memberOf', 'gidNumber'] };
  const pending = [...containing(options, account)];
  const groups = new Map<string, LdapEntry>();
  const add = (group: LdapEntry): void => {
    if (!groups.has(group.dn) && isSecurityGroup(group)) pending.push(...containing(options, group));
    groups.set(group.dn, group);
  };
  for (const group of known) add(group);
  if (!isWindows) pending.push(...posixValues(account));
  while (pending.length > 0) {
    const anyOf = pending.splice(0, VALUES_PER_SEARCH);
    for (const group of await find({ anyOf, ...search })) add(group);
    if (groups.size > GROUPS_MAX)
      throw refusal(
        'groups',
        `${account.dn} has more than ${GROUPS_MAX} groups below ${base}. Remove it from some`,
      );
  }
  return [...groups.values()];
}

const containing = ({ kind }: LdapOptions, { dn }: LdapEntry): Values =>
  (kind === 'activeDirectory' ? ['member'] : ['member', 'uniqueMember']).map((attribute) => [attribute, dn]);

/** Returns the groups that list the account, which its primary group does not. */
const directGroups = (
  connection: LdapConnection,
  options: LdapOptions,
  account: LdapEntry,
): Promise<LdapEntry[]> =>
  connection.search('groups', {
    base: groupBaseOf(options),
    anyOf: [...containing(options, account), ...(options.kind === 'ldap' ? memberUids(account) : [])],
    filters: [IS_GROUP],
    attributes: ['groupType'],
    isPaged: true,
  });

const memberUids = (account: LdapEntry): Values => account.all('uid').map((uid) => ['memberUid', uid]);

const posixValues = (account: LdapEntry): Values => [
  ...memberUids(account),
  ...account.all('gidNumber').map((number) => ['gidNumber', number] as const),
];

/** This group does not list the account. Its SID is that of the account, with another last number. */
async function primaryGroup(
  connection: LdapConnection,
  options: LdapOptions,
  account: LdapEntry,
): Promise<LdapEntry> {
  const number = Buffer.alloc(4);
  number.writeUInt32LE(Number(account.first('primaryGroupID')));
  const domain = Buffer.from(account.first('objectSid') ?? '', 'hex').subarray(0, -4);
  const [group] = await connection.search('groups', {
    base: groupBaseOf({ ...options, groupBase: '' }),
    anyOf: [['objectSid', Buffer.concat([domain, number])]],
    attributes: ['memberOf'],
  });
  if (group === undefined)
    throw refusal('groups', `the primary group of ${account.dn} is not visible. Let ldap.bindDn read it`);
  return group;
}

/** Compares the groups with `memberOf`, if the directory has that. Returns them. */
function requireListedGroups(base: string, account: LdapEntry, groups: LdapEntry[]): LdapEntry[] {
  const found = new Set(groups.map(({ dn }) => comparable(dn)));
  const hidden = [account, ...groups.filter(isSecurityGroup)]
    .flatMap((entry) => entry.all('memberOf'))
    .find((dn) => !found.has(comparable(dn)) && isBelow(dn, base));
  if (hidden !== undefined)
    throw refusal(
      'groups',
      `the members of ${hidden} are not visible. Let ldap.bindDn read them, because a denial may apply through this group`,
    );
  return groups;
}

/** Active Directory's distribution groups, whose type is positive, give no permissions. */
const isSecurityGroup = (group: LdapEntry): boolean => Number(group.first('groupType')) <= 0;

const comparable = (dn: string): string =>
  foldName(
    dn.replaceAll(/(?:\\[89a-f][\da-f])+/gi, (hex) =>
      Buffer.from(hex.replaceAll('\\', ''), 'hex').toString(),
    ),
  )
    .replaceAll(/\\([,+"\\<>;=#])/g, (_, sign: string) => `\\${Buffer.from(sign).toString('hex')}`)
    .replaceAll(/ ?([,=]) ?/g, '$1');

const depthOf = (dn: string): number => comparable(dn).split(',').length;

const isBelow = (dn: string, base: string): boolean =>
  comparable(`,${dn}`).endsWith(comparable(`,${base}`)) && domainOf(dn) === domainOf(base);
