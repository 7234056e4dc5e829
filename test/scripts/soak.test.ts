/** The soak's check for growth, and its shortest run. */
import { expect, test } from 'vitest';
import { costFaults, growthFaults } from '../../scripts/soak/levels.ts';

const LEVEL = { 'memory MiB': 100, 'open files': 40, 'disk MiB': 60 };

test.each([
  ['memory MiB', [50, 100, 110, 80, 100, 115], []],
  ['memory MiB', [50, 100, 150, 80, 90, 90], ['memory MiB, passive: 100 in period 2, but 150 in period 3']],
  ['open files', [40, 45, 55, 40, 40, 40], ['open files, passive: 45 in period 2, but 55 in period 3']],
  ['disk MiB', [30, 60, 60, 70, 80, 90], ['disk MiB, passive: 60 in period 3, but 90 in period 6']],
])('%s of %j', (resource, values, faults) => {
  const samples = values.map((value, n) => ({
    period: n + 1,
    active: LEVEL,
    passive: { ...LEVEL, [resource]: value },
  }));
  expect(growthFaults(samples)).toEqual(faults);
  expect(growthFaults(samples.slice(0, -1))).not.toEqual([]);
});

test('a small thing that keeps a shared buffer on one server is a fault', () => {
  const [before, after] = [
    { heap: 1e6, buffers: 1e6 },
    { heap: 1.1e6, buffers: 1e6 + 100 * 8_192 },
  ];
  const growth = { kind: 'will', count: 100, before: { active: before, passive: before } };
  expect(costFaults([{ ...growth, after: { active: before, passive: after } }])).toEqual([
    'will: each takes 8192 bytes of buffers on the passive server',
  ]);
});

test(
  'a short soak accounts for every message through three failovers',
  { tags: ['long'] },
  async ({ signal }) => {
    const { Soak } = await import('../../scripts/soak/soak.ts');
    const { broken, report, consoles } = await Soak.run(0.5, signal);
    expect(broken, consoles).toEqual([]);
    expect(report).toMatch(/retained message[^]*3 failovers/);
  },
);
