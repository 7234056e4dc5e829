/** Defines what a server reports about its profile, and the words for it. */
import type { ServerName } from '../../base/index.ts';

/** `readable`: by every user of the server's machine. */
type UnsafeSecret = Readonly<{ key: string; kind: 'weak' | 'readable' }>;

export type ProfileReport = Readonly<{
  /** Settings that were edited in the file and not applied. */
  edited: readonly string[];
  /** Settings that were applied, and take effect at the next start. */
  needRestart: readonly string[];
  /** Settings that must be the same, with which the other server runs differently. */
  different: readonly string[];
  /** Why the server would not start with the file as it is now. */
  error?: string | undefined;
  unsafeSecrets?: readonly UnsafeSecret[] | undefined;
  /** A change of the secret is not finished. */
  hasOtherSecret?: boolean | undefined;
}>;

export type ProfileFact = Readonly<
  | { cause: 'secretUnsafe'; of: ServerName; secrets: readonly UnsafeSecret[] }
  | { cause: 'twoSecrets'; of: ServerName }
  | { cause: 'profileError'; of: ServerName; error: string }
  | { cause: 'profileEdited'; of: ServerName; keys: readonly string[] }
  | { cause: 'profilesDiffer'; keys: readonly string[] }
  | { cause: 'restartNeeded'; servers: readonly ServerName[]; keys: readonly string[] }
>;

const SHOWN_MAX = 3;

const keysText = (keys: readonly string[]): string =>
  `${keys.slice(0, SHOWN_MAX).join(', ')}${keys.length > SHOWN_MAX ? ' and more' : ''}`;

/** Returns the problems in the order in which to fix them. */
export function profileFacts(
  statuses: readonly (Readonly<{ server: ServerName; profile?: ProfileReport | undefined }> | null)[],
): ProfileFact[] {
  const reports = statuses.flatMap((one) =>
    one?.profile === undefined ? [] : [{ server: one.server, ...one.profile }],
  );
  const facts: ProfileFact[] = [];
  for (const { server: of, edited, error, unsafeSecrets: secrets = [], hasOtherSecret } of reports) {
    if (secrets.length > 0) facts.push({ cause: 'secretUnsafe', of, secrets });
    if (hasOtherSecret === true) facts.push({ cause: 'twoSecrets', of });
    if (error !== undefined) facts.push({ cause: 'profileError', of, error });
    else if (edited.length > 0) facts.push({ cause: 'profileEdited', of, keys: edited });
  }
  const waiting = reports.filter(({ needRestart }) => needRestart.length > 0);
  const restartKeys = [...new Set(waiting.flatMap(({ needRestart }) => needRestart))];
  // The servers differ for a moment while they are restarted one after the other.
  const different = [...new Set(reports.flatMap((one) => one.different))].filter(
    (key) => !restartKeys.some((one) => `${one}.`.startsWith(`${key}.`)),
  );
  if (different.length > 0) facts.push({ cause: 'profilesDiffer', keys: different });
  if (waiting.length > 0)
    facts.push({ cause: 'restartNeeded', servers: waiting.map(({ server }) => server), keys: restartKeys });
  return facts;
}

/** `todo`: follows "Do now". */
export function profileWording(fact: ProfileFact): Readonly<{ subject: string; text: string; todo: string }> {
  switch (fact.cause) {
    case 'secretUnsafe': {
      const faults = fact.secrets.map(
        ({ key, kind }) =>
          `${key} is ${kind === 'weak' ? 'easy to guess' : 'readable by every user of its machine'}`,
      );
      const isReadable = fact.secrets.some(({ kind }) => kind === 'readable');
      return {
        subject: `Secret of the ${fact.of}`,
        text: `Other machines can reach the ${fact.of}, and ${[...new Set(faults)].join(', and ')}.`,
        todo: `${isReadable ? 'run chmod o= on both profiles there, then ' : ''}${fact.secrets.some(({ key }) => key.startsWith('pair.')) ? 'run lockstep apply --new-secret' : 'set a new enterprise.secret on all servers that share it'}`,
      };
    }
    case 'twoSecrets':
      return {
        subject: `Secret of the ${fact.of}`,
        text: `The ${fact.of} accepts two secrets, because a change of pair.secret is not finished.`,
        todo: 'run lockstep apply --new-secret. Or, if pair.secret is the new one, remove pair.otherSecret and run lockstep apply',
      };
    case 'profileError':
      return {
        subject: `Profile of the ${fact.of}`,
        text: `The ${fact.of} would not start with its profile: ${fact.error}.`,
        todo: `correct the profile of the ${fact.of}, then run lockstep apply there`,
      };
    case 'profileEdited':
      return {
        subject: `Profile of the ${fact.of}`,
        text: `The profile of the ${fact.of} was edited and not applied: ${keysText(fact.keys)}.`,
        todo: `run lockstep apply on the ${fact.of}`,
      };
    case 'profilesDiffer':
      return {
        subject: 'Profiles',
        text: `The two servers run with different settings: ${keysText(fact.keys)}.`,
        todo: 'run lockstep apply on either server',
      };
    case 'restartNeeded':
      return {
        subject: 'New settings',
        text: `The ${fact.servers.join(' and the ')} must be restarted for ${keysText(fact.keys)}.`,
        todo: 'run lockstep apply --restart',
      };
  }
}
