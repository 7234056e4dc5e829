/** Predicts from a client's open connection what its handshakes would give with other settings. */
import type { X509Certificate } from 'node:crypto';
import type { TLSSocket } from 'node:tls';
import type { StreamRoute } from '../../ports/index.ts';
import { acceptsAnyPath } from './options.ts';
import { PendingConnection } from './pending-connection.ts';
import { shownFor, type Certificates } from './tls/certificates.ts';
import { hasName, identityOf, type CertificateList } from './tls/chain.ts';
import { certificateNameOf } from './tls/tls-acceptor.ts';

export type TlsObstacle = 'version' | 'noCertificate' | 'clientAuthority' | 'serverName' | 'serverAuthority';

const pendingOf = (route: StreamRoute | undefined): PendingConnection | null =>
  route instanceof PendingConnection ? route : null;

export const missesPath = (route: StreamRoute | undefined, path: string): boolean =>
  !acceptsAnyPath(path) && (pendingOf(route)?.path ?? path) !== path;

/** Returns null if the client has sent no certificate. */
export function certificateNameIn(route: StreamRoute | undefined, isSubject: boolean): string | null {
  const secured = pendingOf(route)?.secured ?? null;
  return secured === null ? null : certificateNameOf(secured, isSubject);
}

/** `now`: the certificates with which the client has connected. */
export function tlsObstacleOf(
  route: StreamRoute | undefined,
  now: Certificates,
  next: Certificates,
): TlsObstacle | null {
  const secured = pendingOf(route)?.secured ?? null;
  if (route === undefined || secured === null) return null;
  const { minVersion, clientCertificates } = next.options;
  if ((secured.getProtocol() ?? minVersion) < minVersion) return 'version';
  const own = clientCertificates === 'none' ? undefined : secured.getPeerX509Certificate();
  if (own === undefined && clientCertificates === 'required') return 'noCertificate';
  if (own !== undefined && isSigned(own, now) && !isSigned(own, next)) return 'clientAuthority';
  const named = hostOf(secured);
  const [shown, nextShown] = [shownFor(now.current, named), shownFor(next.current, named)];
  const host = named || route.localAddress;
  if (hasName(shown, host) && !hasName(nextShown, host)) return 'serverName';
  return authorityOf(shown) === authorityOf(nextShown) ? null : 'serverAuthority';
}

const hostOf = ({ servername }: TLSSocket): string => (typeof servername === 'string' ? servername : '');

function isSigned(own: X509Certificate, { current }: Certificates): boolean {
  const chain = new Set<X509Certificate>();
  for (let one: X509Certificate | undefined = own; one && !chain.has(one); one = one.issuerCertificate)
    chain.add(one);
  return [...chain].some((one) => current.clientAuthorities.some((authority) => one.checkIssued(authority)));
}

const authorities = new WeakMap<CertificateList, string>();

/** Clients must be given each certificate that has signed itself. */
function authorityOf(shown: CertificateList): string {
  const [{ subject, issuer, fingerprint256 }] = shown;
  const found =
    authorities.get(shown) ??
    (subject === issuer ? fingerprint256 : JSON.stringify(identityOf(shown).issuers.at(-1)));
  authorities.set(shown, found);
  return found;
}
