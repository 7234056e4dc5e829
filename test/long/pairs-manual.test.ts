/**
 * Follows docs/setup/several-pairs.md with the .deb, on Debian machines with systemd. The commands are read
 * from the page. Each test continues where the one before has ended.
 *
 * @module-tag long
 */
import { execFile } from 'node:child_process';
import { copyFile, readFile, rm, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';
import { beforeAll, describe, expect, test } from 'vitest';
import { makeDeb } from '../../scripts/package/deb.ts';
import type { DebianMachine } from '../support/machines/debian.ts';
import { stagedTree, workplace } from '../support/processes/package-contents.ts';
import { HOSTS, mayBoot, TwoMachines } from '../support/machines/two-machines.ts';
import { ManualPage } from '../support/manual-page.ts';

const PAGE = new ManualPage('setup/several-pairs.md');
const FIRST = new ManualPage('setup/witness.md');
const [ADD, MUTUAL, SHARED] = [
  'Add a pair',
  "Each machine is the other's standby",
  'One machine is the standby of several',
];
const PORTS = { 'plant-a': 8883, 'line-2': 8893, 'line-3': 8903, 'line-4': 8913 } as const;
type Name = keyof typeof PORTS;
const THREE = ['plant-a', 'line-2', 'line-3'] as const;
const HOST_C = '10.77.0.4';

const directoryOf = (name: Name): string => `/etc/lockstep${name === 'plant-a' ? '' : `/pairs/${name}`}`;

/** Types the commands of a step, and returns their output. `doctor` may report findings of the kind `think`. */
async function follow(machine: DebianMachine, heading: string, number: number, page = PAGE): Promise<string> {
  let output = '';
  for (const command of page.code(heading, number))
    output += await machine.runOrThrow(
      `cd /root; ${command}${command.includes('doctor') ? ' || [ $? = 12 ]' : ''}`,
    );
  return output;
}

const carry = (from: DebianMachine, name: Name, file: string, to: DebianMachine): Promise<void> =>
  copyFile(join(from.root, directoryOf(name), file), join(to.root, 'root', file));

describe.runIf(mayBoot)('by the manual alone', () => {
  let both: TwoMachines;
  let a: DebianMachine, b: DebianMachine, c: DebianMachine, witness: DebianMachine;
  let before = '';

  const firstPair = (): Promise<string> =>
    a.runOrThrow(`systemctl show --property=MainPID lockstep
      cd /etc/lockstep && sha256sum server.env ca.* primary/* secondary/*`);

  /** Runs a client of a pair on the machine with the switch. */
  async function client(program: string, name: Name, host: string, words: string): Promise<string> {
    const login = `-h ${host} -p ${PORTS[name]} -u ann -P password-of-${name} -q 1`;
    const [command = '', ...rest] = [
      ...both.third.inside,
      ...[program, '--cafile', join(b.root, directoryOf(name), 'ca.crt')],
      ...`${login} ${words}`.split(' '),
    ];
    return (await promisify(execFile)(command, rest)).stdout;
  }
  const READER = '-c -i reader -t try/#';

  /** Leaves 20 acknowledged messages queued for a reader. */
  async function publish(name: Name, host: string): Promise<void> {
    await b.runOrThrow(`echo password-of-${name} | lockstep user add ann --password-stdin --pair ${name}`);
    await client('mosquitto_sub', name, host, `${READER} -E`);
    await client('mosquitto_pub', name, host, `-t try/it -m ${name} --repeat 20`);
  }

  async function expectOnB(name: Name): Promise<void> {
    await b.until('lockstep pairs', new RegExp(`^${name} +ALONE +\\w+, active`, 'm'));
    const received = await client('mosquitto_sub', name, HOSTS.secondary, `${READER} -C 20 -W 60`);
    expect(received).toBe(`${name}\n`.repeat(20));
  }

  /** Cuts the cable first, so that no other machine sees a connection close. */
  async function powerOff(machine: DebianMachine): Promise<void> {
    await machine.runOrThrow('ip link set eth0 down');
    await machine.end();
  }

  async function addToWitness(from: DebianMachine, name: Name): Promise<void> {
    await carry(from, name, 'for-witness.yaml', witness);
    expect(await follow(witness, ADD, 3)).toContain('needs no restart');
  }

  beforeAll(async () => {
    both = await TwoMachines.boot();
    ({ primary: a, secondary: b } = both);
    [witness, c] = await Promise.all([both.another('witness', '10.77.0.9'), both.another('c', HOST_C)]);
    return async () => {
      await Promise.all([c.end(), witness.end()]);
      await both.end();
    };
  }, 1_800_000);

  test('a first pair is protected', async () => {
    await Promise.all(
      [witness, c].map((machine) => machine.runOrThrow('dpkg --force-unsafe-io -i /root/*.deb')),
    );
    await follow(a, 'Set up', 2, FIRST);
    await carry(a, 'plant-a', 'for-secondary.yaml', b);
    await carry(a, 'plant-a', 'for-witness.yaml', witness);
    await both.each((machine) => follow(machine, 'Set up', 3, FIRST));
    await follow(witness, 'Set up', 4, FIRST);
    await follow(b, 'Set up', 5, FIRST);
    await follow(a, 'Set up', 6, FIRST);
    before = await firstPair();
  });

  test('a second pair gets its own ports, store and unit', async () => {
    expect(await follow(a, ADD, 1)).toContain('systemctl enable --now lockstep@line-2');
    await carry(a, 'line-2', 'for-secondary.yaml', b);
    const here = await a.run('lockstep witness add /etc/lockstep/pairs/line-2/for-witness.yaml');
    expect(here.output).toContain('[LS_CLI_WITNESS_HERE]');
    await addToWitness(a, 'line-2');
    await follow(b, ADD, 4);
    expect(await follow(a, ADD, 5)).toMatch(/READY +line-2\n[^]*0 things to repair/);
    expect(await a.runOrThrow('ls /var/lib/lockstep/pairs/line-2/primary/store')).toContain('current');
    expect(await a.runOrThrow('find /etc/lockstep/pairs /var/lib/lockstep ! -user lockstep')).toBe('');
    expect(await a.runOrThrow('journalctl -u lockstep@line-2')).toContain('Primary Server switched to');
    await a.runOrThrow('systemctl reload lockstep@line-2');
    expect((await a.run('lockstep serve --pair line-2')).output).toContain(
      '(systemctl start lockstep@line-2)',
    );
    expect((await a.run('runuser -u nobody -- lockstep --pair line-2')).output).toContain('with sudo');
  });

  test("each machine is the other's standby", async () => {
    await follow(a, MUTUAL, 1);
    await carry(a, 'line-3', 'for-primary.yaml', b);
    await addToWitness(a, 'line-3');
    await follow(b, MUTUAL, 3);
    await follow(a, MUTUAL, 4);
    const [, shown = ''] = PAGE.step(MUTUAL, 5).replaceAll(/^ {3}/gm, '').split('```\n');
    await expect.poll(() => follow(a, MUTUAL, 5)).toBe(shown);
  });

  test('the first pair is unchanged, and commands without --pair apply to it', async () => {
    expect(await firstPair()).toBe(before);
    await a.runOrThrow('lockstep user add only-first --generate');
    expect(await b.runOrThrow('lockstep user list --pair plant-a')).toContain('only-first');
    expect(await b.runOrThrow('lockstep user list --pair line-2')).not.toContain('only-first');
  });

  test('the unit of a pair that is unknown or the first one stops, and its log shows why', async () => {
    for (const [name, code] of Object.entries({ line2: 'LS_CLI_PAIR', 'plant-a': 'LS_CLI_PAIR_FIRST' })) {
      await a.run(`systemctl start lockstep@${name}`);
      await a.until(`systemctl is-active lockstep@${name}`, /failed/);
      await expect.poll(() => a.runOrThrow(`journalctl -u lockstep@${name}`)).toContain(`[${code}]`);
    }
  });

  test('one machine is the standby of several', async () => {
    await follow(b, SHARED, 1);
    await carry(b, 'line-4', 'for-primary.yaml', c);
    await addToWitness(b, 'line-4');
    await follow(c, SHARED, 3);
    await follow(b, SHARED, 4);
    await c.until('lockstep pairs', /^line-4 +PROTECTED +primary, active +8913 +lockstep$/m);
  });

  test('an upgrade restarts no server, and names those that need a restart', async () => {
    const work = workplace();
    const about = join(stagedTree(work), 'package.json');
    const text = await readFile(about, 'utf8');
    // The old file is a link to the cache.
    await rm(about);
    await writeFile(about, text.replace(/"version": ".*"/, '"version": "99.0.0"'));
    const file = makeDeb(join(about, '..'), work, work, 'none');
    await copyFile(file, join(a.root, 'root', basename(file)));
    await rm(work, { recursive: true });
    const upgrade = async (): Promise<string[] | null> =>
      (await a.runOrThrow(`dpkg --force-unsafe-io -i /root/${basename(file)}`)).match(/(?<=run: ).*/g);

    const commands = ['lockstep restart', 'lockstep restart --pair line-2', 'lockstep restart --pair line-3'];
    expect(await upgrade()).toEqual(commands);
    expect(await a.runOrThrow('lockstep restart --pair line-3')).toContain('version 99.0.0 instead of');
    expect(await upgrade()).toEqual(commands.slice(0, 2));
    expect(await firstPair()).toBe(before);
  });

  test('one machine dies, and the other is active for all three pairs, with their messages', async () => {
    for (const name of THREE) await publish(name, name === 'line-3' ? HOSTS.secondary : HOSTS.primary);
    await publish('line-4', HOST_C);
    await powerOff(a);
    for (const name of THREE) await expectOnB(name);
    expect((await b.run('lockstep')).output).toMatch(/^ALONE +plant-a/);
    await b.runOrThrow('lockstep wait protected --pair line-4');
  });

  test('a second machine dies, and the shared standby takes over its pair too', async () => {
    await powerOff(c);
    await expectOnB('line-4');
  });

  test('a pair is removed, and the others stay in service', async () => {
    await follow(b, 'Remove a pair', 1);
    await follow(witness, 'Remove a pair', 2);
    expect((await b.runOrThrow('lockstep pairs')).match(/^\S+(?=.*, active)/gm)).toEqual([
      'plant-a',
      'line-3',
      'line-4',
    ]);
  });

  test('the package is removed only once all servers are stopped, and a purge keeps the stores', async () => {
    const refused = await b.run('dpkg -r lockstep');
    const [stop = ''] = /systemctl stop [^)]*/.exec(refused.output) ?? [];
    expect(stop).toBe('systemctl stop lockstep lockstep@line-3.service lockstep@line-4.service');
    await b.runOrThrow(stop);
    expect(await b.runOrThrow('dpkg -P lockstep')).toContain('still in /var/lib/lockstep/pairs/line-3');
    // The permission for the floating address is the operator's own file.
    expect(await b.runOrThrow("find /etc/systemd/system -name 'lockstep*'")).toBe(
      '/etc/systemd/system/lockstep.service.d\n',
    );
    await b.runOrThrow('test -e /var/lib/lockstep/pairs/line-3/primary/store/current -a ! -e /etc/lockstep');
  });
});
