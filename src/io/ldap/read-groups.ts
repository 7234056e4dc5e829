/**
 * Reads all groups of an account, one level of nesting at a time. An incomplete list is an error, because a rule may
 * deny something to a missing group. Source: RFC 4519 §3.5, §3.6; RFC 2307; [MS-ADA3] primaryGroupID.
 */
import { domainOf, foldName } from '../../core/access/index.ts';
import type { LdapConnection, Search } from './ldap-connection.ts';
import type { LdapEntry } from './ldap-entry.ts';
import type { LdapOptions } from './options.ts';
import { hasResult, refusal } from './step-error.ts';

const GROUPS_MAX = 2_000;
const VALUES_PER_SEARCH = 100;
/** Results that a working server gives: limits, a referral, a missing or invalid base, no permission. */
const UNREADABLE = [1, 3, 4, 10, 11, 32, 34, 48, 50, 53];
const HAS_MEMBERS = '(member=*)(uniqueMember=*)(memberUid=*)';
const IS_GROUP = `(|${HAS_MEMBERS}(objectClass=group)(objectClass=posixGroup))`;

type Values = NonNullable<Search['anyOf']>;

const groupBaseOf = ({ groupBase, base }: LdapOptions): string =>
  groupBase || (/(?:^|,)\s*(dc\s*=.*)$/i.exec(base)?.[1] ?? base);

/** Returns their DNs, sorted. */
export async function readGroups(
  connection: LdapConnection,
  options: LdapOptions,
  account: LdapEntry,
): Promise<string[]> {
  if (options.groups === 'none') return [];
  try {
    const groups = await nestedGroups(connection, options, account);
    requireListedGroups(options, account, groups);
    // A POSIX group is found by its number, even if its members are hidden.
    if (groups.every((group) => group.first('gidNumber') !== null))
      await requireReadableGroups(connection, options);
    return groups
      .filter(isSecurityGroup)
      .map(({ dn }) => dn)
      .sort();
  } catch (error) {
    throw hasResult(error, UNREADABLE) ? refusal('groups', error.message) : error;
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
    const found = await connection.search('groups', {
      anyOf: pending.splice(0, VALUES_PER_SEARCH),
      ...search,
    });
    for (const { dn } of found.filter(isSecurityGroup)) dns.add(dn);
  }
  return [...dns].sort();
}

async function nestedGroups(
  connection: LdapConnection,
  options: LdapOptions,
  account: LdapEntry,
): Promise<LdapEntry[]> {
  const isWindows = options.kind === 'activeDirectory';
  const containing = ({ dn }: LdapEntry): Values =>
    (isWindows ? ['member'] : ['member', 'uniqueMember']).map((attribute) => [attribute, dn]);
  const search = {
    base: groupBaseOf(options),
    filters: [IS_GROUP],
    attributes: ['groupType', 'memberOf', 'gidNumber'],
  };
  const pending = [...containing(account)];
  const groups = new Map<string, LdapEntry>();
  const add = (group: LdapEntry): void => {
    if (!groups.has(group.dn) && isSecurityGroup(group)) pending.push(...containing(group));
    groups.set(group.dn, group);
  };
  if (isWindows) {
    const primary = await primaryGroup(connection, options, account);
    if (isBelow(primary.dn, search.base)) add(primary);
    else pending.push(...containing(primary));
  } else pending.push(...posixValues(account));
  while (pending.length > 0) {
    const anyOf = pending.splice(0, VALUES_PER_SEARCH);
    for (const group of await connection.search('groups', { anyOf, ...search })) add(group);
    if (groups.size > GROUPS_MAX)
      throw refusal('groups', `${account.dn} has more than ${GROUPS_MAX} groups. Narrow ldap.groupBase`);
  }
  return [...groups.values()];
}

const posixValues = (account: LdapEntry): Values => [
  ...account.all('uid').map((uid) => ['memberUid', uid] as const),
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

/** Compares the groups with `memberOf`, if the directory has that. */
function requireListedGroups(options: LdapOptions, account: LdapEntry, groups: readonly LdapEntry[]): void {
  const base = groupBaseOf(options);
  const found = new Set(groups.map(({ dn }) => comparable(dn)));
  const hidden = [account, ...groups.filter(isSecurityGroup)]
    .flatMap((entry) => entry.all('memberOf'))
    .find((dn) => !found.has(comparable(dn)) && isBelow(dn, base));
  if (hidden !== undefined)
    throw refusal(
      'groups',
      `the members of ${hidden} are not visible. Let ldap.bindDn read them, or narrow ldap.groupBase`,
    );
}

/** Active Directory's distribution groups, whose type is positive, give no permissions. */
const isSecurityGroup = (group: LdapEntry): boolean => Number(group.first('groupType')) <= 0;

const comparable = (dn: string): string =>
  foldName(dn)
    .replaceAll('\\,', '\\2c')
    .replaceAll(/ ?([,=]) ?/g, '$1');

const isBelow = (dn: string, base: string): boolean =>
  comparable(`,${dn}`).endsWith(comparable(`,${base}`)) && domainOf(dn) === domainOf(base);
