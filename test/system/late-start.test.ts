/**
 * Servers and witnesses wait for what their last start has used, and `restart` checks the program.
 *
 * @module-tag integration
 */
import { spawn } from 'node:child_process';
import { appendFile, cp, readdir, writeFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ownMachine } from '../support/machines/own-machine.ts';
import { ServerUnderTest } from '../support/processes/pair.ts';
import { freshPair } from '../support/processes/traffic.ts';
import { WitnessUnderTest } from '../support/processes/witness-process.ts';

const STARTED = /Server switched to WAITING/;
const ADDRESS = 'ip address add 10.77.0.5/32 dev lo';
const NO_ADDRESS = 'ip address del 10.77.0.5/32 dev lo';

async function killAfter(server: ServerUnderTest, line: RegExp, notes: string): Promise<void> {
  await server.line(line);
  await expect.poll(async () => (await readdir(notes).catch(() => [])).join(' ')).toMatch(/\.needs( |$)/);
  server.kill('SIGKILL');
  await server.ended;
}

test('a server waits for a name and an address, but a first start, a second one and a wrong profile fail', async () => {
  const pair = await freshPair(['backchannel.host=late.test']);
  const { sh } = await ownMachine(pair, true);
  const hosts = join(pair.home, 'hosts');
  await sh(`echo 10.77.0.5 late.test >${hosts}; mount --bind ${hosts} /etc/hosts`);
  expect(await pair.start('primary').ended).toBe(4);
  await sh(ADDRESS);
  await killAfter(pair.start('primary'), STARTED, pair.home);

  await sh(`${NO_ADDRESS}; : >${hosts}`);
  const server = pair.start('primary');
  await server.line(/can't resolve the name late\.test.*LS_START_WAITS/);
  await appendFile(hosts, '10.77.0.5 late.test\n');
  await server.line(/does not have the address late\.test/);
  const { output } = await pair.run('status', 'primary', ['--json']);
  expect(JSON.parse(output).pair.why).toMatch(/^the primary is waiting to start: .* address late\.test/);
  expect(await pair.start('primary').ended).toBe(4);
  expect(await pair.start('primary', ['--set', 'mqtt.qosMax=7']).ended).toBe(3);
  await sh(ADDRESS);
  await server.line(STARTED);

  await sh(NO_ADDRESS);
  expect(await pair.start('primary').ended).toBe(4);
});

test(
  'a server waits for the mount of its store, can be stopped meanwhile, and copies into an empty one',
  { tags: ['long'] },
  async () => {
    const pair = await freshPair();
    const { sh } = await ownMachine(pair);
    const point = dirname(pair.storePath('secondary'));
    const mount = `mkdir -p ${point}; mount -t tmpfs late ${point}`;
    await sh(mount);
    await pair.startBoth();
    await killAfter(pair.server('secondary'), STARTED, pair.home);
    await sh(`umount -l ${point}`);

    await pair.start('secondary').line(/is not mounted/);
    expect(await pair.run('stop', 'secondary')).toMatchObject({ code: 0 });
    expect(await pair.server('secondary').ended).toBe(0);
    await pair.start('secondary').line(/is not mounted/);
    expect(await readdir(point)).toEqual([]);
    await sh(mount);
    await pair.waitUntilProtected();
  },
);

test(
  'a mount that holds all of LOCKSTEP_HOME is remembered beside the profile',
  { tags: ['long'] },
  async () => {
    const pair = await freshPair();
    const { sh } = await ownMachine(pair);
    const [home, profile] = [join(pair.home, 'data'), join(pair.home, 'profile')];
    await cp(new URL('../../profiles/haprofile1', import.meta.url), profile, { recursive: true });
    pair.hosts.primary = { ...pair.hosts.primary, environment: { LOCKSTEP_HOME: home } };
    const mount = `mkdir -p ${home} ${home}-disk/share; mount --bind ${home}-disk ${home}`;
    await sh(mount);
    await killAfter(pair.start('primary', ['--profile', profile]), STARTED, join(profile, 'primary'));
    await sh(`umount -l ${home}`);
    const server = pair.start('primary', ['--profile', profile]);
    await server.line(/is not mounted.*peer\.needs/);
    await sh(mount);
    await server.line(STARTED);
  },
);

test('a witness waits for its mount and its address', async () => {
  const pair = await freshPair();
  const { sh, inside } = await ownMachine(pair, true);
  const { command, directory } = new WitnessUnderTest(pair, 8303, '10.77.0.5');
  const start = (): ServerUnderTest => {
    const child = spawn('env', [`XDG_STATE_HOME=${pair.home}`, ...inside, ...command]);
    onTestFinished(() => void child.kill('SIGKILL'));
    return new ServerUnderTest('primary', child);
  };
  const mount = `mkdir -p ${directory} ${directory}-disk; mount --bind ${directory}-disk ${directory}`;
  // It gives up root's permissions for those of the directory's owner.
  await sh(`${mount}; ${ADDRESS}; chown nobody ${directory}; chmod 711 ${pair.home}`);
  await killAfter(start(), /is listening/, join(pair.home, 'lockstep'));
  await sh(`umount -l ${directory}; ${NO_ADDRESS}`);
  const witness = start();
  await witness.line(/is not mounted/);
  await sh(mount);
  await witness.line(/does not have the address 10\.77\.0\.5/);
  await sh(ADDRESS);
  await witness.line(/is listening/);
});

test('the web console opens when its address is there', async () => {
  const pair = await freshPair(['web.host=10.77.0.5']);
  const { sh } = await ownMachine(pair, true);
  const server = pair.start('primary');
  await server.line(/LS_WEB_PORT/);
  await server.line(STARTED);
  await sh(ADDRESS);
  await server.line(/web console is now available/);
  server.kill('SIGTERM');
  expect(await server.ended).toBe(0);
});

test('a restart is refused while an add-on can no longer be loaded', async () => {
  const pair = await freshPair();
  const { sh, inside } = await ownMachine(pair);
  pair.hosts.primary = { ...pair.hosts.primary, environment: { LOCKSTEP_RESTARTS: 'yes' } };
  const server = pair.start('primary');
  await server.line(STARTED);
  // Each version of Node has its own file.
  const load = createRequire(import.meta.url);
  load('fs-ext');
  const addOn = Object.keys(load.cache).find((file) => /fs-ext.*\.node$/.test(file));
  await writeFile(join(pair.home, 'other'), 'built for another Node');
  await sh(`mount --bind ${pair.home}/other ${addOn}`);
  const command = new ServerUnderTest(
    'primary',
    spawn('env', [...inside, process.execPath, ...pair.arguments('restart', 'primary')], {
      env: pair.environment,
    }),
  );
  await command.line(/fs-ext.*npm .*LS_ADMIN_PROGRAM/);
  expect(await command.ended).toBe(5);
  const fromAfar = () => pair.client('primary').post('/restart', { why: 'test' });
  await expect(fromAfar()).rejects.toThrow(/could not start again: the file-lock add-on/);
  await sh(`umount ${addOn}`);
  await fromAfar();
  expect(await server.ended).toBe(142);
});

test("the status names a host name that does not resolve, on the server's machine and on its own", async () => {
  const pair = await freshPair(['peer.host=missing.test']);
  const { inside } = await ownMachine(pair, true);
  const todo = async (): Promise<string> => {
    const args = [...inside, process.execPath, ...pair.arguments('status', 'primary', ['--json'])];
    const command = new ServerUnderTest('primary', spawn('env', args, { env: pair.environment }));
    await command.ended;
    return JSON.parse(command.lines.join('')).pair.todo;
  };
  expect(await todo()).toContain('(DNS) of this machine, or add missing.test');
  await pair.start('primary').line(STARTED);
  await expect.poll(todo).toContain("(DNS) of the primary's machine, or add missing.test");
});
