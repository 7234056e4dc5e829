/**
 * A floating IP address between two machines on one switch. Source: docs/clients/listeners.md.
 *
 * @module-tag integration
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { WardenPrograms } from '../../../../../src/features/services/io/programs/index.ts';
import { isolatedNetwork, type Machine } from '../../../../support/machines/network-namespace.ts';
import { builtFile } from '../../../../support/built-files.ts';

const isRoot = process.getuid?.() === 0;

/** `without`: a program that is missing on this machine. */
async function server(machine: Machine, address: string, without = 'nothing') {
  const directory = mkdtempSync(join(tmpdir(), 'lockstep-addresses-'));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true, maxRetries: 5 }));
  const pidFile = join(directory, 'warden.pid');
  const signal = (name: NodeJS.Signals): void =>
    void process.kill(Number(readFileSync(pidFile, 'utf8')), name);
  writeFileSync(
    join(directory, without),
    '#!/bin/sh\necho "socket: Address family not supported by protocol" >&2; exit 2\n',
    {
      mode: 0o755,
    },
  );
  const programs = new WardenPrograms({
    directory,
    heartbeatTimeoutMs: 60_000,
    program: [
      ...machine.inside,
      ...['sh', '-c', `echo $$ > "$0"; exec "$@"`, pidFile],
      ...['env', `PATH=${directory}:${process.env['PATH'] ?? ''}`],
      ...[process.execPath, builtFile('warden-main')],
    ],
  });
  onTestFinished(() => programs.close());
  const told: string[] = [];
  let look = (): void => undefined;
  await new Promise<void>((ready) =>
    programs.open(
      { undoable: [], addresses: [{ name: 'site', address, interface: 'eth0' }] },
      {
        ready: () => ready(),
        address: (_, is, why) => {
          told.push(`${is} ${why}`);
          look();
        },
        started: () => undefined,
        exited: () => undefined,
        stuck: () => undefined,
        output: () => undefined,
        lost: () => undefined,
      },
    ),
  );
  const says = (word: string): Promise<void> =>
    new Promise((settle) => {
      look = () => {
        if (told.at(-1)?.startsWith(word) === true) settle();
      };
      look();
    });
  const mac = /ether (\S+)/.exec(machine.run('ip', 'link', 'show', 'eth0'))?.[1] ?? '';
  return { programs, says, mac, signal };
}

const until = async (isSo: () => boolean): Promise<void> => {
  while (!isSo()) await new Promise((resolve) => setTimeout(resolve, 50));
};

const SITES = [
  { site: '10.77.0.10/24', client: '10.77.0.1', own: '10.77.0.2/24' },
  { site: 'fd77::10/64', client: 'fd77::1', own: 'fd77::2/64' },
] as const;

test.runIf(isRoot).each(SITES)(
  'a client finds $site on the machine that serves now, also when it had learnt the way to the other one; a dead machine loses it by itself',
  async ({ site, client: host }) => {
    const { first, second, client } = await isolatedNetwork();
    const [address = ''] = site.split('/');
    if (host.includes(':')) client.run('ip', 'addr', 'add', `${host}/64`, 'dev', 'br0', 'nodad');
    const way = (): string => client.run('ip', 'neigh', 'show', address);
    const [a, b] = [await server(first, site), await server(second, site)];
    a.programs.holdAddresses(a.programs.now() + 600_000);
    await a.says('here');
    client.run('bash', '-c', `echo > /dev/udp/${address}/9`);
    await until(() => way().includes(a.mac));

    // The server is frozen and sends nothing, so the warden removes the address.
    a.programs.holdAddresses(a.programs.now() + 100);
    await a.says('gone');
    b.programs.holdAddresses(b.programs.now() + 600_000);
    await b.says('here');
    await until(() => way().includes(b.mac));

    // No process is left to remove it, so the kernel does.
    b.signal('SIGSTOP');
    await until(() => !second.run('ip', 'addr', 'show', 'eth0').includes(address));
    b.signal('SIGCONT');
    await until(() => second.run('ip', 'addr', 'show', 'eth0').includes(address));
  },
);

test.runIf(isRoot).each(SITES)(
  'a machine keeps its own address and the way into its network when $site goes, also when its network was restarted meanwhile',
  async ({ site, client, own }) => {
    const { first } = await isolatedNetwork();
    const six = client.includes(':');
    const add = (): string => first.run('ip', 'addr', 'add', own, 'dev', 'eth0', ...(six ? ['nodad'] : []));
    const from = (): string | undefined => / src (\S+)/.exec(first.run('ip', 'route', 'get', client))?.[1];
    // The defaults of the kernel, and of Debian.
    first.run('sh', '-c', 'echo 0 > /proc/sys/net/ipv4/conf/eth0/promote_secondaries');
    add();
    const { programs, says } = await server(first, site);
    programs.holdAddresses(programs.now() + 600_000);
    await says('here');
    const isThere = (): boolean => first.run('ip', 'addr', 'show', 'eth0').includes(site.split('/')[0] ?? '');
    first.run('ip', 'addr', 'flush', 'dev', 'eth0');
    first.run('ip', 'link', 'set', 'eth0', 'down');
    first.run('ip', 'link', 'set', 'eth0', 'up');
    await until(isThere);
    add();
    // Connections from this machine must survive the loss of the floating address.
    expect(from()).toBe(own.split('/')[0]);
    programs.holdAddresses(0);
    await until(() => !isThere());
    expect(first.run('ip', 'addr', 'show', 'eth0')).toContain(own);
    expect(from()).toBe(own.split('/')[0]);
  },
);

test.runIf(isRoot).each([
  ['arping', SITES[0]],
  ['perl', SITES[1]],
] as const)('that neighbours are not told is said, with the remedy: %s', async (program, { site }) => {
  const { first } = await isolatedNetwork();
  const { programs, says } = await server(first, site, program);
  programs.holdAddresses(programs.now() + 600_000);
  await says('here its neighbours were not notified');
  await says(
    'here its neighbours were not notified, and may send to the other server for up to a minute: socket: Address family not supported by protocol: allow AF_PACKET',
  );
});

test.runIf(isRoot)('the address stays if arping may not be started at all', async () => {
  const { first } = await isolatedNetwork();
  const inside = [...first.inside, 'setpriv', '--bounding-set=-net_raw'];
  const { programs, says } = await server({ ...first, inside }, SITES[0].site);
  programs.holdAddresses(programs.now() + 600_000);
  await says(
    'here its neighbours were not notified, and may send to the other server for up to a minute: this server has no permission',
  );
});

test.runIf(isRoot)('a standby that could not have the address says so at its start', async () => {
  const { first } = await isolatedNetwork();
  const { says } = await server(first, SITES[0].site, 'ip');
  await says('failed socket: Address family not supported');
});

test.runIf(isRoot).each(SITES)(
  'a standby notices when it could no longer have $site, and never sets it to find out',
  async ({ site }) => {
    const { first } = await isolatedNetwork();
    const { says } = await server(first, site);
    for (const words of [['down'], ['name', 'lan0']]) first.run('ip', 'link', 'set', 'eth0', ...words);
    await says('failed');
    first.run('ip', 'link', 'set', 'lan0', 'name', 'eth0');
    await says('gone');
    expect(first.run('ip', 'addr')).not.toContain(site.split('/')[0]);
  },
);
