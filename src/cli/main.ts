#!/usr/bin/env node
/**
 * Starts `lockstep`, and reports what keeps the other modules from loading: an older Node, or a limit for open files that is too low.
 */
import { exitCode } from './exit-codes.ts';
import { cliErrors } from './errors.ts';

const NODE_MIN = 26;

function fail(text: string, code: keyof typeof cliErrors): never {
  console.error(`lockstep: ${text} [${code}]`);
  process.exit(exitCode('fault'));
}

if (Number.parseInt(process.versions.node) < NODE_MIN) fail(cliErrors.LS_CLI_NODE(NODE_MIN), 'LS_CLI_NODE');
try {
  const { runCommand } = await import('./run-command.ts');
  await runCommand();
} catch (error) {
  const isShort = error instanceof Error && 'code' in error && error.code === 'EMFILE';
  if (!isShort) throw error;
  fail(cliErrors.LS_CLI_OPEN_FILES(), 'LS_CLI_OPEN_FILES');
}
