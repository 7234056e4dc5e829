/** Defines what a server reports about its profile, and the words for it. */
import type { ServerName } from '../../base/index.ts';

export type ProfileReport = Readonly<{
  /** Settings that were edited in the file and not applied. */
  edited: readonly string[];
  /** Settings that were applied, and take effect at the next start. */
  needRestart: readonly string[];
  /** Settings that must be the same, with which the other server runs differently. */
  different: readonly string[];
  /** Why the server would not start with the file as it is now. */
  error?: string | undefined;
}>;

/** `todo`: follows "Do now". */
export type ProfileProblem = Readonly<{
  kind: 'error' | 'edited' | 'different' | 'restart';
  subject: string;
  text: string;
  todo: string;
}>;

const SHOWN_MAX = 3;

const keysText = (keys: readonly string[]): string =>
  `${keys.slice(0, SHOWN_MAX).join(', ')}${keys.length > SHOWN_MAX ? ' and more' : ''}`;

/** Returns the problems in the order in which to fix them. */
export function profileProblems(
  statuses: readonly (Readonly<{ server: ServerName; profile?: ProfileReport | undefined }> | null)[],
): ProfileProblem[] {
  const reports = statuses.flatMap((one) =>
    one?.profile === undefined ? [] : [{ server: one.server, ...one.profile }],
  );
  const problems: ProfileProblem[] = [];
  for (const { server, edited, error } of reports) {
    if (error !== undefined)
      problems.push({
        kind: 'error',
        subject: `Profile of the ${server}`,
        text: `The ${server} would not start with its profile: ${error}.`,
        todo: `correct the profile of the ${server}, then run lockstep apply there`,
      });
    else if (edited.length > 0)
      problems.push({
        kind: 'edited',
        subject: `Profile of the ${server}`,
        text: `The profile of the ${server} was edited and not applied: ${keysText(edited)}.`,
        todo: `run lockstep apply on the ${server}`,
      });
  }
  const waiting = reports.filter(({ needRestart }) => needRestart.length > 0);
  const restartKeys = [...new Set(waiting.flatMap(({ needRestart }) => needRestart))];
  // The servers differ for a moment while they are restarted one after the other.
  const different = [...new Set(reports.flatMap((one) => one.different))].filter(
    (key) => !restartKeys.some((one) => `${one}.`.startsWith(`${key}.`)),
  );
  if (different.length > 0)
    problems.push({
      kind: 'different',
      subject: 'Profiles',
      text: `The two servers run with different settings: ${keysText(different)}.`,
      todo: 'run lockstep apply on either server',
    });
  if (waiting.length > 0)
    problems.push({
      kind: 'restart',
      subject: 'New settings',
      text: `The ${waiting.map(({ server }) => server).join(' and the ')} must be restarted for ${keysText(restartKeys)}.`,
      todo: 'run lockstep apply --restart',
    });
  return problems;
}
