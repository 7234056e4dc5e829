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
  type KeyType,
} from './x509.ts';

/** Both values are PEM. */
export type IssuedCertificate = Readonly<{ certificate: string; key: string }>;

/**
 * The authority outlives the machines. Apple's systems refuse server certificates that are valid for more
 * than 825 days.
 */
const AUTHORITY_DAYS = 7_300;
const SERVER_DAYS = 824;

/** The last 65 bytes are the point of an elliptic key, and tell RSA keys apart too. */
const keyIdentifier = (publicKey: Buffer): Buffer =>
  createHash('sha1').update(publicKey.subarray(-65)).digest();

/** What an operator has chosen. `names`: those beyond the addresses in the profiles. */
export type CertificateChoices = Readonly<{ keyType: KeyType; names: readonly string[] }>;
export const USUAL_CHOICES: CertificateChoices = { keyType: 'ec', names: [] };

/** A comment in the certificate lists the further names, so that its renewal keeps them, on any machine. */
const NAMES_COMMENT = /Further names: ([^;]+);/;
const namesComment = (names: readonly string[]): Buffer =>
  extension('comment', der(0x16, Buffer.from(`Further names: ${names.join(' ')};`)));

/** `certificate`: one that `serverCertificate` has made. */
export function choicesIn(certificate: string): CertificateChoices {
  const { publicKey, raw } = new X509Certificate(certificate);
  return {
    keyType: publicKey.asymmetricKeyType === 'rsa' ? 'rsa' : 'ec',
    names: NAMES_COMMENT.exec(raw.toString('latin1'))?.[1]?.split(' ') ?? [],
  };
}

export function newAuthority(name: string, keyType?: KeyType): IssuedCertificate {
  const { key, publicKey } = newKey(keyType);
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
  { keyType, names }: CertificateChoices = USUAL_CHOICES,
): IssuedCertificate {
  const { key, publicKey } = newKey(keyType);
  const issuer = new X509Certificate(authority.certificate);
  const issuerKey = issuer.publicKey.export({ type: 'spki', format: 'der' });
  const extensions = [
    extension('basicConstraints', sequence(), true),
    // The oldest devices encrypt their secret with an RSA key.
    extension('keyUsage', der(0x03, keyType === 'rsa' ? [5, 0xa0] : [7, 0x80]), true),
    extension('extendedUsage', sequence(oid('serverAuthentication'))),
    subjectNames([...new Set([...hosts, ...names])]),
    ...(names.length === 0 ? [] : [namesComment(names)]),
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
