/**
 * Finds the network interface that carries an address, and reports whether it has a link. The kernel removes
 * an interface without a link from its list of addresses. Its name then comes from the routing tables or from
 * an earlier check.
 * Source: PROTOCOL.md §2 Yield.
 */
import { BlockList, isIP } from 'node:net';
import { networkInterfaces } from 'node:os';
import { errorCode } from '../../base/index.ts';
import type { LinkStatus } from '../../ports/index.ts';
import { lookup, readdir, readFile } from '../side-process/index.ts';

/** Where the kernel reports on interfaces. Tests use another directory. */
const SYSTEM = { sys: '/sys/class/net', proc: '/proc/net' };

const LOOK_UP_MS = 60_000;
/** Column of /proc/net/dev. */
const SENT_COLUMN = 8;

export class Interfaces {
  readonly #system: typeof SYSTEM;
  readonly #listed: typeof addressesHere;
  /** The interface that last carried each host's address. */
  readonly #known = new Map<string, string>();
  /** The last address of each host name, because the name service may be unreachable while the cable is out. */
  readonly #addresses = new Map<string, string>();
  /** Hosts whose address this machine has had. */
  readonly #carried = new Set<string>();
  #lookUpAt = -Infinity;

  /** `listed`: returns the addresses of all interfaces that have a link. Tests pass another function. */
  constructor(system = SYSTEM, listed = addressesHere) {
    this.#system = system;
    this.#listed = listed;
  }

  /**
   * Reports on the link of the interface that carries `host`, and of the `further` interfaces. Null if
   * nothing is known about them. `isMoving`: the address of `host` may move to the other server, so it is no
   * problem if it is missing.
   */
  async link(host: string, further: readonly string[] = [], isMoving = false): Promise<LinkStatus | null> {
    const own = await this.#carrying(host);
    const names = [...new Set([...(own === null ? [] : [own]), ...further])];
    const links = await Promise.all(names.map((name) => this.#hasLink(name)));
    const lost = names.filter((_, at) => links[at] === false);
    if (names.length === 0 || (lost.length === 0 && links.includes(null))) return null;
    const isMissed =
      !isMoving &&
      this.#carried.has(host) &&
      !this.#listed().some(({ address }) => isSame(this.#addressOf(host), address));
    const all = names.join(' and ');
    const description =
      lost.length > 0
        ? `${lost.join(' and ')} ${lost.length > 1 ? 'have' : 'has'} no link`
        : isMissed
          ? `${own ?? all} no longer has the address ${host}`
          : `${all} ${names.length > 1 ? 'have' : 'has'} a link`;
    const isHealthy = lost.length === 0 && !isMissed;
    return names.length === 1
      ? { isUp: isHealthy, description, each: null }
      : { isUp: lost.length < names.length, description, each: { isUp: isHealthy, description } };
  }

  async #carrying(host: string): Promise<string | null> {
    const [plain = '', zone] = this.#addressOf(host).split('%');
    if (zone !== undefined) return zone;
    if (isIP(plain) === 0 || isLoopbackOrWildcard(plain)) return null;
    const found = this.#listed().find(({ address }) => isSame(plain, address));
    if (found !== undefined) this.#carried.add(host);
    const name = found?.name ?? this.#known.get(host) ?? (await this.#routed(plain));
    if (name !== null) this.#known.set(host, name);
    return name;
  }

  /**
   * Returns the last known address of the host. Names are looked up again from time to time, and nothing
   * waits for that.
   */
  #addressOf(host: string): string {
    if (host === '' || isIP(host) !== 0) return host;
    if (performance.now() >= this.#lookUpAt) {
      this.#lookUpAt = Infinity;
      lookup(host)
        .then(([first]) => first && this.#addresses.set(host, first.address))
        .catch(() => undefined)
        .finally(() => (this.#lookUpAt = performance.now() + LOOK_UP_MS));
    }
    return this.#addresses.get(host) ?? '';
  }

  /**
   * Finds the interface whose network contains the address. This is needed if the interface had no link when
   * the server started, or if the address is on the other machine now.
   */
  async #routed(address: string): Promise<string | null> {
    return (
      (await this.#routes())
        .filter(
          ({ name, network, prefix }) => name !== 'lo' && prefix > 0 && isWithin(address, network, prefix),
        )
        .sort((a, b) => b.prefix - a.prefix)[0]?.name ?? null
    );
  }

  async #routes(): Promise<Route[]> {
    const linesOf = async (table: string): Promise<string[]> =>
      ((await textOf(`${this.#system.proc}/${table}`)) ?? '').split('\n');
    const [four, six] = await Promise.all([linesOf('route'), linesOf('ipv6_route')]);
    return [...four.flatMap(routeOfFour), ...six.flatMap(routeOfSix)];
  }

  /** Null if the system does not report it. */
  async #hasLink(name: string): Promise<boolean | null> {
    const carrier = (await this.#sysDescribes(name)) ? await this.#carrier(name) : null;
    if (carrier === null) {
      if (this.#listed().some((one) => one.name === name)) return true;
      return [...this.#known.values()].includes(name) || (await this.#isDown(name)) ? false : null;
    }
    const cardLinks = carrier ? await this.#cardLinks(name) : [];
    return carrier && (cardLinks.length === 0 || cardLinks.includes(true));
  }

  /**
   * Judges without /sys why an interface is not listed. With a route, it has an address, so it has no link. If it is
   * in no multicast group, it is switched off. Otherwise it may only be without an address.
   */
  async #isDown(name: string): Promise<boolean> {
    if ((await this.#routes()).some((route) => route.name === name && !route.network.startsWith('ff')))
      return true;
    const groups = await textOf(`${this.#system.proc}/igmp`);
    const isOn = groups?.split('\n').some((line) => /^\d+\s+([^\s:]+)/.exec(line)?.[1] === name) ?? true;
    return !isOn && (await this.#sentByProc(name)) >= 0;
  }

  /** Null if the system does not report it. */
  #carrier(name: string): Promise<boolean | null> {
    return readFile(`${this.#system.sys}/${name}/carrier`, 'utf8').then(
      (text) => text.trim() === '1',
      // The kernel answers with EINVAL for an interface that an operator has switched off.
      (failure: unknown) => (errorCode(failure) === 'EINVAL' ? false : null),
    );
  }

  /**
   * For a bridge, a bond or a VLAN, returns whether each network card below it has a link. A bridge to
   * virtual machines has a link of its own, even without any card.
   */
  async #cardLinks(name: string): Promise<boolean[]> {
    const entries = await namesIn(`${this.#system.sys}/${name}`);
    const below = entries.flatMap((entry) =>
      entry.startsWith('lower_') ? [entry.slice('lower_'.length)] : [],
    );
    if (below.length > 0) return (await Promise.all(below.map((one) => this.#cardLinks(one)))).flat();
    if (!entries.includes('device')) return [];
    return [(await this.#carrier(name)) !== false];
  }

  /**
   * Checks that /sys describes the interfaces of this process. A container may have no /sys, and a process in
   * a network namespace may see that of another one, with interfaces of the same names. So the number of
   * bytes sent must be the same in /sys and /proc.
   */
  async #sysDescribes(name: string): Promise<boolean> {
    const sent = async (): Promise<number> =>
      Number((await textOf(`${this.#system.sys}/${name}/statistics/tx_bytes`)) ?? NaN);
    const before = await sent();
    const here = await this.#sentByProc(name);
    return before <= here && here <= (await sent());
  }

  /** NaN if there is no such interface. */
  async #sentByProc(name: string): Promise<number> {
    const table = (await textOf(`${this.#system.proc}/dev`)) ?? '';
    const line = table.split('\n').find((one) => one.trim().startsWith(`${name}:`)) ?? '';
    return Number(line.split(':')[1]?.trim().split(/\s+/)[SENT_COLUMN] ?? NaN);
  }
}

const namesIn = (directory: string): Promise<string[]> => readdir(directory).catch((): string[] => []);
const textOf = (file: string): Promise<string | null> => readFile(file, 'utf8').catch(() => null);

const addressesHere = (): readonly Readonly<{ name: string; address: string }>[] =>
  Object.entries(networkInterfaces()).flatMap(([name, all = []]) =>
    all.map(({ address }) => ({ name, address })),
  );

const isSame = (one: string, other: string): boolean => isWithin(one, other, isIP(other) === 4 ? 32 : 128);

const LOOPBACK = new BlockList();
LOOPBACK.addSubnet('127.0.0.0', 8, 'ipv4');
LOOPBACK.addAddress('::1', 'ipv6');
LOOPBACK.addAddress('0.0.0.0', 'ipv4');
LOOPBACK.addAddress('::', 'ipv6');

const familyOf = (address: string): 'ipv4' | 'ipv6' => (isIP(address) === 4 ? 'ipv4' : 'ipv6');

/** True for addresses that belong to no interface with a cable. */
const isLoopbackOrWildcard = (address: string): boolean => LOOPBACK.check(address, familyOf(address));

function isWithin(address: string, network: string, prefix: number): boolean {
  const [family, other] = [familyOf(address), familyOf(network)];
  if (family !== other) return false;
  const list = new BlockList();
  list.addSubnet(network, prefix, family);
  return list.check(address, family);
}

type Route = Readonly<{ name: string; network: string; prefix: number }>;

/**
 * Returns only networks that the interface itself belongs to. Source: the kernel's fib_route_seq_show, which
 * prints numbers in this machine's byte order.
 */
function routeOfFour(line: string): Route[] {
  const [name = '', network = '', gateway = '', , , , , mask = ''] = line.split(/\s+/);
  if (gateway !== '00000000') return [];
  const bytes = network.match(/../g)?.reverse() ?? [];
  const prefix = parseInt(mask, 16).toString(2).replaceAll('0', '').length;
  return [{ name, network: bytes.map((byte) => parseInt(byte, 16)).join('.'), prefix }];
}

/** The same for IPv6. Source: the kernel's rt6_info_route. */
function routeOfSix(line: string): Route[] {
  const [network = '', prefix = '', , , gateway = '', , , , , name = ''] = line.trim().split(/\s+/);
  if (!/^0{32}$/.test(gateway) || name === '') return [];
  return [{ name, network: network.match(/..../g)?.join(':') ?? '', prefix: parseInt(prefix, 16) }];
}
