/** What a server may use, and how it divides that. Source: docs/reference/limits.md, "Memory". */
import { expect, test } from 'vitest';
import { PAGING } from '../../src/core/broker/index.ts';
import { controlGroupMemory } from '../../src/io/platform/linux-memory.ts';
import { memoryLimit } from '../../src/io/system/index.ts';
import type { Profile } from '../../src/profile/index.ts';
import { MemoryPlan } from '../../src/server/memory-plan.ts';

const MIB = 1024 * 1024;
const limitIn = (group: string, mount: string, files: Record<string, string>): number =>
  controlGroupMemory(
    (path) =>
      ({ '/proc/self/cgroup': group, '/proc/self/mountinfo': `30 25 0:26 ${mount}`, ...files })[path] ?? '',
  );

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
  expect(controlGroupMemory(() => '')).toBe(Infinity);
});

test('the profile can only lower the limit', () => {
  expect(memoryLimit(100 * MIB)).toMatchObject({ bytes: 100 * MIB, source: 'profile' });
  expect(memoryLimit(2 ** 50)).toEqual(memoryLimit(0));
});

const planFor = (mib: number) =>
  new MemoryPlan({ bytes: mib * MIB, source: 'machine', heapBytes: mib * MIB });
const budgets = (amqp: number, mqtt: number) =>
  ({ amqp: { unfinishedSizeMax: amqp * MIB }, mqtt: { localQueuesSizeMax: mqtt * MIB } }) as Profile;

test('the memory for the state is that of the manual', () => {
  const capacities = [256, 512, 1024, 2048, 4096].map((mib) => Math.round(planFor(mib).capacity.bytes / MIB));
  expect(capacities).toEqual([16, 109, 308, 706, 2139]);
});

test('caches and budgets shrink only below 2 GiB, and a budget that was raised stays', () => {
  expect([planFor(2048).paging, planFor(2048).noticeFor(budgets(256, 256))]).toMatchObject([PAGING, null]);
  expect(planFor(1024).noticeFor(budgets(256, 300))).toMatch(
    /lowers amqp.unfinishedSizeMax to 128(.0)? MiB$/,
  );
  expect(planFor(400).amqp(budgets(256, 256)).unfinishedSizeMax).toBe(64 * MIB);
});
