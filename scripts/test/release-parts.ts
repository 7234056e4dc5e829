/** The parts of the release check, and what each needs. Source: docs/internals/releasing.md. */
import { join } from 'node:path';
import { CROSS_COMPILER } from '../package/architecture.ts';
import { WINDOWS_COMPILER } from '../package/windows/zip.ts';
import type { Group, Lack } from './groups.ts';
import { testGroup } from './long.ts';
import { lacksForSuite, lacksOfficialNodes, lacksPrograms, lacksRoot } from './machine.ts';
import { commandGroup, type Part } from './release.ts';

/** The files whose long tests the release check runs, by its part. The search runs the other long tests. */
export const LONG_FILES = {
  releases: ['system/upgrade', 'system/stores', 'system/mixed-settings'],
  features: [
    'features/services/io/registry/registry',
    'server/settings/apply',
    'system/doctor',
    'system/drill',
    'system/exchanges',
    'system/forward-scenarios',
    'system/late-start',
    'system/log',
    'system/openwire',
    'system/previews',
    'system/second-site',
    'system/services',
    'system/session-queues',
    'system/standby-readiness',
    'system/store-damage',
    'system/temporary-pair',
    'system/web-changes',
  ],
  exploration: ['system/exploration'],
  packages: ['system/packages', 'long/arm64', 'long/windows'],
} as const;

export const pathOfTest = (name: string): string => join('test', `${name}.test.ts`);

const part = (name: string, group: Group, lacks: readonly Lack[] = []): Part => ({
  ...group,
  part: name,
  lacks,
});

const command = (name: string, line: string, lacks: readonly Lack[] = []): Part =>
  part(name, commandGroup(name, [line]), lacks);

const longTests = (name: keyof typeof LONG_FILES, lacks: readonly Lack[]): Part =>
  part(
    name,
    { ...testGroup('long'), name: `${name}, long tests`, files: LONG_FILES[name].map(pathOfTest) },
    lacks,
  );

/** `.ci/run` comes first, because it installs the dependencies again. */
export function releaseParts(): Part[] {
  const lacksOfPackages = [
    ...lacksPrograms('not', 'micromamba', 'xz', 'rpmbuild', 'mmdebstrap'),
    ...lacksPrograms('partly', CROSS_COMPILER.CXX, WINDOWS_COMPILER, 'zip'),
    ...lacksOfficialNodes(),
  ];
  return [
    command('ci', '.ci/run --without-slow', lacksRoot('partly')),
    part('tests', testGroup('standard')),
    part('tests', testGroup('slow')),
    longTests('releases', lacksForSuite('integration')),
    longTests('features', lacksForSuite('integration')),
    command('packages', 'npm run package', lacksOfPackages),
    longTests('packages', [...lacksForSuite('long'), ...lacksOfPackages]),
    // The soak and the exploration each need one core.
    { ...command('soak', 'npm run soak -- --minutes 30'), isBackground: true },
    longTests('exploration', []),
  ];
}
