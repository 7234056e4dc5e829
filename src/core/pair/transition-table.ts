/**
 * Reads the transition table of PROTOCOL.md §3 back from the machine: every transition that leaves a state or has a
 * row of its own, with the row's *when*. Only the test that compares them with the page and the diagram in the
 * manual use this.
 */
import { pairMachine } from './machine.ts';

export type TransitionRow = Readonly<{ from: string; when: string; to: string }>;

/** The fields that are read of xstate's nodes, whose own type contains `any`. */
type Node = Readonly<{
  path: readonly string[];
  transitions: ReadonlyMap<string, readonly Transition[]>;
  always?: readonly Transition[] | undefined;
  states: Readonly<Record<string, Node>>;
}>;
type Transition = Readonly<{ target?: readonly Node[] | undefined; description?: string | undefined }>;

const top = (node: Node): string => node.path[0] ?? 'each';

/** Returns each row once, sorted. */
export function transitionTable(): TransitionRow[] {
  const rows = new Map<string, TransitionRow>();
  const visit = (node: Node): void => {
    for (const transition of [...[...node.transitions.values()].flat(), ...(node.always ?? [])])
      for (const target of transition.target ?? []) {
        if (top(target) === top(node) && transition.description === undefined) continue;
        const row = { from: top(node), when: transition.description ?? '(no description)', to: top(target) };
        rows.set(rowText(row), row);
      }
    for (const child of Object.values(node.states)) visit(child);
  };
  visit(pairMachine.root);
  return [...rows.values()].sort((a, b) => (rowText(a) < rowText(b) ? -1 : 1));
}

export const rowText = ({ from, when, to }: TransitionRow): string => `${from} | ${when} | ${to}`;
