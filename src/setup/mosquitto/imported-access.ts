/**
 * Imports the access settings of a Mosquitto broker: who may connect, and what they may do. With
 * `per_listener_settings`, each listener has its own settings, but a pair has one for all listeners. Then the
 * strictest is used, and a note describes the differences. Source: mosquitto.conf(5).
 */
import { errorText, parseYesNo, pluralText, shellQuote } from '../../base/index.ts';
import { ruleArguments, type Rule } from '../../core/access/index.ts';
import { LARGE_FILE_BYTES_MAX, readTextFile } from '../../profile/index.ts';
import type { AccessFile, NewUser } from '../access-file.ts';
import { DENY_ALL, type ImportNote } from '../imported.ts';
import type { MosquittoConf, MosquittoSetting } from './conf.ts';
import { settingValue, type MosquittoListener } from './listeners.ts';
import { aclUserNames, parseAclFile, parsePasswordFile } from './passwords-and-acl.ts';

type ListenerAccess = Readonly<{
  /** For example `listener 1883`, or the broker. */
  name: string;
  where: string;
  /** The settings are the listener's own, not the broker's. */
  isOwn: boolean;
  allowsAnonymous: boolean;
  passwords: MosquittoSetting | undefined;
  acl: MosquittoSetting | undefined;
}>;

export type ImportedAccess = Readonly<{
  access: AccessFile;
  /** For the profile's section `access`. */
  options: Readonly<Record<string, string>>;
  /** Listeners that no client can use, with the reason. */
  unusable: ReadonlyMap<MosquittoListener, string>;
  notes: readonly ImportNote[];
}>;

/**
 * Names for clients without a user name, for use in the converted rules. The first one that no user has is
 * chosen.
 */
const ANONYMOUS_NAMES = ['anonymous', 'nameless', 'without-a-name'];

/** Rejects with a sentence if a file can't be read. */
export async function importAccess(
  conf: MosquittoConf,
  listeners: readonly MosquittoListener[],
): Promise<ImportedAccess> {
  const all = listenerAccessOf(conf, listeners);
  const unusable = new Map(
    listeners.flatMap((listener, at) =>
      isUnusable(listener, all[at]) ? [[listener, UNUSABLE_REASON] as const] : [],
    ),
  );
  const listenerAccesses = all.filter((_, at) => {
    const listener = listeners[at];
    return listener === undefined || !unusable.has(listener);
  });
  const mayBeAnonymous =
    listenerAccesses.length > 0 && listenerAccesses.every(({ allowsAnonymous }) => allowsAnonymous);
  const notes: ImportNote[] = mayBeAnonymous
    ? []
    : listenerAccesses
        .filter(({ allowsAnonymous }) => allowsAnonymous)
        .map(({ name, where }) => ({
          where,
          text: `${name} accepted anonymous clients; the pair has one setting for all listeners (access.anonymous), so these clients now need a user`,
        }));
  const files = await Promise.all(
    [...filesOf(listenerAccesses, 'acl')].map(async ([file, setting]) => ({
      file,
      setting,
      content: await contentOf(setting),
    })),
  );
  const users = await usersOf(listenerAccesses, notes);
  const named = files.flatMap(({ content }) => aclUserNames(content));
  const taken = [...named, ...users.map(({ name }) => name)];
  const anonymousName = ANONYMOUS_NAMES.find((name) => !taken.includes(name)) ?? null;
  const rules = applyRestrictions(
    conf,
    rulesOf(listenerAccesses, files, mayBeAnonymous ? anonymousName : null, notes),
    notes,
  );
  const isUnchecked = mayBeAnonymous && listenerAccesses.every(({ passwords }) => passwords === undefined);
  const byName = isUnchecked
    ? [...new Set(named)].filter((name) => rules.some(({ who }) => who === name))
    : [];
  if (byName.length > 0)
    notes.push({
      where: files[0]?.setting.where ?? '',
      text: 'Mosquitto did not check passwords, so the pair does not either: any client that sends a user name from this file gets the permissions of that user (access.passwordless). Clients with other names are now refused, so add them with lockstep user add --no-password',
    });
  else if (mayBeAnonymous && users.length === 0 && files[0] !== undefined)
    notes.push({
      where: files[0].setting.where,
      text: 'Mosquitto gave a client with a user name only the patterns. A pair without users ignores the name, so such a client now gets the rules of anonymous clients, and none with %u. To tell them apart, add each name with lockstep user add --no-password, and set access.passwordless: allow',
    });
  const left = withoutPatterns([...new Set(taken)], rules);
  if (left !== null) notes.push({ where: files[0]?.setting.where ?? '', text: left });
  return {
    access: { users: [...users, ...byName.map((name) => ({ name, password: null }))], rules },
    options: {
      anonymous: mayBeAnonymous ? 'allow' : 'deny',
      // The rules are added after the first start.
      ...(rules.length > 0 ? { withoutRules: 'deny' } : {}),
      ...(anonymousName !== null && rules.some(({ who }) => who === anonymousName) ? { anonymousName } : {}),
      ...(byName.length > 0 ? { passwordless: 'allow' } : {}),
    },
    unusable,
    notes,
  };
}

/**
 * Names the users to whom an `allow` rule with `%u` does not apply; null if there are none. Source:
 * docs/clients/access.md.
 */
function withoutPatterns(names: readonly string[], rules: readonly Rule[]): string | null {
  const patterns = rules.filter(({ effect, filter }) => effect === 'allow' && filter.includes('%u'));
  const [pattern] = patterns;
  const isAtStart = patterns.some(({ filter }) => filter.startsWith('%u'));
  const left = names.filter((name) => /[/+#]/.test(name) || (isAtStart && name.startsWith('$')));
  if (pattern === undefined || left.length === 0) return null;
  const who = left.find((name) => !/[+#\p{C}]/u.test(name));
  const own =
    who === undefined ? null : { ...pattern, who, filter: pattern.filter.replaceAll('%u', () => who) };
  const example =
    own === null ? '' : `, for example: lockstep rule add ${ruleArguments(own).map(shellQuote).join(' ')}`;
  const listed = left.map((name) => JSON.stringify(name)).join(', ');
  return `a pattern with %u grants nothing to these users, because of a /, +, # or $ in their names: ${listed}. Add rules for them by name${example}`;
}

const UNUSABLE_REASON =
  'no client can connect to it, because it has no password file and refuses anonymous clients';

/** Only a listener with its own settings can have no passwords although the broker has some. */
const isUnusable = (listener: MosquittoListener, listenerAccess: ListenerAccess | undefined): boolean =>
  listenerAccess?.allowsAnonymous === false &&
  listenerAccess.passwords === undefined &&
  !listener.settings.some(({ key }) => AUTH_PLUGIN.test(key) || /^(?:psk|use_\w+_as_username$)/.test(key)) &&
  listenerAccess.isOwn;

/** A plugin that controls access. */
const AUTH_PLUGIN = /^(?:auth_plugin|plugin|global_plugin)$/;

/** Applies Mosquitto's other access settings to the rules. */
function applyRestrictions(
  { settings }: MosquittoConf,
  rules: readonly Rule[],
  notes: ImportNote[],
): readonly Rule[] {
  const last = (test: RegExp): MosquittoSetting | undefined => settings.findLast(({ key }) => test.test(key));
  const plugin = settings.find(({ key, value }) => AUTH_PLUGIN.test(key) && !value.includes('persist'));
  if (plugin !== undefined) {
    notes.push({
      where: plugin.where,
      text: `${plugin.key} ${plugin.value} controls access, and its rules can't be imported. All access is denied until you replace this rule: lockstep rule remove deny '*' both '#'`,
    });
    return [DENY_ALL];
  }
  let found = rules;
  const named = last(/^use_username_as_clientid$/);
  if (parseYesNo(named?.value ?? '') === true && named !== undefined) {
    notes.push({
      where: named.where,
      text: 'Mosquitto used the user name as the client ID; in the pair, clients choose their own ID, so the rules now use the user name (%u) instead',
    });
    found = found.map((rule) => ({ ...rule, filter: rule.filter.replaceAll('%c', '%u') }));
  }
  const prefix = last(/^clientid_prefixes$/);
  if (prefix !== undefined) {
    notes.push({
      where: prefix.where,
      text: `clients whose ID does not start with ${prefix.value} can connect to the pair, but can't publish or subscribe`,
    });
    const all: Rule = { ...DENY_ALL, effect: 'allow' };
    found = (found.length === 0 ? [all] : found).map((rule) =>
      rule.effect === 'deny' ? rule : { ...rule, clientId: `${prefix.value}*` },
    );
  }
  return found;
}

function listenerAccessOf(
  { settings }: MosquittoConf,
  listeners: readonly MosquittoListener[],
): ListenerAccess[] {
  const last = (key: string): MosquittoSetting | undefined =>
    settings.findLast((setting) => setting.key === key);
  const isOwn = parseYesNo(last('per_listener_settings')?.value ?? '') === true;
  const isLocal = listeners.length === 0;
  const accessOf = (name: string, where: string, find: typeof last): ListenerAccess => ({
    name,
    where,
    isOwn,
    allowsAnonymous: parseYesNo(find('allow_anonymous')?.value ?? '') ?? isLocal,
    passwords: find('password_file'),
    acl: find('acl_file'),
  });
  const all = accessOf('the broker', settings[0]?.where ?? '', last);
  if (isLocal) return [all];
  return listeners.map((listener) => {
    const { begin } = listener;
    const name = `listener ${begin.value.split(/\s/, 1)[0] ?? ''}`;
    const own = isOwn
      ? accessOf(name, begin.where, (key) => listener.settings.findLast((setting) => setting.key === key))
      : { ...all, name, where: begin.where };
    // Since version 2.1, this setting can always be set for each listener.
    const allowed = parseYesNo(settingValue(listener, 'listener_allow_anonymous'));
    return allowed === null ? own : { ...own, allowsAnonymous: allowed };
  });
}

/** Returns the files of all listeners, each once. */
function filesOf(
  listenerAccesses: readonly ListenerAccess[],
  kind: 'passwords' | 'acl',
): Map<string, MosquittoSetting> {
  const files = new Map<string, MosquittoSetting>();
  for (const listenerAccess of listenerAccesses) {
    const file = listenerAccess[kind];
    if (file !== undefined && !files.has(file.value)) files.set(file.value, file);
  }
  return files;
}

async function usersOf(listenerAccesses: readonly ListenerAccess[], notes: ImportNote[]): Promise<NewUser[]> {
  const users = new Map<string, NewUser>();
  const files = filesOf(listenerAccesses, 'passwords');
  for (const [file, setting] of files) {
    const { users: found, notes: own } = parsePasswordFile(file, await contentOf(setting));
    notes.push(...own);
    for (const user of found) {
      const before = users.get(user.name);
      if (before === undefined) users.set(user.name, user);
      else if (before.password !== user.password)
        notes.push({
          where: file,
          text: `${user.name} is also in an earlier password file, and keeps the password from that file`,
        });
    }
    if (files.size > 1)
      notes.push({
        where: setting.where,
        text: 'the users in this file could connect only to their own listener; in the pair, they can connect to every listener',
      });
  }
  return [...users.values()];
}

type AclFile = Readonly<{ file: string; setting: MosquittoSetting; content: string }>;

/** Returns the `allow` rules that are in every file, and the `deny` rules of all files. */
function rulesOf(
  listenerAccesses: readonly ListenerAccess[],
  contents: readonly AclFile[],
  anonymousName: string | null,
  notes: ImportNote[],
): Rule[] {
  const files = contents.map(({ file, setting, content }) => {
    const { rules, notes: own } = parseAclFile(file, content, anonymousName);
    notes.push(...own);
    return { setting, rules };
  });
  const [first, ...others] = files;
  if (first === undefined) return [];
  if (others.length === 0 && listenerAccesses.some(({ acl }) => acl === undefined))
    notes.push({
      where: first.setting.where,
      text: 'these rules applied to only some listeners; in the pair, they apply to all',
    });
  if (others.length === 0) return [...first.rules];
  const known = files.map(({ rules }) => new Set(rules.map((rule) => JSON.stringify(rule))));
  const kept = new Map<string, Rule>();
  for (const { setting, rules } of files) {
    const isKept = (rule: Rule): boolean =>
      rule.effect === 'deny' || known.every((one) => one.has(JSON.stringify(rule)));
    for (const rule of rules.filter(isKept)) kept.set(JSON.stringify(rule), rule);
    const left = rules.filter((rule) => !isKept(rule)).map((rule) => ruleArguments(rule).join(' '));
    if (left.length > 0)
      notes.push({
        where: setting.where,
        text: `${pluralText(left.length, 'rule in this file was left out, because it allows', 'rules in this file were left out, because they allow')} more than another listener does, and in the pair every rule applies to all listeners. To add one: lockstep rule add ${left.slice(0, SHOWN).join('; ')}${left.length > SHOWN ? '; …' : ''}`,
      });
  }
  // Without any rules everything would be allowed.
  return kept.size === 0 ? [DENY_ALL] : [...kept.values()];
}

const contentOf = ({ value, where }: MosquittoSetting): Promise<string> =>
  readTextFile(value, undefined, LARGE_FILE_BYTES_MAX).catch((error: unknown) => {
    throw new Error(`${where}: ${value} can't be read (${errorText(error)})`);
  });

/** Maximum number of examples in one note. */
const SHOWN = 5;
