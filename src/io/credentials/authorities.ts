/**
 * The certificate authorities that this system trusts. Node has a list of its own, and does not know the
 * authorities that an administrator has installed, for example with `update-ca-certificates`.
 */
import tls from 'node:tls';
import { errorText } from '../../base/index.ts';
import { pemFile } from '../net/index.ts';
import { readFile } from '../side-process/index.ts';

/** On Debian, Red Hat, SUSE and Alpine. */
const BUNDLES = [
  '/etc/ssl/certs/ca-certificates.crt',
  '/etc/pki/tls/certs/ca-bundle.crt',
  '/etc/ssl/ca-bundle.pem',
  '/etc/ssl/cert.pem',
];

/**
 * Returns the authorities for `ca` of a TLS connection. `file`: more of them, from a profile; empty for none.
 * Rejects if that file can't be read.
 */
export async function trustedAuthorities(file: string): Promise<string[]> {
  const own = file === '' ? [] : [await authorityFile(file)];
  // Node applies this variable only if `ca` is not set.
  const { NODE_EXTRA_CA_CERTS: extra = '' } = process.env;
  if (extra !== '') own.push(await readFile(extra, 'utf8').catch(() => ''));
  for (const bundle of BUNDLES) {
    const text = await readFile(bundle, 'utf8').catch(() => null);
    if (text !== null) return [text, ...own];
  }
  // Windows has a store in place of a file. Node reads it from version 22.15 on.
  const { getCACertificates } = tls as { getCACertificates?: (type: 'system') => string[] };
  return [...tls.rootCertificates, ...(getCACertificates?.('system') ?? []), ...own];
}

/**
 * Like `trustedAuthorities`, but `file` replaces the system's authorities: a server that receives a token or
 * password must have a certificate from that file's authorities.
 */
export const authoritiesIn = async (file: string): Promise<string[]> =>
  file === '' ? trustedAuthorities('') : [await authorityFile(file)];

/** Reads the certificates of one or more authorities. */
async function authorityFile(file: string): Promise<string> {
  const text = await pemFile(file, '').then(String, (error: unknown) => {
    throw new Error(`${file} can't be read: ${errorText(error)}`, { cause: error });
  });
  // TLS accepts any text here, and would later report that the other server's certificate is wrong.
  if (!/-----BEGIN (TRUSTED |X509 )?CERTIFICATE-----/.test(text))
    throw new Error(`there is no certificate in ${file}`);
  return text;
}
