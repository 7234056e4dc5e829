/**
 * How this checkout differs from the last release for generated programs and conversations. Any other difference fails their test.
 * test/scripts/release-differences.test.ts checks that the changelog and the upgrade checklist have each row. Empty the list after a release.
 */
import type { Fields } from './differences.ts';
import type { Step } from './program.ts';

/** The first difference of a run. `steps`, `earlier`: what the program has done and observed until then. */
export type Divergence = Readonly<{
  steps: readonly Step[];
  earlier: readonly Fields[];
  theirs: Fields;
  ours: Fields;
}>;

export type ReleaseDifference = Readonly<{
  name: string;
  /** A part of its line in CHANGELOG.md. */
  changelog: string;
  /** A part of its row in docs/operate/upgrade.md. */
  checklist: string;
  /** The fields or headers that may differ in any message. */
  fields?: readonly string[];
  /** The program may then take another course, so only ActiveMQ judges the rest. */
  explains?: (divergence: Divergence) => boolean;
}>;

export const RELEASE_DIFFERENCES: readonly ReleaseDifference[] = [];
