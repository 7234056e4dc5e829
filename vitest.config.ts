import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { dirname, join } from 'node:path';
import { rootCertificates } from 'node:tls';
import { configDefaults, defineConfig, type TestProjectInlineConfiguration } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';

// With this variable, every Node process parses all certificates when it starts, which triples its start time. Tests
// start thousands of processes. Only npm may need those certificates, and its own setting replaces the built-in ones.
const { NODE_EXTRA_CA_CERTS: extraCertificates = '' } = process.env;
delete process.env['NODE_EXTRA_CA_CERTS'];
if (existsSync(extraCertificates) && ['integration', 'long'].includes(process.env['TEST_SUITE'] ?? '')) {
  const file = join(import.meta.dirname, 'node_modules/.cache/lockstep/npm-ca.pem');
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, [...rootCertificates, readFileSync(extraCertificates, 'utf8')].join('\n'));
  process.env['npm_config_cafile'] ??= file;
}

// The processes of these tests then share their compiled code.
if (['slow', 'integration'].includes(process.env['TEST_SUITE'] ?? ''))
  process.env['NODE_COMPILE_CACHE'] ??= join(import.meta.dirname, 'node_modules/.cache/lockstep/compiled');

/** See scripts/test/suites.ts. */
const tags = [
  { name: 'slow', description: 'Takes too long for `npm test`. `npm run test:slow` runs it.' },
  {
    name: 'integration',
    description:
      'Needs root or other programs, or tests a further feature with real servers. `npm run test:integration` runs it.',
  },
  {
    name: 'long',
    description: 'The long form of another test. `npm run test:long` runs it.',
    timeout: 3_600_000,
  },
];

const sharesProcesses = ['standard', 'slow'].includes(process.env['TEST_SUITE'] ?? '');

/** Files that replace modules or globals, import `.tsx` files, or otherwise need a process of their own. */
const ISOLATED = [
  'test/web/*.test.ts',
  'test/io/{ldap/host-addresses,net/many-certificates,platform/contract,side-process/side-process,store/free-list}.test.ts',
  'test/cli/{commands,decide-auto,queue-texts}.test.ts',
  'test/features/forwards/io/silent-name-server.test.ts',
  'test/server/{api/amqp-clients,operators/access-batch,queues/history-file,warm-up/warm-up,web/addresses,web/web-server}.test.ts',
];

/** The timeouts only stop tests that are stuck. They are generous, so that no test fails on a busy machine. */
const project = (
  name: string,
  test: TestProjectInlineConfiguration['test'],
): TestProjectInlineConfiguration => ({
  test: {
    name,
    tags,
    testTimeout: 120_000,
    hookTimeout: 240_000,
    expect: { poll: { timeout: 60_000 } },
    // Node loads the sources itself, which takes a quarter less time than with Vite's module runner.
    experimental: { viteModuleRunner: false, nodeLoader: false },
    ...test,
  },
});

/** Parts of paths, the slowest first. */
const SLOWEST = [
  '/test/long/',
  ...[
    'packages',
    'upgrade',
    'workloads',
    'archive',
    'quarantine',
    'mixed-settings',
    'move',
    'secret',
    'generated-programs',
    'standby-readiness',
    'services',
    'web',
    'apply',
    'exploration',
    'ports',
    'takeover',
    'set-ups',
  ].map((name) => `/test/system/${name}.test`),
  '/io/registry/',
  '/test/system/forward-scenarios',
  '/test/system/installed',
  '/test/system/',
  '/io/',
  '/verify/',
];

/**
 * Starts the slowest files first, so that no worker is still busy long after the others. The pure tests stay together,
 * because a worker's process ends when the next file belongs to another project.
 */
class SlowestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ moduleId, project }: TestSpecification): number =>
      (sharesProcesses && project.name === 'pure' ? SLOWEST.length + 1 : 0) +
      [...SLOWEST, ''].findIndex((part) => moduleId.includes(part));
    return (await super.sort(files)).sort((a, b) => rank(a) - rank(b));
  }
}

export default defineConfig({
  test: {
    tags,
    projects: [
      // Without real servers or databases. The files share their processes, which then load the sources only once.
      project('pure', {
        include: ['test/*/**/*.test.ts'],
        exclude: [...configDefaults.exclude, ...ISOLATED, 'test/{io,features/*/io,system,long}/**'],
        isolate: false,
      }),
      project('isolated', {
        include: ISOLATED,
        experimental: { viteModuleRunner: true },
        fsModuleCache: true,
      }),
      // The same tests for the real and the simulated implementation of each port.
      project('contract', {
        include: ['test/{io,features/*/io}/**/*.test.ts'],
        exclude: [...configDefaults.exclude, ...ISOLATED],
        isolate: !sharesProcesses,
      }),
      // Real servers. A test of the warm-up turns it on again.
      project('system', {
        include: ['test/system/**/*.test.ts'],
        isolate: !sharesProcesses,
        testTimeout: 480_000,
        env: { LOCKSTEP_WARM_UP: 'no' },
      }),
      ...(process.env['TEST_SUITE'] === 'long'
        ? [project('long', { include: ['test/long/**/*.test.ts'] })]
        : []),
    ],
    // Many tests of `npm test` wait more than they compute.
    maxWorkers: availableParallelism() >= 6 ? 4 : sharesProcesses ? 3 : 2,
    sequence: { sequencer: SlowestFirst },
    slowTestThreshold: 5_000,
    reporters: ['summary', 'watchdog', 'recorder'].map((name) => `./test/support/reporters/${name}.ts`),
  },
});
