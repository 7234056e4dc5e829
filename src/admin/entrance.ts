/**
 * Authenticates requests. The pair's own tokens are valid on any connection; passwords and operators' tokens are only
 * accepted over TLS.
 */
import type { IncomingMessage } from 'node:http';
import { isSecure } from '../io/tls-port/index.ts';
import { AdminFault, adminFaults } from './faults.ts';
import { isToken, type Doorkeeper } from './operators.ts';
import type { Who } from './roles.ts';
import { adminToken, isAuthorized, lookToken, NAME_HEADER } from './token.ts';
const NAME_LENGTH_MAX = 100;
/** Name for everyone who uses the read-only token. Operators can't have this name. */
export const MONITOR = 'a monitor';

export type Entrance = Readonly<{
  tls: 'offered' | 'required';
  secret: string;
  doorkeeper: Doorkeeper;
}>;

/**
 * Returns null if the pair's own token is missing or wrong. Throws `AdminFault` if an operator can't log in, or if
 * the request comes from another website or needs TLS.
 */
export function entrance({
  tls,
  secret,
  doorkeeper,
}: Entrance): (request: IncomingMessage) => Who | null | Promise<Who | null> {
  const tokens = { order: adminToken(secret), look: lookToken(secret) };
  return (request) => {
    if (isFromElsewhere(request)) throw new AdminFault('LS_ADMIN_SITE', adminFaults.LS_ADMIN_SITE());
    const { authorization } = request.headers;
    const [, scheme = '', word = ''] = /^(Basic|Bearer) +(\S+)$/i.exec(authorization ?? '') ?? [];
    const isNamed = scheme.toLowerCase() === 'basic' || isToken(word);
    if ((tls === 'required' || isNamed) && !isSecure(request.socket))
      throw new AdminFault('LS_ADMIN_TLS', adminFaults.LS_ADMIN_TLS());
    if (isAuthorized(authorization, tokens.order))
      return { name: nameIn(request), role: 'decide', hasSecret: true };
    if (isAuthorized(authorization, tokens.look)) return { name: MONITOR, role: 'look' };
    if (isToken(word)) return known(doorkeeper.byToken(word));
    return isNamed ? byPassword(doorkeeper, word, request) : null;
  };
}

function known(who: Who | null): Who {
  if (who === null) throw new AdminFault('LS_ADMIN_LOGIN', adminFaults.LS_ADMIN_LOGIN());
  return who;
}

async function byPassword(doorkeeper: Doorkeeper, word: string, request: IncomingMessage): Promise<Who> {
  if (request.method !== 'GET' && isOfAnotherSite(request))
    throw new AdminFault('LS_ADMIN_SITE', adminFaults.LS_ADMIN_SITE());
  const [, name = '', password = ''] =
    /^([^:]*):([^]*)$/.exec(Buffer.from(word, 'base64').toString('utf8')) ?? [];
  const { socket } = request;
  const who = await doorkeeper.byPassword({
    name,
    password,
    address: socket.remoteAddress ?? '',
    isWanted: () => !socket.destroyed,
  });
  if (who === 'wait') throw new AdminFault('LS_ADMIN_WAIT', adminFaults.LS_ADMIN_WAIT(name));
  return known(who);
}

/**
 * Returns true if a page of another website sent the request. Browsers add a saved password to the requests of any
 * page. Source: W3C, Fetch Metadata Request Headers.
 */
const isOfAnotherSite = ({ headers }: IncomingMessage): boolean =>
  ['cross-site', 'same-site'].includes(String(headers['sec-fetch-site']));

/**
 * Returns true if a page from another server sent the request. Older browsers send only `Origin`. Source: RFC 6454 §7.
 */
function isFromElsewhere({ headers, socket }: IncomingMessage): boolean {
  const { origin, host } = headers;
  if (origin === undefined) return false;
  const scheme = isSecure(socket) ? 'https' : 'http';
  return host === undefined || !URL.canParse(origin) || new URL(origin).origin !== ownOrigin(scheme, host);
}

/** Returns null if the host is not valid. */
const ownOrigin = (scheme: string, host: string): string | null =>
  URL.canParse(`${scheme}://${host}`) ? new URL(`${scheme}://${host}`).origin : null;

/** Returns the operator's name for the log, without spaces and control characters. */
function nameIn({ headers }: IncomingMessage): string {
  const said = String(headers[NAME_HEADER] ?? '');
  const name = decoded(said)
    .replaceAll(/[\p{C}\p{Z}]/gu, '')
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
