/**
 * Follows each recipe of docs/features/recipes.md with the .deb, on Debian machines with systemd, and kills
 * its servers.
 *
 * @module-tag long
 */
import { execFileSync } from 'node:child_process';
import { readFile, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { otherServer } from '../../src/base/index.ts';
import { projectDirectory } from '../../src/profile/index.ts';
import type { DebianMachine } from '../support/machines/debian.ts';
import { ClientProcess } from '../support/processes/client-process.ts';
import { mayBoot } from '../support/machines/two-machines.ts';
import { attachFencedDisk } from './fenced-disk.ts';
import { installedByNpm } from './npm-program.ts';
import { PASSWORD, put, Recipe, SERVICES } from './recipe.ts';

const SITE = '10.77.0.10';
const SLOWLY = { interval: 1_000, timeout: 120_000 };

/** Copies the result of `npm install -g` to where Debian's npm puts it. */
function installFromNpm(machine: DebianMachine, command: string): void {
  const prefix = installedByNpm(command);
  execFileSync('cp', ['-a', join(prefix, 'bin'), join(prefix, 'lib'), join(machine.root, 'usr/local')]);
}

/** Gives a machine a time zone in which it is now `time`. All machines share the kernel's clock. */
async function setLocalTime(machine: DebianMachine, time: string): Promise<void> {
  // A TZif file with one offset and one empty abbreviation (RFC 8536).
  const zone = Buffer.alloc(51);
  zone.write('TZif');
  zone.writeUInt32BE(1, 36);
  zone.writeUInt32BE(1, 40);
  zone.writeInt32BE(Math.round((Date.parse(`${time}Z`) - Date.now()) / 1_000), 44);
  await writeFile(join(machine.root, 'etc/zone'), zone);
  await rename(join(machine.root, 'etc/zone'), join(machine.root, 'etc/localtime'));
}

describe.runIf(mayBoot)('by the manual alone', () => {
  test('Node-RED moves with its flows and their credentials, and gets the messages that it missed', async () => {
    const recipe = await Recipe.start('Node-RED that moves with the pair');
    const { both } = recipe;
    const [apt = '', npm = '', ...rest] = recipe.code(1);
    await both.each(async (machine) => {
      installFromNpm(machine, npm);
      await recipe.type(machine, [apt.replace(/ npm$/, ''), ...rest]);
    });
    await recipe.allowAddresses();
    const [hash = ''] = /\$2\w\$\S+/.exec(await recipe.type(both.primary, 3)) ?? [];
    await recipe.write(both.primary, 4, (text) => text.replace('HASH', () => hash));
    await recipe.apply(5);

    const editor = (path: string, more = ''): Promise<string> =>
      recipe.client(`curl -sS --noproxy '*' --max-time 20 http://${SITE}:1880/${path} ${more}`);
    const deploy = async (topic: string): Promise<void> => {
      await expect.poll(() => editor('flows'), SLOWLY).toBe('Unauthorized');
      const login = 'client_id=node-red-editor&grant_type=password&scope=*&username=admin';
      const answer = await editor('auth/token', `-d '${login}' --data-urlencode "password=$PASSWORD"`);
      const { access_token: token } = JSON.parse(answer) as { access_token: string };
      const credentials = JSON.stringify({ user: 'node-red', password: PASSWORD });
      const flow = recipe
        .code(6)
        .join('\n')
        .replace('"clientid"', `"credentials": ${credentials}, $&`)
        .replace('plant/copy', topic);
      const request = `-H 'Authorization: Bearer ${token}' --json '${flow}' -w '%{http_code}'`;
      expect(await editor('flows', request)).toBe('204');
    };
    const mqtt = `-h ${SITE} -u node-red -P "$PASSWORD" -q 1`;
    const publish = (value: string): Promise<string> =>
      recipe.client(`mosquitto_pub ${mqtt} -t plant/value -m ${value}`);
    const read = (more: string): Promise<string> =>
      recipe.client(`mosquitto_sub ${mqtt} -c -i reader -v -t plant/copy -t plant/changed ${more}`);
    /** Resolves when the flow has subscribed and the standby has its files. */
    const copiesTo = async (topic: string): Promise<void> => {
      const probe = async (): Promise<string> => {
        await publish('probe');
        return read('-W 2 || true');
      };
      await expect.poll(probe, SLOWLY).toContain(`${topic} probe`);
      await both.primary.runOrThrow('lockstep repository sync flows');
    };
    await deploy('plant/copy');
    await read('-E');
    await copiesTo('plant/copy');

    // While the service is stopped, Node-RED is certain to miss the message.
    await both.primary.runOrThrow('lockstep service stop node-red');
    await both.primary.until('journalctl --unit lockstep --lines 10', /Service node-red has ended here/);
    await publish('missed');
    await both.primary.runOrThrow('lockstep service start node-red');
    expect(await read('-C 1 -W 120')).toBe('plant/copy missed\n');

    const killed = recipe.kill('primary');
    await expect.poll(() => recipe.state('secondary'), SLOWLY).toMatch(/ACTIVE|STANDALONE/);
    await expect.poll(() => publish('meanwhile'), SLOWLY).toBe('');
    await killed;
    expect(await read('-C 1 -W 120')).toBe('plant/copy meanwhile\n');
    expect(await both.primary.runOrThrow('cat /proc/[0-9]*/comm || true')).not.toContain('node-red');

    await deploy('plant/changed');
    await copiesTo('plant/changed');
    await both.secondary.runOrThrow('lockstep switchover');
    await expect.poll(() => publish('back'), SLOWLY).toBe('');
    expect(await read('-C 1 -W 120')).toBe('plant/changed back\n');
  });

  test('a nightly script completes once a night, wherever the failover falls', async () => {
    const recipe = await Recipe.start('A nightly script that runs once');
    const { both } = recipe;
    const [diary, gate] = [join(both.share, 'diary'), join(both.share, 'gate')];
    const itIs = (time: string): Promise<void> => both.each((machine) => setLocalTime(machine, time));
    const day = (later: number): string =>
      new Date(Date.now() + later * 86_400_000).toISOString().slice(0, 10);
    const [first, second, third, fifth, sixth] = [day(1), day(2), day(3), day(5), day(6)];
    const wanted: string[] = [];
    /** Each call also checks that nothing else has run since the start. */
    const follows = async (...lines: readonly string[]): Promise<void> => {
      wanted.push(...lines);
      const written = async (): Promise<string[]> =>
        (await readFile(diary, 'utf8').catch(() => '')).split('\n').slice(0, -1);
      await expect.poll(written, SLOWLY).toEqual(wanted);
    };
    const isRecorded = (night: string, machine: DebianMachine): Promise<void> =>
      machine.until('XDG_CONFIG_HOME=/etc/nightly mosquitto_sub -t jobs/nightly -C 1', new RegExp(night));
    /** Resolves when the service has compared the date with the record, and found nothing more to do. */
    const isIdle = (machine: DebianMachine): Promise<void> =>
      machine.until('sleep 0.5; cat /proc/[0-9]*/cmdline', /sleep\x005\0/);

    await writeFile(gate, 'open');
    await recipe.type(both.primary, 1);
    await both.each(async (machine) => {
      await recipe.type(machine, 2);
      await recipe.write(machine, 3);
      await put(machine, '/opt/site/nightly.sh', [
        '#!/bin/sh -e',
        'echo "$1 starts on $LOCKSTEP_SERVER" >>/srv/lockstep/diary',
        'until [ -s /srv/lockstep/gate ]; do sleep 0.2; done',
        'echo "$1 is complete" >>/srv/lockstep/diary',
      ]);
    });
    await itIs(`${day(0)}T12:00:00`);
    await recipe.type(both[await both.active()], 4);
    await itIs(`${first}T02:20:00`);
    await recipe.apply(5);
    await isIdle(both.primary);
    await follows();

    // The failover comes after the script.
    await itIs(`${first}T02:30:00`);
    await follows(`${first} starts on primary`, `${first} is complete`);
    await isRecorded(first, both.primary);
    await recipe.kill('primary');
    await isIdle(both.secondary);
    await follows();

    // The script is due during the failover.
    await setLocalTime(both.primary, `${second}T02:29:58`);
    await recipe.kill('secondary');
    await itIs(`${second}T02:31:00`);
    await follows(`${second} starts on primary`, `${second} is complete`);

    // The failover interrupts the script.
    await writeFile(gate, '');
    await itIs(`${third}T02:30:00`);
    await follows(`${third} starts on primary`);
    await recipe.kill('primary');
    await writeFile(gate, 'open');
    await follows(`${third} starts on secondary`, `${third} is complete`);
    await isRecorded(third, both.secondary);

    // Both servers are off for more than a day. They return with the variant that records the night first.
    for (const machine of [both.primary, both.secondary]) await machine.runOrThrow('systemctl stop lockstep');
    await itIs(`${fifth}T08:00:00`);
    const recordFirst = (text: string): string => text.replace(/(.*nightly\.sh.*\n)(.*_pub.*\n)/, '$2$1');
    await both.each((machine) => recipe.write(machine, 3, recordFirst));
    await both.each((machine) => machine.runOrThrow('systemctl start lockstep'));
    await both.primary.runOrThrow('lockstep wait protected --for 5m');
    const active = await both.active();
    await follows(`${fifth} starts on ${active}`, `${fifth} is complete`);

    await writeFile(gate, '');
    await itIs(`${sixth}T02:30:00`);
    await follows(`${sixth} starts on ${active}`);
    await recipe.kill(active);
    await isIdle(both[otherServer(active)]);
    await follows();
  });

  test("PostgreSQL keeps every committed row, and the disk refuses a paused machine's writes", async () => {
    const recipe = await Recipe.start('PostgreSQL on a shared disk');
    const { both } = recipe;
    const { primary, secondary } = both;
    const up = SERVICES.block('Shared disks', 'mount $disk');
    const [disk = ''] = /\/dev\/\S+/.exec(up.join('\n')) ?? [];
    await attachFencedDisk(both, disk);
    await recipe.allowAddresses();
    await both.each(async (machine, name) => {
      await recipe.type(machine, 1);
      await put(machine, '/opt/site/disk-up.sh', up);
      await put(machine, '/opt/site/disk-down.sh', SERVICES.block('Shared disks', 'umount'));
      await recipe.write(machine, 3, (text) => text.replace('primary', name));
      await recipe.write(machine, 4);
      await recipe.write(machine, 6);
    });
    await recipe.type(primary, 5);
    await recipe.apply(7);

    const [psql = ''] = recipe.code(9);
    const ask = (sql: string): Promise<string> => recipe.client(`${psql} -qAtc '${sql}'`);
    await expect.poll(() => ask('create table numbers (n int)'), SLOWLY).toBe('');
    await expect(recipe.type(secondary, 8)).rejects.toThrow('Input/output error');

    // Prints each number whose transaction was committed.
    const inserts = `n=0; while sleep 0.2; do n=$((n + 1))
      timeout 10 ${psql} -qc "insert into numbers values ($n)" 2>/dev/null && echo $n; done`;
    const writer = new ClientProcess([
      ...both.third.inside,
      'env',
      `PGPASSWORD=${PASSWORD}`,
      'sh',
      '-c',
      inserts,
    ]);
    const hasEveryRowOn = async (machine: DebianMachine): Promise<void> => {
      const { length } = writer.lines;
      await expect.poll(() => writer.lines.length, SLOWLY).toBeGreaterThan(length + 5);
      await machine.runOrThrow('mountpoint /data');
      const committed = [...writer.lines];
      expect((await ask('select n from numbers')).split('\n')).toEqual(expect.arrayContaining(committed));
    };
    await hasEveryRowOn(primary);
    await recipe.kill('primary');
    await hasEveryRowOn(secondary);

    // The machine is paused with the disk mounted. Commands of the test still run there.
    const write = 'dd if=/dev/zero of=/data/probe bs=4096 count=1 oflag=direct conv=notrunc';
    await secondary.runOrThrow(`${write} && sync /data/probe`);
    both.third.run('ip', 'link', 'set', 'port2', 'down');
    await secondary.runOrThrow('echo 1 >/sys/fs/cgroup/cgroup.freeze');
    await hasEveryRowOn(primary);
    // The fence also holds while no machine uses the disk.
    await primary.runOrThrow('lockstep service stop disk');
    await primary.until('mountpoint /data; systemctl is-active disk@down', /not a mountpoint\ninactive/);
    expect((await secondary.run(write)).output).toMatch(/Input\/output error|Read-only file system/);
    await primary.runOrThrow('lockstep service start disk');
    await hasEveryRowOn(primary);
    await secondary.runOrThrow('echo 0 >/sys/fs/cgroup/cgroup.freeze');
    both.third.run('ip', 'link', 'set', 'port2', 'up');
    await secondary.until('mountpoint /data', /not a mountpoint/);
    await primary.runOrThrow('lockstep wait protected --for 5m');

    // A client that stays connected does not keep PostgreSQL from a clean shutdown.
    const idle = ask('select pg_sleep(600)').catch((error: unknown) => String(error));
    await expect.poll(() => ask('select wait_event from pg_stat_activity'), SLOWLY).toContain('PgSleep');
    await primary.runOrThrow('lockstep switchover');
    expect(await idle).toContain('terminating connection due to administrator command');
    await hasEveryRowOn(secondary);

    await secondary.runOrThrow('lockstep service stop database');
    await secondary.until('ls /data/postgres/postmaster.pid', /No such file/);
    await secondary.runOrThrow('/usr/lib/postgresql/15/bin/pg_checksums /data/postgres');
    await secondary.runOrThrow('lockstep service stop disk');
    await secondary.until('mountpoint /data; systemctl is-active disk@down', /not a mountpoint\ninactive/);
    await secondary.runOrThrow(`e2fsck -fn ${disk}`);
  });

  test("a client with Telegraf's settings finds the new active server, and the queue has all its metrics", async () => {
    const recipe = await Recipe.start('Telegraf into the pair');
    await recipe.type(recipe.both.primary, 1);
    await recipe.apply(2);

    const setting = (key: string): string =>
      new RegExp(`^ *${key} = (.*)`, 'm').exec(recipe.code(3).join('\n'))?.[1] ?? '';
    const topic = setting('topic').replace('{{ .Tag "host" }}', 'press-3');
    // Prints each number that was acknowledged.
    const standIn = `
      const servers = ${setting('servers')}.map((url) => new URL(url)).map(({ hostname, port }) => ({ host: hostname, port }));
      const client = require(${JSON.stringify(join(projectDirectory, 'node_modules/mqtt'))}).connect({
        servers, protocol: 'mqtt', keepalive: ${setting('keep_alive')}, username: ${setting('username')},
        password: ${setting('password').replace('PASSWORD', PASSWORD)},
      }).on('error', () => undefined);
      let last = 0;
      setInterval(() => {
        const number = String(++last);
        client.publish(${topic}, number, { qos: ${setting('qos')} }, (error) => error || console.log(number));
      }, 50);`;
    const telegraf = new ClientProcess([...recipe.both.third.inside, process.execPath, '-e', standIn]);
    const sendsMore = (): Promise<void> =>
      expect.poll(() => telegraf.lines.length, SLOWLY).toBeGreaterThan(telegraf.lines.length + 20);
    await sendsMore();
    await recipe.kill('primary');
    await sendsMore();

    const acknowledged = telegraf.lines.map((number) => `telegraf/press-3 ${number}`);
    const queued = await recipe.client(`${recipe.code(4).join('')} || [ $? = 27 ]`);
    expect(queued.split('\n')).toEqual(expect.arrayContaining(acknowledged));
  });
});
