/** Reads package-lock.json, the one source of the libraries' versions. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

type Ranges = Readonly<Record<string, string>>;

type Entry = Readonly<{
  version: string;
  license?: string;
  integrity?: string;
  dependencies?: Ranges;
  optionalDependencies?: Ranges;
  peerDependencies?: Ranges;
  peerDependenciesMeta?: Readonly<Record<string, Readonly<{ optional?: boolean }>>>;
}>;

/** `ranges`: what the libraries that need it ask for. */
export type Library = Entry & Readonly<{ name: string; ranges: string[] }>;

/** Returns these libraries and all that npm installs for them, on any platform. */
export function lockedLibraries(names: readonly string[]): Library[] {
  const text = readFileSync(join(import.meta.dirname, '../../package-lock.json'), 'utf8');
  const { packages } = JSON.parse(text) as { packages: Record<string, Entry> };
  const found = new Map<string, Library>();
  /** Searches upwards from the directory, as Node does. */
  const add = (name: string, directory: string): Library => {
    const path = `${directory}node_modules/${name}`;
    const entry = packages[path];
    if (entry === undefined && directory === '') throw new Error(`package-lock.json has no ${name}`);
    if (entry === undefined) return add(name, directory.slice(0, directory.lastIndexOf('node_modules/')));
    const known = found.get(`${name}@${entry.version}`);
    if (known !== undefined) return known;
    const library = { ...entry, name, ranges: [] };
    found.set(`${name}@${entry.version}`, library);
    for (const [needed, range] of needsOf(entry)) add(needed, `${path}/`).ranges.push(range);
    return library;
  };
  for (const name of names) add(name, '');
  return [...found.values()].sort((a, b) => a.name.localeCompare(b.name, 'en'));
}

const needsOf = (entry: Entry): [string, string][] => [
  ...Object.entries({ ...entry.dependencies, ...entry.optionalDependencies }),
  ...Object.entries(entry.peerDependencies ?? {}).filter(
    ([name]) => entry.peerDependenciesMeta?.[name]?.optional !== true,
  ),
];
