/**
 * Runs one suite of tests: see suites.ts. Further words select files,
 * and options go to vitest: `npm run test:slow -- takeover -t SIGSTOP`. `--install` only installs what the suite needs.
 */
import { join } from 'node:path';
import { errorText } from '../../src/base/index.ts';
import { fileLocks } from '../../src/io/platform/fs-ext.ts';
import { chosenNode } from '../node/versions.ts';
import { runLong } from './long.ts';
import { installMissing, isRoot, missingText, requirementsIn } from './requirements.ts';
import { build, runTests } from './steps.ts';
import { isSuite, SUITES, type Suite } from './suites.ts';

const [name, ...args] = process.argv.slice(2);
if (!isSuite(name)) throw new Error(`expected one of ${Object.keys(SUITES).join(', ')}`);
const needsPrograms = SUITES[name].packageLists.length > 0;
const isFullRun = args.length === 0;
process.chdir(join(import.meta.dirname, '../..'));
// Debian puts some servers there, and leaves it out of the path of other users than root.
if (needsPrograms) process.env['PATH'] = `${process.env['PATH'] ?? ''}:/usr/sbin`;

console.log(`${SUITES[name].command}: ${SUITES[name].contents}.`);
const missing = installMissing(SUITES[name].packageLists.flatMap(requirementsIn));
if (missing.length > 0) console.error(missingText(missing));
if (needsPrograms && !isRoot)
  console.error('Without root, the tests with mounts, networks of their own and systemd are skipped.');
if (args.includes('--install') || (isFullRun && missing.length > 0)) process.exit(missing.length > 0 ? 1 : 0);

const hasPassed = hasFileLocks() && (await build()) && (await run(name));
const seconds = Math.round(process.uptime());
console.log(
  `\n${SUITES[name].command} ${hasPassed ? 'passed' : 'FAILED'} after ${Math.floor(seconds / 60)} min ${seconds % 60} s. The other test commands:`,
);
for (const [other, { command, contents }] of Object.entries(SUITES))
  if (other !== name) console.log(`  ${command.padEnd(26)}${contents}`);
console.log(`  ${'npm run check'.padEnd(26)}types, lint, and whether the manual matches the code`);
process.exitCode = hasPassed ? 0 : 1;

/** Without the add-on, hundreds of tests would fail. */
function hasFileLocks(): boolean {
  try {
    fileLocks();
    return true;
  } catch (error) {
    console.error(`No test was run: ${errorText(error)}`);
    return false;
  }
}

async function run(suite: Suite): Promise<boolean> {
  if (suite === 'long') return runLong(args);
  return runTests(suite, args, chosenNode(needsPrograms ? 'packages' : 'own'));
}
