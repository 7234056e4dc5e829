#!/usr/bin/env node
/**
 * Starts `lockstep`. Loading the other modules opens many files at the same time, so only this file can report
 * that the system allows too few.
 */
import { exitCode } from './exit-codes.ts';
import { cliErrors } from './errors.ts';

try {
  const { runCommand } = await import('./run-command.ts');
  await runCommand();
} catch (error) {
  const isShort = error instanceof Error && 'code' in error && error.code === 'EMFILE';
  if (!isShort) throw error;
  console.error(`lockstep: ${cliErrors.LS_CLI_OPEN_FILES()} [LS_CLI_OPEN_FILES]`);
  process.exit(exitCode('fault'));
}
