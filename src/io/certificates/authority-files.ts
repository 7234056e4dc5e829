/** The files of a pair's own authority, and the checks of what belongs to it. */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { join } from 'node:path';

/** `directory`: contains the profiles of both servers. */
export const authorityFiles = (directory: string) =>
  ({
    certificate: join(directory, 'ca.crt'),
    key: join(directory, 'ca.key'),
    /** Exists while the server has an operator's command to send the key to the other one. */
    send: join(directory, 'ca.key.send'),
    /** Exists if the operator keeps the key away from the servers. */
    elsewhere: join(directory, 'ca.key.elsewhere'),
  }) as const;

/** False if either text is not a certificate. */
export function isSignedBy(authority: string, certificate: string): boolean {
  try {
    return new X509Certificate(certificate).verify(new X509Certificate(authority).publicKey);
  } catch {
    return false;
  }
}

export function isKeyOf(certificate: string, key: string): boolean {
  try {
    return new X509Certificate(certificate).checkPrivateKey(createPrivateKey(key));
  } catch {
    return false;
  }
}

/** Returns the time at which the certificate expires; null if it is not a certificate for this host. */
export function expiryFor(text: string, host: string): number | null {
  try {
    const certificate = new X509Certificate(text);
    const match = isIP(host) === 0 ? certificate.checkHost(host) : certificate.checkIP(host);
    return match === undefined ? null : Date.parse(certificate.validTo);
  } catch {
    return null;
  }
}
