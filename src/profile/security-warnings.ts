/**
 * Finds the settings that make a profile less secure than its operator may think: weak secrets, and files that other
 * users can read. A server logs them. `newSecretIssues` decides which of them keep it from starting.
 */
import fs from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { otherServer } from '../base/index.ts';
import { platform } from '../io/platform/index.ts';
import { SHIPPED_SECRET } from './cross-key-rules.ts';
import { isLoopbackHost } from './host.ts';
import { profileErrors, type ProfileErrorCode } from './errors.ts';
import type { Profile } from './sections.ts';
import { readTextFile } from './text-file.ts';

export type SecurityWarning = Readonly<{ code: ProfileErrorCode; text: string }>;
export type SecretFault = SecurityWarning &
  Readonly<{ key: string; secret: string; kind: 'weak' | 'readable' }>;

/** A server passes those of its side process, because a mount can hang. */
type Files = Pick<typeof fs, 'readFile' | 'stat'>;

/** Anyone with a monitoring token can test secrets against it, at hundreds of thousands per second. */
const SECRET_LENGTH_GOOD = 20;
const CHARACTERS_GOOD = 8;

/** `file`: the path of the profile. It is checked only if it is on this machine. */
export async function securityWarnings(profile: Profile, file: string): Promise<SecurityWarning[]> {
  const { pair, enterprise, tls, mail, ldap, registry, forwards } = profile;
  // A secret from `--set` is not in the file.
  const written = await readTextFile(file).catch(() => '');
  const isPrivate = [pair.secret, enterprise.secret].some(
    (secret) => secret !== '' && secret !== SHIPPED_SECRET && written.includes(secret),
  );
  const secretFiles = [
    ...(isPrivate ? [file] : []),
    ...[
      tls.keyFile,
      mail.passwordFile,
      ldap.passwordFile,
      registry.passwordFile,
      ...Object.values(forwards).flatMap((one) => [one.passwordFile, one.keyFile, one.http.headersFile]),
    ].filter((path) => path !== ''),
  ];
  const open = await Promise.all(
    secretFiles.map(async (path) => ((await isWorldReadable(path)) ? [path] : [])),
  );
  return [
    ...weakSecrets(profile).map(({ code, text }) => ({ code, text })),
    ...[...new Set(open.flat())].map((path): SecurityWarning => ({
      code: 'LS_PROFILE_READABLE',
      text: profileErrors.LS_PROFILE_READABLE(path),
    })),
  ];
}

/**
 * Warns if other users can read the store. A server restricts access to its store at each start. This fails
 * if another user owns the store, and has not happened yet if an earlier release created it.
 */
export async function storePermissionWarnings({ store }: Profile): Promise<SecurityWarning[]> {
  // Only the store itself is checked, because other files in the directory may be meant for other users.
  if (!(await isWorldReadable(join(store.path, 'current')))) return [];
  return [{ code: 'LS_PROFILE_READABLE', text: profileErrors.LS_PROFILE_READABLE(store.path) }];
}

/** Returns the secrets with their keys; none if only this machine can reach the pair. */
export function networkSecrets({
  pair,
  enterprise,
  peer,
  backchannel,
  admin,
  archives,
}: Profile): [key: string, secret: string][] {
  const url = /^https?:\/\/([^/:]+)/.exec(enterprise.primaryUrl)?.[1];
  const hosts = [peer.host, backchannel.host, admin.host, ...(url === undefined ? [] : [url])];
  if (hosts.every(isLoopbackHost)) return [];
  const secrets = {
    'pair.secret': pair.secret,
    'pair.otherSecret': pair.otherSecret,
    'enterprise.secret': enterprise.secret,
    ...Object.fromEntries(
      Object.entries(archives).map(([name, { secret }]) => [`archives.${name}.secret`, secret]),
    ),
  };
  return Object.entries(secrets).filter(([, secret]) => secret !== '');
}

/** `text`: what the file has, or will have. `former`: the secret that `apply` replaces, also in the copy. */
type Written = Readonly<{ file: string; text?: string | undefined; former?: string | undefined }>;

/** Finds the secrets of a pair on a network that are weak, or readable in its profile or in the copy of the other one. */
export async function secretFaults(
  profile: Profile,
  { file, text, former }: Written,
  files: Files = fs,
): Promise<SecretFault[]> {
  const secrets = networkSecrets(profile);
  const faults = weakSecrets(profile);
  const copy = join(dirname(dirname(file)), otherServer(profile.server), basename(file));
  const code = 'LS_PROFILE_READABLE';
  for (const path of secrets.length === 0 ? [] : new Set([file, copy])) {
    if (!(await isWorldReadable(path, files))) continue;
    const written = (path === file ? text : undefined) ?? (await readTextFile(path, files).catch(() => ''));
    // A secret from `--set` is not in the file.
    for (const [key, secret] of secrets)
      if (
        written.includes(secret) ||
        (key === 'pair.secret' && former !== undefined && written.includes(former))
      )
        faults.push({ key, secret, kind: 'readable', code, text: profileErrors[code](path) });
  }
  return faults;
}

const weakSecrets = (profile: Profile): SecretFault[] =>
  networkSecrets(profile)
    .filter(([, secret]) => isWeak(secret))
    .map(([key, secret]) => ({
      key,
      secret,
      kind: 'weak',
      code: 'LS_PROFILE_WEAK_SECRET',
      text: profileErrors.LS_PROFILE_WEAK_SECRET(key),
    }));

const isWeak = (secret: string): boolean =>
  secret.length < SECRET_LENGTH_GOOD || new Set(secret).size < CHARACTERS_GOOD;

/**
 * Returns true if every user of the machine can read the file and enter all directories above it. Access by a
 * group is fine, because a service often has its own.
 */
async function isWorldReadable(path: string, files: Files = fs): Promise<boolean> {
  const modeOf = async (each: string): Promise<number> =>
    (await files.stat(each).catch(() => null))?.mode ?? 0;
  if (!platform.hasModes || ((await modeOf(path)) & 0o004) === 0) return false;
  for (let at = dirname(path); ; at = dirname(at)) {
    if (((await modeOf(at)) & 0o001) === 0) return false;
    if (at === dirname(at)) return true;
  }
}
