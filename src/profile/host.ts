/**
 * Parses hosts and addresses as typed, into the form for profiles, certificates and browsers. Throws one sentence if
 * one is invalid.
 */
import { isIP } from 'node:net';
import { isLoopbackHost } from '../base/index.ts';

const LABEL = /^[a-z0-9_]([a-z0-9_-]{0,61}[a-z0-9_])?$/;

/** Returns a name in lower case, or an address in its usual form. */
export function parseHost(typed: string): string {
  const text = typed
    .trim()
    .replace(/\/+$/, '')
    .replace(/^\[(.*)\]$/, '$1')
    .replace(/\.$/, '')
    .toLowerCase();
  if (text === '') throw new Error('it is empty. Enter a host name or an address');
  if (text === '0.0.0.0' || text === '::')
    throw new Error(`${text} means all addresses. Use the address that other machines can reach`);
  if (text.startsWith('fe80:'))
    throw new Error(
      `${text} works only on the local link. Use an address in the network, for example fd00::1`,
    );
  if (isIP(text) === 6) return new URL(`http://[${text}]`).hostname.slice(1, -1);
  if (isIP(text) === 4) return text;
  if (/^[\w.-]+:\d+$/.test(text) || /[/:@\s]/.test(text))
    throw new Error(
      `"${text}" is more than a host. Use only its name or address, for example 10.0.0.1 or srv-a`,
    );
  const labels = text.split('.');
  if (text.length > 253 || /^\d+$/.test(labels.at(-1) ?? '') || !labels.every((label) => LABEL.test(label)))
    throw new Error(`"${text}" is neither a host name nor an address. Use, for example, 10.0.0.1 or srv-a`);
  return text;
}

export type HostAndPort = Readonly<{ host: string; port: number }>;

/** Reads a host with or without a port. An IPv6 address with a port is in brackets. */
export function parseHostAndPort(typed: string, defaultPort: number): HostAndPort {
  const [, host = typed, port = defaultPort] = /^\s*(\[.+\]|[^:]+):(\d+)\s*$/.exec(typed) ?? [];
  if (Number(port) < 1 || Number(port) > 65_535)
    throw new Error(`found port ${port}, expected a port from 1 to 65535`);
  return { host: parseHost(host), port: Number(port) };
}

export const hostAndPortText = ({ host, port }: HostAndPort): string =>
  `${isIP(host) === 6 ? `[${host}]` : host}:${port}`;

/**
 * Reads the address at which browsers reach a web console: `host:port`, or a URL, which may have a path. Returns a URL
 * without a final slash. `defaultPort` applies only to a bare host.
 */
export function parseWebAddress(typed: string, defaultPort: number): string {
  const text = typed.trim().replace(/\/+$/, '');
  if (!text.includes('/')) return `https://${hostAndPortText(parseHostAndPort(text, defaultPort))}`;
  const url = new URL(text.includes('://') ? text : `https://${text}`);
  const host = parseHost(url.hostname);
  if (url.protocol !== 'https:' && !(url.protocol === 'http:' && isLoopbackHost(host)))
    throw new Error('passwords need https://');
  if (url.href !== url.origin + url.pathname) throw new Error('it has more than a host, a port and a path');
  return url.href.replace(/\/$/, '');
}

/** Returns the host of `web.address` for a certificate; none if the profile has no such address. */
export const webAddressHosts = (typed: string): string[] =>
  typed === '' ? [] : [parseHost(new URL(parseWebAddress(typed, 1)).hostname)];

/** Reads an address or a network such as `10.0.0.0/24`. Null if it is neither. */
export function parseNetwork(
  text: string,
): Readonly<{ address: string; prefix: number; family: 'ipv4' | 'ipv6' }> | null {
  const [, address = '', bits] = /^([^/%]+)(?:\/(\d+))?$/.exec(text) ?? [];
  const [family, bitsMax] = isIP(address) === 4 ? (['ipv4', 32] as const) : (['ipv6', 128] as const);
  const prefix = Number(bits ?? bitsMax);
  return isIP(address) === 0 || prefix > bitsMax ? null : { address, prefix, family };
}

export { isLoopbackHost };

/** Returns what to write instead if no machine could listen on this host; null if one could. */
export function listenHostIssue(host: string): string | null {
  if (isIP(host) !== 0) return null;
  if (host.includes('://')) return 'only a host name or an address, not a URL';
  if (/^(\[.+\]|[^:]*):\d+$/.test(host))
    return 'only a host name or an address. The port has a key of its own';
  if (/^\[.+\]$/.test(host)) return `the address without brackets: "${host.slice(1, -1)}"`;
  if (/\/\d+$/.test(host)) return 'a single address, without the length of its network';
  const numbers = /^[\d.]+$/.test(host) ? host.split('.') : [];
  // The system also reads short forms such as 127.1, in which the last number stands for several.
  const isWrongAddress =
    numbers.length > 4 || (numbers.length === 4 && numbers.some((one) => Number(one) > 255));
  return isWrongAddress || /[\s,;:/\\@<>[\]{}()"'$%=?#]|\.\./.test(host)
    ? 'one host name or address, for example 10.0.0.1, or 0.0.0.0 for all addresses'
    : null;
}
