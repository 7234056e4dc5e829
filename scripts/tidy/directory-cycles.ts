/** Finds neighbouring directories that import each other, which dependency-cruiser can't tell from their parent's imports. */
import type { IModule } from 'dependency-cruiser';
import type { Finding } from './project.ts';

/** The directories of src/ itself follow the table of areas instead, in which `server` and `features` need each other. */
export function directoryCycles(modules: readonly IModule[]): Finding[] {
  const graph = new Map<string, Set<string>>();
  for (const { source, dependencies } of modules)
    for (const { resolved } of dependencies) {
      const [from, to] = [source.split('/'), resolved.split('/')];
      const depth = from.findIndex((name, n) => name !== to[n]) + 1;
      if (depth < 3 || depth === from.length || depth === to.length) continue;
      const directory = from.slice(0, depth).join('/');
      graph.set(directory, (graph.get(directory) ?? new Set<string>()).add(to.slice(0, depth).join('/')));
    }
  return [...graph].flatMap(([directory, imported]) => {
    // A loop over a set includes elements that are added during the loop.
    const reached = new Set(imported);
    for (const other of reached) for (const next of graph.get(other) ?? []) reached.add(next);
    const text = 'this directory is part of a cycle; let an interface say what one needs of the other';
    return reached.has(directory) ? [{ file: directory, line: 1, text }] : [];
  });
}
