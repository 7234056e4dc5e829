/**
 * Refuses a secret that is weak or readable, unless the pair already has it. A pair has a secret if this server has run
 * with it on a network, or if the other server is active with it.
 */
import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { serves } from '../../core/pair/index.ts';
import { readFile, stat } from '../../io/side-process/index.ts';
import {
  networkSecrets,
  secretFaults,
  type Profile,
  type ProfileIssue,
  type ProfileRequest,
  type ProfileSource,
} from '../../profile/index.ts';
import { peerAdminClient } from '../peer-client.ts';
import { historyFileIn, SettingsHistory } from './settings-history.ts';

/** No profile has such a key, so its history stays on this machine. */
const HISTORY_KEY = 'secrets';

const digestOf = (secret: string): string =>
  createHash('sha256').update(`lockstep had ${secret}`).digest('hex');
const digestsOf = (profile: Profile): string =>
  networkSecrets(profile)
    .map(([, secret]) => digestOf(secret))
    .join();

export const rememberSecrets = (history: SettingsHistory, profile: Profile): void =>
  history.choose([[HISTORY_KEY, digestsOf(profile)]]);

/** `running`: the profile of the server that asks. `stores`: further places where the pair may have a store. */
type Past = Readonly<{ running?: Profile | undefined; stores?: readonly string[] | undefined }>;

export async function newSecretIssues(
  profile: Profile,
  request: ProfileRequest,
  source: ProfileSource,
  past: Past = {},
): Promise<ProfileIssue[]> {
  const faults = await secretFaults(
    profile,
    { ...request, former: past.running?.pair.secret },
    { readFile, stat },
  );
  if (faults.length === 0) return [];
  const isKnown = await knownSecrets(profile, past);
  return faults
    .filter(({ secret }) => !isKnown(secret))
    .map(({ key, code, text: why }) => ({
      where: source.where(key.split('.'), 'value'),
      code,
      text: why,
      key,
    }));
}

async function knownSecrets(
  profile: Profile,
  { running, stores = [] }: Past,
): Promise<(secret: string) => boolean> {
  const within = (digests: string) => (secret: string) => digests.includes(digestOf(secret));
  if (running !== undefined) return within(digestsOf(running));
  for (const directory of [profile.store.path, ...stores]) {
    if ((await stat(join(directory, 'current')).catch(() => null)) === null) continue;
    const { chosen } = new SettingsHistory(historyFileIn(directory)).of(HISTORY_KEY);
    // The store is from an earlier release, or from a backup.
    if (chosen === undefined) return () => true;
    if (networkSecrets(profile).every(([, secret]) => within(chosen)(secret))) return () => true;
    return (await isPeerActive(profile)) ? () => true : within(chosen);
  }
  const isJoining = await isPeerActive(profile);
  return () => isJoining;
}

/** A new machine, or one that has missed a change, must be able to join. */
const isPeerActive = (profile: Profile): Promise<boolean> =>
  peerAdminClient({ current: profile })
    .status()
    .then(
      (status) => status !== null && serves(status.state),
      () => false,
    );
