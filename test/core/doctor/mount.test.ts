/** Detects each dangerous mount option in lines from the kernel. Source: docs/setup/share.md (The share). */
import { describe, expect, test } from 'vitest';
import { leaseFindings, mountFindings } from '../../../src/core/doctor/index.ts';

const ROOT = '27 1 254:0 / / rw,relatime - ext4 /dev/root rw';
/** Lines of Linux 6.1 from the lab. `own`: the mount itself, next to its file system. */
const nfs = (options = 'hard', own = 'rw'): string =>
  `33 27 0:26 / /mnt/lock ${own},relatime - nfs4 10.0.0.9:/srv/lockstep ${own},vers=4.2,rsize=65536,wsize=65536,namlen=255,${options},proto=tcp,timeo=600,retrans=2,sec=sys,clientaddr=10.0.0.1,local_lock=none,addr=10.0.0.9`;
const nfs3 = (options: string, localLock: string): string =>
  `32 27 0:26 / /mnt/lock rw,relatime - nfs 10.0.0.9:/srv/lockstep rw,vers=3,rsize=65536,wsize=65536,namlen=255,${options},proto=tcp,timeo=600,retrans=2,sec=sys,mountaddr=10.0.0.9,mountvers=3,mountport=37266,mountproto=udp,local_lock=${localLock},addr=10.0.0.9`;
const smb = (options = 'vers=3.1.1,cache=strict', more = '', own = 'rw'): string =>
  `32 27 0:26 / /mnt/lock ${own},relatime - cifs //10.0.0.8/lockstep rw,${options},username=lockstep,uid=0,noforceuid,gid=0,noforcegid,addr=10.0.0.8,file_mode=0755,dir_mode=0755,soft,nounix,serverino,mapposix,${more}rsize=4194304,wsize=4194304,bsize=1048576,echo_interval=60,actimeo=1,closetimeo=1`;

const found = (line: string, isPeerElsewhere = true) =>
  mountFindings({
    directory: '/mnt/lock/plant.lck',
    mountinfo: `${ROOT}\n${line}\n`,
    isPeerElsewhere,
  });

describe('a mount of NFS', () => {
  test.each([
    ['nocto', 'repair', nfs('hard,nocto'), /old data after the other server has replaced it/],
    ['soft', 'think', nfs('soft'), /the lock is lost/],
    ['softerr', 'think', nfs('softerr,softreval'), /the lock is lost/],
    ['vers=3', 'repair', nfs3('hard', 'none'), /stays until that machine is back/],
  ])('with %s is to %s', (option, gravity, line, harm) => {
    const [first, ...rest] = found(line);
    expect(first).toMatchObject({ check: 'share', gravity });
    expect(first?.text).toMatch(harm);
    expect(first?.text).toContain(`/mnt/lock is mounted with "${option}"`);
    expect(first?.remedy).toMatch(new RegExp(`(remove|replace) "${option}"`));
    expect(rest).toEqual([]);
  });

  test.each([
    ['nolock', nfs3('hard,nolock', 'all')],
    ['local_lock=all', nfs3('hard', 'all')],
    ['local_lock=flock', nfs3('hard', 'flock')],
  ])('of version 3 with %s lets both serve, and has its version told, too', (option, line) =>
    expect(found(line)).toMatchObject([
      {
        gravity: 'repair',
        text: expect.stringMatching(`"${option}": .* both could be active at the same time`),
        remedy: expect.stringContaining(`remove "${option}". Then`),
      },
      { gravity: 'repair', remedy: expect.stringContaining('replace "vers=3" by "vers=4.2"') },
    ]),
  );

  test('that is read-only serves nobody', () =>
    expect(found(nfs('hard', 'ro'))).toMatchObject([
      { gravity: 'repair', text: expect.stringContaining('no server can write there') },
    ]));

  test('as the manual has it is fine; Linux shows the same where nolock or local_lock was written beside vers=4.2, and does not obey them', () =>
    expect(found(nfs())).toMatchObject([{ gravity: 'fine', text: expect.stringContaining('NFS 4.2') }]));
});

describe('a mount of SMB', () => {
  test.each([
    ['nobrl', 'repair', smb('vers=3.1.1,cache=strict', 'nobrl,')],
    ['cache=loose', 'repair', smb('vers=3.1.1,cache=loose')],
    ['cache=singleclient', 'repair', smb('vers=3.1.1,cache=singleclient')],
    ['vers=2.1', 'think', smb('vers=2.1,cache=strict')],
    ['ro', 'repair', smb(undefined, '', 'ro')],
  ])('with %s is to %s', (option, gravity, line) =>
    expect(found(line)).toMatchObject([{ gravity, text: expect.stringContaining(`"${option}"`) }]),
  );

  test.each(['cache=strict', 'cache=none', 'cache=strict,nohandlecache'])('with %s is fine', (options) =>
    expect(found(smb(`vers=3.1.1,${options}`))).toMatchObject([{ gravity: 'fine' }]),
  );
});

test('a lock file on the own disk is fine for a pair on one machine, and to repair for one of two', () => {
  expect(found('', false)).toMatchObject([{ gravity: 'fine' }]);
  expect(found('')).toMatchObject([{ gravity: 'repair', text: expect.stringContaining("can't see it") }]);
});

test('what is mounted on a share covers it; what nobody tried, or nobody can read, is to think about', () => {
  const over = '65 61 0:56 / /mnt/lock rw - fuse.sshfs nas:/ rw';
  expect(found(`${nfs()}\n${over}`)).toMatchObject([{ gravity: 'think' }]);
  expect(mountFindings({ directory: '/a/b', mountinfo: null, isPeerElsewhere: true })).toMatchObject([
    { gravity: 'think' },
  ]);
});

test('a mount point with a space is typed in quotes', () => {
  const [first] = mountFindings({
    directory: '/mnt/my share/plant.lck',
    mountinfo: nfs('hard,nocto').replace('/mnt/lock', '/mnt/my\\040share'),
    isPeerElsewhere: true,
  });
  expect(first?.remedy).toContain("umount '/mnt/my share' && mount '/mnt/my share'");
});

describe('the lease', () => {
  const stats = (lease: string): string => `device /dev/sda1 mounted on / with fstype ext4
device files:/srv/lockstep mounted on /mnt/lock with fstype nfs4 statvers=1.1
\topts:\trw,vers=4.2
\tnfsv4:\tbm0=0xfdffbfff,acl=0x3,sessions,pnfs=not configured,${lease}
device files:/home mounted on /home with fstype nfs4 statvers=1.1
\tnfsv4:\tbm0=0xfdffbfff,lease_time=7,lease_expired=0
`;
  const lease = (
    mountstats: string | null,
    recoverLostLocks: string | null = 'N\n',
    line = nfs(),
    freeAfterMs = 0,
  ) =>
    leaseFindings({
      directory: '/mnt/lock/x',
      mountinfo: line,
      isPeerElsewhere: true,
      mountstats,
      recoverLostLocks,
      freeAfterMs,
    });

  test('of 90 s gets a remark, one of 12 s is fine, one that was not renewed is to repair', () => {
    expect(lease(stats('lease_time=90,lease_expired=0'))[0]).toMatchObject({
      gravity: 'fine',
      text: expect.stringMatching(/^The lease of 10.0.0.9 is 90 s.*lease-time=12/),
    });
    expect(lease(stats('lease_time=12,lease_expired=0'))).toMatchObject([
      { gravity: 'fine' },
      { gravity: 'fine' },
    ]);
    expect(lease(stats('lease_time=12,lease_expired=40'))[0]).toMatchObject({
      gravity: 'repair',
      text: expect.stringContaining('for 52 s'),
    });
  });

  test("that can't be read gets a remark, and so does SMB", () => {
    expect(lease(null, null).map(({ gravity }) => gravity)).toEqual(['fine', 'think']);
    expect(lease(null, null, smb())).toMatchObject([
      { gravity: 'fine', text: expect.stringContaining('socket options') },
    ]);
  });

  test('of SMB is what the profile says of it: a long time gets a remark', () => {
    const said = (freeAfterMs: number) => lease(null, null, smb(), freeAfterMs);
    expect(said(12_000)).toMatchObject([{ gravity: 'fine', text: expect.stringContaining('after 12 s') }]);
    expect(said(60_000)).toMatchObject([
      { gravity: 'fine', text: expect.stringMatching(/after 60 s.*socket options/) },
    ]);
  });

  test('counts for nothing where the machine takes back lost locks', () =>
    expect(lease(stats('lease_time=12,lease_expired=0'), 'Y\n')[1]).toMatchObject({ gravity: 'repair' }));
});
