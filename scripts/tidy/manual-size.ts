/** Checks that the hand-written manual stays short. */
import { join, relative } from 'node:path';
import { filesBelow, type Finding, type Project } from './project.ts';

export const MANUAL_BUDGET = { pages: 48, words: 68_000 } as const;

/** Tables for look-up, which are generated or follow the code row by row. */
const LOOK_UP = /^reference\/(api|conformance|errors|events|exit-codes|options)\.md$/;
/** Pages for contributors. The guarantees are for users. */
const FOR_CONTRIBUTORS = /^internals\/(?!guarantees\.md)/;
const GENERATED_PART = /<!-- [^]*?<!-- (?:end|\/\w+) -->/g;

/** Code counts, but generated parts and marks such as the bars of a table don't. */
export function manualSize({ root, read }: Project): Readonly<{ pages: number; words: number }> {
  const texts = filesBelow(join(root, 'docs'), '.md')
    .map((file) => relative(join(root, 'docs'), file))
    .filter((page) => !LOOK_UP.test(page) && !FOR_CONTRIBUTORS.test(page))
    .map((page) => (read(`docs/${page}`) ?? '').replace(GENERATED_PART, ''));
  const words = texts.flatMap((text) => text.split(/\s+/)).filter((word) => /[\p{L}\p{N}]/u.test(word));
  return { pages: texts.length, words: words.length };
}

export function manualBudget(project: Project): Finding[] {
  const size = manualSize(project);
  return (['pages', 'words'] as const)
    .filter((unit) => size[unit] > MANUAL_BUDGET[unit])
    .map((unit) => ({
      file: 'docs/README.md',
      line: 1,
      text: `the manual has ${size[unit]} ${unit}, and may have ${MANUAL_BUDGET[unit]}; merge pages or leave things out`,
    }));
}
