/** Asks the directory with new settings about the accounts in use, and finds what they would lose. */
import { isDeepStrictEqual } from 'node:util';
import { exactDurationText, turnsOf, type Clock, type SlicedWork } from '../../base/index.ts';
import { accountNameOf, directoryUser, parseLoginName } from '../../core/access/index.ts';
import { LdapDirectory } from '../../io/ldap/index.ts';
import type { DirectoryAnswer } from '../../ports/index.ts';
import type { Profile } from '../../profile/index.ts';
import type { AccountRecord, DirectoryService, DirectoryView } from '../../runtime/access/index.ts';
import type { ServerCore } from '../../runtime/server/index.ts';
import { permissionsOfGroups } from '../operators/directory-operators.ts';
import { Affected, checkClients, quoted } from './affected.ts';
import type { Profiles } from './listener-effects.ts';

export type DirectoryEffectDeps = Pick<ServerCore, 'broker' | 'connections'> &
  Readonly<{ directory: DirectoryService }>;

/** `answer`: null if the directory was not asked. */
type Account = Readonly<{ record: AccountRecord; answer: DirectoryAnswer | null }>;
/** `unknownNames`: the names with which clients have logged in, and which would lead to no account or to another one. */
export type DirectoryAnswers = Readonly<{
  accounts: ReadonlyMap<string, Account>;
  unknownNames: ReadonlySet<string>;
}>;

const CONCURRENT_REQUESTS = 4;

const searchOf = ({ roles: _, queues: __, loginsWithoutTls: ___, ...rest }: Profile['ldap']) => rest;
const isOfServers = (answer: DirectoryAnswer): boolean =>
  answer.type === 'unavailable' && ['connect', 'tls', 'bind'].includes(answer.step);

/** Returns null if the settings of the directory stay. It sends no account's password, and changes nothing. */
export async function askDirectory(
  { directory, connections, broker }: DirectoryEffectDeps,
  { before, next: { ldap } }: Profiles,
  { clock, isWanted }: Readonly<{ clock: Clock; isWanted: () => boolean }>,
): Promise<DirectoryAnswers | null> {
  if (isDeepStrictEqual(before.ldap, ldap)) return null;
  const [accounts, unknownNames] = [new Map<string, Account>(), new Set<string>()];
  const used = new Set<string | null>();
  await turnsOf(clock).each(connections.users(), (user) => void used.add(accountNameOf(user ?? '')));
  for await (const record of directory.records())
    if (record.fingerprint !== null || used.has(record.name))
      accounts.set(record.name, { record, answer: null });
  if (ldap.servers.length === 0 || isDeepStrictEqual(searchOf(before.ldap), searchOf(ldap)))
    return { accounts, unknownNames };

  const asked = new LdapDirectory(ldap, clock, () => broker.access.hasGroupDenials);
  const records = Array.from(accounts.values(), ({ record }) => record);
  // After a wrong password of the service account, each further request would count towards its lockout.
  let outage: DirectoryAnswer | null = null;
  const ask = async (some: Iterable<AccountRecord>): Promise<void> => {
    for (const record of some) {
      if (!isWanted()) return;
      const answer: DirectoryAnswer = outage ?? (await asked.find(record.name, record.spelling));
      if (isOfServers(answer)) outage = answer;
      accounts.set(record.name, { record, answer });
    }
  };
  try {
    await ask(records.splice(0, 1));
    const rest = records.values();
    await Promise.all(Array.from({ length: CONCURRENT_REQUESTS }, () => ask(rest)));
    const typed = new Map<string, string | null>();
    await turnsOf(clock).each(connections.connected(), ({ identity, login: { sent } }) => {
      if (identity?.loginMethod.kind === 'directory' && sent.userName !== null)
        typed.set(sent.userName, accountNameOf(identity.user ?? ''));
    });
    for (const [name, account] of typed) {
      const [had, parsed] = [parseLoginName(name, before.ldap), parseLoginName(name, ldap)];
      if (
        isDeepStrictEqual(had, parsed) ||
        accounts.get(account ?? '')?.answer?.type !== 'found' ||
        !isWanted()
      )
        continue;
      const found = parsed === null ? null : await asked.findName(name);
      if (found?.type !== 'unavailable' && (found?.type !== 'found' || found.name !== account))
        unknownNames.add(name);
    }
  } finally {
    asked.close();
  }
  return { accounts, unknownNames };
}

/** Returns false if the account would be logged out at its next check. */
const staysLoggedIn = ({ record, answer }: Account): boolean =>
  answer?.type !== 'refused' && (answer?.type !== 'found' || answer.entry.id === record.id);

/** The groups by which its subscriptions would be judged. */
function groupsOf({ record, answer }: Account): Pick<AccountRecord, 'groups' | 'denyOnlyGroups'> {
  const { groups, denyOnlyGroups } =
    answer?.type === 'found' && answer.entry.id === record.id ? answer.entry : record;
  return { groups, denyOnlyGroups };
}

/** Returns the directory as clients would find it after its next check of all accounts. */
export function directoryView(
  { directory }: DirectoryEffectDeps,
  { accounts }: DirectoryAnswers,
  { servers, loginsWithoutTls }: Profile['ldap'],
): DirectoryView {
  const isEnabled = servers.length > 0;
  const accountOf = (user: string): Account | undefined => accounts.get(accountNameOf(user) ?? '');
  return {
    isEnabled,
    acceptsLogins: (hasTls) => isEnabled && (hasTls || loginsWithoutTls === 'allow'),
    login: (login) => directory.login(login),
    current: (user) => {
      const account = accountOf(user);
      return isEnabled && (account === undefined || staysLoggedIn(account)) ? directory.current(user) : null;
    },
    ownerOf: (user) => {
      const [owner, account] = [directory.ownerOf(user), accountOf(user)];
      if (owner === null || account === undefined) return owner;
      const isDisabled = account.answer?.type === 'refused' && account.answer.step === 'account';
      return { ...owner, ...groupsOf(account), ...(isDisabled && { state: 'disabled' }) };
    },
  };
}

/** Returns the effects that `directoryView` can't show. */
export function* directoryEffects(
  { connections }: DirectoryEffectDeps,
  { accounts, unknownNames }: DirectoryAnswers,
  { before, next: { ldap } }: Profiles,
): SlicedWork<string[]> {
  const [unchecked, operators] = [new Affected(), new Affected()];
  let why = '';
  for (const account of accounts.values()) {
    yield;
    const { record, answer } = account;
    if (record.fingerprint === null || before.ldap.servers.length === 0) continue;
    const name = quoted(directoryUser(record.name, record.generation));
    if (answer?.type === 'unavailable') {
      why ||= answer.why;
      unchecked.add(name);
    }
    const had = permissionsOfGroups(record.groups, before.ldap);
    const has =
      ldap.servers.length > 0 && staysLoggedIn(account)
        ? permissionsOfGroups(groupsOf(account).groups, ldap)
        : null;
    if (had !== null && has?.role !== had.role)
      operators.add(`${name} (${has === null ? 'no access any more' : `then the role ${has.role}`})`);
  }
  const within = exactDurationText(ldap.recheckWithin + ldap.outageGrace);
  return [
    ...unchecked
      .texts(
        'account',
        `of the directory can't be checked with these settings, and will lose access within ${within}`,
      )
      .map((text) => `${text}. The cause: ${why}`),
    ...operators.texts('operator', 'of the directory will be signed out'),
    ...(yield* checkClients(connections.connected(), (one) => one, [
      unknownNames.size > 0 && {
        predicate: 'will be refused at the next login, because the domain in the user name is unknown',
        concerns: ({ login: { sent } }) => unknownNames.has(sent.userName ?? ''),
      },
    ])),
  ];
}
