/** Decides whether a command may stop a server although that ends the service. Source: docs/operate/status.md. */
import { CliError, cliErrors } from './errors.ts';
import { exitCode } from './exit-codes.ts';
import { requireConfirmation } from './terminal/confirm.ts';

/** What a command does about an unsafe stop. */
export type WhenUnsafe = 'refuse' | 'ask' | 'warn';

const REFUSALS = { stop: 'LS_CLI_UNSAFE', restart: 'LS_CLI_RESTART' } as const;

/** Only a person who can see the question is asked. A script that reads the output would wait for ever. */
export function whenStopIsUnsafe(flags: Readonly<{ ifSafe: boolean; anyway: boolean }>): WhenUnsafe {
  if (flags.ifSafe) return 'refuse';
  return !flags.anyway && process.stdin.isTTY && process.stdout.isTTY ? 'ask' : 'warn';
}

/** Rejects if the command must not continue. `cost`: why the stop is unsafe; null if it is safe. */
export async function guardStop(
  command: keyof typeof REFUSALS,
  cost: string | null,
  whenUnsafe: WhenUnsafe,
): Promise<void> {
  if (cost === null) return;
  const code = REFUSALS[command];
  if (whenUnsafe === 'refuse') throw new CliError(code, cliErrors[code](cost), exitCode('refused'));
  await requireConfirmation(cost, `the ${command}`, { flag: '--anyway', isConfirmed: whenUnsafe === 'warn' });
}
