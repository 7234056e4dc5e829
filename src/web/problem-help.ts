/** The section of the manual for each cause. The build puts in the result, so the page has no code that finds problems. */
import { PROBLEM_CAUSES } from '../core/verdict/index.ts';

export const PROBLEM_HELP: Readonly<Partial<Record<string, string>>> = Object.fromEntries(
  Array.from(PROBLEM_CAUSES, ([cause, { help }]) => [cause, help]),
);
