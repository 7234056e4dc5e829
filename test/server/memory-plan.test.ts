/** What a server may use, and how it divides that. Source: docs/reference/limits.md, "Memory". */
import { expect, test } from 'vitest';
import { PAGING } from '../../src/core/broker/index.ts';
import { controlGroupMemory, processMemory } from '../../src/io/platform/linux-memory.ts';
import { memoryLimit } from '../../src/io/system/index.ts';
import { oldSpaceBytes } from '../../src/io/system/memory-limit.ts';
import { profileOfSnapshot, type Profile } from '../../src/profile/index.ts';
import { MemoryPlan } from '../../src/server/memory-plan.ts';

const MIB = 1024 * 1024;
const groupIn = (group: string, mount: string, files: Record<string, string>) =>
  controlGroupMemory(
    (path) =>
      ({ '/proc/self/cgroup': group, '/proc/self/mountinfo': `30 25 0:26 ${mount}`, ...files })[path] ?? '',
  );
const limitIn = (...where: Parameters<typeof groupIn>): number => groupIn(...where)?.limit ?? Infinity;

test('the limit of a control group of version 2 is the lowest of its own and those of its parents', () => {
  const limit = (files: Record<string, string>) =>
    limitIn('0::/a/b\n', '/ /cg rw - cgroup2 cgroup2 rw', files);
  expect(limit({ '/cg/a/b/memory.max': 'max\n' })).toBe(Infinity);
  expect(limit({ '/cg/a/b/memory.max': '900\n', '/cg/a/memory.max': '700\n' })).toBe(700);
  expect(limit({ '/cg/a/b/memory.high': '500\n', '/cg/memory.max': '700\n' })).toBe(500);
});

test('version 1 comes first, even in a container that sees only its own group', () => {
  const limit = (files: Record<string, string>) =>
    limitIn('5:cpu,memory:/docker/x\n0::/\n', '/docker/x /cg rw - cgroup cgroup rw,memory', files);
  expect(limit({ '/cg/memory.limit_in_bytes': '900\n' })).toBe(900);
  expect(limit({ '/cg/memory.stat': 'rss 1\nhierarchical_memory_limit 700\n' })).toBe(700);
  expect(controlGroupMemory(() => '')).toBeNull();
});

test('the profile can only lower the limit', () => {
  expect(memoryLimit(100 * MIB)).toMatchObject({ bytes: 100 * MIB, source: 'profile' });
  expect(memoryLimit(2 ** 50)).toEqual(memoryLimit(0));
});

const planFor = (mib: number) =>
  new MemoryPlan({ bytes: mib * MIB, source: 'machine', heapBytes: mib * MIB });
const profileWith = (written: { mqtt?: object; amqp?: object } = {}): Profile => {
  const mqtt = { localQueuesSizeMax: 256 * MIB, connectionsMax: 20_000, ...written.mqtt };
  const profile = { mqtt, amqp: { unfinishedSizeMax: 256 * MIB, ...written.amqp } } as Profile;
  return profileOfSnapshot({ profile, written });
};

test('the limits are those of the manual', () => {
  const rows = [512, 1024, 2048, 4096].map((mib) => {
    const plan = planFor(mib);
    const [amqp, mqtt] = [plan.amqp(profileWith()), plan.mqtt(profileWith())];
    const sizes = [
      plan.capacity.bytes,
      amqp.unfinishedSizeMax,
      plan.deliveryBytesMax,
      mqtt.localQueuesSizeMax,
    ];
    return [mqtt.connectionsMax, ...sizes.map((bytes) => Math.round(bytes / MIB))];
  });
  expect(rows).toEqual([
    [3_000, 105, 64, 64, 32],
    [10_000, 320, 128, 128, 64],
    [20_000, 748, 256, 256, 128],
    [20_000, 1945, 512, 512, 256],
  ]);
});

test('caches shrink only below 2 GiB, and a value that was written stays', () => {
  expect(planFor(2048).paging).toMatchObject(PAGING);
  const written = profileWith({ mqtt: { connectionsMax: 20_000, localQueuesSizeMax: 300 * MIB } });
  expect(planFor(1024).mqtt(written)).toEqual(written.mqtt);
  expect(planFor(1024).noticeFor(written)).toMatch(/lowers amqp.unfinishedSizeMax to 128(.0)? MiB$/);
  expect(planFor(4096).noticeFor(profileWith())).toBeNull();
});

test("a small heap lowers the limits, and its young generation doesn't count", () => {
  const plan = new MemoryPlan({ bytes: 8192 * MIB, source: 'machine', heapBytes: 128 * MIB });
  expect([plan.deliveryBytesMax / MIB, plan.mqtt(profileWith()).connectionsMax]).toEqual([64, 4_000]);
  expect(oldSpaceBytes('--max-old-space-size=900 --max_old_space_size=128', 320 * MIB)).toBe(128 * MIB);
  expect(oldSpaceBytes('', 100 * MIB)).toBe(95 * MIB);
});

test('mapped and cached files are not counted as used', () => {
  expect(processMemory(() => 'RssAnon:\t 5 kB\nRssFile:\t 900 kB\nVmSwap:\t 1 kB\n')).toBe(6 * 1024);
  const files = { '/cg/a/memory.max': '9000', '/cg/a/memory.stat': 'anon 5\nfile 900\nsock 2\nanon_thp 4\n' };
  expect(groupIn('0::/a\n', '/ /cg rw - cgroup2 cgroup2 rw', files)?.unreclaimable()).toBe(7);
});
