/**
 * Unpacks the container image and runs it in namespaces, as its configuration tells an engine to.
 * test/long/containers-manual.test.ts uses real engines.
 *
 * @module-tag integration
 */
import { createHash } from 'node:crypto';
import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { gunzipSync } from 'node:zlib';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { makeImage } from '../../scripts/package/image/image.ts';
import { run } from '../../scripts/package/run.ts';
import { namespaceInitPid } from '../../src/features/services/io/programs/process-isolation.ts';
import { machine, createSwitch, type Plugged } from '../support/machines/network-namespace.ts';
import { listedInSbom, stagedTree, workplace } from '../support/processes/package-contents.ts';
import { ClientProcess } from '../support/processes/client-process.ts';
import { mayBoot } from '../support/machines/two-machines.ts';

type Descriptor = Readonly<{ digest: string; size: number }>;
type Config = Readonly<{
  User: string;
  Env: string[];
  Entrypoint: string[];
  Healthcheck: { Test: string[] };
}>;

const digestOf = (bytes: Buffer): string => `sha256:${createHash('sha256').update(bytes).digest('hex')}`;

/** Checks every digest on the way from the index to the layers, and returns the configuration. */
function unpack(file: string, layout: string, root: string): Config {
  for (const directory of [layout, root]) mkdirSync(directory);
  run('tar', ['-xf', file, '-C', layout]);
  const pathOf = ({ digest }: Descriptor): string => join(layout, 'blobs', digest.replace(':', '/'));
  const blob = (wanted: Descriptor): Buffer => {
    const bytes = readFileSync(pathOf(wanted));
    expect(wanted).toMatchObject({ digest: digestOf(bytes), size: bytes.length });
    return bytes;
  };
  const index = JSON.parse(readFileSync(join(layout, 'index.json'), 'utf8')) as { manifests: [Descriptor] };
  const manifest = JSON.parse(String(blob(index.manifests[0]))) as {
    config: Descriptor;
    layers: Descriptor[];
  };
  const image = JSON.parse(String(blob(manifest.config))) as {
    config: Config;
    rootfs: { diff_ids: string[] };
  };
  expect(manifest.layers.map((layer) => digestOf(gunzipSync(blob(layer))))).toEqual(image.rootfs.diff_ids);
  for (const layer of manifest.layers) run('tar', ['--numeric-owner', '-xf', pathOf(layer), '-C', root]);
  return image.config;
}

/** Arguments: the root, the user, the file of a disk for the data or '', and the command. Other volumes are empty, and the root is read-only. */
const ENGINE = `root=$1 user=$2 disk=$3; shift 3
  mount --bind "$root" "$root"; mount -o remount,bind,ro "$root"
  mount -t proc proc "$root/proc"; mount --rbind /dev "$root/dev"
  for volume in "$root/etc/lockstep" "$root/var/lib/lockstep"; do
    mount -t tmpfs -o "$(stat -c uid=%u,gid=%g,mode=%a "$volume")" volume "$volume"
  done
  [ -z "$disk" ] || { mount -o loop,noinit_itable "$disk" "$volume"; chown "$user" "$volume"; }
  exec chroot --userspec="$user" "$root" "$@"`;

describe.runIf(mayBoot)('the container image', () => {
  let root = '';
  let config: Config;

  beforeAll(() => {
    const work = workplace();
    root = join(work, 'root');
    config = unpack(makeImage(stagedTree(work), work, work, 0), join(work, 'layout'), root);
    return () => rmSync(work, { recursive: true });
  });

  test("its SBOM also has Debian's packages", () => {
    expect(listedInSbom(join(root, 'usr/lib/lockstep/current')).map((id) => id.split('@')[0])).toEqual(
      expect.arrayContaining(['zod', 'lmdb', 'liblmdb', 'node', 'openssl', 'libc6', 'busybox', 'tini']),
    );
  });

  function container(
    { pid }: Plugged,
    words: readonly string[],
    variables: readonly string[] = [],
    disk = '',
  ): Container {
    const environment = ['env', '-i', ...config.Env, ...variables];
    const spaces = ['nsenter', `--net=/proc/${pid}/ns/net`, 'unshare', '--mount', '--pid', '--kill-child'];
    const command = [root, config.User, disk, ...environment, ...config.Entrypoint, ...words];
    // The shell prints its process ID, which `unshare` then has.
    const start = ['sh', '-c', 'echo $$; exec "$@"', 'sh'];
    const program = new ClientProcess([...start, ...spaces, 'sh', '-ec', ENGINE, 'sh', ...command]);
    const first = (): number => namespaceInitPid(Number(program.lines[0])) ?? NaN;
    // A process that changes its user is no longer killed with its parent.
    let hasEnded = false;
    void program.ended.then(() => (hasEnded = true));
    onTestFinished(() => {
      if (!hasEnded && first() > 0) process.kill(first(), 'SIGKILL');
    });
    const [user = '', group = ''] = config.User.split(':');
    const enter = ['--mount', '--pid', '--net', '--root', '--wd', `--setuid=${user}`, `--setgid=${group}`];
    return {
      program,
      signal: (name) => process.kill(first(), name),
      pause: (isPaused) =>
        void (
          disk !== '' &&
          spawnSync('/usr/sbin/fsfreeze', [isPaused ? '-f' : '-u', `/proc/${first()}/root/var/lib/lockstep`])
        ),
      exec: (...more) => run('nsenter', [`--target=${first()}`, ...enter, ...environment, ...more]),
    };
  }

  async function threeMachines() {
    const [first, second, third] = await Promise.all([machine(), machine(), machine()]);
    createSwitch(third, first, second);
    first.run('ip', 'address', 'add', '10.77.0.2/24', 'dev', 'eth0');
    second.run('ip', 'address', 'add', '10.77.0.3/24', 'dev', 'eth0');
    const secrets = container(third, ['secrets']).program;
    expect(await secrets.ended).toBe(0);
    const [, secret = '', key = ''] = secrets.lines;
    const pair = [
      secret,
      'LOCKSTEP_PRIMARY=10.77.0.2',
      'LOCKSTEP_SECONDARY=10.77.0.3',
      'LOCKSTEP_WITNESS=10.77.0.1',
    ];
    return { first, second, third, key, pair };
  }

  test('a pair from the environment is healthy, reaps orphans, and stops cleanly on SIGTERM', async () => {
    const { first, second, third, key, pair } = await threeMachines();
    const witness = container(third, ['witness', 'serve'], [key]);
    const primary = container(first, ['serve'], [...pair, 'LOCKSTEP_SERVER=primary']);
    const secondary = container(second, ['serve'], [...pair, 'LOCKSTEP_SERVER=secondary']);
    await Promise.all([primary, secondary].map(({ program }) => program.waitForLine('switched to WAITING')));
    primary.exec('lockstep', 'wait', 'protected', '--for', '2m');

    const health = config.Healthcheck.Test.slice(1);
    expect(secondary.exec(...health)).toMatch(/^The secondary is (PASSIVE|ACTIVE)\n/);
    expect(witness.exec(...health)).toContain('running');
    expect(primary.exec('id', '-un')).toBe('lockstep\n');
    const orphan = primary.exec('sh', '-c', 'true & echo $!').trim();
    await expect.poll(() => primary.exec('ls', '/proc').split('\n')).not.toContain(orphan);

    primary.signal('SIGTERM');
    expect(await primary.program.ended).toBe(0);
    await secondary.program.waitForLine('it has stopped: SIGTERM received');
    await secondary.program.waitForLine('Secondary Server switched to STANDALONE');
    witness.signal('SIGTERM');
    expect(await witness.program.ended).toBe(0);
  });

  test(
    'a pair recovers from late addresses, and from a pause of all three disks',
    { tags: ['long'] },
    async () => {
      const { first, second, third, key, pair } = await threeMachines();
      const roles = [
        [first, ['serve', '--set', 'backchannel.host=10.77.0.2'], [...pair, 'LOCKSTEP_SERVER=primary']],
        [second, ['serve', '--set', 'backchannel.host=10.77.0.3'], [...pair, 'LOCKSTEP_SERVER=secondary']],
        [third, ['witness', 'serve'], [key, 'LOCKSTEP_WITNESS_HOST=10.77.0.1']],
      ] as const;
      for (const n of roles.keys()) run('/usr/sbin/mkfs.ext4', ['-q', `${root}.${n}`, '1G']);
      const start = () =>
        roles.map(([host, words, variables], n) => container(host, words, variables, `${root}.${n}`));
      let all = start();
      const isProtected = async (): Promise<void> => {
        await all[0]?.program.waitForLine('switched to WAITING');
        all[0]?.exec('lockstep', 'wait', 'protected', '--for', '2m');
      };
      await isProtected();
      for (const { signal } of all) signal('SIGKILL');
      await Promise.all(all.map(({ program }) => program.ended));

      const addresses = (verb: string): void => {
        for (const [n, host] of [third, first, second].entries())
          host.run('ip', 'address', verb, `10.77.0.${n + 1}/24`, 'dev', n === 0 ? 'br0' : 'eth0');
      };
      addresses('del');
      all = start();
      await Promise.all(all.map(({ program }) => program.waitForLine('does not have the address')));
      addresses('add');
      await isProtected();

      onTestFinished(() => all.forEach(({ pause }) => pause(false)));
      for (const { pause } of all) pause(true);
      // Longer than all timeouts. A server may log nothing, because a frozen file system also blocks its reads of the state.
      await sleep(40_000);
      for (const { pause } of all) pause(false);
      await isProtected();
    },
  );

  test('a server is restarted if it asks for that, but not after it has stopped itself', async () => {
    // Takes the place of a server that is restarted by an operator, and whose disk then fails.
    mkdirSync(join(root, 'failing'));
    const script =
      '#!/bin/sh\n[ "$1" = serve ] || exec /usr/bin/lockstep "$@"\necho started; [ -e ~/again ] && exit 7; touch ~/again; exit 142\n';
    writeFileSync(join(root, 'failing/lockstep'), script, { mode: 0o755 });
    const variables = [
      ...['PATH=/failing:/usr/bin:/bin', 'LOCKSTEP_SERVER=primary', `LOCKSTEP_SECRET=${'s'.repeat(30)}`],
      ...['LOCKSTEP_PRIMARY=10.77.0.2', 'LOCKSTEP_SECONDARY=10.77.0.3', 'LOCKSTEP_WITNESS=10.77.0.1'],
    ];
    const alone = await machine();
    alone.run('ip', 'link', 'set', 'lo', 'up');
    const { program, signal, exec } = container(alone, ['serve'], variables);
    await expect.poll(() => program.stderr).toContain('has stopped itself');
    expect(exec('sh', '-c', 'lockstep container health; echo $?')).toMatch(/not responding\n6\n/);
    signal('SIGTERM');
    expect(await program.ended).toBe(7);
    expect(program.lines.filter((line) => line === 'started')).toHaveLength(2);
  });
});

type Container = Readonly<{
  program: ClientProcess;
  /** Sends a signal to its first process. */
  signal: (name: NodeJS.Signals) => void;
  /** Pauses its disk, or ends the pause. Only for a container with a disk. */
  pause: (isPaused: boolean) => void;
  /** Runs a command in it, which must succeed. */
  exec: (...words: string[]) => string;
}>;
