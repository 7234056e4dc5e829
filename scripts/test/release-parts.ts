/** The parts of the release check, and what each needs. Source: docs/internals/releasing.md. */
import { join } from 'node:path';
import { CROSS_COMPILER } from '../package/architecture.ts';
import { whyNoOfficialNode } from '../package/official-node.ts';
import { run } from '../package/run.ts';
import { WINDOWS_COMPILER } from '../package/windows/zip.ts';
import type { Group, Lack } from './groups.ts';
import { testGroup } from './long.ts';
import { commandGroup, type Part } from './release.ts';
import { isInstalled, isRoot, requirementsIn } from './requirements.ts';
import { SUITES } from './suites.ts';

/** What the last release did not run, as patterns for `PART FILE`. The check begins with these. */
export const LEFT_OUT = [/^long .*(windows|arm64|container|repositor)/, /^soak /];

const lack = (runs: Lack['runs'], what: string | null): Lack[] => (what === null ? [] : [{ what, runs }]);
const root = (runs: Lack['runs']): Lack[] => lack(runs, isRoot ? null : 'it needs root');
const programs = (runs: Lack['runs'], ...names: string[]): Lack[] =>
  names.flatMap((name) => lack(runs, isInstalled(name) ? null : `${name} is not installed`));
const officialNodes = (): Lack[] =>
  (['arm64', 'windows'] as const).flatMap((target) =>
    lack('partly', whyNoOfficialNode(target) === null ? null : `${target} needs its Node in NODE_DOWNLOADS`),
  );

function lacksOfLongTests(): Lack[] {
  const missing = SUITES.long.packageLists.flatMap(requirementsIn).filter(({ probe }) => !isInstalled(probe));
  const names = missing.map(({ name }) => name).join(', ');
  const isShallow = run('git', ['rev-parse', '--is-shallow-repository']).trim() === 'true';
  return [
    ...root('partly'),
    ...programs('partly', 'micromamba'),
    ...lack('partly', names === '' ? null : `it needs ${names}; run npm run test:long -- --install`),
    ...lack('partly', isShallow ? 'the clone is missing the last release; run git fetch --unshallow' : null),
    ...officialNodes(),
  ];
}

const part = (name: string, groups: readonly Group[], lacks: readonly Lack[]): Part[] =>
  groups.map((group) => ({ ...group, part: name, lacks }));

const commands = (name: string, scripts: readonly string[], lacks: readonly Lack[] = []): Part[] =>
  part(
    name,
    [
      commandGroup(
        name,
        scripts.map((script) => `npm run ${script}`),
      ),
    ],
    lacks,
  );

/** The part `exploration` runs the same rounds. */
const withoutExploration = (group: Group): Group => ({
  ...group,
  files: group.files.filter((file) => file !== join('test', 'system', 'exploration.test.ts')),
});

export const releaseParts = (): Part[] => [
  ...part('long', [withoutExploration(testGroup('long'))], lacksOfLongTests()),
  ...commands('soak', ['soak']),
  ...part('tests', [testGroup('standard'), testGroup('slow')], []),
  ...commands('simulator', ['simulate -- --seeds 2000 --seconds 20']),
  ...commands('exploration', ['explore']),
  ...commands(
    'chaos',
    ['chaos -- --rounds 25', 'chaos -- --rounds 10 --timeouts short --witness'],
    [...root('partly'), ...programs('partly', 'faketime')],
  ),
  ...commands('fuzzers', [
    'fuzz -- --packets 200000',
    'fuzz:session -- --packets 100000',
    'fuzz:server -- --packets 10000',
    'fuzz:amqp -- --rounds 20000',
    'fuzz:messages -- --rounds 200000',
  ]),
  ...commands(
    'packages',
    ['package'],
    [
      ...programs('not', 'micromamba', 'xz', 'rpmbuild', 'mmdebstrap'),
      ...programs('partly', CROSS_COMPILER.CXX, WINDOWS_COMPILER, 'zip'),
      ...officialNodes(),
    ],
  ),
  ...commands(
    'lab',
    ['lab -- --share nfs', 'lab -- --share smb'],
    [...root('not'), ...programs('not', 'debootstrap', 'qemu-system-x86_64', 'ip', 'mke2fs', 'gcc')],
  ),
];
