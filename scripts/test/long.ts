/** `npm run test:long` runs the files that have not passed at this commit yet. Source: docs/internals/testing.md. */
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import {
  chosenNode,
  nodeNamed,
  OLDEST_VERSION,
  OTHER_VERSIONS,
  whyOnlyOwnNode,
  type TestNode,
} from '../node/versions.ts';
import { OPTIONS, runGroups, type Group } from './groups.ts';
import { runTests } from './steps.ts';
import { filesOf, SUITES, type Suite } from './suites.ts';

export async function runLong(args: string[]): Promise<boolean> {
  const given = Object.keys(parseArgs({ args, options: OPTIONS, strict: false }).values);
  // With options for vitest, only a part of each file may run, so the results don't count.
  if (given.some((name) => !(name in OPTIONS))) return runTests('long', args, chosenNode('packages'));
  const { values, positionals: words } = parseArgs({ args, options: OPTIONS, allowPositionals: true });
  return runGroups([longForms(), ...sweepOnOldest(), ...(words.length === 0 ? otherVersions() : [])], {
    ...values,
    isWanted: ({ file }) => words.length === 0 || words.some((word) => file.includes(word)),
  });
}

const testGroup = (
  name: string,
  suite: Suite,
  node: () => TestNode,
  files = filesOf(suite).sort(),
): Group => ({
  name,
  files,
  lacks: [],
  run: async (due, recording) => {
    const chosen = node();
    const environment = { ...chosen.environment, TEST_RESULTS: JSON.stringify(recording) };
    return runTests(suite, due, { ...chosen, environment });
  },
});

export function longForms(): Group {
  const node = chosenNode('packages');
  return testGroup(`long forms on ${node.text}`, 'long', () => node);
}

/** The limits of Node and its libraries differ between its versions. */
export function sweepOnOldest(): Group[] {
  if (whyOnlyOwnNode() !== null || process.env['TEST_NODE'] !== undefined) return [];
  const files = [join('test', 'system', 'limit-sweep.test.ts')];
  return [
    testGroup(`the sweep of limits on Node ${OLDEST_VERSION}`, 'long', () => nodeOf(OLDEST_VERSION), files),
  ];
}

const nodeOf = (major: string): TestNode => nodeNamed(OTHER_VERSIONS.includes(major) ? major : 'own');

export const testsOnNode = (major: string): Group[] =>
  (['standard', 'slow'] as const).map((suite) =>
    testGroup(`${SUITES[suite].command} on Node ${major}`, suite, () => nodeOf(major)),
  );

function otherVersions(): Group[] {
  const why = whyOnlyOwnNode();
  if (why !== null) console.error(`Node ${OTHER_VERSIONS.join(', ')} are not tested, because ${why}.`);
  return why === null ? OTHER_VERSIONS.flatMap(testsOnNode) : [];
}
