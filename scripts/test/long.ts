/** `npm run test:long` runs the files that have not passed at this commit yet. Source: docs/internals/testing.md. */
import { parseArgs } from 'node:util';
import { chosenNode } from '../node/versions.ts';
import { OPTIONS, runGroups, type Group } from './groups.ts';
import { runTests } from './steps.ts';
import { filesOf, SUITES, type Suite } from './suites.ts';

export async function runLong(args: string[]): Promise<boolean> {
  const given = Object.keys(parseArgs({ args, options: OPTIONS, strict: false }).values);
  // With options for vitest, only a part of each file may run, so the results don't count.
  if (given.some((name) => !(name in OPTIONS))) return runTests('long', args, chosenNode('packages'));
  const { values, positionals: words } = parseArgs({ args, options: OPTIONS, allowPositionals: true });
  return runGroups([testGroup('long')], {
    ...values,
    isWanted: ({ file }) => words.length === 0 || words.some((word) => file.includes(word)),
  });
}

/** The tests of a suite on the Node of the packages. */
export function testGroup(suite: Suite): Group {
  const node = chosenNode('packages');
  return {
    name: `${SUITES[suite].command} on ${node.text}`,
    files: filesOf(suite).sort(),
    lacks: [],
    run: (due, recording) => {
      const environment = { ...node.environment, TEST_RESULTS: JSON.stringify(recording) };
      return runTests(suite, due, { ...node, environment });
    },
  };
}
