/**
 * The packages on a machine with only Debian, from installation to removal. Each test continues where the one
 * before has ended. Source: docs/setup/install.md.
 *
 * @module-tag integration
 */
import { execFileSync } from 'node:child_process';
import { copyFile, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { makeDeb } from '../../scripts/package/deb.ts';
import { makeRpm } from '../../scripts/package/rpm.ts';
import { DebianMachine } from '../support/machines/debian.ts';
import { listedInSbom, stagedTree, workplace } from '../support/processes/package-contents.ts';
import { mayBoot } from '../support/machines/two-machines.ts';

const VERSIONS = ['1.0.0', '2.0.0'] as const;
const debOf = (version: string): string => `lockstep_${version}_amd64.deb`;

/** The short form leaves out the faults of a running service. The steps after them work either way. */
const FORMS = [
  { hasFaults: false, tags: [] },
  { hasFaults: true, tags: ['long'] },
];

for (const { hasFaults, tags } of FORMS)
  describe.runIf(mayBoot)('on Debian alone', { tags }, () => {
    let machine: DebianMachine;

    beforeAll(async () => {
      const work = workplace();
      const tree = stagedTree(work);
      const about = join(tree, 'package.json');
      const text = await readFile(about, 'utf8');
      for (const version of VERSIONS) {
        // Creates a new file, because the previous package has a link to the old one.
        await rm(about);
        await writeFile(about, text.replace(/"version": ".*"/, `"version": "${version}"`));
        makeDeb(tree, work, work, 'none');
      }
      machine = await DebianMachine.boot();
      for (const version of VERSIONS)
        await copyFile(join(work, debOf(version)), join(machine.root, 'root', debOf(version)));
      await copyFile(makeRpm(tree, work, work, 'w.ufdio'), join(machine.root, 'root/lockstep.rpm'));
      await rm(work, { recursive: true });
      return () => machine.end();
    }, 480_000);

    const install = (version: (typeof VERSIONS)[number]): Promise<string> =>
      machine.runOrThrow(`dpkg --force-unsafe-io -i /root/${debOf(version)}`);
    /** The versions of the running primary and secondary. */
    const running = async (): Promise<readonly string[]> =>
      /version (\S+) +\d+, version (\S+)/.exec((await machine.run('lockstep status')).output)?.slice(1) ?? [];

    test('the .deb is installed without a compiler, a network or a Node, and starts nothing', async () => {
      expect((await machine.run('which cc gcc g++ make python3 node npm')).output).toBe('');
      expect(await install('1.0.0')).toContain('nothing was started');
      expect(await machine.runOrThrow('lockstep --version')).toBe('1.0.0\n');
      expect(await machine.runOrThrow('lockstep help emergency')).toContain('Restore a backup');
      expect((await machine.run('systemctl is-active lockstep; systemctl is-enabled lockstep')).output).toBe(
        'inactive\ndisabled\n',
      );
      expect(
        await machine.runOrThrow(
          'systemd-analyze verify lockstep.service lockstep@line-2.service lockstep-archive.service',
        ),
      ).toBe('');
      expect(
        await machine.runOrThrow("stat -c '%a %U:%G' /etc/lockstep /var/lib/lockstep /var/log/lockstep"),
      ).toBe('750 root:lockstep\n700 lockstep:lockstep\n750 lockstep:lockstep\n');
    });

    test('its SBOM has its Node and its libraries, and no add-ons for other systems', async () => {
      const program = '/usr/lib/lockstep/package';
      const { node, openssl, v8 } = JSON.parse(
        await machine.runOrThrow(`${program}/bin/node -p 'JSON.stringify(process.versions)'`),
      );
      const listed = listedInSbom(join(machine.root, program));
      expect(listed).toEqual(expect.arrayContaining([`node@${node}`, `openssl@${openssl}`, `v8@${v8}`]));
      expect(listed.join(' ')).toMatch(/lmdb-linux-x64@.* fs-ext@.* zod@.* lz4@/);
      expect(listed.join(' ')).not.toMatch(/darwin|vitest/);
    });

    test('its service is one of a protected pair', async () => {
      await machine.runOrThrow('install -d -o lockstep /mnt/share');
      const answers = '--on primary --primary 127.0.0.1 --secondary 127.0.0.2 --share /mnt/share --tls no';
      const more = '--clients "127.0.0.1 127.0.0.2" --gateway 127.0.0.1:2049';
      const start = 'systemctl enable --now lockstep';
      await machine.runOrThrow('chown root /mnt/share');
      expect((await machine.run(`lockstep init ${answers} ${more}`)).output).toContain(
        "--share: /mnt/share can't be used: the server's user, lockstep,",
      );
      await machine.runOrThrow('chown lockstep /mnt/share');
      expect(await machine.runOrThrow(`lockstep init ${answers} ${more}`)).toContain(start);
      // Root would leave a store that the service can't read.
      expect((await machine.run('lockstep serve')).output).toContain('[LS_CLI_OWNER]');
      await machine.runOrThrow('install -m 700 /bin/true /opt/job');
      const job = "--set 'services={ job: { command: /opt/job } }'";
      expect((await machine.run(`lockstep doctor --quick --json ${job}`)).output).toContain(
        'services.job.command: ',
      );
      await machine.runOrThrow(start);
      const asService = '--unit=other -p User=lockstep -p EnvironmentFile=/etc/lockstep/server.env';
      await machine.runOrThrow(`systemd-run --quiet ${asService} lockstep serve --on secondary`);
      await machine.runOrThrow('lockstep wait protected');
    });

    if (hasFaults)
      test("root is told of a program, a password file and a certificate that the service can't use, and no restart ends a server that could not start again", async () => {
        const refused = (text: string): object => ({
          code: 3,
          output: expect.stringContaining(text) as string,
        });
        const each = 'for each in /etc/lockstep/*/peer.yaml; do';
        await machine.runOrThrow('install -m 600 /dev/null /etc/lockstep/hidden');
        const more =
          'services: { job: { command: /opt/job } }\\nmail: { passwordFile: /etc/lockstep/hidden }\\n';
        await machine.runOrThrow(`${each} cp -p $each $each.kept && printf '${more}' >>$each; done`);
        expect(await machine.run('lockstep profiles check')).toMatchObject(refused('services.job.command: '));
        // Neither keeps a server from starting that has run before.
        expect(await machine.runOrThrow('lockstep restart')).toMatch(
          /services\.job\.command: .*mail\.passwordFile: .*The pair is protected/s,
        );
        // Resets the count of restarts.
        await machine.runOrThrow('systemctl reset-failed lockstep');

        await machine.runOrThrow('chmod 755 /opt/job');
        expect(await machine.run('lockstep profiles check')).toMatchObject(refused('mail.passwordFile: '));
        await machine.runOrThrow('chown lockstep /etc/lockstep/hidden');
        expect(await machine.runOrThrow('lockstep profiles check')).toContain('are valid and match');

        await machine.runOrThrow('install -m 600 /dev/null /etc/lockstep/own.crt');
        const own = [
          'listeners.mqtts.enabled=true',
          ...['certificate', 'key'].map((key) => `tls.${key}File=/etc/lockstep/own.crt`),
        ];
        const restart = `lockstep restart ${own.map((word) => `--set ${word}`).join(' ')}`;
        expect(await machine.run(restart)).toMatchObject(refused('this user has no permission to read it'));
        expect(await machine.runOrThrow('systemctl show --property=NRestarts lockstep')).toBe(
          'NRestarts=0\n',
        );
        await machine.runOrThrow(`${each} mv $each.kept $each; done`);
      });

    if (hasFaults)
      test('its service comes back as the passive when it has stood still', async () => {
        await machine.runOrThrow("lockstep status | grep -q 'state *ACTIVE' || lockstep switchover");
        await machine.runOrThrow('lockstep wait protected');
        await machine.runOrThrow('systemctl kill --kill-who=main --signal=STOP lockstep');
        await machine.until('systemctl show --property=NRestarts lockstep', /=1/);
        await machine.runOrThrow('lockstep wait protected');
        expect(await machine.runOrThrow('lockstep status')).toMatch(/state +PASSIVE +ACTIVE/);
      });

    if (hasFaults)
      test('a share that hangs does not keep its service from starting, and the pair protects when the share is back', async () => {
        await machine.runOrThrow('lockstep status | grep -q "state *PASSIVE" || lockstep switchover');
        await machine.runOrThrow('lockstep wait protected');
        // A mount whose file server accepts every request and answers none.
        const hangs =
          'exec 3<>/dev/fuse; mount -i -t fuse -o fd=3,rootmode=40755,user_id=0,group_id=0,allow_other none /mnt/share; exec sleep 1000';
        await machine.runOrThrow('mknod /dev/fuse c 10 229');
        await machine.runOrThrow(`systemd-run --quiet --unit=share sh -c '${hangs}'`);
        await machine.until('grep -c /mnt/share /proc/mounts', /^1/);
        expect((await machine.run('timeout -s KILL 1 ls /mnt/share')).code).not.toBe(0);

        await machine.runOrThrow('systemctl restart lockstep');
        await machine.until('sleep 1; lockstep status', /state +WAITING +WAITING/);

        await machine.runOrThrow('systemctl stop share && umount --lazy /mnt/share');
        await machine.runOrThrow('lockstep wait protected');
      });

    test('an upgrade restarts nothing, and a server that runs begins its next lock keeper from its own version', async () => {
      expect(await install('2.0.0')).toContain('to restart lockstep.service, run: lockstep restart\n');
      expect(await machine.runOrThrow('lockstep --version')).toBe('2.0.0\n');
      expect(await running()).toEqual(['1.0.0', '1.0.0']);
      const server = (await machine.runOrThrow('systemctl show --property=MainPID --value lockstep')).trim();
      const keeper = `for each in $(cat /proc/${server}/task/${server}/children); do grep -q keeper /proc/$each/cmdline && echo $each; done; true`;
      const former = (await machine.runOrThrow(keeper)).trim();
      await machine.runOrThrow(`kill -KILL ${former}`);
      await machine.until(keeper, new RegExp(`^(?!${former}\\b)\\d`));
      const next = (await machine.runOrThrow(keeper)).trim();
      expect(await machine.runOrThrow(`readlink /proc/${next}/exe`)).toBe(
        '/usr/lib/lockstep/1.0.0/bin/node\n',
      );
    });

    test('a restart runs the version that is installed, also on the way back', async () => {
      for (const version of ['2.0.0', '1.0.0'] as const) {
        await install(version);
        await machine.runOrThrow('lockstep restart');
        expect(await running()).toEqual([version, '1.0.0']);
      }
    });

    test('it is not removed while a server runs; profiles outlive its removal, and stores a purge', async () => {
      const refused = await machine.run('dpkg -r lockstep');
      expect(refused.code).not.toBe(0);
      expect(refused.output).toContain('a server is still running here');
      expect(await running()).toEqual(['1.0.0', '1.0.0']);
      await machine.runOrThrow('systemctl stop lockstep other');
      await machine.runOrThrow('dpkg -r lockstep');
      await machine.runOrThrow('test -e /etc/lockstep/primary/peer.yaml -a ! -e /usr/lib/lockstep');
      expect(await machine.runOrThrow('dpkg -P lockstep')).toContain('still in /var/lib/lockstep');
      await machine.runOrThrow('test -e /var/lib/lockstep/primary/store -a ! -e /etc/lockstep');
    });

    test('the .rpm puts the same there, and takes it away', async () => {
      // rpm does not read Debian's own list of packages.
      const rpm = (...words: readonly string[]): string =>
        execFileSync('rpm', ['--root', machine.root, ...words], { encoding: 'utf8' });
      expect(rpm('--install', '--nodeps', join(machine.root, 'root/lockstep.rpm'))).toContain(
        'nothing was started',
      );
      expect(await machine.runOrThrow('lockstep --version')).toBe('2.0.0\n');
      expect(rpm('--verify', '--nodeps', 'lockstep')).toBe('');
      expect(rpm('--query', '--recommends', 'lockstep')).toBe(
        '/usr/bin/perl\niproute\niputils\nperl(Socket)\n',
      );
      rpm('--erase', '--nodeps', 'lockstep');
      await machine.runOrThrow('test -e /etc/lockstep -a ! -e /usr/lib/lockstep -a ! -e /usr/bin/lockstep');
    });
  });
