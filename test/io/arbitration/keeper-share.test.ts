/**
 * How the keeper accesses the files on the share: without caches, through the descriptor that has the lock,
 * and with permissions for the other server's user. scripts/lab/ tests what only happens on a network share.
 * Source: PROTOCOL.md §1, §2 Write, Keeper; REASONS.md M1 to M7.
 *
 * @module-tag slow
 */
import { chmod, readFile, rename, stat, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { epoch, seq } from '../../../src/core/pair/index.ts';
import { mountIn } from '../../../src/io/platform/linux-mounts.ts';
import { held, lockAndWrite } from './arbiter-contract.ts';
import { scaledTimeout } from '../../support/timeout-scale.ts';
import { ShareFixture } from './share-fixture.ts';

async function setUp(): Promise<ShareFixture> {
  const fixture = await ShareFixture.create();
  onTestFinished(() => fixture.close());
  return fixture;
}

/** No probe happens in between. */
const still = { keeperTimeout: 12_000, activeLockReacquisitionInterval: 600_000 };

test('who holds the lock reads the mark through the file that it has locked (§1, REASONS M1)', async () => {
  const fixture = await setUp();
  const marker = fixture.arbiter('primary');
  marker.committed({ epoch: epoch(5), seq: seq(1000) });
  await held(marker);
  const mark = { stamp: { epoch: 5, seq: 1000 } };
  await expect
    .poll(() => marker.read(), { timeout: scaledTimeout(5_000) })
    .toMatchObject({ reading: { mark } });
  await marker.close();

  const holder = fixture.arbiter('secondary', still);
  expect(await held(holder)).toMatchObject({ reading: { mark } });
  // Opening the file again would fail now, as it does on SMB.
  await rename(fixture.lockFile, `${fixture.lockFile}.away`);
  expect(await held(holder)).toMatchObject({ reading: { mark } });
});

test('every user that may write in the directory may write the files, whatever the umask is (§1, REASONS M7)', async () => {
  const fixture = await setUp();
  await chmod(dirname(fixture.lockFile), 0o777);
  await lockAndWrite(fixture.arbiter('primary', still, ['sh', '-c', 'umask 077; exec "$@"', 'keeper']));

  for (const file of [fixture.lockFile, fixture.blockFile('primary')])
    expect(((await stat(file)).mode & 0o777).toString(8)).toBe('666');
});

test('a lock file that was made too narrow is mended by its owner (REASONS M7)', async () => {
  const fixture = await setUp();
  await chmod(dirname(fixture.lockFile), 0o770);
  await writeFile(fixture.lockFile, '', { mode: 0o640 });
  await held(fixture.arbiter('primary', still));

  expect(((await stat(fixture.lockFile)).mode & 0o777).toString(8)).toBe('660');
});

test.runIf(process.getuid?.() === 0)(
  'a right that is missing is said with file and user before the lock is needed, and never counts as no mark (REASONS M1, M7)',
  { tags: ['integration'] },
  async () => {
    const fixture = await setUp();
    // The keeper runs as another user, because it would correct the permissions of its own files.
    const prefix = ['setpriv', '--reuid', '65534', '--regid', '65534', '--clear-groups'];
    for (const directory of [fixture.directory, dirname(fixture.lockFile), fixture.storeDirectory('primary')])
      await chmod(directory, 0o777);
    await writeFile(fixture.lockFile, '');
    await chmod(fixture.lockFile, 0o644);
    const primary = fixture.arbiter('primary', still, prefix);

    const why = expect.stringMatching(
      /this server's user \(uid \d+\) has no permission to read and write \S+lock\.lck \(EACCES\)/,
    ) as string;
    expect(await primary.read()).toEqual({ kind: 'unreachable', why });
    expect(await primary.lock(0)).toEqual({ kind: 'unreachable', why });
    expect(fixture.lines.filter(({ code }) => code === 'LS_LOCK_UNREACHABLE')).toHaveLength(1);
    expect(await readFile(fixture.lockFile, 'utf8')).toBe('');

    await chmod(fixture.lockFile, 0o666);
    await held(primary);
  },
);

test('a mount is known by its device: NFS and SMB are read past their caches, and an option that keeps locks on this machine is found (§2 Write)', () => {
  const table = [
    '22 1 254:0 / / rw,relatime shared:1 - ext4 /dev/vda rw',
    '40 22 0:35 / /nfs rw,relatime - nfs4 files:/ rw,vers=4.2,hard,local_lock=none',
    '41 22 0:36 / /old rw,relatime - nfs files:/old rw,vers=3,nolock,local_lock=all',
    '42 22 0:300 / /smb rw,relatime shared:7 master:1 - cifs //files/share rw,vers=3.1.1,cache=strict,nobrl',
  ].join('\n');
  const at = (major: bigint, minor: bigint): ReturnType<typeof mountIn> =>
    mountIn(table, (major << 8n) | (minor & 0xffn) | ((minor & ~0xffn) << 12n));

  expect(at(254n, 0n)).toEqual({ kind: 'local', localLocks: null });
  expect(at(0n, 35n)).toEqual({ kind: 'nfs', localLocks: null });
  expect(at(0n, 36n)).toEqual({ kind: 'nfs', localLocks: 'nolock' });
  expect(at(0n, 300n)).toEqual({ kind: 'smb', localLocks: 'nobrl' });
  expect(at(9n, 9n).kind).toBe('unknown');
  for (const type of ['tmpfs', 'btrfs', 'zfs', 'ubifs', 'overlay', 'fuse.fuse-overlayfs', 'aufs'])
    expect(mountIn(`4 2 0:7 / / rw - ${type} none rw`, 7n).kind).toBe('local');
});

test('the mark follows commits without a probe, also the last one of a burst (§2 Keeper)', async () => {
  const holder = (await setUp()).arbiter('primary', still);
  await held(holder);
  for (const number of [1, 2, 3]) {
    const stamp = { epoch: epoch(5), seq: seq(number) };
    holder.committed(stamp);
    await expect
      .poll(() => holder.read(), { interval: 5, timeout: scaledTimeout(5_000) })
      .toMatchObject({ reading: { mark: { stamp } } });
  }
});
