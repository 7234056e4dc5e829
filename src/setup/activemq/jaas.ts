/** Finds the accounts that an entry of login.config accepts. Source: javax.security.auth.login.Configuration. */
import { dirname } from 'node:path';
import { NO_LOGINS, type Account, type Logins } from './accounts.ts';
import type { ImportContext } from './context.ts';
import type { Element } from './element.ts';
import type { Encryptor } from './jasypt.ts';
import { parseLoginConfig, type LoginModule, type Property } from './java-files.ts';
import { importLdap } from './ldap.ts';
import type { SourceLocation } from './report.ts';

const PACKAGE = 'org.apache.activemq.jaas.';
/** Options that concern only ActiveMQ's process. */
const TUNING =
  /^(?:debug|reload|initialContextFactory|connectionPool|connectionTimeout|readTimeout|referral|ignorePartialResultException)$/;

/** What a client shows. A plugin passes either a password or a certificate to its modules. */
export type Proof = 'password' | 'certificate';

/** A client: one with an account from a file, one from the directory, or one without a name. */
type Client = Account | 'directory' | 'anonymous';

type Module = Readonly<{
  flag: string;
  /** The clients that it knows. */
  clients: readonly Client[];
  /** Returns null if it refuses the client. */
  accept: (client: Client) => Pick<Account, 'name' | 'groups'> | null;
}>;

const REFUSES = { clients: [], accept: () => null };

/** `attribute`: that of the plugin which names the entry. */
export async function jaasLogins(
  context: ImportContext,
  plugin: Element,
  attribute: string,
  proof: Proof,
): Promise<Logins> {
  const { conf } = context;
  const name =
    plugin.partialText(attribute) ??
    (attribute === 'configuration' ? 'activemq-domain' : 'activemq-ssl-domain');
  const file = conf.find(conf.variable('java.security.auth.login.config') ?? 'login.config');
  const entries = await conf.read(
    file,
    { place: plugin, outcome: 'rights', effect: "its users can't log in" },
    parseLoginConfig,
  );
  if (entries === null) return NO_LOGINS;
  const entry = entries.get(name) ?? entries.get('other');
  if (entry === undefined) {
    plugin.note('rights', attribute, `${conf.shown(file)} has no entry ${name}, so its users can't log in`);
    return NO_LOGINS;
  }
  plugin.note('translated', attribute, `the entry ${name} of ${conf.shown(file)}`);
  const modules: Module[] = [];
  for (const module of entry)
    modules.push({ flag: module.flag, ...(await readModule(context, module, dirname(file), proof)) });
  const groupsOf = (client: Client): string[] | undefined =>
    logIn(modules, client)?.flatMap(({ groups }) => groups);
  const clients = modules.flatMap((module) => module.clients);
  const guest = logIn(modules, 'anonymous')?.[0];
  return {
    accounts: clients.flatMap((client) => {
      if (typeof client === 'string') return [];
      const groups = groupsOf(client);
      if (groups === undefined)
        conf.report.add(
          'rights',
          client,
          `${client.name} was left out, because another module of ${name} must accept it too`,
        );
      return groups === undefined ? [] : [{ ...client, groups }];
    }),
    anonymous:
      guest === undefined
        ? null
        : { ...guest, password: null, subjects: [], isPrincipal: true, where: plugin.where },
    hasDirectory: clients.includes('directory') && groupsOf('directory') !== undefined,
  };
}

/** Returns the results of the modules that accept a client, as JAAS runs them; null if the login fails. */
function logIn(modules: readonly Module[], client: Client): Pick<Account, 'name' | 'groups'>[] | null {
  const accepted = [];
  for (const { flag, accept } of modules) {
    const result = accept(client);
    if (result === null && flag.startsWith('requi')) return null;
    if (result === null) continue;
    accepted.push(result);
    if (flag === 'sufficient') break;
  }
  return accepted.length === 0 ? null : accepted;
}

type Option = (name: string) => string | undefined;

async function readModule(
  context: ImportContext,
  module: LoginModule,
  directory: string,
  proof: Proof,
): Promise<Omit<Module, 'flag'>> {
  const { conf } = context;
  const unread = new Set(module.options.keys());
  const option: Option = (name) => {
    const value = module.options.get(name);
    unread.delete(name);
    return value === undefined ? undefined : conf.expand(value, module);
  };
  const read = async (key: string, otherwise: string): Promise<ReadonlyMap<string, Property>> => {
    const file = conf.find(option(PACKAGE + key) ?? otherwise, option('baseDir') ?? directory);
    return (await conf.properties(file, module, 'rights')) ?? new Map();
  };
  const kind = module.name.replace(PACKAGE, '');
  let found: Omit<Module, 'flag'>;
  if (kind === 'PropertiesLoginModule' && proof === 'password')
    found = fileModule(
      context,
      passwordAccounts(
        context,
        await read('properties.user', 'user'),
        option('decrypt') === 'true' ? conf.moduleEncryptor(option('algorithm')) : null,
      ),
      await read('properties.group', 'group'),
    );
  else if (kind === 'TextFileCertificateLoginModule' && proof === 'certificate')
    found = fileModule(
      context,
      certificateAccounts(context, await read('textfiledn.user', '')),
      await read('textfiledn.group', ''),
    );
  else if (kind === 'GuestLoginModule') found = guestModule(context, module, option);
  else if (kind === 'LDAPLoginModule' && proof === 'password' && context.sections['ldap'] === undefined) {
    if (!(await importLdap(context, module, option))) return REFUSES;
    found = {
      clients: ['directory'],
      accept: (client) => (client === 'directory' ? { name: '', groups: [] } : null),
    };
  } else {
    conf.report.add(
      'rights',
      module,
      `${kind} can't be imported here, so clients that depend on it can't log in. Add them with lockstep user add`,
    );
    return REFUSES;
  }
  for (const name of unread)
    if (TUNING.test(name))
      conf.report.add('unneeded', module, `${kind}: the option ${name} concerns only ActiveMQ's process`);
    else
      conf.report.add(
        'unknown',
        module,
        `${kind}: the option ${name} has no equivalent. Check whether logins depend on it`,
      );
  return found;
}

type FileAccount = Omit<Account, 'groups' | 'isPrincipal'>;

function passwordAccounts(
  { conf }: ImportContext,
  users: ReadonlyMap<string, Property>,
  encryptor: Encryptor | null,
): FileAccount[] {
  return [...users].flatMap(([name, property]) => {
    const { value, where, isAscii } = property;
    const password = encryptor === null ? value : conf.decrypted(value, name, property, encryptor);
    if (!isAscii)
      conf.report.add(
        'rights',
        property,
        `the line of ${name} has letters beyond ASCII. They were imported as an editor shows them, but ActiveMQ reads them as Latin-1, so try this login`,
      );
    if (password === undefined)
      conf.report.add(
        'rights',
        property,
        `${name} was left out, because its password is unknown. Add it with lockstep user add`,
      );
    return password === undefined ? [] : [{ name, password, subjects: [], where }];
  });
}

function certificateAccounts({ conf }: ImportContext, users: ReadonlyMap<string, Property>): FileAccount[] {
  return [...users].flatMap(([name, property]) => {
    const { value, where } = property;
    if (!/^\/.*\/$/.test(value)) return [{ name, password: null, subjects: [value], where }];
    conf.report.add(
      'rights',
      property,
      `${name} can't log in, because its subject is a regular expression. List its subjects in access.certificateUsers`,
    );
    return [{ name, password: null, subjects: [], where }];
  });
}

function fileModule(
  { conf }: ImportContext,
  found: readonly FileAccount[],
  groups: ReadonlyMap<string, Property>,
): Omit<Module, 'flag'> {
  const accounts = new Map(
    found.map((one) => [one.name, { ...one, groups: [] as string[], isPrincipal: true }]),
  );
  for (const [group, property] of groups)
    for (const member of property.value.split(',')) {
      accounts.get(member)?.groups.push(group);
      if (!accounts.has(member) && accounts.has(member.trim()))
        conf.report.add(
          'differs',
          property,
          `${member.trim()} is not in the group ${group}, as in ActiveMQ, because its name has a space next to it. To add it, use lockstep group add`,
        );
    }
  const accept: Module['accept'] = (client) => {
    if (typeof client === 'string') return null;
    const account = accounts.get(client.name);
    return account?.password === client.password && account.subjects[0] === client.subjects[0]
      ? account
      : null;
  };
  return { clients: [...accounts.values()], accept };
}

function guestModule({ conf }: ImportContext, place: SourceLocation, option: Option): Omit<Module, 'flag'> {
  const guest = {
    name: option(`${PACKAGE}guest.user`) ?? 'guest',
    groups: [option(`${PACKAGE}guest.group`) ?? 'guests'],
  };
  const isForAnonymous = option('credentialsInvalidate') === 'true';
  conf.report.add(
    'rights',
    place,
    isForAnonymous
      ? 'GuestLoginModule: a client that sent a name without a password was a guest. Now only clients without a name are'
      : 'GuestLoginModule: a client with an unknown name or a wrong password was a guest. Now only clients without a name are',
  );
  return { clients: [], accept: (client) => (isForAnonymous && client !== 'anonymous' ? null : guest) };
}
