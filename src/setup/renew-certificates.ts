/**
 * Renews the certificates of both servers of a pair, signed by the pair's own authority. Needed before the old ones
 * expire, or when addresses have changed.
 */
import { X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { isDeepStrictEqual } from 'node:util';
import { errorCode, errorText } from '../base/index.ts';
import { readTextFile, webAddressHosts, type Profile } from '../profile/index.ts';
import {
  authorityFiles,
  expiryFor,
  isKeyOf,
  isSignedBy,
  newAuthority,
  serverCertificate,
  type IssuedCertificate,
  choicesIn,
  USUAL_CHOICES,
  type CertificateChoices,
} from '../io/certificates/index.ts';
import { setupErrors, SetupError } from './errors.ts';
import { certificateFiles, certificateHosts, OPEN, SECRET, type PlannedFile } from './plan.ts';

export type PairProfiles = Readonly<Record<Profile['server'], Profile>>;

/**
 * Returns the files at the paths in the profiles. `directory`: contains the authority. Rejects if an existing
 * file there was issued by another authority.
 */
export async function renewedCertificateFiles(
  directory: string,
  profiles: PairProfiles,
  keyFile = authorityFiles(directory).key,
  chosen: Partial<CertificateChoices> = {},
): Promise<PlannedFile[]> {
  const authority = await readAuthority(directory, keyFile);
  const named = await renewable(profiles, authority.certificate);
  const choices = { ...(await presentChoices(profiles)), ...chosen };
  return named.flatMap((profile) => issuedFiles(authority, profile, profiles, choices));
}

/** Returns the files of a new authority and its certificates, after copies of the present authority. */
export async function newAuthorityFiles(
  directory: string,
  profiles: PairProfiles,
  chosen: Partial<CertificateChoices> = {},
): Promise<PlannedFile[]> {
  const files = authorityFiles(directory);
  const [certificate, key] = await Promise.all([textOf(files.certificate), textOf(files.key)]);
  const named = await renewable(profiles, certificate ?? '');
  const now = new Date().toISOString().replaceAll(/\D/g, '').slice(0, 14);
  const choices = { ...(await presentChoices(profiles)), ...chosen };
  // Clients can trust both authorities for a while only if their names differ.
  const authority = newAuthority(`${profiles.primary.pair.name} servers ${now}`, choices.keyType);
  return [
    ...(certificate ? [{ path: `${files.certificate}.before-${now}`, text: certificate, mode: OPEN }] : []),
    ...(key ? [{ path: `${files.key}.before-${now}`, text: key, mode: SECRET }] : []),
    ...certificateFiles({ certificateFile: files.certificate, keyFile: files.key }, authority),
    ...named.flatMap((profile) => issuedFiles(authority, profile, profiles, choices)),
  ];
}

const startOf = (text: string): number => Date.parse(new X509Certificate(text).validFrom);

/** Returns those of the newest certificate on this machine, because the file for the other server may be an old copy. */
export async function presentChoices({ primary, secondary }: PairProfiles): Promise<CertificateChoices> {
  const texts = await Promise.all([primary, secondary].map(({ tls }) => textOf(tls.certificateFile)));
  const [newest] = texts.flatMap((text) => text || []).sort((a, b) => startOf(b) - startOf(a));
  return newest === undefined ? USUAL_CHOICES : choicesIn(newest);
}

/**
 * Returns true if this machine's copy of the other server's certificate is from the pair's authority, and is older than
 * that server's address, the further names or the type of key.
 */
export async function hasOutdatedCopy(directory: string, own: Profile, other: Profile): Promise<boolean> {
  const authority = (await textOf(authorityFiles(directory).certificate)) ?? '';
  const [mine, copy] = await Promise.all([own, other].map(({ tls }) => textOf(tls.certificateFile)));
  if (!copy || !isSignedBy(authority, copy)) return false;
  if ((expiryFor(copy, own.peer.clientHost || own.peer.host) ?? 0) <= Date.now()) return true;
  if (!mine || !isSignedBy(authority, mine)) return false;
  return startOf(copy) <= startOf(mine) && !isDeepStrictEqual(choicesIn(copy), choicesIn(mine));
}

/** The file that makes the server send ca.key once the other one is in sync. */
export const sendKeyFile = (directory: string): PlannedFile => ({
  path: authorityFiles(directory).send,
  text: 'The server sends ca.key to the other server, encrypted, and then deletes this file.\n',
  mode: OPEN,
});

export const keyElsewhereFile = (directory: string): PlannedFile => ({
  path: authorityFiles(directory).elsewhere,
  text: 'ca.key is kept away from the servers. While this file exists, this server neither sends nor accepts it.\n',
  mode: OPEN,
});

export async function readAuthority(
  directory: string,
  keyFile = authorityFiles(directory).key,
): Promise<IssuedCertificate> {
  const refusal = (file: string, why: string): SetupError =>
    new SetupError('LS_SETUP_AUTHORITY', setupErrors.LS_SETUP_AUTHORITY(file, why));
  const read = (file: string): Promise<string> =>
    readTextFile(file).catch((error: unknown) => {
      throw refusal(file, `can't be read (${errorText(error)})`);
    });
  const certificateFile = authorityFiles(directory).certificate;
  const [certificate, key] = [await read(certificateFile), await read(keyFile)];
  if (!isKeyOf(certificate, key)) throw refusal(keyFile, `is not the unencrypted key of ${certificateFile}`);
  return { certificate, key };
}

export function issuedFiles(
  authority: IssuedCertificate,
  { server, pair, tls }: Profile,
  { primary, secondary }: PairProfiles,
  choices: CertificateChoices,
): PlannedFile[] {
  // Each profile has the addresses under which clients and operators reach the other server.
  const peers = [secondary.peer, primary.peer];
  // Addresses that move with the active server lead to either server.
  const moving = [primary, secondary].flatMap(({ addresses }) =>
    Object.values(addresses).map(({ address }) => address.replace(/\/.*/, '')),
  );
  const hosts = certificateHosts(
    peers.map(({ clientHost, host }) => clientHost || host),
    [
      ...peers.map(({ host }) => host),
      ...moving,
      ...peers.flatMap(({ webAddress }) => webAddressHosts(webAddress)),
    ],
  );
  return certificateFiles(tls, serverCertificate(authority, `${pair.name} ${server}`, hosts, choices));
}

export const hasCertificate = ({ tls }: Profile): boolean => tls.certificateFile !== '' && tls.keyFile !== '';

/** Returns the profiles that name a certificate. Rejects if there is none, or if a file must not be replaced. */
async function renewable({ primary, secondary }: PairProfiles, authority: string): Promise<Profile[]> {
  const named = [primary, secondary].filter(hasCertificate);
  if (named.length === 0) throw new SetupError('LS_SETUP_NO_TLS', setupErrors.LS_SETUP_NO_TLS());
  const foreign = (await Promise.all(named.map(({ tls }) => foreignFiles(tls, authority)))).flat();
  if (foreign.length > 0)
    throw new SetupError('LS_SETUP_FOREIGN', setupErrors.LS_SETUP_FOREIGN([...new Set(foreign)]));
  return named;
}

/**
 * Returns the certificate if the authority has not signed it, and the key if it doesn't match the certificate.
 * Missing files are not returned.
 */
export async function foreignFiles(
  { certificateFile, keyFile }: Profile['tls'],
  authority: string,
): Promise<string[]> {
  const [certificate, key] = await Promise.all([textOf(certificateFile), textOf(keyFile)]);
  const isOwn = certificate !== null && isSignedBy(authority, certificate);
  return [
    ...(certificate !== null && !isOwn ? [certificateFile] : []),
    ...(key !== null && !(isOwn && isKeyOf(certificate, key)) ? [keyFile] : []),
  ];
}

/** Returns null if there is no such file, and an empty text if it can't be read. */
export const textOf = (file: string): Promise<string | null> =>
  readFile(file, 'utf8').catch((error: unknown) => (errorCode(error) === 'ENOENT' ? null : ''));
