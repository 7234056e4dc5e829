/**
 * Creates the pair's own certificate authority and the certificates that it signs, in the one form that servers
 * need.
 */
import { createHash, X509Certificate } from 'node:crypto';
import {
  der,
  extension,
  newKey,
  octets,
  oid,
  sequence,
  signCertificate,
  subjectNames,
  TRUE,
} from './x509.ts';

/** Both values are PEM. */
export type IssuedCertificate = Readonly<{ certificate: string; key: string }>;

/**
 * The authority outlives the machines. Apple's systems refuse server certificates that are valid for more
 * than 825 days.
 */
const AUTHORITY_DAYS = 7_300;
const SERVER_DAYS = 824;

/** Hash of the point alone, which is the last 65 bytes on this curve. */
const keyIdentifier = (publicKey: Buffer): Buffer =>
  createHash('sha1').update(publicKey.subarray(-65)).digest();

export function newAuthority(name: string): IssuedCertificate {
  const { key, publicKey } = newKey();
  const extensions = [
    extension('basicConstraints', sequence(TRUE, der(0x02, [0])), true),
    extension('keyUsage', der(0x03, [1, 0x06]), true),
    extension('subjectKey', octets(keyIdentifier(publicKey))),
  ];
  const certificate = signCertificate({
    subject: [name],
    issuer: name,
    days: AUTHORITY_DAYS,
    extensions,
    publicKey,
    signer: key,
  });
  return { certificate, key };
}

/** `hosts`: names and addresses to which clients connect. */
export function serverCertificate(
  authority: IssuedCertificate,
  name: string,
  hosts: readonly string[],
): IssuedCertificate {
  const { key, publicKey } = newKey();
  const issuer = new X509Certificate(authority.certificate);
  const issuerKey = issuer.publicKey.export({ type: 'spki', format: 'der' });
  const extensions = [
    extension('basicConstraints', sequence(), true),
    extension('keyUsage', der(0x03, [7, 0x80]), true),
    extension('extendedUsage', sequence(oid('serverAuthentication'))),
    subjectNames(hosts),
    extension('subjectKey', octets(keyIdentifier(publicKey))),
    extension('authorityKey', sequence(der(0x80, keyIdentifier(issuerKey)))),
  ];
  const certificate = signCertificate({
    subject: [name],
    issuer: issuer.subject.replace(/^CN=/, ''),
    days: SERVER_DAYS,
    extensions,
    publicKey,
    signer: authority.key,
  });
  return { certificate, key };
}
