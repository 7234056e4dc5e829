/** The steps of a test run. Each fulfils with true if it has passed. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import type { TestNode } from '../node/versions.ts';
import { filesOf, SUITES, type Suite } from './suites.ts';

export async function passes(
  [program = '', ...args]: readonly string[],
  more: NodeJS.ProcessEnv = {},
): Promise<boolean> {
  const child = spawn(program, args, {
    stdio: ['ignore', 'inherit', 'inherit'],
    env: { ...process.env, ...more },
  });
  const [code] = (await once(child, 'close')) as [number | null];
  return code === 0;
}

export const build = (): Promise<boolean> => passes(['npm', 'run', '-s', 'build']);

/** `args`: parts of the paths of the wanted files, then options for vitest. */
export async function runTests(suite: Suite, args: readonly string[], node: TestNode): Promise<boolean> {
  console.log(`The tests of \`${SUITES[suite].command}\` run on ${node.text}.`);
  const firstOption = args.findIndex((word) => word.startsWith('-'));
  const [parts, options] =
    firstOption === -1 ? [args, []] : [args.slice(0, firstOption), args.slice(firstOption)];
  const files = filesOf(suite).filter(
    (file) => parts.length === 0 || parts.some((part) => file.includes(part)),
  );
  if (files.length === 0)
    console.error(`No file of \`${SUITES[suite].command}\` matches ${parts.join(' or ')}.`);
  const vitest = [
    node.program,
    'node_modules/vitest/vitest.mjs',
    'run',
    '--tags-filter',
    SUITES[suite].tagsFilter,
  ];
  return (
    files.length > 0 && passes([...vitest, ...files, ...options], { ...node.environment, TEST_SUITE: suite })
  );
}
