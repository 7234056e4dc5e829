/**
 * Reads the floating addresses of a new pair as people type them, and checks them against this machine's networks.
 * Throws one sentence if an address can't work. Source: docs/clients/listeners.md.
 */
import { BlockList, isIP } from 'node:net';
import { parseYesNo, SERVERS, type ServerName } from '../base/index.ts';
import { parseHostAndPort, parseHost, isLoopbackHost } from '../profile/index.ts';
import type { Machine, Network } from './machine.ts';

/** The answers of `lockstep init` that a floating address depends on. */
type Answers = Readonly<
  Record<ServerName | 'on' | 'clients' | 'gateway', string> &
    Partial<Record<'witness' | 'floating', string | undefined>>
>;
type TypedAddress = { address: string; prefix?: number; interface?: string };

/** Words of `ip address add` and `ifconfig`, and words that join two addresses. */
const FILLERS = new Set(['dev', 'on', 'interface', 'netmask', 'mask', 'inet', 'inet6', 'and']);
const EXAMPLE = 'for example 192.168.1.10 or 192.168.1.10/24 dev eth0';
const ADDRESSES_MAX = 16;

/** Returns the addresses in the form `10.0.0.10/24 dev eth0, fd00::10/64 dev eth0`, or `none`. */
export async function floatingFrom(typed: string, before: Answers, machine: Machine): Promise<string> {
  if (/^(?:none|-|n)$/i.test(typed) || parseYesNo(typed) === false) return 'none';
  const addresses = parseAddresses(typed);
  // Without the servers, nothing can be checked, and their own errors are reported.
  if ([before.primary, before.secondary, before.clients, before.on].includes('')) return typed;
  return textOf(await Promise.all(addresses.map((one) => resolveFloating(one, before, machine))));
}

/** Does the same on the second machine, whose interfaces may have other names. */
export async function floatingHere(answers: Answers, machine: Machine): Promise<string> {
  const addresses = parseAddresses(answers.floating ?? '').map(({ interface: there, ...one }) =>
    there !== undefined && interfaceFor(one.address, there, machine) === there
      ? { ...one, interface: there }
      : one,
  );
  return textOf(await Promise.all(addresses.map((one) => resolveFloating(one, answers, machine))));
}

/** Returns `known`, unless this machine has the network of the address only on other interfaces. */
export function interfaceFor(address: string, known: string, { networks }: Machine): string {
  const names = networks.filter((own) => contains(own, address)).map((own) => own.interface);
  return names.includes(known) ? known : (names[0] ?? known);
}

/** Returns the addresses of an answer that `floatingFrom` has returned. */
export const floatingIn = (answer: string | undefined): Network[] =>
  answer === undefined ? [] : parseAddresses(answer).map((one) => ({ prefix: 0, interface: '', ...one }));

const textOf = (addresses: readonly Network[]): string =>
  addresses.map((one) => `${one.address}/${one.prefix} dev ${one.interface}`).join(', ');

function parseAddresses(typed: string): TypedAddress[] {
  const found: TypedAddress[] = [];
  const words = typed.replaceAll(/\s*\/\s*/g, ' /').split(/[\s,;%]+/);
  for (const word of words.filter((one) => one !== '' && !FILLERS.has(one.toLowerCase()))) {
    const [last, bare] = [found.at(-1), word.replace(/^\[(.*)\]$/, '$1')];
    if (last !== undefined && last.prefix === undefined && /^(?:\/|255\.|\d+$)/.test(word))
      last.prefix = prefixFrom(word.replace(/^\//, ''), last.address);
    else if (isIP(bare) !== 0) found.push({ address: parseHost(bare) });
    else if (last !== undefined && last.interface === undefined && /^[a-z][\w.-]{0,14}$/i.test(word))
      last.interface = word;
    else throw new Error(`found "${word}", expected none or an IP address without a port, ${EXAMPLE}`);
  }
  if (found.length === 0 || found.length > ADDRESSES_MAX)
    throw new Error(`expected none or up to ${ADDRESSES_MAX} IP addresses, ${EXAMPLE}`);
  const twice = found.find((one, n) => found.slice(0, n).some(({ address }) => address === one.address));
  if (twice !== undefined) throw new Error(`${twice.address} is there twice`);
  return found;
}

function prefixFrom(typed: string, address: string): number {
  const size = sizeOf(address);
  const ones = size === 32 && isIP(typed) === 4 ? /^(1+)0*$/.exec(bitsOf(typed))?.[1] : undefined;
  const prefix = ones?.length ?? (/^\d+$/.test(typed) ? Number(typed) : 0);
  if (prefix < 1 || prefix > size)
    throw new Error(
      `found "${typed}" after ${address}, expected the prefix length of its network, for example ${size === 32 ? 24 : 64}`,
    );
  return prefix;
}

/** Adds the prefix length and the interface, and checks that either server can have the address. */
async function resolveFloating(typed: TypedAddress, answers: Answers, machine: Machine): Promise<Network> {
  const { address } = typed;
  const resolved = async (host = ''): Promise<string> => (await machine.addressOf(host)) ?? '';
  const clients = answers.clients.split(' ');
  const [primary, secondary] = await Promise.all(
    SERVERS.map(async (name, n) => ({
      name,
      host: await resolved(answers[name]),
      client: await resolved(clients[n]),
    })),
  );
  const [own, other] = answers.on === 'secondary' ? [secondary, primary] : [primary, secondary];
  if (own === undefined || other === undefined || isLoopbackHost(own.client))
    throw new Error("a pair on one machine can't have a floating address");
  const third = [answers.witness ?? '', answers.gateway].filter((one) => one !== '');
  const taken: (readonly [string, readonly string[]])[] = [
    ...[own, other].map(({ name, host, client }) => [`the ${name}`, [host, client]] as const),
    [
      answers.witness === undefined ? 'the gateway' : 'the witness or the gateway',
      await Promise.all(third.map((one) => resolved(parseHostAndPort(one, 1).host))),
    ],
    ['this machine', machine.addresses],
  ];
  const owner = taken.find(([, addresses]) => addresses.includes(address))?.[0];
  if (owner !== undefined)
    throw new Error(
      `${address} is already an address of ${owner}. A floating address moves between the servers, so it must be one that no machine has`,
    );
  const network = networkOf(typed, machine, own.client, other.client);
  const name = `${address}/${network.prefix}`;
  if (isIP(address) === 4 && /^(?:0+|1+)$/.test(bitsOf(address).slice(network.prefix)))
    throw new Error(
      `${name} is the first or last address of its network, which no machine can have. Use a free one between them`,
    );
  if (
    contains(network, own.client) &&
    isIP(other.client) === isIP(address) &&
    !contains(network, other.client)
  )
    throw new Error(
      `the ${other.name}, ${other.client}, is not in the network of ${name}. A floating address can only move within one network`,
    );
  const forClients = machine.networks.find((one) => one.address === own.client);
  if (forClients !== undefined && forClients.interface !== network.interface && contains(network, own.host))
    throw new Error(
      `${address} is in the network between the servers, but clients use that of ${own.client}. Use a free address there`,
    );
  return network;
}

/** `own`, `other`: the servers' addresses for clients. */
function networkOf(typed: TypedAddress, { networks }: Machine, own: string, other: string): Network {
  const { address } = typed;
  // The address alone, as keepalived writes it, says nothing about its network.
  const prefix = typed.prefix === sizeOf(address) ? undefined : typed.prefix;
  const real = networks.filter((one) => one.prefix < sizeOf(one.address));
  const near = real.filter((one) => contains(one, address));
  const found = near.find((one) => (typed.interface ?? one.interface) === one.interface);
  if (found !== undefined && (prefix ?? found.prefix) !== found.prefix)
    throw new Error(
      `found /${prefix}, but the network of ${found.interface} has /${found.prefix}. Use ${address}/${found.prefix}`,
    );
  if (found !== undefined) return { ...found, address };
  if (near[0] !== undefined)
    throw new Error(
      `${address} is in the network of ${near[0].interface} on this machine, not in that of ${typed.interface}. Leave the interface out`,
    );
  // This machine may not have its address yet, or have it without a network, as with DHCPv6.
  const isKnown = real.some((one) => contains(one, own));
  const name = typed.interface ?? networks.find((one) => one.address === own)?.interface;
  if (!isKnown && (prefix === undefined || name === undefined))
    throw new Error(
      `this machine's interfaces don't show the network of ${own}. Add the prefix length and the interface, for example ${address}/${sizeOf(address) === 32 ? 24 : 64} dev eth0`,
    );
  const network = { address, prefix: prefix ?? 0, interface: name ?? '' };
  if (!isKnown && contains(network, own)) return network;
  const known = real.map((one) => `${one.address}/${one.prefix} on ${one.interface}`).join(', ');
  throw new Error(
    `${address} is outside the network of the servers, ${own} and ${other}, so clients could not reach it. Use a free address in that network${isKnown ? `. This machine has ${known}` : ''}`,
  );
}

function contains({ address, prefix }: Network, other: string): boolean {
  if (isIP(other) !== isIP(address)) return false;
  const [list, family] = [new BlockList(), isIP(address) === 4 ? 'ipv4' : 'ipv6'] as const;
  list.addSubnet(address, prefix, family);
  return list.check(other, family);
}

const sizeOf = (address: string): number => (isIP(address) === 4 ? 32 : 128);

const bitsOf = (ipv4: string): string =>
  ipv4
    .split('.')
    .map((part) => Number(part).toString(2).padStart(8, '0'))
    .join('');
