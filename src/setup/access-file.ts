/**
 * The file of users and rules that `lockstep access add` adds to a pair. People write it by hand, and
 * `lockstep import` generates one.
 *
 *     users:
 *       ann: her password             # or hashed by Mosquitto or RabbitMQ: $7$…, $rabbitmq-sha256$…
 *       press-3:                      # no password: identified by a certificate
 *     groups:
 *       Order Desk: [ann, press-3]
 *     rules:                          # in the words of `lockstep rule add`
 *       - allow ann both plant/#
 */
import { isMap, isScalar, isSeq, stringify, type Node } from 'yaml';
import { isFamily, LIMITS, shellQuote, shellSplit, text, typedTextIssue } from '../base/index.ts';
import {
  DIRECTORY_PREFIX,
  groupNameIssue,
  RABBITMQ_ALGORITHMS,
  RABBITMQ_SALT_BYTES,
  userNameIssue,
  ruleIssue,
  ruleArguments,
  type Membership,
  type PasswordRecord,
  type Rule,
} from '../core/access/index.ts';
import { coerceValue, parseYaml, type Profile } from '../profile/index.ts';
import { setupErrors, SetupError } from './errors.ts';

export type NewUser = Readonly<{
  name: string;
  /** A password, plain or hashed by Mosquitto or RabbitMQ; null if the user can't log in with one. */
  password: string | null;
}>;

export type AccessFile = Readonly<{
  users: readonly NewUser[];
  rules: readonly Rule[];
  members?: readonly Membership[];
}>;

/** `hash`: salt and hash in base64, as RabbitMQ exports them. */
export const rabbitMqPassword = (algorithm: string, hash: string): string => `$rabbitmq-${algorithm}$${hash}`;

/** The reverse of `rabbitMqPassword`. Returns null for any other password. */
export function rabbitMqRecordIn(password: string): PasswordRecord | null {
  const algorithm = RABBITMQ_ALGORITHMS.find((one) => password.startsWith(rabbitMqPassword(one, '')));
  if (algorithm === undefined) return null;
  const bytes = Buffer.from(password.slice(rabbitMqPassword(algorithm, '').length), 'base64');
  return {
    algorithm,
    salt: bytes.subarray(0, RABBITMQ_SALT_BYTES),
    hash: bytes.subarray(RABBITMQ_SALT_BYTES),
  };
}

export function accessText({ users, rules, members = [] }: AccessFile, head: readonly string[]): string {
  const groups = new Map<string, string[]>();
  for (const { name, group } of members) {
    const names = groups.get(group) ?? [];
    names.push(name);
    groups.set(group, names);
  }
  const content = {
    users: Object.fromEntries(users.map(({ name, password }) => [name, password])),
    ...(groups.size === 0 ? {} : { groups: Object.fromEntries(groups) }),
    rules: rules.map((rule) => ruleArguments(rule).map(shellQuote).join(' ')),
  };
  return `${head.map((line) => `# ${line}\n`).join('')}${stringify(content, { lineWidth: 0, nullStr: '' })}`;
}

const SECRET = text('', 'A password.', { form: 'secret', relation: 'same' });
const NAME = text('', 'A name.', { relation: 'same' });

/**
 * Throws a `SetupError` that lists all errors with their places. `file`: the name to show in these places.
 */
export function parseAccessFile(file: string, content: string): AccessFile {
  const { document, counter, duplicates, broken } = parseYaml(content, '`users:` and `rules:`');
  const issues: { at: number; why: string }[] = broken === null ? [...duplicates] : [broken];
  const coerce = (option: typeof SECRET, node: Node): string => {
    const [at, end] = node.range ?? [0, 0];
    const value: unknown = isScalar(node) ? node.value : {};
    const found = coerceValue(option, { value, typed: content.slice(at, end) });
    if (!('value' in found))
      issues.push({ at: at + found.at, why: `found ${found.found}, expected ${found.wanted}` });
    else if (typeof found.value === 'string') return found.value;
    else issues.push({ at, why: 'expected text' });
    return '';
  };
  const users: NewUser[] = [];
  const rules: Rule[] = [];
  const members: Membership[] = [];
  const sections =
    broken === null && isMap<Node, Node | null>(document.contents) ? document.contents.items : [];
  for (const { key, value } of sections) {
    const name = coerce(NAME, key);
    const isNothing = isNull(value);
    if (name === 'users' && isMap<Node, Node | null>(value))
      for (const user of value.items) {
        const [at, end] = user.key.range;
        const userName = coerce(NAME, user.key);
        // YAML ends a text block after `|` with a line end.
        const password =
          user.value === null || isNull(user.value) ? null : coerce(SECRET, user.value).replace(/\n+$/, '');
        const why =
          truncatedPasswordIssue(content, end, user.value) ??
          (/\p{Cc}/u.test(password ?? '')
            ? 'the password contains a line end, a tab or a similar character. In "double quotes", a \\ starts such a character, so use \'single quotes\''
            : null) ??
          (password === '' && isEmptyText(user.value)
            ? 'the password is empty. For a user with a certificate and no password, leave out the quotes'
            : userIssue(userName));
        if (why !== null) issues.push({ at, why });
        users.push({ name: userName, password });
      }
    else if (name === 'groups') readGroups(value, (node) => coerce(NAME, node), { members, issues });
    else if (name === 'rules' && isSeq<Node>(value))
      for (const node of value.items) {
        const rule = parseRule(coerce(NAME, node));
        if (typeof rule !== 'string') rules.push(rule);
        else issues.push({ at: node.range[0], why: rule });
      }
    else if (name === 'users' && isSeq<Node>(value) && value.items[0] !== undefined)
      issues.push({ at: value.items[0].range[0], why: 'users are not a list; leave out the dashes' });
    else if (name === 'rules' && !isNothing)
      issues.push({
        at: value?.range[0] ?? key.range[0],
        why: 'rules are a list. Start each with a dash and a space, for example `- allow ann both plant/#`',
      });
    else if (!isNothing || !['users', 'rules'].includes(name)) {
      const glued = isScalar(value) ? /^([^\s:]+):\S/.exec(String(value.value))?.[1] : undefined;
      issues.push(
        name === 'users' && glued !== undefined
          ? { at: value?.range[0] ?? 0, why: `a space is missing after the colon of \`${glued}\`` }
          : {
              at: key.range[0],
              why: 'expected `users:` with names and passwords, `groups:`, or `rules:` with a list',
            },
      );
    }
  }
  if (issues.length === 0) return { users, rules, ...(members.length > 0 ? { members } : {}) };
  const lines = issues.map(({ at, why }) => {
    const { line, col } = counter.linePos(at);
    return `${file}:${line}:${col}: ${why}`;
  });
  throw new SetupError('LS_SETUP_ACCESS', setupErrors.LS_SETUP_ACCESS(lines));
}

function readGroups(
  section: Node | null,
  textOf: (node: Node) => string,
  { members, issues }: Readonly<{ members: Membership[]; issues: { at: number; why: string }[] }>,
): void {
  const expected = 'expected a group with a list of its users, for example `Order Desk: [ann, bob]`';
  if (!isMap<Node, Node | null>(section)) {
    if (!isNull(section)) issues.push({ at: section?.range?.[0] ?? 0, why: expected });
    return;
  }
  for (const { key, value } of section.items) {
    const [group, at] = [textOf(key), key.range?.[0] ?? 0];
    const odd = typedTextIssue(group.normalize()) ?? groupNameIssue(group);
    if (odd !== null) issues.push({ at, why: `the name ${odd}` });
    if (isSeq<Node>(value)) for (const user of value.items) members.push({ name: textOf(user), group });
    else if (!isNull(value)) issues.push({ at, why: expected });
  }
}

type ExistingAccess = Readonly<{ users: readonly Readonly<{ name: string }>[]; rules: readonly Rule[] }>;

/** Throws a `SetupError` if the pair would exceed its limits, given what is already `existing`. */
export function checkAccessLimits(
  file: string,
  { users, rules }: AccessFile,
  existing: ExistingAccess,
): void {
  const counts = {
    users: new Set([...existing.users, ...users].map(({ name }) => name)).size,
    rules: new Set([...existing.rules, ...rules].map((rule) => JSON.stringify(ruleArguments(rule)))).size,
  };
  const lines = (['users', 'rules'] as const)
    .filter((what) => counts[what] > LIMITS[what])
    .map(
      (what) => `${file}: the pair would have ${counts[what]} ${what}, but the maximum is ${LIMITS[what]}`,
    );
  if (lines.length > 0) throw new SetupError('LS_SETUP_ACCESS', setupErrors.LS_SETUP_ACCESS(lines));
}

/** Throws a `SetupError` if a member of a group is neither a user of the file nor of the pair. */
export function checkMembers(
  file: string,
  { users, members = [] }: AccessFile,
  existing: ExistingAccess,
): void {
  const known = new Set([...existing.users, ...users].map(({ name }) => name));
  const lines = members
    .filter(({ name }) => !known.has(name))
    .map(({ name, group }) => `${file}: the group ${group} lists ${name}, but there is no such local user`);
  if (lines.length > 0) throw new SetupError('LS_SETUP_ACCESS', setupErrors.LS_SETUP_ACCESS(lines));
}

type Names = Pick<Profile['access'], 'anonymousName' | 'certificateNames'>;

/**
 * Returns names in rules that belong to no user. They may be names of certificates, or of users to be added
 * later. Throws a `SetupError` if one is probably a misspelt user name, or a list of several names.
 */
export function unknownNames(
  file: string,
  { users, rules }: AccessFile,
  existing: ExistingAccess,
  { anonymousName, certificateNames }: Names,
): string[] {
  const known = new Set(['*', anonymousName, ...[...existing.users, ...users].map(({ name }) => name)]);
  const inAnyCase = new Map([...known].map((name) => [name.toLowerCase(), name]));
  const unknown = rules.filter(
    ({ who, isGroup }) => !isGroup && !known.has(who) && !who.startsWith(DIRECTORY_PREFIX),
  );
  const lines = unknown.flatMap((rule) => {
    const { who } = rule;
    const near = inAnyCase.get(who.toLowerCase());
    const parts = who.split(/[,;]/).map((part) => part.trim());
    const isAnyName = certificateNames === 'any';
    const why =
      parts.length > 1 && (!isAnyName || parts.some((part) => known.has(part)))
        ? 'a rule is for one user; write a rule for each'
        : near !== undefined && !isAnyName
          ? `there is no user ${who}; did you mean ${near}?`
          : null;
    return why === null ? [] : [`${file}: ${ruleArguments(rule).map(shellQuote).join(' ')}: ${why}`];
  });
  if (lines.length > 0) throw new SetupError('LS_SETUP_ACCESS', setupErrors.LS_SETUP_ACCESS(lines));
  return [...new Set(unknown.map(({ who }) => who))];
}

const isNull = (node: Node | null): boolean => node === null || (isScalar(node) && node.value === null);
const isEmptyText = (node: Node | null): boolean => isScalar(node) && node.value === '';

/**
 * Returns the error in a name that no client could send or no server would accept; null if the name is valid.
 */
function userIssue(name: string): string | null {
  const odd = name === '' ? null : (typedTextIssue(name) ?? userNameIssue(name));
  return odd === null ? null : `the name ${odd}`;
}

/**
 * Detects a password that YAML has cut off at ` #`, or in which it treats `&` or `!` as its own sign. `from`:
 * the end of the name. Comments start with a space after the #.
 */
function truncatedPasswordIssue(content: string, from: number, node: Node | null): string | null {
  if (isScalar(node) && ['QUOTE_DOUBLE', 'QUOTE_SINGLE'].includes(node.type ?? '')) return null;
  const end = isScalar(node) && node.value !== null ? (node.range?.[1] ?? from) : from;
  const [behind = ''] = content.slice(end).split('\n', 1);
  const hasSign = /^\s*:\s+[&!]/.test(content.slice(from));
  return hasSign || /^\s*:?\s+#[^\s#]/.test(behind)
    ? 'the password contains a character with a special meaning in YAML (#, & or !); put the password in quotes'
    : null;
}

/** Returns the rule, or a sentence that describes the error. */
function parseRule(line: string): Rule | string {
  const words = shellSplit(line);
  if (words === null) return 'a quote is not closed';
  // Without the flag, a rule has an even number of words, even if a user has this name.
  const isGroup = words.includes('--group') && words.length % 2 === 1;
  const [typedEffect = '', who = '', typedAction = '', filter, flag, clientId, ...more] = isGroup
    ? words.toSpliced(words.indexOf('--group'), 1)
    : words;
  const [effect, action] = [typedEffect.toLowerCase(), typedAction.toLowerCase()];
  if (effect !== 'allow' && effect !== 'deny') return 'a rule must start with allow or deny';
  if (action !== 'publish' && action !== 'subscribe' && action !== 'both')
    return words.includes('--group')
      ? "publish, subscribe or both must follow the group. If its name contains a space, put the name in 'quotes'"
      : 'the third word of a rule must be publish, subscribe or both';
  if (filter === undefined)
    return 'a rule must end with a topic filter. If the filter is only #, put the whole rule in quotes, because # starts a comment';
  if (more.length > 0 || (flag !== undefined && (flag !== '--client-id' || clientId === undefined)))
    return "the rule has too many words. If the filter contains a space, put the filter in 'quotes'";
  const rule: Rule = {
    effect,
    who,
    action,
    filter,
    clientId: clientId ?? null,
    ...(isGroup ? { isGroup } : {}),
  };
  const odd = [isGroup ? who.normalize() : who, filter, clientId ?? '']
    .map(typedTextIssue)
    .find((issue) => issue !== null);
  return odd ?? ruleIssue(rule) ?? starWildcardIssue(filter) ?? rule;
}

/**
 * Warns about `*`, which matches any topic in other programs. In MQTT it is an ordinary character, so the
 * rule would have no effect. Returns null if there is no level `*`.
 */
export const starWildcardIssue = (filter: string): string | null =>
  !isFamily(filter) && /(^|\/)\*(\/|$)/.test(filter)
    ? `* is not a wildcard in topic filters. Use + for one level, or # for all following levels${filter.startsWith('$queue/') ? '. For a family of queues, write queues# in place of $queue/' : ''}`
    : null;
