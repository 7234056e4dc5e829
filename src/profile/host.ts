/**
 * Parses a host name or address as typed, into the form for profiles and certificates. Throws one sentence if it is
 * invalid.
 */
import { isIP } from 'node:net';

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
