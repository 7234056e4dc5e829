/**
 * Imports the access settings of a Mosquitto broker: who may connect, and what they may do. With
 * `per_listener_settings`, each listener has its own settings, but a pair has one for all listeners. Then the
 * strictest is used, and a note describes the differences. Source: mosquitto.conf(5).
 */
import { errorText, shellWord, yesOrNo } from '../../base/index.ts';
import { ruleWords, type Rule } from '../../core/access/index.ts';
import { LARGE_FILE_BYTES_MAX, textIn } from '../../profile/index.ts';
import type { AccessFile, NewUser } from '../access-file.ts';
import type { Conf, Setting } from './conf.ts';
import { valueOf, type Listener } from './listeners.ts';
import { DENY_ALL, namesIn, rulesIn, usersIn, type Note } from './users.ts';

type Door = Readonly<{
  /** For example `listener 1883`, or the broker. */
  name: string;
  where: string;
  /** The settings are the listener's own, not the broker's. */
  isOwn: boolean;
  isOpen: boolean;
  passwords: Setting | undefined;
  acl: Setting | undefined;
}>;

export type WhoMay = Readonly<{
  access: AccessFile;
  /** For the profile's section `access`. */
  options: Readonly<Record<string, string>>;
  /** Listeners that no client can use, with the reason. */
  shut: ReadonlyMap<Listener, string>;
  notes: readonly Note[];
}>;

/**
 * Names for clients without a user name, for use in the converted rules. The first one that no user has is
 * chosen.
 */
const ANONYMOUS_NAMES = ['anonymous', 'nameless', 'without-a-name'];

/** Rejects with a sentence if a file can't be read. */
export async function whoMay(conf: Conf, listeners: readonly Listener[]): Promise<WhoMay> {
  const all = doorsOf(conf, listeners);
  const shut = new Map(
    listeners.flatMap((listener, at) => (isShut(listener, all[at]) ? [[listener, NOBODY] as const] : [])),
  );
  const doors = all.filter((_, at) => {
    const listener = listeners[at];
    return listener === undefined || !shut.has(listener);
  });
  const mayBeAnonymous = doors.length > 0 && doors.every(({ isOpen }) => isOpen);
  const notes: Note[] = mayBeAnonymous
    ? []
    : doors
        .filter(({ isOpen }) => isOpen)
        .map(({ name, where }) => ({
          where,
          text: `${name} accepted anonymous clients; the pair has one setting for all listeners (access.anonymous), so these clients now need a user`,
        }));
  const files = await Promise.all(
    [...filesOf(doors, 'acl')].map(async ([file, setting]) => ({
      file,
      setting,
      content: await contentOf(setting),
    })),
  );
  const users = await usersOf(doors, notes);
  const named = files.flatMap(({ content }) => namesIn(content));
  const taken = [...named, ...users.map(({ name }) => name)];
  const anonymousName = ANONYMOUS_NAMES.find((name) => !taken.includes(name)) ?? null;
  const rules = asRestricted(
    conf,
    rulesOf(doors, files, mayBeAnonymous ? anonymousName : null, notes),
    notes,
  );
  const isUnchecked = mayBeAnonymous && doors.every(({ passwords }) => passwords === undefined);
  const byName = isUnchecked
    ? [...new Set(named)].filter((name) => rules.some(({ who }) => who === name))
    : [];
  if (byName.length > 0)
    notes.push({
      where: files[0]?.setting.where ?? '',
      text: 'Mosquitto did not check passwords, so the pair does not either: any client that sends a user name from this file gets the permissions of that user (access.passwordless)',
    });
  const left = withoutPatterns([...new Set(taken)], rules);
  if (left !== null) notes.push({ where: files[0]?.setting.where ?? '', text: left });
  return {
    access: { users: [...users, ...byName.map((name) => ({ name, password: null }))], rules },
    options: {
      anonymous: mayBeAnonymous ? 'allow' : 'deny',
      ...(anonymousName !== null && rules.some(({ who }) => who === anonymousName) ? { anonymousName } : {}),
      ...(byName.length > 0 ? { passwordless: 'allow' } : {}),
    },
    shut,
    notes,
  };
}

/** Names the users to whom an `allow` rule with `%u` does not apply; null if there are none. Source: docs/ACCESS.md. */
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
    own === null ? '' : `, for example: lockstep rule add ${ruleWords(own).map(shellWord).join(' ')}`;
  const listed = left.map((name) => JSON.stringify(name)).join(', ');
  return `a pattern with %u grants nothing to these users, because of a /, +, # or $ in their names: ${listed}. Add rules for them by name${example}`;
}

const NOBODY = 'no client can connect to it, because it has no password file and refuses anonymous clients';

/** Only a listener with its own settings can have no passwords although the broker has some. */
const isShut = (listener: Listener, door: Door | undefined): boolean =>
  door?.isOpen === false &&
  door.passwords === undefined &&
  !listener.settings.some(({ key }) => AUTHORITY.test(key) || /^(?:psk|use_\w+_as_username$)/.test(key)) &&
  door.isOwn;

/** A plugin that controls access. */
const AUTHORITY = /^(?:auth_plugin|plugin|global_plugin)$/;

/** Applies Mosquitto's other access settings to the rules. */
function asRestricted({ settings }: Conf, rules: readonly Rule[], notes: Note[]): readonly Rule[] {
  const last = (test: RegExp): Setting | undefined => settings.findLast(({ key }) => test.test(key));
  const plugin = settings.find(({ key, value }) => AUTHORITY.test(key) && !value.includes('persist'));
  if (plugin !== undefined) {
    notes.push({
      where: plugin.where,
      text: `${plugin.key} ${plugin.value} controls access, and its rules can't be imported. All access is denied until you replace this rule: lockstep rule remove deny '*' both '#'`,
    });
    return [DENY_ALL];
  }
  let found = rules;
  const named = last(/^use_username_as_clientid$/);
  if (yesOrNo(named?.value ?? '') === true && named !== undefined) {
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

function doorsOf({ settings }: Conf, listeners: readonly Listener[]): Door[] {
  const last = (key: string): Setting | undefined => settings.findLast((setting) => setting.key === key);
  const isOwn = yesOrNo(last('per_listener_settings')?.value ?? '') === true;
  const isLocal = listeners.length === 0;
  const door = (name: string, where: string, find: typeof last): Door => ({
    name,
    where,
    isOwn,
    isOpen: yesOrNo(find('allow_anonymous')?.value ?? '') ?? isLocal,
    passwords: find('password_file'),
    acl: find('acl_file'),
  });
  const all = door('the broker', settings[0]?.where ?? '', last);
  if (isLocal) return [all];
  return listeners.map((listener) => {
    const { begin } = listener;
    const name = `listener ${begin.value.split(/\s/, 1)[0] ?? ''}`;
    const own = isOwn
      ? door(name, begin.where, (key) => listener.settings.findLast((setting) => setting.key === key))
      : { ...all, name, where: begin.where };
    // Since version 2.1, this setting can always be set for each listener.
    const said = yesOrNo(valueOf(listener, 'listener_allow_anonymous'));
    return said === null ? own : { ...own, isOpen: said };
  });
}

/** Returns the files of all listeners, each once. */
function filesOf(doors: readonly Door[], kind: 'passwords' | 'acl'): Map<string, Setting> {
  const files = new Map<string, Setting>();
  for (const door of doors) {
    const file = door[kind];
    if (file !== undefined && !files.has(file.value)) files.set(file.value, file);
  }
  return files;
}

async function usersOf(doors: readonly Door[], notes: Note[]): Promise<NewUser[]> {
  const users = new Map<string, NewUser>();
  const files = filesOf(doors, 'passwords');
  for (const [file, setting] of files) {
    const { users: found, notes: own } = usersIn(file, await contentOf(setting));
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

type AclFile = Readonly<{ file: string; setting: Setting; content: string }>;

/** Returns the `allow` rules that are in every file, and the `deny` rules of all files. */
function rulesOf(
  doors: readonly Door[],
  contents: readonly AclFile[],
  anonymousName: string | null,
  notes: Note[],
): Rule[] {
  const files = contents.map(({ file, setting, content }) => {
    const { rules, notes: own } = rulesIn(file, content, anonymousName);
    notes.push(...own);
    return { setting, rules };
  });
  const [first, ...others] = files;
  if (first === undefined) return [];
  if (others.length === 0 && doors.some(({ acl }) => acl === undefined))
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
    const left = rules.filter((rule) => !isKept(rule)).map((rule) => ruleWords(rule).join(' '));
    if (left.length > 0)
      notes.push({
        where: setting.where,
        text: `${left.length} rules in this file were left out, because they allow more than another listener does, and in the pair every rule applies to all listeners. To add one: lockstep rule add ${left.slice(0, SHOWN).join('; ')}${left.length > SHOWN ? '; …' : ''}`,
      });
  }
  // Without any rules everything would be allowed.
  return kept.size === 0 ? [DENY_ALL] : [...kept.values()];
}

const contentOf = ({ value, where }: Setting): Promise<string> =>
  textIn(value, undefined, LARGE_FILE_BYTES_MAX).catch((error: unknown) => {
    throw new Error(`${where}: ${value} can't be read (${errorText(error)})`);
  });

/** Maximum number of examples in one note. */
const SHOWN = 5;
