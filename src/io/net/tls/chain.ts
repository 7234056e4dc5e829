/**
 * The certificates in one file, and which has signed which. The server's own comes first, then its issuer's,
 * and so on. The client must know the issuer of the last one.
 * Source: RFC 8446 §4.4.2.
 */
import { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { rootCertificates } from 'node:tls';

export type CertificateList = readonly [X509Certificate, ...X509Certificate[]];

const isSigner = (signer: X509Certificate, of: X509Certificate): boolean =>
  signer !== of && of.checkIssued(signer);
const isRoot = (certificate: X509Certificate): boolean => certificate.checkIssued(certificate);
/** Node has no text for an empty name. */
export const nameOf = (subject = ''): string => subject.split('\n').join(', ');

/** Why the first certificate can't be the server's own, judging by the others; null if it can. */
export function whyNotFirst([first, ...others]: CertificateList): string | null {
  return others.some((other) => isSigner(first, other))
    ? "its first certificate is the issuer's; put the server's own certificate first"
    : null;
}

/** The chain from the first certificate to the last one whose issuer is also in the file. */
export function chainOf([first, ...others]: CertificateList): CertificateList {
  const issuer = others.find((other) => isSigner(other, first));
  if (issuer === undefined || isRoot(first)) return [first];
  return [first, ...chainOf([issuer, ...others.filter((other) => other !== issuer)])];
}

/**
 * Names an issuer whose certificate is certainly or very probably missing, so that clients would have to know
 * more than the root. Null if none is missing. A certificate signed directly by a root needs no other. Only
 * authorities that sign for the public or for large companies state where their own certificate can be found.
 */
export function missingIssuer(certificates: CertificateList): string | null {
  const chain = chainOf(certificates);
  const last = chain.at(-1) ?? certificates[0];
  if (isRoot(last)) return null;
  const isBroken = chain.length < certificates.length;
  const isLikely = chain.length === 1 && last.infoAccess?.includes('CA Issuers') === true;
  return (isBroken || isLikely) && !isPublicRoot(last.issuer) ? nameOf(last.issuer) : null;
}

/**
 * Returns the authorities for clients whose own issuer is missing. OpenSSL then accepts no certificate that
 * they have signed.
 */
export const withoutIssuer = (certificates: CertificateList): { name: string; issuer: string }[] =>
  certificates
    .filter((one) => !isRoot(one) && !certificates.some((other) => isSigner(other, one)))
    .map(({ subject, issuer }) => ({ name: nameOf(subject), issuer: nameOf(issuer) }));

/** An authority that has signed a certificate. `keyId`: empty if the certificate does not name its key. */
type Issuer = Readonly<{ name: string; keyId: string }>;

/** The extension "authority key identifier" with a key ID of 20 bytes. Node does not parse it. Source: RFC 5280 §4.2.1.1. */
const AUTHORITY_KEY_ID = /0603551d23(?:0101..)?04(?:81)?..30(?:81)?..8014(.{40})/;

/** What clients can verify with a certificate and the chain in its file. */
type ServerIdentity = Readonly<{
  /** False if its purposes leave out that of a server. */
  isForServers: boolean;
  /** `RSA`, or the curve of an elliptic key. */
  key: string;
  /** The authorities of which a client must trust one, with the highest last. */
  issuers: readonly Issuer[];
}>;

/** serverAuth and anyExtendedKeyUsage. Source: RFC 5280 §4.2.1.12. */
const SERVER_PURPOSES: readonly string[] = ['1.3.6.1.5.5.7.3.1', '2.5.29.37.0'];

export function identityOf(certificates: CertificateList): ServerIdentity {
  const [certificate] = certificates;
  // Node's `keyUsage` is the extended one, and is absent if any purpose is allowed.
  const { keyUsage: purposes = SERVER_PURPOSES } = certificate as Partial<X509Certificate>;
  const isForServers = purposes.some((purpose) => SERVER_PURPOSES.includes(purpose));
  return { isForServers, key: keyOf(certificate), issuers: issuersOf(chainOf(certificates)) };
}

const CURVES: Readonly<Record<string, string>> = {
  prime256v1: 'P-256',
  secp384r1: 'P-384',
  secp521r1: 'P-521',
};

function keyOf({ publicKey }: X509Certificate): string {
  const curve = publicKey.asymmetricKeyDetails?.namedCurve;
  return curve === undefined ? (publicKey.asymmetricKeyType ?? '').toUpperCase() : (CURVES[curve] ?? curve);
}

/** `host`: a name, a wildcard or an address. */
export const hasName = ([certificate]: CertificateList, host: string): boolean =>
  (isIP(host) === 0
    ? certificate.checkHost(host.replace(/^\*/, 'any'))
    : certificate.checkIP(host.replace(/%.*/, ''))) !== undefined;

/**
 * All public authorities count as the same, because clients get them as a set. So do all certificates that have signed
 * themselves, because clients must be given each.
 */
function issuersOf(chain: CertificateList): Issuer[] {
  // `isRoot` is false for one that may sign no others.
  if (chain[0].subject === chain[0].issuer) return [{ name: 'itself', keyId: '' }];
  const issuers: Issuer[] = [];
  for (const { issuer, raw } of chain) {
    if (isPublicRoot(issuer)) return [...issuers, { name: 'a public authority', keyId: '' }];
    issuers.push({ name: nameOf(issuer), keyId: AUTHORITY_KEY_ID.exec(raw.toString('hex'))?.[1] ?? '' });
  }
  return issuers;
}

const roots = { subjects: null as ReadonlySet<string> | null };

function isPublicRoot(subject: string): boolean {
  roots.subjects ??= new Set(rootCertificates.map((root) => new X509Certificate(root).subject));
  return roots.subjects.has(subject);
}
