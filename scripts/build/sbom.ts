/**
 * The software bill of materials (SBOM) of an installation with npm, in the format CycloneDX 1.5. The other packages
 * derive theirs from it: see scripts/package/sbom.ts.
 */
import { readFileSync } from 'node:fs';
import { UNBUNDLED } from './libraries.ts';
import { lockedLibraries, type Library } from './lock-file.ts';

export const SBOM = 'dist/sbom.cdx.json';

export type Component = Readonly<{
  type: 'library' | 'application';
  name: string;
  version: string;
  purl: string;
  cpe?: string;
  licenses?: readonly Readonly<{ expression: string }>[];
  hashes?: readonly Readonly<{ alg: string; content: string }>[];
  /** Only for a library that is bundled or compiled into something else. */
  properties?: readonly Readonly<{ name: 'lockstep:part-of'; value: string }>[];
}>;

type Details = Readonly<Partial<Record<'license' | 'partOf', string | undefined>>>;

/** `kind`: the type of its package URL, and the namespace if it has one. */
export const component = (
  kind: string,
  name: string,
  version: string,
  { license, partOf }: Details = {},
): Component => ({
  type: 'library',
  name,
  version,
  purl: `pkg:${kind}/${name.split('/').map(encodeURIComponent).join('/')}@${encodeURIComponent(version)}`,
  ...(license === undefined ? {} : { licenses: [{ expression: license }] }),
  ...(partOf === undefined ? {} : { properties: [{ name: 'lockstep:part-of', value: partOf }] }),
});

/** The C libraries in lmdb's add-on: the name, the licence, and a source file with the parts of the version. */
const IN_LMDB = [
  ['liblmdb', 'OLDAP-2.8', 'lmdb/libraries/liblmdb/lmdb.h', /(?<=#define MDB_VERSION_[A-Z]+\s+)\d+/g],
  ['chacha', undefined, 'lmdb/libraries/liblmdb/chacha8.c', /(?<=version )\d+/g],
  ['lz4', 'BSD-2-Clause', 'lz4/lib/lz4.h', /(?<=#define LZ4_VERSION_[A-Z]+\s+)\d+/g],
] as const;

type Manifest = Readonly<{ name: string; version: string; license: string; dependencies: object }>;

export const manifestIn = (directory: string): Manifest =>
  JSON.parse(readFileSync(`${directory}/package.json`, 'utf8')) as Manifest;

export const idOf = ({ name, version }: Pick<Component, 'name' | 'version'>): string => `${name}@${version}`;

/** `bundled`: the directories of the libraries that are bundled into dist/. */
export function sbom(bundled: readonly string[]): string {
  const { name, version, license, dependencies } = manifestIn('.');
  const inDist = new Set(bundled.map(manifestIn).map(idOf));
  const libraries = lockedLibraries([...Object.keys(dependencies), ...UNBUNDLED]);
  const unlocked = [...inDist].filter((id) => !libraries.map(idOf).includes(id));
  if (unlocked.length > 0)
    throw new Error(`node_modules has ${unlocked.join(', ')}, unlike package-lock.json. Run npm ci`);
  const document = {
    bomFormat: 'CycloneDX',
    specVersion: '1.5',
    version: 1,
    metadata: { component: { ...component('npm', name, version, { license }), type: 'application' } },
    components: [
      ...libraries.map((library) => npmComponent(library, inDist.has(idOf(library)))),
      ...IN_LMDB.map(nativeComponent),
    ],
  };
  return JSON.stringify(document, null, 2);
}

const npmComponent = ({ name, version, license, integrity }: Library, isBundled: boolean): Component => ({
  ...component('npm', name, version, { license, partOf: isBundled ? 'dist' : undefined }),
  hashes: (integrity?.match(/(?<=sha512-)\S+/g) ?? []).map((sum) => ({
    alg: 'SHA-512',
    content: Buffer.from(sum, 'base64').toString('hex'),
  })),
});

function nativeComponent([name, license, file, pattern]: (typeof IN_LMDB)[number]): Component {
  const parts = readFileSync(`node_modules/lmdb/dependencies/${file}`, 'utf8').match(pattern);
  if (parts === null) throw new Error(`lmdb's ${file} has no version`);
  return component('generic', name, parts.join('.'), { license, partOf: 'lmdb' });
}
