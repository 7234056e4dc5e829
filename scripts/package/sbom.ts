/** Makes the SBOM of a package from that of the build, by adding Node.js and whatever else the package contains. */
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { component, idOf, manifestIn, SBOM, type Component } from '../build/sbom.ts';
import { run } from './run.ts';

/** What a Node.js has in `process.versions`. */
export type NodeVersions = Readonly<{ node: string } & Record<string, string>>;

/** Versions of interfaces and data. */
const NO_LIBRARIES = ['modules', 'napi', 'cldr', 'tz', 'unicode'];

/** Adds these components, and removes the npm packages that the tree has neither bundled nor in node_modules. */
export function writeSbom(tree: string, added: readonly Component[]): void {
  const [file, modules] = [join(tree, SBOM), join(tree, 'node_modules')];
  const installed = readdirSync(modules, { recursive: true, encoding: 'utf8' })
    .filter((path) => basename(path) === 'package.json')
    .map((path) => idOf(manifestIn(join(modules, dirname(path)))));
  const document = JSON.parse(readFileSync(file, 'utf8')) as { components: Component[] };
  const kept = document.components.filter(
    (one) =>
      !one.purl.startsWith('pkg:npm/') || one.properties !== undefined || installed.includes(idOf(one)),
  );
  // The file may be a link to that of another package.
  rmSync(file);
  writeFileSync(file, JSON.stringify({ ...document, components: [...kept, ...added] }, null, 2));
  run('chmod', ['644', file]);
}

/** Returns Node.js and the libraries in it. */
export const nodeComponents = ({ node, ...libraries }: NodeVersions): Component[] => [
  {
    ...component('generic', 'node', node, { license: 'MIT' }),
    type: 'application',
    cpe: `cpe:2.3:a:nodejs:node.js:${node}:*:*:*:*:*:*:*`,
  },
  ...Object.entries(libraries)
    .filter(([name, version]) => version !== '' && !NO_LIBRARIES.includes(name))
    .map(([name, version]) => component('generic', name, version, { partOf: 'node' })),
];

/** `directory`: that of a Node.js that runs on this machine. conda-forge has its shared libraries as packages. */
export function localNodeComponents(directory: string): Component[] {
  const about = join(directory, 'conda-meta');
  const shared = (existsSync(about) ? readdirSync(about) : [])
    .filter((file) => file.endsWith('.json') && !file.startsWith('nodejs-'))
    .map(
      (file) =>
        JSON.parse(readFileSync(join(about, file), 'utf8')) as Record<'name' | 'version' | 'license', string>,
    )
    .map(({ name, version, license }) => component('conda', name, version, { license }));
  const versions = run(join(directory, 'bin/node'), ['-p', 'JSON.stringify(process.versions)']);
  // For a shared library, Node may report the version that it was built with.
  const own = nodeComponents(JSON.parse(versions) as NodeVersions).filter(
    ({ name }) => !shared.some((library) => library.name.includes(name)),
  );
  return [...own, ...shared];
}

/** `root`: the files of a Debian system. */
export const debianComponents = (root: string): Component[] =>
  [
    ...readFileSync(join(root, 'var/lib/dpkg/status'), 'utf8').matchAll(
      /^Package: (.+)$[^]*?^Version: (.+)$/gm,
    ),
  ].map(([, name = '', version = '']) => component('deb/debian', name, version));
