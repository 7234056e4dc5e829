/** Disks, certificates, clocks and locks: the texts for different measurements. */
import { describe, expect, test } from 'vitest';
import {
  certificateFinding,
  clockFinding,
  diskFindings,
  openFilesFinding,
  gatewayFinding,
  lockFinding,
  healthCheckFindings,
  mergeFindings,
  diskSpaceFinding,
  shareLatencyFinding,
  estimateFailovers,
} from '../../../src/core/doctor/index.ts';
import { pairOptions } from '../../../src/core/pair/index.ts';

const GIB = 1024 ** 3;
const DAY = 86_400_000;
const timing = Object.fromEntries(
  Object.entries(pairOptions).map(([key, option]) => [key, option.default]),
) as never;
const store = (mount: string, latency = { usualMs: 0.15, slowMs: 3 }) =>
  diskFindings({
    path: '/var/lib/lockstep',
    mountinfo: `40 1 8:2 / /var rw,relatime - ${mount}`,
    latency,
    diskTimeoutMs: 10_000,
  }).map(({ gravity }) => gravity);

test.each([
  ['ext4 /dev/sda2 rw', ['fine']],
  ['nfs4 nas:/var rw', ['repair', 'fine']],
  ['tmpfs tmpfs rw', ['repair', 'fine']],
  ['overlay overlay rw', ['think', 'fine']],
  ['ext4 /dev/sda2 rw,nobarrier', ['repair', 'fine']],
])('a store on %s', (mount, gravities) => expect(store(mount)).toEqual(gravities));

test('a disk that is slow at times makes clients wait, and one that is nearly as slow as diskTimeout stops the server', () => {
  expect(store('ext4 /dev/sda2 rw', { usualMs: 5, slowMs: 150 })).toEqual(['think']);
  expect(store('ext4 /dev/sda2 rw', { usualMs: 5, slowMs: 2_100 })).toEqual(['repair']);
});

test('a full disk is to repair, and is called full', () => {
  const [, found] = diskFindings({
    path: '/var/lib/lockstep',
    mountinfo: '40 1 0:9 / /var rw - tmpfs tmpfs rw',
    latency: { why: 'ENOSPC' },
    diskTimeoutMs: 10_000,
  });
  expect(found).toMatchObject({ check: 'room', gravity: 'repair', text: expect.stringContaining('is full') });
});

test('a share that can not be written is to repair; one that could not be measured is not fine', () => {
  expect(shareLatencyFinding('/mnt', { why: 'EACCES' }, 2_000)).toMatchObject({ gravity: 'repair' });
  expect(shareLatencyFinding('/mnt', { usualMs: 4, slowMs: 600 }, 2_000)).toMatchObject({
    gravity: 'repair',
  });
  expect(shareLatencyFinding('/mnt', { usualMs: 4, slowMs: 20 }, 2_000)).toMatchObject({ gravity: 'fine' });
});

test('a machine that is too busy to test the share does not blame the share', () => {
  expect(shareLatencyFinding('/mnt', { why: 'too busy', isBusy: true }, 2_000)).toMatchObject({
    gravity: 'think',
    text: "Can't test /mnt: too busy.",
  });
});

test('room, open files and clocks', () => {
  expect(diskSpaceFinding('/s', { free: 4 * GIB, total: 100 * GIB }).gravity).toBe('think');
  expect(diskSpaceFinding('/s', { free: 40 * GIB, total: 1_000 * GIB }).gravity).toBe('fine');
  expect(diskSpaceFinding('/s', null).gravity).toBe('think');
  expect(openFilesFinding(1_024, 20_000)).toMatchObject({
    gravity: 'think',
    text: expect.stringContaining('824 clients'),
  });
  expect(openFilesFinding(65_536, 20_000).gravity).toBe('fine');
  expect(clockFinding(-2_500)).toMatchObject({
    gravity: 'think',
    text: expect.stringContaining('differ by 2.5 s'),
  });
  expect(clockFinding(300).gravity).toBe('fine');
});

test('a certificate: valid, near its end, ended', () => {
  const at = (days: number) => certificateFinding({ file: '/c', name: 'CN=a', until: days * DAY }, 0);
  expect([at(90), at(29), at(0)].map(({ gravity }) => gravity)).toEqual(['fine', 'think', 'repair']);
  expect(at(14).text).toContain('expires in 14 days, on 1970-01-15');
});

test('a gateway that is another machine than that of the share', () => {
  const share = {
    directory: '/m/x',
    mountinfo: '1 1 0:5 / /m rw - nfs4 nas:/ rw,addr=10.0.0.9',
    isPeerElsewhere: true,
  };
  expect(gatewayFinding(share, 'nas', ['10.0.0.9'])?.gravity).toBe('fine');
  expect(gatewayFinding(share, 'router', ['10.0.0.1'])?.gravity).toBe('think');
  expect(gatewayFinding(share, 'nsa', [])?.gravity).toBe('think');
});

describe('what both servers find out together', () => {
  test.each([
    [{ kind: 'both' }, 'repair', /Both servers got the same lock/],
    [{ kind: 'unseen' }, 'repair', /different directories/],
    [{ kind: 'free', ms: null }, 'repair', /could not take over/],
    [{ kind: 'free', ms: 900 }, 'think', /released 900 ms after/],
    [{ kind: 'free', ms: 47 }, 'fine', /released 47 ms after/],
    [{ kind: 'untried', why: 'the other server does not answer' }, 'think', /Can't test whether a lock/],
  ] as const)('a trial of the lock: %j', (trial, gravity, words) => {
    const finding = lockFinding(trial, '/mnt/lock');
    expect(finding.gravity).toBe(gravity);
    expect(finding.text).toMatch(words);
  });

  test('what both say is said once', () => {
    const said = (text: string, on: 'primary' | 'secondary') => ({
      ...({ check: 'share', gravity: 'fine', remedy: '' } as const),
      text,
      on,
    });
    const all = mergeFindings(
      [said('a', 'primary'), said('b', 'primary')],
      [said('a', 'secondary'), said('c', 'secondary')],
    );
    expect(all.map(({ text, on }) => `${text} ${on}`)).toEqual(['a each', 'b primary', 'c secondary']);
  });
});

test('a need that is not met is to repair, and one that nobody could look at is not fine', () => {
  const look = {
    need: 'gateway',
    at: 0,
    value: 'silent',
    why: 'it does not answer',
    remedy: 'repair it',
  } as const;
  expect(healthCheckFindings([{ ...look, isMet: false }])).toMatchObject([
    { gravity: 'repair', text: 'It does not answer.', remedy: 'Repair it.' },
  ]);
  expect(healthCheckFindings([{ ...look, isMet: null }])).toMatchObject([{ gravity: 'think' }]);
});

test('a power cut costs clients less than six seconds on any share, and a pair on one machine goes with it', () => {
  const lost = (share: 'nfs' | 'smb' | 'local'): number | null | undefined =>
    estimateFailovers({ timing, share, shareMs: null, freeMs: null }).find(({ what }) =>
      what.includes('power'),
    )?.ms;
  expect([lost('nfs'), lost('smb')]).toEqual([5_550, 5_550]);
  expect(lost('local')).toBeUndefined();
});
