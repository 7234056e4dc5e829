/** The problems of the servers' profiles, in the order in which to fix them. */
import { otherServer } from '../../base/index.ts';
import type { ProfileReport } from '../../reports/index.ts';
import { problem, problemsOf, wholePair, type PairView, type Wording } from './problem.ts';

const SHOWN_MAX = 3;

const keysText = (keys: readonly string[]): string =>
  `${keys.slice(0, SHOWN_MAX).join(', ')}${keys.length > SHOWN_MAX ? ' and more' : ''}`;

const eachProfile = ({ servers }: PairView) =>
  servers.flatMap(({ server, profile }) => (profile ? { server, ...profile } : []));

export const PROFILE_PROBLEMS = problemsOf(eachProfile, {
  secretUnsafe: problem({
    area: 'profile',
    level: 'critical',
    label: 'a secret is weak, or every user can read it',
    help: 'apply#change-the-secret',
    find: ({ unsafeSecrets = [] }) => unsafeSecrets.length > 0,
    words: (_, { unsafeSecrets = [], server }) => secretWords(unsafeSecrets, server),
  }),
  twoSecrets: problem({
    area: 'profile',
    level: 'warning',
    label: 'a change of the secret is not finished',
    help: 'apply#change-the-secret',
    find: ({ hasOtherSecret }) => hasOtherSecret,
    words: (_, { server }) => ({
      subject: `Secret of the ${server}`,
      text: `The ${server} accepts two secrets, because a change of pair.secret is not finished.`,
      todo: 'run lockstep apply --new-secret. Or, if pair.secret is the new one, remove pair.otherSecret and run lockstep apply',
    }),
  }),
  profileError: problem({
    area: 'profile',
    level: 'minor',
    label: 'the server would not start with it',
    help: 'apply#if-apply-refuses',
    find: ({ error }) => error,
    words: (error, { server }) => ({
      subject: `Profile of the ${server}`,
      text: `The ${server} would not start with its profile: ${error}.`,
      todo: `correct the profile of the ${server}, then run lockstep apply there`,
    }),
  }),
  profileEdited: problem({
    area: 'profile',
    level: 'minor',
    label: 'it was edited and not applied',
    help: 'daily#change-a-setting',
    find: ({ error, edited }) => error === undefined && edited.length > 0,
    words: (_, { server, edited }) => ({
      subject: `Profile of the ${server}`,
      text: `The profile of the ${server} was edited and not applied: ${keysText(edited)}.`,
      todo: `run lockstep apply on the ${server}`,
    }),
  }),
});

export const BOTH_PROFILES_PROBLEMS = problemsOf(wholePair, {
  profilesDiffer: problem({
    area: 'profile',
    level: 'minor',
    label: 'the servers run with different settings',
    help: 'apply#if-the-servers-differ',
    find: (pair) => keysText(differentKeys(pair)) || null,
    words: (keys) => ({
      subject: 'Profiles',
      text: `The two servers run with different settings: ${keys}.`,
      todo: 'run lockstep apply on either server',
    }),
  }),
  restartNeeded: problem({
    area: 'profile',
    level: 'minor',
    label: 'new settings need a restart',
    help: 'apply#settings-that-need-a-restart',
    find: (pair) => keysText(restartKeys(pair)) || null,
    words: (keys, pair) => ({
      subject: 'New settings',
      text: `The ${eachProfile(pair)
        .flatMap(({ server, needRestart }) => (needRestart.length > 0 ? server : []))
        .join(' and the ')} must be restarted for ${keys}.`,
      todo: 'run lockstep apply --restart',
    }),
  }),
  listenerMissing: problem({
    area: 'profile',
    level: 'minor',
    label: "the standby's release lacks a listener",
    help: 'upgrade#steps',
    find: missingListener,
    words: ({ standby, name }) => ({
      subject: 'Listeners',
      text: `the ${standby} has no listener ${name}, so its clients can't fail over`,
      todo: `upgrade the ${standby}, and turn on that listener`,
    }),
  }),
});

function secretWords(secrets: NonNullable<ProfileReport['unsafeSecrets']>, server: string): Wording {
  const faults = secrets.map(
    ({ key, kind }) =>
      `${key} is ${kind === 'weak' ? 'easy to guess' : 'readable by every user of its machine'}`,
  );
  const isReadable = secrets.some(({ kind }) => kind === 'readable');
  return {
    subject: `Secret of the ${server}`,
    text: `Other machines can reach the ${server}, and ${[...new Set(faults)].join(', and ')}.`,
    todo: `${isReadable ? 'run chmod o= on both profiles there, then ' : ''}${secrets.some(({ key }) => key.startsWith('pair.')) ? 'run lockstep apply --new-secret' : 'set a new enterprise.secret on all servers that share it'}`,
  };
}

const restartKeys = (pair: PairView): string[] => [
  ...new Set(eachProfile(pair).flatMap(({ needRestart }) => needRestart)),
];

/** The servers differ for a moment while they are restarted one after the other. */
const differentKeys = (pair: PairView): string[] =>
  [...new Set(eachProfile(pair).flatMap(({ different }) => different))].filter(
    (key) => !restartKeys(pair).some((one) => `${one}.`.startsWith(`${key}.`)),
  );

/** The comparison of profiles skips keys that the other server's release doesn't know. */
function missingListener(pair: PairView) {
  const { active } = pair;
  const standby = active && pair[otherServer(active.server)];
  if (!standby?.listeners || eachProfile(pair).length > 0 || standby.version === active?.version) return null;
  const names = new Set(standby.listeners.map(({ name }) => name));
  const missing = active?.listeners?.find(({ name }) => !names.has(name));
  return missing && { standby: standby.server, name: missing.name };
}
