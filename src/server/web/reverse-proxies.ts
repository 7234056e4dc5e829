/**
 * Reads requests that may have come through a reverse proxy: their path, their browser's address, and whether the
 * console's own page has sent them.
 */
import type { IncomingMessage } from 'node:http';
import { BlockList, isIP } from 'node:net';
import { isSecure } from '../../io/tls-port/index.ts';
import { isLoopbackHost, parseNetwork, parseWebAddress, type Profile } from '../../profile/index.ts';

type Request = Pick<IncomingMessage, 'headers' | 'socket'>;

export class ReverseProxies {
  readonly #listed = new BlockList();
  /** `web.address`; null if the profile has none. */
  readonly #published: URL | null;

  constructor({ address, port, proxies }: Pick<Profile['web'], 'address' | 'port' | 'proxies'>) {
    this.#published = address === '' ? null : new URL(parseWebAddress(address, port));
    for (const network of proxies.map(parseNetwork))
      if (network !== null) this.#listed.addSubnet(network.address, network.prefix, network.family);
  }

  /**
   * Removes the path of `web.address`, unless the proxy has done so. A proxy that replaces /broker with / leaves two
   * slashes. `isEndpoint` tells what is left of /status/status from the page at /status.
   */
  resolvePath(path: string, isEndpoint: (path: string) => boolean): string {
    const base = this.#published?.pathname.replace(/\/$/, '') ?? '';
    const isBelow = `${path}/`.startsWith(`${base}/`) && !isEndpoint(path);
    return (isBelow ? path.slice(base.length) : path).replace(/^\/*/, '/');
  }

  /** True if the request needs no TLS: it has not left this machine, or comes from a proxy of the profile. */
  allowsPlain({ socket }: Request): boolean {
    const { localAddress, remoteAddress = '' } = socket;
    return isLoopbackHost(localAddress) || remoteAddress === localAddress || this.#isListed(remoteAddress);
  }

  /** Anybody can write X-Forwarded-For, so only the entries that listed proxies have added count. */
  browserAddress({ headers, socket }: Request): string {
    const hops = String(headers['x-forwarded-for'] ?? '').split(',');
    let address = socket.remoteAddress ?? '';
    for (const hop of hops.map((text) => text.trim()).reverse()) {
      if (!this.#isListed(address) || isIP(hop) === 0) break;
      address = hop;
    }
    return address;
  }

  /**
   * True unless a page of another site has sent the request. Pages can set neither Origin nor Sec-Fetch-Site. The
   * second holds even if a proxy has changed Host. Source: W3C, Fetch Metadata Request Headers.
   */
  isFromOwnPage(request: Request): boolean {
    const { origin, host = '', 'sec-fetch-site': site } = request.headers;
    if (site !== undefined) return site === 'same-origin';
    if (origin === undefined || origin === this.#published?.origin) return true;
    const isPlain = !isSecure(request.socket) && !hasProxyEndedTls(request);
    return origin === `https://${host}` || (isPlain && origin === `http://${host}`);
  }

  #isListed(address: string): boolean {
    return isIP(address) !== 0 && this.#listed.check(address, isIP(address) === 4 ? 'ipv4' : 'ipv6');
  }
}

/** What the sender claims. Source: RFC 7239 §5.4, and the older header that most proxies use. */
export const hasProxyEndedTls = ({ headers }: Request): boolean =>
  /^https\b/i.test(String(headers['x-forwarded-proto'])) ||
  /\bproto="?https\b/i.test(headers.forwarded ?? '');
