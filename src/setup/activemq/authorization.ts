/**
 * Converts authorization entries to rules and groups. ActiveMQ allows what any matching entry allows, as a pair does.
 * Whatever has no exact equivalent is denied, and reported.
 */
import {
  ACTIVEMQ_ADMIN_PREFIX,
  ACTIVEMQ_FAMILY_PREFIX,
  FAMILY_PREFIX,
  typedTextIssue,
} from '../../base/index.ts';
import { groupKey, groupNameIssue, ruleIssue, type Rule } from '../../core/access/index.ts';
import type { AccessFile } from '../access-file.ts';
import { DENY_ALL } from '../imported.ts';
import { namesIn, type Account } from './accounts.ts';
import type { ImportContext } from './context.ts';
import {
  covers,
  intersection,
  isPlainPattern,
  patternsOf,
  topicFilterOf,
  type Destination,
} from './destinations.ts';
import type { Element } from './element.ts';
import type { ImportedLogins } from './logins.ts';
import type { KnownDestinations } from './virtual-destinations.ts';

const TEMPORARY = '$temp/#';
const PRINCIPALS = 'org.apache.activemq.jaas.';
const EVERYTHING: readonly Destination[] = [
  { kind: 'queue', name: '>' },
  { kind: 'topic', name: '>' },
];

type Entry = Readonly<{
  element: Element;
  patterns: readonly Destination[];
  /** What its lists name. */
  principal: 'group' | 'user';
  read: readonly string[];
  write: readonly string[];
  admin: readonly string[];
}>;

type Holder = Pick<Rule, 'who' | 'isGroup'>;

/** An element that may control access in an unknown way, or its attribute that refers to one. */
export type Guard = Readonly<{ element: Element; attribute?: string }>;

/** What one login may do in ActiveMQ. `who`: for a sentence. */
export type UserRights = Readonly<{
  who: string;
  patterns: (right: 'read' | 'write' | 'admin', kind: Destination['kind']) => string[];
}>;

/** `open`: ActiveMQ checks no permissions. `unknown`: they are kept where the import can't read them. */
export type Permissions = readonly UserRights[] | 'open' | 'unknown';

export function importAuthorization(
  context: ImportContext,
  logins: ImportedLogins,
  guards: readonly Guard[],
  { topics, forwardOnly }: KnownDestinations,
): Readonly<{ access: AccessFile; permissions: Permissions }> {
  const [plugin, ...further] = context.plugins('authorizationPlugin');
  const [map] = plugin?.use().all('map', 'authorizationMap') ?? [];
  const unread = [...further, ...(plugin !== undefined && map === undefined ? [plugin] : [])];
  const unknown: Guard[] = [...guards, ...unread.map((element) => ({ element }))];
  for (const { element, attribute } of unknown) {
    const text =
      "may control access, and can't be imported. All access is denied until you add rules for what it did, and delete the last three rules from access.yaml";
    const inner = element.children.find(({ name }) => name === 'map')?.children[0];
    if (attribute === undefined)
      element.close('rights', `${element.peek('class') ?? inner?.name ?? 'it'} ${text}`);
    else element.note('rights', attribute, `it ${text}`);
  }
  const entries = map === undefined ? [] : entriesOf(map);
  const forTemporary = map?.all('tempDestinationAuthorizationEntry', '*') ?? [];
  context.set('access', { temporaryRights: forTemporary.length > 0 ? 'rule' : 'open' });
  const temporary = forTemporary.flatMap((element) => entryOf(element, []));
  const holders = new Holders(logins, [...entries, ...temporary], topics);
  const rules = new Map(
    [
      ...forwardOnly.flatMap((one) => forwardOnlyRules(one, map !== undefined)),
      ...entries.flatMap((entry) => rulesOf(entry, holders)),
      ...temporary.flatMap((entry) => temporaryRules(entry, holders)),
    ].map((rule) => [JSON.stringify(rule), rule]),
  );
  if (map !== undefined) noteDifferences(context, map, entries, holders);
  else if (unknown.length === 0)
    context.broker.note(
      'translated',
      'authorizationPlugin',
      'no rules, so every client that can connect may do everything',
    );
  const denied =
    unknown.length > 0
      ? ['#', `${FAMILY_PREFIX}*`, TEMPORARY].map((filter) => ({ ...DENY_ALL, filter }))
      : [];
  const access = {
    users: logins.accounts.map(({ name, password }) => ({ name, password })),
    members: logins.accounts.flatMap(({ name, groups }) =>
      groups.filter((group) => holders.isGroup(group)).map((group) => ({ name, group })),
    ),
    // Without any rule, everything would be allowed.
    rules:
      map !== undefined && rules.size + denied.length === 0 ? [DENY_ALL] : [...rules.values(), ...denied],
  };
  if (map === undefined) return { access, permissions: plugin === undefined ? 'open' : 'unknown' };
  return { access, permissions: holders.userRights() };
}

function entryOf(
  element: Element,
  patterns: readonly Destination[] | null,
  inherited?: string | null,
): Entry[] {
  const type = element.text('groupClass') ?? inherited ?? `${PRINCIPALS}GroupPrincipal`;
  const principal = type === `${PRINCIPALS}UserPrincipal` ? 'user' : 'group';
  if (patterns === null || (principal === 'group' && type !== `${PRINCIPALS}GroupPrincipal`)) {
    element.close(
      'rights',
      `it allows nothing, because its ${patterns === null ? 'destination' : 'groupClass'} is unknown. Add rules with lockstep rule add`,
    );
    return [];
  }
  const list = (name: string): string[] => namesIn(element.text(name));
  return [{ element, patterns, principal, read: list('read'), write: list('write'), admin: list('admin') }];
}

function entriesOf(map: Element): Entry[] {
  const mapClass = map.text('groupClass');
  return [
    ...['authorizationEntries', 'entries']
      .flatMap((name) => map.all(name, 'authorizationEntry'))
      .flatMap((element) => entryOf(element, patternsOf(element), mapClass)),
    ...map.all('defaultEntry', 'authorizationEntry').flatMap((element) => entryOf(element, EVERYTHING)),
  ];
}

/** Finds who gets the rules for a name in an entry. */
class Holders {
  readonly #logins: ImportedLogins;
  /** Each account with its name in rules. */
  readonly #accounts: readonly (readonly [who: string, account: Account])[];
  /** The spellings of each group. A pair ignores case, but ActiveMQ does not. */
  readonly #spellings = new Map<string, Set<string>>();
  readonly #entries: readonly Entry[];
  readonly #declaredTopics: readonly string[];

  constructor(logins: ImportedLogins, entries: readonly Entry[], declaredTopics: readonly string[]) {
    const { accounts, anonymous, anonymousName } = logins;
    this.#logins = logins;
    this.#entries = entries;
    this.#declaredTopics = declaredTopics;
    this.#accounts = [
      ...accounts.map((one) => [one.name, one] as const),
      ...(anonymous === null ? [] : [[anonymousName, anonymous] as const]),
    ];
    const named = entries.flatMap(({ read, write, admin }) => [...read, ...write, ...admin]);
    for (const group of [...named, ...accounts.flatMap(({ groups }) => groups)])
      this.#spellings.set(groupKey(group), (this.#spellings.get(groupKey(group)) ?? new Set()).add(group));
  }

  /** Returns false if its members need rules of their own, because a pair can't have this group. */
  isGroup(name: string): boolean {
    return (
      this.#spellings.get(groupKey(name))?.size === 1 &&
      (groupNameIssue(name) ?? typedTextIssue(name)) === null &&
      !name.startsWith('-')
    );
  }

  /** Returns the names in rules of the known accounts that a name in an entry stands for. */
  members(name: string, principal: Entry['principal']): string[] {
    return this.#accounts.filter(([, account]) => isMeant(account, name, principal)).map(([who]) => who);
  }

  /** An account of the directory comes last. It may be in any group, so it has whatever an entry allows. */
  userRights(): UserRights[] {
    const rightsOf = (who: string, has: (name: string, entry: Entry) => boolean): UserRights => ({
      who,
      patterns: (right, kind) =>
        this.#entries
          .filter((entry) => entry[right].some((name) => has(name, entry)))
          .flatMap(({ patterns }) => patterns.flatMap((one) => (one.kind === kind ? [one.name] : []))),
    });
    const { anonymous, hasDirectory } = this.#logins;
    return [
      ...this.#accounts.map(([who, account]) =>
        rightsOf(account === anonymous ? 'an anonymous client' : who, (name, { principal }) =>
          isMeant(account, name, principal),
        ),
      ),
      ...(hasDirectory ? [rightsOf('an account of the directory with these rights', () => true)] : []),
    ];
  }

  of(name: string, { principal, element }: Entry): Holder[] {
    const { hasDirectory, anonymousName } = this.#logins;
    const members = this.members(name, principal);
    if (name === '*' && members.length === this.#accounts.length) return [{ who: '*' }];
    if (principal === 'group' && this.isGroup(name))
      return [
        { who: name, isGroup: true },
        ...(members.includes(anonymousName) ? [{ who: anonymousName }] : []),
      ];
    if (hasDirectory)
      element.remark(
        'rights',
        `accounts of the directory get nothing for ${name}. Add their rules with lockstep rule add`,
      );
    return members.map((who) => ({ who }));
  }

  /** Returns those for whom a name in an entry stands, and whom another entry lists under `admin`. */
  withAdmin(name: string, entry: Entry, other: Entry): Holder[] {
    if (listsAsAdmin(other, name, entry)) return this.of(name, entry);
    if (name === '*') return other.admin.flatMap((admin) => this.of(admin, other));
    const admins = new Set(other.admin.flatMap((admin) => this.members(admin, other.principal)));
    return this.members(name, entry.principal).flatMap((who) => (admins.has(who) ? [{ who }] : []));
  }

  /**
   * Returns the parts of a pattern whose topics are declared or may be created, and by whom. A pair does not know which
   * other topics exist.
   */
  usableTopics(name: string, entry: Entry, pattern: string): (readonly [part: string, holders: Holder[]])[] {
    const parts = this.#entries.flatMap((other) =>
      other.patterns.flatMap((one) => {
        const part = one.kind === 'topic' && !isAdvisory(one) ? intersection(pattern, one.name) : null;
        return part === null ? [] : [{ part, other }];
      }),
    );
    if (parts.some(({ part, other }) => part === pattern && listsAsAdmin(other, name, entry)))
      return [[pattern, this.of(name, entry)]];
    const declared = this.#declaredTopics.filter((topic) => !/[*>]/.test(topic) && covers(pattern, topic));
    return [
      ...parts.map(({ part, other }) => [part, this.withAdmin(name, entry, other)] as const),
      ...declared.map((topic) => [topic, this.of(name, entry)] as const),
    ];
  }

  /** Returns the names that an entry lets use a destination, but that no entry lets create it. */
  withoutAdmin(entry: Entry, kind: Destination['kind']): string[] {
    return entry.patterns
      .filter((pattern) => pattern.kind === kind && !isAdvisory(pattern))
      .filter(({ name }) => kind === 'queue' || !this.#declaredTopics.includes(name))
      .flatMap(({ name: pattern }) => {
        const wider = this.#entries.filter(({ patterns }) =>
          patterns.some((one) => one.kind === kind && covers(one.name, pattern)),
        );
        const admins = new Set(
          wider.flatMap(({ admin, principal }) => admin.flatMap((name) => this.members(name, principal))),
        );
        return [...entry.read, ...entry.write].filter(
          (name) =>
            !wider.some((other) => listsAsAdmin(other, name, entry)) &&
            (this.#logins.hasDirectory ||
              this.members(name, entry.principal).some((who) => !admins.has(who))),
        );
      });
  }
}

/** Returns true if a name in an entry stands for this account. */
function isMeant(account: Account, name: string, principal: Entry['principal']): boolean {
  if (name === '*') return account.isPrincipal || account.groups.length > 0;
  return principal === 'group' ? account.groups.includes(name) : account.isPrincipal && account.name === name;
}

const isAdvisory = ({ kind, name }: Destination): boolean =>
  kind === 'topic' && name.startsWith('ActiveMQ.Advisory.');

const listsAsAdmin = ({ admin, principal }: Entry, name: string, from: Entry): boolean =>
  admin.includes('*') || (principal === from.principal && admin.includes(name));

const allow = (holders: readonly Holder[], action: Rule['action'], filter: string): Rule[] =>
  holders.map((holder) => ({ effect: 'allow', ...holder, action, filter, clientId: null }));

/** `hasEntries`: false if every client could read the targets, so that no permission is at stake. */
function forwardOnlyRules(
  { element, name, filter }: KnownDestinations['forwardOnly'][number],
  hasEntries: boolean,
): Rule[] {
  if (!hasEntries) {
    element.note(
      'differs',
      'forwardOnly',
      `consumers of ${name} now get its messages. Check that no program reads both it and its targets`,
    );
    return [];
  }
  element.note(
    'rights',
    'forwardOnly',
    `consumers of ${name} got no messages, so a rule denies subscribing to ${filter}. It also refuses wildcards that match it. To let them have these messages, delete the rule from access.yaml`,
  );
  return [{ ...DENY_ALL, action: 'subscribe', filter }];
}

function temporaryRules(entry: Entry, holders: Holders): Rule[] {
  const { element, read, write, admin } = entry;
  element.remark('translated', `access.temporaryRights: rule, and rules for ${TEMPORARY}`);
  if (!read.includes('*') && admin.some((name) => !read.includes(name)))
    element.remark(
      'rights',
      `creating a temporary destination now needs both admin and read. To let others create one, allow them to subscribe to ${TEMPORARY}`,
    );
  return [
    ...read.flatMap((name) => allow(holders.withAdmin(name, entry, entry), 'subscribe', TEMPORARY)),
    ...write.flatMap((name) => allow(holders.of(name, entry), 'publish', TEMPORARY)),
  ];
}

function rulesOf(entry: Entry, holders: Holders): Rule[] {
  const { element, patterns, read, write, admin } = entry;
  return patterns.flatMap((pattern) => {
    const { kind, name } = pattern;
    if (isAdvisory(pattern)) {
      element.remark('unneeded', `${name} needs no rule, because the pair has no advisory topics`);
      return [];
    }
    const filter =
      kind === 'topic' ? topicFilterOf(name) : isPlainPattern(name) ? ACTIVEMQ_FAMILY_PREFIX + name : null;
    if (filter === null || ruleIssue({ ...DENY_ALL, effect: 'allow', filter }) !== null) {
      element.remark(
        'rights',
        `it allows nothing for the ${kind} ${name}, because no rule can express this name. Rename the ${kind}, and add a rule for it`,
      );
      return [];
    }
    element.remark('translated', `rules for ${filter}`);
    const uses = [...new Set([...read, ...write])].flatMap((named) => {
      const action = !write.includes(named) ? 'subscribe' : read.includes(named) ? 'both' : 'publish';
      if (kind === 'queue') return allow(holders.of(named, entry), action, filter);
      return holders.usableTopics(named, entry, name).flatMap(([part, its]) => {
        const narrower = topicFilterOf(part);
        return narrower === null ? [] : allow(its, action, narrower);
      });
    });
    const creators = kind === 'queue' ? admin.flatMap((named) => holders.of(named, entry)) : [];
    return [...uses, ...allow(creators, 'both', ACTIVEMQ_ADMIN_PREFIX + name)];
  });
}

function noteDifferences(
  context: ImportContext,
  map: Element,
  entries: readonly Entry[],
  holders: Holders,
): void {
  context.set('access', { queueAdmin: 'rule' });
  for (const entry of entries) {
    const [ofQueues, ofTopics] = (['queue', 'topic'] as const).map((kind) =>
      [...new Set(holders.withoutAdmin(entry, kind))].join(', '),
    );
    if (ofQueues !== '')
      entry.element.remark(
        'differs',
        `without admin, ${ofQueues} can use only queues that exist. Create those that activemq.xml does not list with lockstep queue create, unless they are moved`,
      );
    if (ofTopics !== '')
      entry.element.remark(
        'rights',
        `without admin, ${ofTopics} could use only the topics that existed. A pair does not record these, so it denies them the topics that they may not create and that activemq.xml does not declare. To allow all, add them to admin of this entry, and import again`,
      );
  }
  map.remark(
    'rights',
    'ActiveMQ could accept a subscription with a wildcard, and deliver only the permitted topics. The pair refuses it unless the rules allow every topic that it matches',
  );
}
