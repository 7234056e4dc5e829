/**
 * Marks the options that are editable in the web console. A profile also names programs, their users and files,
 * and hosts that receive a password. Those are changed only in the file, because the
 * console must not let operators run programs or read passwords. The same applies to every section in which a
 * mistake could break up the pair or lock out its operators.
 */
import type { AnyOption, OptionTree } from '../base/index.ts';

/** Marks a whole section, except for its paths and secrets. */
export function editable<T extends OptionTree>(section: T): T {
  const marked = Object.entries(section).map(([name, node]) => [
    name,
    isLeaf(node) ? editableOption(node) : editable(node),
  ]);
  return Object.fromEntries(marked) as T; // The same names, each with the same option.
}

function editableOption(option: AnyOption): AnyOption {
  if (option.kind === 'named')
    return { ...option, of: isLeaf(option.of) ? editableOption(option.of) : editable(option.of) };
  return { ...option, isChangeable: option.kind !== 'text' || option.form === 'plain' };
}

const isLeaf = (node: AnyOption | OptionTree): node is AnyOption => typeof node.kind === 'string';
