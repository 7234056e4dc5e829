/** The addresses at which browsers reach the web consoles of both servers. */
import { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { hostname, networkInterfaces } from 'node:os';
import { plainAddress } from '../io/net/index.ts';
import { lookup } from '../io/side-process/index.ts';
import { SystemClock } from '../io/system/index.ts';
import { withTimeout } from '../ports/index.ts';
import { hostAndPortText, isLoopbackHost, parseWebAddress, type Profile } from '../profile/index.ts';

/** A link is wanted now, even if the name service is not responding. */
const LOOKUP_MS_MAX = 2_000;

/** Null if the other server has no web console. */
export function otherPageOf({ peer }: Pick<Profile, 'peer'>): string | null {
  const { host, clientHost, webPort, webAddress } = peer;
  if (webPort === 0) return null;
  if (webAddress !== '') return parseWebAddress(webAddress, webPort);
  return directAddress(clientHost === '' ? host : clientHost, webPort);
}

/** True if a proxy or a floating address leads to either server. */
export const isSharedAddress = (profile: Pick<Profile, 'web' | 'peer'>): boolean =>
  profile.web.address !== '' &&
  parseWebAddress(profile.web.address, profile.web.port) === otherPageOf(profile);

/**
 * Returns this server's address, with a host that its certificate names. `certificate`: PEM; null for the one that the
 * server has issued to itself, which names the machine.
 */
export async function ownPageOf(
  profile: Pick<Profile, 'web' | 'peer' | 'addresses'>,
  certificate: string | Buffer | null,
): Promise<string> {
  const { host, port, address } = profile.web;
  if (address !== '') return parseWebAddress(address, port);
  const usual = isEveryAddress(host) ? hostname() : host;
  if (certificate === null || isLoopbackHost(host)) return directAddress(usual, port);
  const named = await namedHost(profile, new X509Certificate(certificate), usual);
  return `https://${hostAndPortText({ host: named, port })}`;
}

/** Returns `usual` if the certificate names it, or names nothing better. One certificate may serve both servers. */
async function namedHost(
  { web, peer, addresses }: Pick<Profile, 'web' | 'peer' | 'addresses'>,
  certificate: X509Certificate,
  usual: string,
): Promise<string> {
  const names = [...(certificate.subjectAltName ?? '').matchAll(/(?:^|, )(?:DNS|IP Address):([^,"]+)/g)]
    .map(([, name = '']) => plainAddress(name.replace(/^\*/, hostname().split('.')[0] ?? '')).toLowerCase())
    .filter((name) => !isLoopbackHost(name));
  if (names.includes(plainAddress(usual).toLowerCase())) return usual;
  const elsewhere = [peer.host, peer.clientHost, ...Object.values(addresses).map(({ address }) => address)];
  const candidates = names.filter((name) => !elsewhere.map(plainAddress).includes(name));
  const own = isEveryAddress(web.host)
    ? Object.values(networkInterfaces()).flatMap((all = []) => all.map(({ address }) => address))
    : await addressesOf(web.host);
  const found = await Promise.all(candidates.map(addressesOf));
  // Debian gives the machine's own name a loopback address.
  const isHere = (address: string): boolean =>
    (own.includes(address) || isLoopbackHost(address)) && (web.host !== '0.0.0.0' || isIP(address) === 4);
  // A server may not know the name under which others reach it.
  const unknown = isEveryAddress(web.host)
    ? candidates[0]
    : candidates.find((_, n) => found[n]?.length === 0);
  return candidates.find((_, n) => found[n]?.some(isHere)) ?? unknown ?? usual;
}

async function addressesOf(host: string): Promise<readonly string[]> {
  if (isIP(host) !== 0) return [plainAddress(host)];
  const found = await withTimeout(
    new SystemClock(),
    LOOKUP_MS_MAX,
    lookup(host).catch(() => []),
  );
  return found?.map(({ address }) => address) ?? [];
}

const isEveryAddress = (host: string): boolean => host === '0.0.0.0' || host === '::';

const directAddress = (host: string, port: number): string =>
  `${isLoopbackHost(host) ? 'http' : 'https'}://${hostAndPortText({ host, port })}`;

/**
 * Returns the source that lets a page send requests to `address`, for a content security policy. A source can't be an
 * IPv6 address or have an underscore, so only scheme and port are limited then. Source: W3C, CSP 3 §2.3.1.
 */
export function policySourceOf(address: string): string {
  if (!URL.canParse(address)) return '';
  const { protocol, hostname: host, port } = new URL(address);
  return `${protocol}//${/^[a-z\d.-]+$/.test(host) ? host : '*'}${port === '' ? '' : `:${port}`}`;
}
