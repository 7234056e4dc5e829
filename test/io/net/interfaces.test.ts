/**
 * Finds the interface with an address, and whether it has a link, from the kernel's data. Source: PROTOCOL.md
 * §2 Yield.
 */
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Interfaces } from '../../../src/io/net/index.ts';
import { scratchDirectory } from '../../support/scratch-directory.ts';

type Card = Readonly<{ link: boolean; isHardware?: boolean; below?: readonly string[] }>;

/**
 * A kernel with these interfaces. `br0` is in the network of 10.77.79.1 and fd79::1. `sent`: the contents of
 * /sys, if they belong to another network namespace.
 */
async function kernel(
  cards: Readonly<Record<string, Card>>,
  sent = 100,
  addresses: readonly string[] = [],
): Promise<Interfaces> {
  const root = await scratchDirectory('interfaces');
  const [sys, proc] = [join(root, 'sys'), join(root, 'proc')];
  await mkdir(proc);
  for (const [name, { link, isHardware = false, below = [] }] of Object.entries(cards)) {
    const further = [...below.map((one) => `lower_${one}`), ...(isHardware ? ['device'] : []), 'statistics'];
    for (const directory of further) await mkdir(join(sys, name, directory), { recursive: true });
    await writeFile(join(sys, name, 'carrier'), link ? '1\n' : '0\n');
    await writeFile(join(sys, name, 'statistics', 'tx_bytes'), `${sent}\n`);
  }
  const lines = Object.keys(cards).map((name) => `${name}: 7 0 0 0 0 0 0 0 100 0 0 0 0 0 0 0`);
  await writeFile(join(proc, 'dev'), ['Inter-| Receive | Transmit', ...lines].join('\n'));
  await writeFile(
    join(proc, 'route'),
    'Iface Destination Gateway Flags RefCnt Use Metric Mask\nbr0 00000000 014F4D0A 0003 0 0 0 00000000\nbr0 004F4D0A 00000000 0001 0 0 0 00FFFFFF\n',
  );
  await writeFile(join(proc, 'igmp'), 'Idx\tDevice : Count\n2\tbr0       :  1  V3\n3\teth5      :  1  V3\n');
  const none = '0'.repeat(32);
  await writeFile(
    join(proc, 'ipv6_route'),
    `fd79${'0'.repeat(28)} 40 ${none} 00 ${none} 00000100 00000002 00000000 00000001 br0\n`,
  );
  return new Interfaces({ sys, proc }, () => addresses.map((address) => ({ name: 'br0', address })));
}

test.each<[string, Readonly<Record<string, Card>>, boolean]>([
  ['an interface with a link', { br0: { link: true, isHardware: true } }, true],
  ['one without', { br0: { link: false, isHardware: true } }, false],
  [
    'a bridge to virtual machines whose network card has no link',
    {
      br0: { link: true, below: ['eth0', 'tap0'] },
      eth0: { link: false, isHardware: true },
      tap0: { link: true },
    },
    false,
  ],
  [
    'a VLAN on a bond of which one card has a link',
    {
      br0: { link: true, below: ['bond0'] },
      bond0: { link: true, below: ['eth0', 'eth1'] },
      eth0: { link: false, isHardware: true },
      eth1: { link: true, isHardware: true },
    },
    true,
  ],
  [
    'a bridge without any network card',
    { br0: { link: true, below: ['tap0'] }, tap0: { link: false } },
    true,
  ],
])('%s, for IPv4 and IPv6 (Yield)', async (_, cards, isUp) => {
  const interfaces = await kernel(cards);
  for (const host of ['10.77.79.1', 'fd79::1', 'fe80::1%br0'])
    expect(await interfaces.link(host, []), host).toEqual({
      isUp,
      description: `br0 has ${isUp ? 'a' : 'no'} link`,
      each: null,
    });
});

test('nothing is said of an address on no network of this machine, nor of every address, nor of loopback (Yield)', async () => {
  const interfaces = await kernel({ br0: { link: false } });
  for (const host of ['', '0.0.0.0', '::', '127.0.0.1', '::1', '192.0.2.1', 'localhost'])
    expect(await interfaces.link(host, []), host).toBe(null);
});

test('an interface for an address that moves along is watched too (Yield)', async () => {
  const interfaces = await kernel({ br0: { link: true }, eth5: { link: false } });
  const lost = { isUp: false, description: 'eth5 has no link' };
  expect(await interfaces.link('10.77.79.1', ['br0'])).toEqual({
    isUp: true,
    description: 'br0 has a link',
    each: null,
  });
  // Clients can still use the other one.
  expect(await interfaces.link('10.77.79.1', ['eth5'])).toEqual({ ...lost, isUp: true, each: lost });
  expect(await interfaces.link('', ['eth5'])).toEqual({ ...lost, each: null });
});

test('a /sys that is missing, or of another network namespace, is not believed (Yield)', async () => {
  expect(await (await kernel({ eth5: { link: false } }, 99_999)).link('', ['eth5'])).toBe(null);
  expect(await new Interfaces({ sys: '/nowhere', proc: '/nowhere' }).link('', ['br0'])).toBe(null);
});

test('without /sys, an interface that is not listed has no link if it has a route, or is switched off (Yield)', async () => {
  const interfaces = await kernel({ br0: { link: true }, off0: { link: true } }, 99_999);
  for (const name of ['br0', 'off0'])
    expect(await interfaces.link('', [name])).toMatchObject({
      isUp: false,
      description: `${name} has no link`,
    });
});

test('an address that its interface has lost is missed, unless it moves to the other server (Yield)', async () => {
  const addresses = ['10.77.79.5', '10.77.79.1'];
  const interfaces = await kernel({ br0: { link: true } }, 100, addresses);
  const well = { isUp: true, description: 'br0 has a link', each: null };
  expect(await interfaces.link('10.77.79.1')).toEqual(well);
  expect(await interfaces.link('10.77.79.9')).toEqual(well);
  addresses.pop();
  expect(await interfaces.link('10.77.79.1')).toEqual({
    isUp: false,
    description: 'br0 no longer has the address 10.77.79.1',
    each: null,
  });
  expect(await interfaces.link('10.77.79.1', [], true)).toEqual(well);
});
