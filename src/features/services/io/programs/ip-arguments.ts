/**
 * The arguments with which `ip` adds a floating address to an interface. The address is added on its own (/32,
 * /128), whatever the length of its network. As the first address of its network, it would remove the machine's
 * own one when it is removed (ip-sysctl, promote_secondaries), or the route to that network (IPv6). This also
 * makes the machine's own connections, for example to the share, keep using its own address, which stays.
 */
import { isIPv6 } from 'node:net';
import type { InterfaceAddress } from '../../ports/index.ts';

/** Less preferred than every route that the system has on its own. */
const LAST_METRIC = '4096';

export type IpArguments = Readonly<{
  plain: string;
  isIPv6: boolean;
  /** The address and interface for `ip addr`. */
  target: readonly string[];
  lifetime: readonly string[];
  /**
   * Adds a route to the address's network, for an interface without another address in it. The route is
   * removed with the address. Null if the network consists of the address alone.
   */
  route: readonly string[] | null;
  /** Whether another address belongs to the same network. */
  isInSubnet: (other: string) => boolean;
}>;

export function ipArgumentsOf(
  { address, interface: device }: InterfaceAddress,
  lifetimeS: number,
): IpArguments {
  const [plain = '', length = ''] = address.split('/');
  const six = isIPv6(plain);
  const [size, lifetime] = [six ? 128 : 32, String(lifetimeS)];
  const rest = BigInt(size - Number(length));
  const network = (one: string): bigint => numberOf(one) >> rest;
  const first = textOf(network(plain) << rest, six);
  const routeCommand = ['ip', 'route', 'replace', `${first}/${length}`, 'dev', device, 'src', plain];
  return {
    plain,
    isIPv6: six,
    target: [`${plain}/${size}`, 'dev', device],
    // `nodad` skips the check whether another machine has the address, which takes a second. Because the
    // address is not preferred, this machine starts no connections from it.
    lifetime: ['valid_lft', lifetime, 'preferred_lft', six ? '0' : lifetime, ...(six ? ['nodad'] : [])],
    route:
      rest === 0n ? null : [...routeCommand, 'metric', LAST_METRIC, ...(six ? ['expires', lifetime] : [])],
    isInSubnet: (other) => other !== plain && isIPv6(other) === six && network(other) === network(plain),
  };
}

function numberOf(address: string): bigint {
  if (!isIPv6(address)) return address.split('.').reduce((sum, part) => sum * 256n + BigInt(part), 0n);
  // A URL has one spelling for each IPv6 address, without an IPv4 address in it.
  const [head = '', tail] = new URL(`http://[${address.replace(/%.*/, '')}]`).hostname
    .slice(1, -1)
    .split('::');
  const parts = (text: string): string[] => text.split(':').filter((part) => part !== '');
  const [left, right] = [parts(head), parts(tail ?? '')];
  const zeros = Array.from({ length: 8 - left.length - right.length }, () => '0');
  return [...left, ...zeros, ...right].reduce((sum, part) => sum * 65_536n + BigInt(`0x${part}`), 0n);
}

function textOf(address: bigint, six: boolean): string {
  const [count, bits] = six ? [8, 16n] : [4, 8n];
  return Array.from(
    { length: count },
    (_, index) => (address >> (bits * BigInt(count - 1 - index))) & ((1n << bits) - 1n),
  )
    .map((part) => part.toString(six ? 16 : 10))
    .join(six ? ':' : '.');
}
