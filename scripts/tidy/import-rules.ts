/**
 * The rules for imports in src/, in the form that dependency-cruiser takes. Imports of types count too. Source: "Source
 * code" in docs/internals/architecture.md.
 */
import type { IForbiddenRuleType } from 'dependency-cruiser';

type Area = Readonly<{
  /** The other areas that it may import. `core` stands for all its directories, `options` for any options.ts. */
  may: readonly string[];
  /** The packages and modules of Node that it may import, each only in these files. Without this, it may import all. */
  packages?: Readonly<Record<string, readonly string[]>>;
}>;

const NONE = {};

const AREAS: Readonly<Record<string, Area>> = {
  base: { may: [], packages: { buffer: ['utf8-check'], '@exodus/bytes': ['decode-text'] } },
  reports: { may: ['base'] },
  'core/pair': {
    may: ['base'],
    packages: { xstate: ['machine', 'machine-setup', 'step', 'transition-table'], zlib: ['record'] },
  },
  'core/replication': { may: ['base', 'core/pair'], packages: { zlib: ['entry'] } },
  'core/archive': { may: ['base', 'core/pair', 'core/replication'], packages: NONE },
  'core/witness': { may: ['base', 'core/pair'], packages: NONE },
  // Only hash functions, which are pure.
  'core/access': { may: ['base'], packages: { crypto: ['hashes'] } },
  'core/doctor': { may: ['base', 'core/pair'], packages: NONE },
  'core/verdict': { may: ['base', 'core/pair'], packages: NONE },
  'core/events': { may: ['base', 'core/verdict'], packages: NONE },
  'core/amqp': { may: ['base'], packages: NONE },
  'core/selector': { may: ['base'], packages: NONE },
  'core/broker': { may: ['base', 'core/pair', 'core/access', 'core/amqp', 'core/selector'], packages: NONE },
  'core/trace': { may: ['base', 'core/broker'], packages: NONE },
  'core/translation': { may: ['base', 'core/amqp', 'core/broker'], packages: NONE },
  'core/mqtt': { may: ['base', 'core/broker', 'core/translation'], packages: NONE },
  'core/openwire': { may: ['base', 'core/amqp', 'core/translation'], packages: { zlib: ['messages'] } },
  'core/stomp': { may: ['base', 'core/translation'], packages: NONE },
  'core/amqp091': { may: ['base', 'core/amqp', 'core/broker', 'core/translation'], packages: NONE },
  ports: { may: ['base', 'core'], packages: NONE },
  'migrations/state': { may: ['base', 'core'], packages: NONE },
  'migrations/files': { may: [] },
  runtime: { may: ['base', 'core', 'ports', 'migrations/state'], packages: NONE },
  io: { may: ['base', 'core', 'ports', 'migrations/files'] },
  profile: { may: ['base', 'io/platform', 'options'] },
  setup: {
    may: [
      'base',
      'core/access',
      'core/translation',
      'io/certificates',
      'io/platform',
      'io/system',
      'io/witness-client',
      'profile',
    ],
  },
  admin: {
    may: ['base', 'core', 'ports', 'runtime', 'io/tls-port'],
  },
  rescue: { may: ['base', 'core', 'ports', 'io'] },
  archive: { may: ['base', 'core', 'ports', 'runtime/metadata', 'runtime/queues', 'io', 'admin', 'rescue'] },
  client: { may: ['base', 'core/mqtt'] },
  tasks: { may: [], packages: NONE },
  manual: { may: [], packages: { marked: ['page'], minisearch: ['search'] } },
  drill: { may: ['base', 'client'] },
  server: { may: ['base', 'core', 'ports', 'runtime', 'io', 'profile', 'admin', 'rescue', 'features'] },
  web: { may: ['base', 'core/events', 'core/verdict', 'admin', 'server', 'tasks', 'manual'] },
  cli: {
    may: [
      ...[
        'base',
        'core/access',
        'core/doctor',
        'core/events',
        'core/mqtt',
        'core/pair',
        'core/selector',
        'core/trace',
        'core/translation',
        'core/verdict',
      ],
      ...[
        'io/credentials',
        'io/events',
        'io/log',
        'io/passwords',
        'io/platform',
        'io/side-process',
        'io/system',
        'io/witness',
      ],
      ...[
        'profile',
        'setup',
        'admin',
        'client',
        'drill',
        'tasks',
        'manual',
        'rescue',
        'archive',
        'server',
        'features',
        'verify',
      ],
    ],
  },
  'verify/simulator': { may: ['base', 'core', 'ports', 'runtime', 'features/forwards'], packages: NONE },
  'verify/explorer': { may: ['base', 'core'], packages: NONE },
};

/** The layers of a feature, each with those that it may import. */
const FEATURE_LAYERS: Readonly<Record<string, readonly string[]>> = {
  core: [],
  ports: ['core'],
  runtime: ['core', 'ports'],
  io: ['core', 'ports'],
  server: ['core', 'ports', 'runtime', 'io'],
  cli: ['core', 'io', 'server'],
};

/** The directories of the broker, each with those that it may import. The files beside them may import all. */
const BROKER: Readonly<Record<string, readonly string[]>> = {
  operations: [],
  topics: [],
  xa: ['operations', 'checkpoint'],
  exchanges: ['operations', 'checkpoint'],
  checkpoint: ['operations'],
  queues: ['operations', 'checkpoint'],
  retained: ['operations', 'topics', 'checkpoint'],
  sessions: ['operations', 'checkpoint', 'queues', 'retained'],
  groups: ['operations', 'topics', 'checkpoint', 'queues', 'sessions'],
  consumers: ['operations', 'queues', 'groups'],
};

const SOURCE = '^src/';
const FEATURE = '^src/features/[^/]+/';
const ENTRY = ['/(index|options)\\.ts$', `${FEATURE}ports\\.ts$`];

const inArea = (area: string): string => (area === 'options' ? '/options\\.ts$' : `^src/${area}/`);
/** A feature's options.ts belongs to its core. */
const inLayer = (layer: string): string =>
  `${FEATURE}${layer === 'core' ? '(core/|options\\.ts)' : `${layer}[/.]`}`;
const isPackage = (name: string): string[] => [`^(node:)?${name}$`, `node_modules/${name}/`];

type Rule = IForbiddenRuleType & Readonly<{ comment: string }>;
type Side = Readonly<{
  path?: string | string[];
  pathNot?: string | string[];
  circular?: true;
  dependencyTypesNot?: ['type-only'];
}>;

const rule = (name: string, comment: string, from: Side, to: Side): Rule => ({
  name,
  comment,
  severity: 'error',
  from,
  to,
});

/** The reports come with `base`. Another rule leaves the pure parts only their types. */
const withReports = (areas: readonly string[]): readonly string[] =>
  areas.includes('base') ? [...areas, 'reports'] : areas;

function areaRules([area, { may, packages }]: readonly [string, Area]): Rule[] {
  const from = { path: inArea(area) };
  const rules = [
    rule(`imports-of-${area}`, `src/${area} may import ${may.join(', ') || 'nothing'}`, from, {
      path: SOURCE,
      pathNot: [area, ...withReports(may)].map(inArea),
    }),
    rule(`entries-for-${area}`, 'that file is private to its directory; import its index.ts', from, {
      path: SOURCE,
      pathNot: [
        inArea(area),
        ...ENTRY,
        ...(area === 'cli' ? [inLayer('cli')] : []),
        ...(area === 'server' ? [`${FEATURE}server/[^/]+-endpoints?\\.ts$`] : []),
      ],
    }),
  ];
  if (packages === undefined) return rules;
  return [
    ...rules,
    rule(`packages-of-${area}`, 'put what needs it behind a port in src/io', from, {
      pathNot: [SOURCE, ...Object.keys(packages).flatMap(isPackage)],
    }),
    ...Object.entries(packages).map(([name, files]) =>
      rule(
        `${name}-in-${area}`,
        `only ${files.map((file) => `${file}.ts`).join(', ')} may import it`,
        { ...from, pathNot: files.map((file) => `^src/${area}/${file}\\.ts$`) },
        { path: isPackage(name) },
      ),
    ),
  ];
}

/** A layer of a feature follows the rules of the area with the same name. */
function layerRules([layer, layers]: readonly [string, readonly string[]]): Rule[] {
  const from = { path: inLayer(layer) };
  const { may, packages } = AREAS[layer] ?? { may: ['base'], packages: NONE };
  const areas = [layer, ...withReports(may).filter((area) => area !== 'features')];
  const isPartOfArea = layer === 'server' || layer === 'cli';
  return [
    rule(`imports-of-feature-${layer}`, `the ${layer} of a feature may import ${areas.join(', ')}`, from, {
      path: SOURCE,
      pathNot: [...areas.map(inArea), ...[layer, ...layers].map(inLayer)],
    }),
    rule(
      `entries-for-feature-${layer}`,
      'that file is private to its directory; import its index.ts',
      { path: inLayer(layer).replace('[^/]+', '([^/]+)') },
      {
        path: SOURCE,
        pathNot: [inLayer(layer).replace('[^/]+', '$1'), ...ENTRY, ...(isPartOfArea ? [inArea(layer)] : [])],
      },
    ),
    ...(packages === undefined
      ? []
      : [
          rule(`packages-of-feature-${layer}`, "put what needs it behind a port in the feature's io", from, {
            pathNot: SOURCE,
          }),
        ]),
  ];
}

export const IMPORT_RULES: readonly Rule[] = [
  rule(
    'no-cycles',
    'this closes a cycle; move what the files share to a file of its own',
    { path: SOURCE },
    { circular: true },
  ),
  ...Object.entries(AREAS).flatMap(areaRules),
  ...Object.entries(FEATURE_LAYERS).flatMap(layerRules),
  ...Object.entries(BROKER).map(([name, may]) =>
    rule(
      `imports-of-broker-${name}`,
      `within the broker, ${name} may import ${may.join(', ') || 'nothing'}`,
      { path: inArea(`core/broker/${name}`) },
      { path: inArea('core/broker'), pathNot: [name, ...may].map((other) => inArea(`core/broker/${other}`)) },
    ),
  ),
  rule(
    'between-features',
    'a feature may import alerts, and services also repositories',
    { path: '^src/features/([^/]+)/', pathNot: inArea('features/services') },
    { path: FEATURE, pathNot: ['^src/features/$1/', inArea('features/alerts')] },
  ),
  rule(
    'services-and-forwards',
    'services may import only the features alerts and repositories',
    { path: inArea('features/services') },
    { path: FEATURE, pathNot: inArea('features/(services|alerts|repositories)') },
  ),
  rule(
    'verify-only-in-cli',
    'only src/cli/verify may import the simulator and the explorer',
    { path: SOURCE, pathNot: [inArea('verify'), inArea('cli/verify')] },
    { path: inArea('verify') },
  ),
  rule(
    'types-of-reports',
    'the schemas need zod, so this part may import only their types',
    { path: ['core', 'ports', 'runtime'].flatMap((name) => [inArea(name), inLayer(name)]) },
    { path: inArea('reports'), dependencyTypesNot: ['type-only'] },
  ),
  rule(
    'one-protocol',
    'the rest of the runtime is for all protocols, so only a directory mqtt/ may import it',
    { path: [inArea('runtime'), inLayer('runtime')], pathNot: '/mqtt/' },
    { path: inArea('core/mqtt') },
  ),
  rule(
    'jms-layer',
    'the JMS layer knows no wire format',
    { path: inArea('runtime/connections/jms') },
    { path: inArea('(core|runtime/connections)/(amqp|openwire|stomp)') },
  ),
  rule(
    'known-directories',
    'the importing file is in no known directory; move it, or add the directory to scripts/tidy/import-rules.ts',
    {
      path: SOURCE,
      pathNot: [...Object.keys(AREAS).map(inArea), ...Object.keys(FEATURE_LAYERS).map(inLayer)],
    },
    {},
  ),
  rule(
    'known-broker-directories',
    'the importing file is in no known directory of the broker; add it to scripts/tidy/import-rules.ts',
    {
      path: '^src/core/broker/[^/]+/',
      pathNot: Object.keys(BROKER).map((name) => inArea(`core/broker/${name}`)),
    },
    {},
  ),
];
