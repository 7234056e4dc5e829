/** Converts ActiveMQ's authentication plugins to users, and to the section `access`. */
import { accessText, parseAccessFile } from '../access-file.ts';
import { freeName } from '../imported.ts';
import { refusedKeys } from '../profile-values.ts';
import { namesIn, NO_LOGINS, type Account, type Logins } from './accounts.ts';
import type { ImportContext } from './context.ts';
import type { Element } from './element.ts';
import { jaasLogins } from './jaas.ts';

const CERTIFICATE_PLUGINS = ['jaasCertificateAuthenticationPlugin', 'jaasDualAuthenticationPlugin'];
export const LOGIN_PLUGINS = [
  'simpleAuthenticationPlugin',
  'jaasAuthenticationPlugin',
  ...CERTIFICATE_PLUGINS,
];

/** `anonymousName`: stands for the anonymous account in rules. `needsCertificates`: clients with TLS log in with theirs. */
export type ImportedLogins = Logins &
  Readonly<{
    anonymousName: string;
    needsCertificates: boolean;
    /** Call this with the resulting `access.anonymous`, which depends on the connectors too. */
    reportAnonymous: (value: string) => void;
  }>;

/** `isGuarded`: another plugin controls access, so a broker without logins was not open. */
export async function importLogins(context: ImportContext, isGuarded: boolean): Promise<ImportedLogins> {
  const { broker } = context;
  const plugins = context.plugins(...LOGIN_PLUGINS);
  // The last plugin is asked first, and the others accept a client that it has let in.
  const plugin = plugins.at(-1);
  for (const other of plugins.slice(0, -1))
    other.close(
      'rights',
      'only the last authentication plugin was imported, because ActiveMQ asks that one first',
    );
  const logins = plugin === undefined ? NO_LOGINS : await loginsOf(context, plugin);
  if (!logins.hasDirectory) delete context.sections['ldap'];
  const accounts = merged(
    context,
    logins.accounts.filter((account) => isUsable(context, account)),
  );
  await setSubjects(context, accounts);
  // A service such as Amazon MQ keeps both its addresses and its users outside the file.
  const isWhole = broker
    .all('transportConnectors', 'transportConnector')
    .some((one) => one.peek('uri') !== undefined);
  const isOpen = plugin === undefined && !isGuarded && isWhole;
  const names = new Set(accounts.map(({ name }) => name));
  const anonymousName = logins.anonymous === null ? '' : freeName('anonymous', (name) => names.has(name));
  context.set('access', {
    anonymous: isOpen || logins.anonymous !== null ? 'allow' : 'deny',
    anonymousName,
    passwordless: 'deny',
  });
  const reportAnonymous = (value: string): void => {
    if (plugin?.name === 'simpleAuthenticationPlugin')
      plugin.note('translated', 'anonymousAccessAllowed', `access.anonymous: ${value}`);
    if (isOpen)
      broker.remark(
        'rights',
        `ActiveMQ had no logins, so the pair accepts every client ${value === 'loopback' ? 'of its own machine ' : ''}with any name (access.anonymous: ${value}). Add no user until all programs have one: from the first user on, other names are refused`,
      );
  };
  if (plugin === undefined && !isOpen)
    broker.remark(
      'rights',
      isWhole || isGuarded
        ? 'no known plugin checks logins, so no client can connect yet. Add users with lockstep user add'
        : 'this file has neither logins nor the address of a connector, so both may be kept elsewhere, as with Amazon MQ. No client can connect yet. If yours log in, add them with lockstep user add. If not, set access.anonymous: allow',
    );
  const needsCertificates = plugin !== undefined && CERTIFICATE_PLUGINS.includes(plugin.name);
  return { ...logins, accounts, anonymousName, needsCertificates, reportAnonymous };
}

async function loginsOf(context: ImportContext, plugin: Element): Promise<Logins> {
  if (plugin.name === 'simpleAuthenticationPlugin') return simpleLogins(plugin);
  if (plugin.name === 'jaasCertificateAuthenticationPlugin')
    return { ...(await jaasLogins(context, plugin, 'configuration', 'certificate')), anonymous: null };
  const logins = await jaasLogins(context, plugin, 'configuration', 'password');
  if (plugin.name === 'jaasAuthenticationPlugin') return logins;
  const { accounts } = await jaasLogins(context, plugin, 'sslConfiguration', 'certificate');
  return { ...logins, accounts: [...logins.accounts, ...accounts] };
}

function simpleLogins(plugin: Element): Logins {
  const common = { subjects: [], isPrincipal: false };
  const accounts = plugin.all('users', 'authenticationUser').flatMap((user) => {
    const [name, password, groups] = ['username', 'password', 'groups'].map((key) => user.text(key));
    if (typeof name === 'string' && typeof password === 'string')
      return [{ ...common, name, password, groups: namesIn(groups), where: user.where }];
    user.remark(
      'rights',
      `${name ?? 'this user'} was left out, because its name or password is unknown. Add it with lockstep user add`,
    );
    return [];
  });
  const [name, group] = ['anonymousUser', 'anonymousGroup'].map(
    (key) => plugin.partialText(key) ?? 'anonymous',
  );
  const isAllowed = plugin.flag('anonymousAccessAllowed') === true;
  return {
    // The last user with a name counts.
    accounts: [...new Map(accounts.map((account) => [account.name, account])).values()],
    anonymous: isAllowed
      ? {
          ...common,
          name: name ?? '',
          groups: [group ?? ''],
          password: null,
          isPrincipal: true,
          where: plugin.where,
        }
      : null,
    hasDirectory: false,
  };
}

/** Returns false, with a note, unless `lockstep access add` reads the same name and password back. */
function isUsable({ conf }: ImportContext, account: Account): boolean {
  const { name, password } = account;
  try {
    const [user] = parseAccessFile('', accessText({ users: [{ name, password }], rules: [] }, [])).users;
    if (name !== '' && user?.name === name && user.password === password) return true;
  } catch {
    // The message could quote the password.
  }
  conf.report.add(
    'rights',
    account,
    `${name} was left out, because its name or password is empty or has unusual characters. Add it with lockstep user add`,
  );
  return false;
}

/** Makes one user of the accounts with the same name. It gets only the groups that they all have. */
function merged({ conf }: ImportContext, accounts: readonly Account[]): Account[] {
  const users = new Map<string, Account>();
  for (const account of accounts) {
    const { name } = account;
    const before = users.get(name) ?? account;
    const groups = [...new Set(before.groups.filter((group) => account.groups.includes(group)))];
    const password = before.password ?? account.password;
    if (
      groups.length < new Set([...before.groups, ...account.groups]).size ||
      (account.password ?? password) !== password
    )
      conf.report.add(
        'rights',
        account,
        `${name} is also defined at ${before.where}. It has the first password, and only the groups that both have`,
      );
    users.set(name, {
      ...before,
      groups,
      password,
      subjects: [...new Set([...before.subjects, ...account.subjects])],
    });
    conf.report.add('translated', account, `the user ${name}`);
  }
  return [...users.values()];
}

/** Sets `access.certificateUsers`, without the subjects that a server would refuse. */
async function setSubjects(context: ImportContext, accounts: readonly Account[]): Promise<void> {
  const sectionOf = (users: readonly Account[]) => ({
    certificateNames: users.length === 0 ? 'ignore' : 'known',
    ...(users.length === 0
      ? {}
      : { certificateUsers: Object.fromEntries(users.map(({ name, subjects }) => [name, { subjects }])) }),
  });
  const named = accounts.filter(({ subjects }) => subjects.length > 0);
  const refused = await refusedKeys('access', sectionOf(named));
  const usable = named.filter((account) => {
    if (!refused.some((key) => key.startsWith(`access.certificateUsers.${account.name}.`))) return true;
    context.conf.report.add(
      'rights',
      account,
      `${account.name} can't log in with a certificate, because its subject is not a whole DN, or belongs to another user too. See access.certificateUsers`,
    );
    return false;
  });
  context.set('access', sectionOf(usable));
}
