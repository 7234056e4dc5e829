/**
 * Renews the certificates of both servers of a pair, signed by the pair's own authority. Needed before the old ones
 * expire, or when addresses have changed.
 */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { errorCode } from '../base/index.ts';
import { webAddressHosts, type Profile } from '../profile/index.ts';
import { serverCertificate } from '../io/certificates/index.ts';
import { setupErrors, SetupError } from './errors.ts';
import { certificateFiles, certificateHosts, type PlannedFile } from './plan.ts';

/**
 * Returns the files at the paths in the profiles. `directory`: contains the authority. Rejects if an existing
 * file there was issued by another authority.
 */
export async function renewedCertificateFiles(
  directory: string,
  { primary, secondary }: Readonly<Record<Profile['server'], Profile>>,
): Promise<PlannedFile[]> {
  const [certificate, key] = await Promise.all([
    contentOf(join(directory, 'ca.crt')),
    contentOf(join(directory, 'ca.key')),
  ]);
  const named = [primary, secondary].filter(({ tls }) => tls.certificateFile !== '' && tls.keyFile !== '');
  if (named.length === 0) throw new SetupError('LS_SETUP_NO_TLS', setupErrors.LS_SETUP_NO_TLS());
  const foreign = await Promise.all(named.map(({ tls }) => foreignFiles(tls, certificate)));
  if (foreign.flat().length > 0)
    throw new SetupError('LS_SETUP_FOREIGN', setupErrors.LS_SETUP_FOREIGN([...new Set(foreign.flat())]));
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
  return named.flatMap(({ server, pair, tls }) =>
    certificateFiles(tls, serverCertificate({ certificate, key }, `${pair.name} ${server}`, hosts)),
  );
}

/**
 * Returns the certificate if the authority has not signed it, and the key if it doesn't match the certificate.
 * Missing files are not returned.
 */
async function foreignFiles(
  { certificateFile, keyFile }: Profile['tls'],
  authority: string,
): Promise<string[]> {
  const [certificate, key] = await Promise.all([textOf(certificateFile), textOf(keyFile)]);
  const own = certificate === null ? null : signedBy(authority, certificate);
  return [
    ...(certificate !== null && own === null ? [certificateFile] : []),
    ...(key !== null && !isKeyOf(own, key) ? [keyFile] : []),
  ];
}

/** Returns null if another authority has signed it or it is not a certificate. */
function signedBy(authority: string, text: string): X509Certificate | null {
  try {
    const certificate = new X509Certificate(text);
    return certificate.verify(new X509Certificate(authority).publicKey) ? certificate : null;
  } catch {
    return null;
  }
}

function isKeyOf(certificate: X509Certificate | null, key: string): boolean {
  try {
    return certificate?.checkPrivateKey(createPrivateKey(key)) === true;
  } catch {
    return false;
  }
}

/** Returns null if there is no such file. An unreadable file counts as foreign. */
const textOf = (file: string): Promise<string | null> =>
  readFile(file, 'utf8').catch((error: unknown) => (errorCode(error) === 'ENOENT' ? null : ''));

async function contentOf(file: string): Promise<string> {
  try {
    return await readFile(file, 'utf8');
  } catch {
    throw new SetupError('LS_SETUP_AUTHORITY', setupErrors.LS_SETUP_AUTHORITY(file));
  }
}
