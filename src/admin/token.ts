/**
 * Derives the tokens of the admin API from the pair's secret, which is never sent. Anyone who can read the profile can
 * send commands, and can give a monitor the token that only allows reading.
 */
import { createHmac } from 'node:crypto';
import { isSameSecret } from '../io/tls-port/index.ts';

/** Key for TLS between programs that know the secret. `lockstep` recognises its servers by it. */
export const ADMIN_KEY = { use: 'admin', name: '' } as const;

/** Key for TLS between an enterprise server and the peer servers that get their configuration from it. */
export const ENTERPRISE_KEY = { use: 'admin', name: 'enterprise' } as const;

/** The key for TLS with an archive. Its secret is the `archiveKey`, from which its token is derived too. */
export const archiveKeyName = (archive: string) => ({ use: 'admin', name: `archive/${archive}` }) as const;

/** The archive does not get the profile's secret itself, which an operator may have used elsewhere too. */
export const archiveKey = (archive: string, secret: string): string =>
  createHmac('sha256', secret).update(`lockstep archive ${archive} 1`).digest('hex');

export const adminToken = (secret: string): string =>
  createHmac('sha256', secret).update('lockstep admin 1').digest('hex');

/** Returns the token for monitors, which can read everything except messages, but send no commands. */
export const readOnlyToken = (secret: string): string =>
  createHmac('sha256', secret).update('lockstep look 1').digest('hex');

/**
 * Checks whether an `authorization` header contains the token. A nearly correct token takes as long as a random one.
 */
export function isAuthorized(header: string | undefined, token: string): boolean {
  return isSameSecret(header ?? '', `Bearer ${token}`);
}

/** Header with the operator's name, for requests with the pair's own token. */
export const NAME_HEADER = 'lockstep-operator';
