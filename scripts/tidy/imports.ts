/**
 * Checks which directories may import which others, and that every file is imported somewhere. Source:
 * "Source code" in docs/ARCHITECTURE.md.
 */
import { dirname, join, normalize } from 'node:path';
import ts from 'typescript';
import { at, type Finding, type Project, type Source } from './project.ts';

type Area = Readonly<{
  /** Areas whose index.ts it may import. `options`: the options.ts of any directory. */
  may: readonly string[];
  /** Packages and `node:` modules; `*` for all. After `@` follows the only file that may import it. */
  packages: readonly string[];
}>;

/** Longer names first, because a file belongs to the first match. */
export const AREAS: Readonly<Record<string, Area>> = {
  'core/pair': { may: ['base'], packages: ['xstate', 'node:zlib'] },
  'core/replication': { may: ['base', 'core/pair'], packages: ['node:zlib'] },
  'core/witness': { may: ['base', 'core/pair'], packages: [] },
  'core/access': { may: ['base'], packages: ['node:crypto'] },
  'core/broker': { may: ['base', 'core/pair', 'core/access'], packages: [] },
  'core/doctor': { may: ['base', 'core/pair'], packages: [] },
  'core/verdict': { may: ['base', 'core/pair'], packages: [] },
  'core/events': { may: [], packages: [] },
  'features/alerts/core': { may: ['base', 'core/events'], packages: [] },
  'features/forwards/core': { may: ['base', 'core/access'], packages: [] },
  'features/services/core': { may: ['base'], packages: [] },
  'features/repositories/core': { may: ['base'], packages: [] },
  'core/mqtt': { may: ['base', 'core/broker'], packages: [] },
  base: { may: [], packages: [] },
  ports: { may: ['base', 'core'], packages: [] },
  runtime: { may: ['base', 'core', 'ports'], packages: [] },
  simulator: { may: ['base', 'core', 'ports', 'runtime'], packages: [] },
  explorer: { may: ['base', 'core'], packages: [] },
  io: { may: ['base', 'core', 'ports'], packages: ['*'] },
  profile: { may: ['base', 'options'], packages: ['*'] },
  setup: {
    may: ['base', 'core/access', 'io/certificates', 'io/system', 'io/witness-client', 'profile'],
    packages: ['*'],
  },
  admin: { may: ['base', 'core', 'ports', 'runtime', 'io/tls-port'], packages: ['*'] },
  client: { may: ['base', 'core/mqtt'], packages: ['*'] },
  drill: { may: ['base', 'client'], packages: ['*'] },
  rescue: { may: ['base', 'core', 'ports', 'io'], packages: ['*'] },
  server: { may: ['base', 'core', 'ports', 'runtime', 'io', 'profile', 'admin', 'rescue'], packages: ['*'] },
  web: { may: ['admin', 'base', 'core/events', 'core/verdict', 'server'], packages: ['*'] },
  cli: {
    may: [
      'base',
      'profile',
      'setup',
      'admin',
      'core/doctor',
      'core/events',
      'core/mqtt',
      'core/pair',
      'features/alerts/core',
      'core/verdict',
      'io/log',
      'io/credentials',
      'io/events',
      'features/forwards/io',
      'io/passwords',
      'features/services/io/registry',
      'io/side-process',
      'io/system',
      'io/witness',
      'client',
      'drill',
      'rescue',
      'server',
      'simulator',
      'explorer',
    ],
    packages: ['*'],
  },
};

/** Files that are the only ones to import a library, even if their directory may use it. */
const ONLY_IN: Readonly<Record<string, readonly string[]>> = {
  xstate: [
    'core/pair/machine.ts',
    'core/pair/machine-setup.ts',
    'core/pair/step.ts',
    'core/pair/transition-table.ts',
  ],
  'node:zlib': ['core/replication/entry.ts', 'core/pair/record.ts'],
  // Only hash functions, which are pure.
  'node:crypto': ['core/access/hashes.ts'],
};

/**
 * Only these directories of the runtime may know a protocol, because the code for all protocols must not depend
 * on a single one.
 */
const PROTOCOL_IN: Readonly<Record<string, readonly string[]>> = {
  'core/mqtt': ['runtime/connections/mqtt', 'features/forwards/runtime/mqtt'],
};

type Import = Readonly<{ specifier: string; offset: number; file: string | null }>;

export function importDirections({ sources }: Project): Finding[] {
  return sources.flatMap((source) => {
    const from = areaOf(source.path);
    if (!source.path.startsWith('src/')) return [];
    if (from === null)
      return [
        at(
          source,
          0,
          'is not in a known directory; move it, or add the directory to scripts/tidy/imports.ts and docs/ARCHITECTURE.md',
        ),
      ];
    return importsOf(source).flatMap((found) => {
      const fault =
        found.file === null ? packageFault(source, from, found) : directionFault(source, from, found.file);
      return fault === null ? [] : [at(source, found.offset, fault)];
    });
  });
}

function directionFault(source: Source, from: string, file: string): string | null {
  const to = areaOf(file);
  if (to === from) return null;
  const only = PROTOCOL_IN[to ?? ''];
  if (
    from === 'runtime' &&
    only !== undefined &&
    !only.some((room) => source.path.startsWith(`src/${room}/`))
  )
    return `src/${to} may be imported only by src/${only.join(' and src/')}; the rest of the runtime is for all protocols`;
  const may = AREAS[from]?.may ?? [];
  if (may.includes('options') && file.endsWith('/options.ts')) return null;
  if (to === null || !may.some((area) => `src/${area}/` === file.slice(0, area.length + 5)))
    return `src/${from} must not import ${file}; it may import ${may.join(', ') || 'nothing'}`;
  if (!/\/(index|options)\.ts$/.test(file)) return `${file} is private to its directory; import its index.ts`;
  return null;
}

function packageFault(source: Source, from: string, { specifier }: Import): string | null {
  const name = specifier.startsWith('node:')
    ? specifier
    : specifier
        .split('/')
        .slice(0, specifier.startsWith('@') ? 2 : 1)
        .join('/');
  const packages = AREAS[from]?.packages ?? [];
  if (!packages.includes('*') && !packages.includes(name))
    return `src/${from} must not import ${name}; put what needs it behind a port in src/io`;
  const only = ONLY_IN[name];
  if (packages.includes('*') || only === undefined || only.some((file) => source.path === `src/${file}`))
    return null;
  return `${name} may be imported only by ${only.join(', ')}; use their exports`;
}

/** An index.ts must name its exports. */
export const starExports = ({ sources }: Project): Finding[] =>
  sources.flatMap((source) =>
    source.tree.statements
      .filter((statement) => ts.isExportDeclaration(statement) && statement.exportClause === undefined)
      .map((statement) =>
        at(source, statement.getStart(), 'export * hides what an index.ts exports; list the names'),
      ),
  );

/** Files that are started or bundled directly. */
const STARTED = /main\.tsx?$|^src\/web\/first\.tsx$/;

/** Returns the files of `src` that no other file imports. */
export function unusedFiles({ sources }: Project): Finding[] {
  const imported = new Set(sources.flatMap((source) => importsOf(source).map(({ file }) => file)));
  return sources
    .filter(({ path }) => path.startsWith('src/') && !STARTED.test(path) && !imported.has(path))
    .map((source) => at(source, 0, 'this file is never imported; use it or delete it'));
}

function importsOf(source: Source): Import[] {
  return ts.preProcessFile(source.text, true, true).importedFiles.map(({ fileName, pos }) => ({
    specifier: fileName,
    offset: pos,
    file: fileName.startsWith('.') ? normalize(join(dirname(source.path), fileName)) : null,
  }));
}

/** Returns the imports of the project's own files, with their position in the source. */
export const filesImportedBy = (source: Source): { file: string; offset: number }[] =>
  importsOf(source).flatMap(({ file, offset }) => (file === null ? [] : [{ file, offset }]));

const areaOf = (path: string): string | null =>
  Object.keys(AREAS).find((area) => path.startsWith(`src/${area}/`)) ?? null;
