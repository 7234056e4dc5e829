/**
 * Defines the errors of a profile. Each gives the place, the key, what was found and what was expected; see
 * docs/reference/errors.md.
 */

import { redactKey, redactCredentials } from './redact.ts';

const valueText = (key: string, found: string, wanted: string): string =>
  `${redactKey(key)}: found ${redactCredentials(found)}, expected ${wanted}`;

export const profileErrors = {
  LS_PROFILE_FILE: (file: string, why: string) => `${file} can't be read (${why})`,
  LS_PROFILE_EMPTY: () =>
    "the profile has no settings. Restore it from the other server's machine or from the directory profiles of the store, or create one with lockstep init",
  LS_PROFILE_SYNTAX: (why: string) => `invalid YAML: ${redactCredentials(why)}`,
  LS_PROFILE_SET: (found: string) =>
    `found ${found}, expected key=value, for example timing.pingInterval=250`,
  LS_PROFILE_UNKNOWN: (key: string, near: string | null) =>
    `${redactKey(key)}: unknown key; ${
      key.endsWith('<<')
        ? 'profiles have no merge keys. Write the keys out, or use the alias for the whole section, as in `orders: *defaults`'
        : near === null
          ? '`lockstep options` lists all keys'
          : near === key
            ? `write ${key.split('.').join(':, and below it ')}:`
            : `did you mean ${near}?`
    }`,
  LS_PROFILE_NOT_HERE: (key: string) =>
    `${key}: this key is not allowed in a configuration on the enterprise server. Set it in the peer server's own file`,
  LS_PROFILE_MEMBER: (key: string, sections: string) =>
    `${key}: a member has no such section, because it has no broker and no other server. Its sections are ${sections}`,
  LS_PROFILE_LOCK_KIND: (key: string, owner: string, kind: string) =>
    `${key}: this key is only for lock.kind ${owner}, but lock.kind is ${kind}. Remove this line, or set lock.kind to ${owner}`,
  LS_PROFILE_MISSING: (key: string, wanted: string) => `${redactKey(key)}: missing, expected ${wanted}`,
  LS_PROFILE_VALUE: valueText,
  LS_PROFILE_MEANING: valueText,
  LS_PROFILE_RETIRED: (key: string, value: string | undefined, instead: string) =>
    `${redactKey(key)}${value === undefined ? '' : `: ${value}`} is obsolete, and the next release will not accept it. ${instead}`,
  LS_PROFILE_LISTEN: valueText,
  LS_PROFILE_ANONYMOUS: (key: string) =>
    `access.anonymous: missing, and ${key} lets other machines connect. In both profiles, write \`anonymous: deny\` in the section access, so that clients must log in (lockstep user add). If devices connect without a login and anyone on the network may, write allow in place of deny`,
  LS_PROFILE_PAIR: ({ key, found, wanted, other }: Record<'key' | 'found' | 'wanted' | 'other', string>) =>
    `${key}: found ${found}, expected ${wanted}, as ${other}`,
  LS_PROFILE_WEAK_SECRET: (key: string) =>
    `${key} is easy to guess: it has fewer than 20 characters or few different ones, and other machines can reach this pair. Anyone with a monitor's token can try hundreds of thousands of secrets per second. ${key.startsWith('pair.') ? 'For a running pair, use lockstep apply --new-secret. Otherwise set a new one in both profiles' : 'Set a new one on all servers that share it'}. To generate one: head -c 18 /dev/urandom | base64`,
  LS_PROFILE_READABLE: (file: string) =>
    `every user of this machine can read ${file} and the secrets in it. To prevent this: chmod o= ${file}`,
  LS_PROFILE_SECRET: (key: string, length: number | null) =>
    `${key}: found ${length === null ? 'the secret of the shipped profiles, which is public' : `a secret of ${length} characters, which is easy to guess`}, expected a secret of your own, because other machines can reach this pair. To generate one for both profiles: head -c 18 /dev/urandom | base64`,
  LS_PROFILE_BY_HAND: (key: string, line: number) =>
    `${key} was not changed: line ${line} can't be changed automatically, for example because it has an anchor (&) that other lines use. Edit that line in the file`,
  LS_PROFILE_ENCODING: (file: string) =>
    `${file} was not changed: saving would corrupt its encoding. Save it as UTF-8 first`,
  LS_PROFILE_FIXED: (key: string, why: string) => `${key} ${why}`,
  LS_PROFILE_CHANGED: (file: string) =>
    `${file} was not changed: somebody else has saved it since you read it. Compare the values, then save again`,
  LS_PROFILE_LOCKED: (file: string, expires = true) =>
    `${file} was not changed, because another program is editing it and has the lock ${file}.lock. Try again when it has finished${expires ? '' : '. If it has ended, delete the lock, which is not an empty directory and so does not expire'}`,
  LS_PROFILE_WRITE: (file: string, why: string) =>
    `${file} can't be written (${why}). The user that runs the server must own the file and its directory`,
  LS_PROFILE_BOTH: (other: string, keys: string, why: string) =>
    `nothing was saved, because the ${other} can't save ${keys}: ${why}`,
  LS_PROFILE_LOCK_DIRECTORY: (file: string, why: string) =>
    `lock.file: found ${file}, whose directory ${why}, expected a file on a mounted share`,
  LS_PROFILE_INSIDE: (key: string, path: string, parent: string) =>
    `${key}: found ${path}, inside ${parent}, where an upgrade would delete it. Set LOCKSTEP_HOME to a directory elsewhere, or use an absolute path`,
  LS_PROFILE_LEFT_BEHIND: (key: string, from: string, move: string) =>
    `${key}: its files are still in ${from}, where an upgrade would delete them. Stop the servers on this machine, then run: ${move}`,
} as const;

export type ProfileErrorCode =
  | keyof typeof profileErrors
  | 'LS_PLATFORM_UNSUPPORTED'
  | 'LS_TLS_FILE'
  | 'LS_TLS_TIME';

/** One error. `where` is `file:line:column`, or `--set`. */
export type ProfileIssue = Readonly<{
  where: string;
  code: ProfileErrorCode;
  text: string;
  /** The key whose value is wrong. Absent if the error concerns the whole file. */
  key?: string | undefined;
  /** The server starts anyway and logs a warning, because earlier releases accepted this silently. */
  isWarning?: boolean;
  /** A start only warns, because the cause may pass. A change of this key is refused. */
  refusesChange?: boolean;
}>;

/** A warning about a value that works, but may not mean what was typed. `profiles check` still succeeds. */
export const meaningWarning = (where: string, key: string, found: string, wanted: string): ProfileIssue => ({
  where,
  code: 'LS_PROFILE_MEANING',
  text: profileErrors.LS_PROFILE_MEANING(key, found, wanted),
  key,
  isWarning: true,
});

/** A profile that was refused, with everything that is wrong with it. Nothing was started. */
export class InvalidProfileError extends Error {
  override name = 'InvalidProfileError';
  readonly code = 'LS_PROFILE_REFUSED';
  readonly issues: readonly ProfileIssue[];

  constructor(issues: readonly ProfileIssue[]) {
    super(issues.map(({ where, code, text }) => `${where}: ${text} [${code}]`).join('\n'));
    this.issues = issues;
  }
}
