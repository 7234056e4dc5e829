/**
 * Marks the options that are live: a running server takes their new values into effect. The code that uses such an
 * option must follow `RunningProfile`. All other options need a restart.
 */
import type { AnyOption, OptionTree } from '../base/index.ts';

/** Marks an option with everything below it, or all options of a section. */
export function live<T extends AnyOption | OptionTree>(node: T): T {
  if (typeof node.kind === 'string') return { ...node, isLive: true };
  const marked = Object.entries(node).map(([name, below]: [string, AnyOption | OptionTree]) => [
    name,
    live(below),
  ]);
  return Object.fromEntries(marked) as T; // The same names, each with the same option.
}
