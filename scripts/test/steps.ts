/** The steps of a test run. Each fulfils with true if it has passed. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { nodeInside } from '../package/node.ts';
import { filesOf, SUITES, type Suite } from './suites.ts';

async function passes(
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

export async function check(): Promise<boolean> {
  const hasPassed = await passes(['npm', 'run', '-s', 'check']);
  console.log(hasPassed ? '✓ types, tidy and lint' : '× types, tidy or lint: see above');
  return hasPassed;
}

/** `args`: parts of the paths of the wanted files, then options for vitest. */
export async function runTests(
  suite: Suite,
  args: readonly string[],
  more: NodeJS.ProcessEnv = {},
): Promise<boolean> {
  const firstOption = args.findIndex((word) => word.startsWith('-'));
  const [parts, options] =
    firstOption === -1 ? [args, []] : [args.slice(0, firstOption), args.slice(firstOption)];
  const files = filesOf(suite).filter(
    (file) => parts.length === 0 || parts.some((part) => file.includes(part)),
  );
  if (files.length === 0)
    console.error(`No file of \`${SUITES[suite].command}\` matches ${parts.join(' or ')}.`);
  const vitest = ['node', 'node_modules/vitest/vitest.mjs', 'run', '--tags-filter', SUITES[suite].tagsFilter];
  return files.length > 0 && passes([...vitest, ...files, ...options], { ...more, TEST_SUITE: suite });
}

/** Tests of sockets and bytes. */
const WITHOUT_LOCKS = [
  'test/base/',
  'test/conformance/wire',
  'io/net/socket-fast-path',
  'io/backchannel/channel.test',
];
const WITH_LOCKS = ['test/runtime/connections/', 'arbiter', 'file-store', 'listener', 'channel'];

/** Repeats some tests with the Node that the packages contain. The long form needs a lock add-on that is built for it. */
export async function runOnPackagedNode(isLong: boolean): Promise<boolean> {
  const node = nodeInside();
  const path = { PATH: `${node}/bin:${process.env['PATH'] ?? ''}` };
  console.log('Repeating the tests of sockets, files and bytes with the Node of the packages.');
  if (!isLong) return runTests('standard', WITHOUT_LOCKS, path);
  try {
    return (
      (await passes(['npm', 'rebuild', 'fs-ext', `--nodedir=${node}`], path)) &&
      (await runTests('standard', [...WITHOUT_LOCKS, ...WITH_LOCKS], path))
    );
  } finally {
    await passes(['npm', 'rebuild', 'fs-ext']);
  }
}
