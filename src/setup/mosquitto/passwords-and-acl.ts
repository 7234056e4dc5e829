/** Parses Mosquitto's password and ACL files. Source: mosquitto_passwd(1), mosquitto.conf(5) under acl_file. */
import { isFamily, typedTextIssue } from '../../base/index.ts';
import { userNameIssue, ruleIssue, type Rule } from '../../core/access/index.ts';
import { starWildcardIssue, type NewUser } from '../access-file.ts';
import { DENY_ALL, type ImportNote } from '../imported.ts';

const HASHED = /^\$(?:6\$[\w+/=]+|7\$\d+\$[\w+/=]+)\$[\w+/=]+$/;

export function parsePasswordFile(file: string, content: string): { users: NewUser[]; notes: ImportNote[] } {
  const users = new Map<string, NewUser>();
  const notes: ImportNote[] = [];
  for (const [number, line] of content.split('\n').entries()) {
    const [, name = '', password = ''] = /^\s*([^:#\s][^:]*?)\s*(?::\s*(.*?))?\s*$/.exec(line) ?? [];
    const where = `${file}:${number + 1}`;
    if (name === '') continue;
    const odd = typedTextIssue(name) ?? userNameIssue(name);
    if (odd !== null) notes.push({ where, text: `this user was left out: the name ${odd}` });
    else if (HASHED.test(password)) users.set(name, { name, password });
    else if (password === '')
      notes.push({ where, text: `${name} has no password; set one with lockstep user add` });
    else
      notes.push({
        where,
        text: `the password of ${name} is ${
          password.startsWith('$argon2')
            ? 'hashed with argon2, which Lockstep does not support'
            : 'not hashed in a format that Lockstep supports'
        }; set a new one with lockstep user add`,
      });
  }
  return { users: [...users.values()], notes };
}

const ACTIONS = { read: 'subscribe', write: 'publish', readwrite: 'both', deny: 'both' } as const;
const isAccess = (word: string): word is keyof typeof ACTIONS => Object.hasOwn(ACTIONS, word);

/** Returns the users that have their own section. */
export const aclUserNames = (content: string): string[] =>
  [...content.matchAll(/^ *user +(.*?)\s*$/gm)].map(([, name = '']) => name);

/**
 * `anonymousName`: the name for rules about clients without a user name; null: such clients are refused. As
 * in Mosquitto, only spaces separate words.
 */
export function parseAclFile(
  file: string,
  content: string,
  anonymousName: string | null,
): { rules: Rule[]; notes: ImportNote[] } {
  const rules: Rule[] = [];
  const notes: ImportNote[] = [];
  let who: string | null = null;
  for (const [number, line] of content.split('\n').entries()) {
    const where = `${file}:${number + 1}`;
    const [, kind, rest = ''] = /^ *(user|topic|pattern) +(.*?)\s*$/.exec(line) ?? [];
    if (kind === undefined) {
      if (/^\s*[^#\s]/.test(line)) notes.push({ where, text: `not understood: ${line.trim()}` });
      continue;
    }
    if (kind === 'user') {
      who = rest;
      if (rest === '*')
        notes.push({
          where,
          text: 'in Mosquitto, `user *` is a user of that name and not a wildcard, so its rules were left out. Use `pattern` for all users',
        });
      continue;
    }
    if (who === '*' && kind === 'topic') continue;
    const [, first = '', more] = /^(\S+|[^ ]+)(?: +(.+))?$/.exec(rest) ?? [];
    const word = more !== undefined && isAccess(first) ? first : 'readwrite';
    const filter = more !== undefined && isAccess(first) ? more : rest;
    // Lines before the first user apply only to clients without a user name.
    const name = kind === 'pattern' ? '*' : (who ?? anonymousName);
    if (name === null) continue;
    const effect = word === 'deny' ? 'deny' : 'allow';
    const rule: Rule = { effect, who: name, action: ACTIONS[word], filter, clientId: null };
    const why =
      kind === 'topic' && /%[uc]/.test(filter)
        ? 'Mosquitto substitutes %u and %c only in `pattern`, not in `topic`'
        : filter.includes('\t')
          ? 'Mosquitto does not treat a tab as a space'
          : isFamily(filter)
            ? 'Mosquitto has no families of queues'
            : (typedTextIssue(name) ??
              typedTextIssue(filter) ??
              ruleIssue(rule) ??
              starWildcardIssue(filter));
    if (why === null) rules.push(rule);
    else notes.push({ where, text: `this line was left out: ${why}` });
  }
  // Without any rules everything would be allowed. In Mosquitto nothing was.
  return { rules: rules.length === 0 ? [DENY_ALL] : rules, notes };
}
