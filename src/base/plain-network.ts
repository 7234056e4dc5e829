/**
 * The rule for connections without TLS, in both directions: a password or a token may use one only if it stays on this
 * machine, or if the profile says so.
 */

/** Takes a name, or an address as a profile, a URL or a socket has it. */
export const isLoopbackHost = (host: unknown): boolean =>
  typeof host === 'string' && /^(localhost|::1|\[::1\]|(::ffff:)?127(\.\d+){1,3})$/i.test(host);

/** The name of a URL's parameter that usually has a credential. */
const CREDENTIAL = /auth|token|key|secret|pass|pwd|sig|cred|session|^(code|p)$/i;

/**
 * Returns true if a connection to this address would carry a credential over a network, unencrypted. `hasLogin`: there
 * is one besides those in the address.
 */
export function exposesCredential(address: string, hasLogin = false): boolean {
  if (!/^(http|mqtt|amqp):/i.test(address) || !URL.canParse(address)) return false;
  const { hostname, username, password, searchParams } = new URL(address);
  if (isLoopbackHost(hostname)) return false;
  return (
    hasLogin || username + password !== '' || [...searchParams.keys()].some((key) => CREDENTIAL.test(key))
  );
}

/** What to write if `exposesCredential` holds. `key`: the one that allows it. */
export const exposureRemedy = (address: string, key: string): string =>
  `Use ${address.slice(0, address.indexOf(':'))}s://, or write \`${key}: true\` if that network is private`;
