/**
 * Authenticates requests. Passwords and operators' tokens are accepted only over TLS. For the pair's own tokens,
 * `admin.tls` decides.
 */
import type { IncomingMessage } from 'node:http';
import { isLoopbackHost } from '../base/index.ts';
import { DIRECTORY_PREFIX } from '../core/access/index.ts';
import { isSecure, acceptedSecrets, type SecretSource } from '../io/tls-port/index.ts';
import { AdminError, adminErrors } from './errors.ts';
import { isToken, type OperatorAuthenticator } from './operators.ts';
import type { Principal } from './roles.ts';
import { adminToken, isAuthorized, readOnlyToken, NAME_HEADER } from './token.ts';
const NAME_LENGTH_MAX = 100;
/** Name for everyone who uses the read-only token. Operators can't have this name. */
export const MONITOR_NAME = 'a monitor';

export type AuthenticatorOptions = Readonly<{
  tls: 'loopback' | 'offered' | 'required';
  secret: SecretSource;
  /** Returns the key of each archive, by its name. */
  archiveKeys?: () => ReadonlyMap<string, string>;
  operatorAuthenticator: OperatorAuthenticator;
}>;

/**
 * Returns null if the pair's own token is missing or wrong. Throws `AdminError` if an operator can't log in, or if
 * the request comes from another website or needs TLS.
 */
export function createRequestAuthenticator(
  options: AuthenticatorOptions,
): (request: IncomingMessage) => Principal | null | Promise<Principal | null> {
  const { tls, operatorAuthenticator } = options;
  return (request) => {
    if (isCrossOrigin(request)) throw new AdminError('LS_ADMIN_SITE', adminErrors.LS_ADMIN_SITE());
    const { authorization } = request.headers;
    const [, scheme = '', credential = ''] = /^(Basic|Bearer) +(\S+)$/i.exec(authorization ?? '') ?? [];
    const isOperatorLogin = scheme.toLowerCase() === 'basic' || isToken(credential);
    const allowsPlain =
      tls === 'offered' || (tls === 'loopback' && isLoopbackHost(request.socket.remoteAddress));
    if ((!allowsPlain || isOperatorLogin) && !isSecure(request.socket))
      throw new AdminError('LS_ADMIN_TLS', adminErrors.LS_ADMIN_TLS(!isOperatorLogin));
    const principal = byDerivedToken(options, request);
    if (principal !== null) return principal;
    if (!isOperatorLogin) return null;
    const logIn = (): Principal | Promise<Principal> =>
      isToken(credential)
        ? requireLogin(operatorAuthenticator.byToken(credential))
        : byPassword(operatorAuthenticator, credential, request);
    return (
      operatorAuthenticator.awaitAccounts?.(isToken(credential) ? credential : null)?.then(logIn) ?? logIn()
    );
  };
}

/** Null unless the request has a token that is derived from a secret which the server accepts now. */
export function byDerivedToken(
  { secret, archiveKeys }: Pick<AuthenticatorOptions, 'secret' | 'archiveKeys'>,
  request: IncomingMessage,
): Principal | null {
  const has = (tokenOf: (secret: string) => string): boolean =>
    acceptedSecrets(secret).some((one) => isAuthorized(request.headers.authorization, tokenOf(one)));
  if (has(adminToken)) return { name: operatorNameIn(request), role: 'decide', hasSecret: true };
  if (has(readOnlyToken)) return { name: MONITOR_NAME, role: 'look' };
  for (const [archive, key] of isSecure(request.socket) ? (archiveKeys?.() ?? []) : [])
    if (isAuthorized(request.headers.authorization, adminToken(key)))
      return { name: `the archive ${archive}`, role: 'none', archive };
  return null;
}

function requireLogin(principal: Principal | null): Principal {
  if (principal === null) throw new AdminError('LS_ADMIN_LOGIN', adminErrors.LS_ADMIN_LOGIN());
  return principal;
}

async function byPassword(
  operatorAuthenticator: OperatorAuthenticator,
  credential: string,
  request: IncomingMessage,
): Promise<Principal> {
  if (request.method !== 'GET' && isCrossSite(request))
    throw new AdminError('LS_ADMIN_SITE', adminErrors.LS_ADMIN_SITE());
  const [, name = '', password = ''] =
    /^([^:]*):([^]*)$/.exec(Buffer.from(credential, 'base64').toString('utf8')) ?? [];
  const { socket } = request;
  const principal = await operatorAuthenticator.byPassword({
    name,
    password,
    address: socket.remoteAddress ?? '',
    isEncrypted: isSecure(socket),
    isWanted: () => !socket.destroyed,
  });
  if (principal === 'wait') throw new AdminError('LS_ADMIN_WAIT', adminErrors.LS_ADMIN_WAIT(name));
  return requireLogin(principal);
}

/**
 * Returns true if a page of another website sent the request. Browsers add a saved password to the requests of any
 * page. Source: W3C, Fetch Metadata Request Headers.
 */
const isCrossSite = ({ headers }: IncomingMessage): boolean =>
  ['cross-site', 'same-site'].includes(String(headers['sec-fetch-site']));

/**
 * Returns true if a page from another server sent the request. Older browsers send only `Origin`. Source: RFC 6454 §7.
 */
function isCrossOrigin({ headers, socket }: IncomingMessage): boolean {
  const { origin, host } = headers;
  if (origin === undefined) return false;
  const scheme = isSecure(socket) ? 'https' : 'http';
  return host === undefined || !URL.canParse(origin) || new URL(origin).origin !== ownOrigin(scheme, host);
}

/** Returns null if the host is not valid. */
const ownOrigin = (scheme: string, host: string): string | null =>
  URL.canParse(`${scheme}://${host}`) ? new URL(`${scheme}://${host}`).origin : null;

/** Returns the operator's name for the log, without spaces and control characters. */
function operatorNameIn({ headers }: IncomingMessage): string {
  const given = decoded(String(headers[NAME_HEADER] ?? ''));
  // The other server's web console passes on accounts of the directory, in which a space makes a difference.
  const name = given
    .replaceAll(given.startsWith(DIRECTORY_PREFIX) ? /(?! )[\p{C}\p{Z}]/gu : /[\p{C}\p{Z}]/gu, '')
    .slice(0, NAME_LENGTH_MAX);
  return name === '' ? 'someone with pair.secret' : name;
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return '';
  }
}
