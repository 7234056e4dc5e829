/** Names the likely cause of a failed TLS handshake. A client sends only a general alert, or none. */
import { visibleText } from '../../../base/index.ts';
import { plainAddress } from '../open-connections.ts';
import { shownFor, type CertificateSet } from './certificates.ts';
import { hasName, identityOf } from './chain.ts';

/** `name`: the one that the client has sent (SNI). `address`: the one to which it has connected. */
type Target = Readonly<{ name: string | undefined; address: string | undefined }>;

const ADD_NAME = 'If lockstep init created it, add the name with lockstep certificates --certificate-names';

/** Null if the client closed the connection silently, as port scanners and balancers' health checks do. */
export function whyHandshakeFailed(
  { code = '', reason, message }: Error & { code?: string; reason?: string },
  set: CertificateSet,
  { name, address }: Target,
): string | null {
  const shown = shownFor(set, name ?? '');
  // The names of alerts start differently in each version of OpenSSL.
  const is = (endings: string): boolean => new RegExp(`(${endings})$`).test(code);
  if (is('HTTP_REQUEST|WRONG_VERSION_NUMBER|SSL_UNEXPECTED_MESSAGE')) return 'it did not send TLS';
  if (is('UNSUPPORTED_PROTOCOL'))
    return 'it does not support the TLS version in tls.minVersion or a later one';
  if (is('NO_SHARED_CIPHER|SIGNATURE_ALGORITHMS?')) {
    const { key } = identityOf(shown);
    return key === 'RSA'
      ? "it has no cipher in common with this server, whose certificate has an RSA key. Check the client's list of ciphers"
      : `it has no cipher in common with this server, whose certificate has an elliptic key (${key}). Some devices know only RSA. If lockstep init created the certificate, run lockstep certificates --key-type rsa`;
  }
  if (is('ALERT_CERTIFICATE_EXPIRED'))
    return "it considers this server's certificate expired or not valid yet. Check its clock";
  const distrust =
    "it does not trust this server's certificate. Install the certificate of the signing authority on the client";
  if (is('ALERT_UNKNOWN_CA')) return distrust;
  // Node refuses to check a name with a NUL.
  if (name !== undefined && !hasName(shown, name.replaceAll('\0', ' ')))
    return `it has connected to ${visibleText(JSON.stringify(name))}, and this server's certificate does not have that name. ${ADD_NAME}`;
  if (is('ECONNRESET|EPIPE')) return null;
  if (!is('ALERT_BAD_CERTIFICATE|ALERT_CERTIFICATE_UNKNOWN')) return reason ?? (code || message);
  return name !== undefined || address === undefined || hasName(shown, plainAddress(address))
    ? distrust
    : `${distrust}. Or it expects the address ${plainAddress(address)} in the certificate. ${ADD_NAME}`;
}
