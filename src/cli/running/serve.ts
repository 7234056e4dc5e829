/** Runs one server in the foreground. Loads the server's code only here, so that other commands start quickly. */
import { createRequire } from 'node:module';
import type { Command } from 'commander';
import type { LogLine } from '../../base/index.ts';
import {
  examined,
  homeDirectory,
  isRefused,
  profileIn,
  weaknessesOf,
  type Profile,
  type ProfileFault,
} from '../../profile/index.ts';
import { takeConfiguration } from './configuration.ts';
import { exitCode } from '../exit-codes.ts';
import { CliFault, cliFaults } from '../faults.ts';
import { onServer, profileFile, requestFor, type ServerName, type TargetOptions } from '../target.ts';
import { ownsItsData } from '../this-machine.ts';

type ServeOptions = TargetOptions & Readonly<{ newPair: boolean }>;

export function addServe(program: Command): void {
  onServer(program, 'serve', 'run a server in the foreground')
    .option('--new-pair', 'start a new pair with this server alone, if it has never belonged to one', false)
    .action(async (server: ServerName, options: ServeOptions) => {
      refuseStrangers();
      const request = requestFor(server, options, 'run');
      const configured = await takeConfiguration(request);
      const checked = await examined(request);
      const profile = profileIn(checked, request.home);
      const said = [...configured, ...warningsIn(checked.faults)];
      requireAddon();
      const { serve } = await import('./serving.ts');
      const weak = await weakLines(profile, profileFile(server, options));
      const code = await serve({ profile, source: request, newPair: options.newPair }, [...said, ...weak]);
      // A call that hangs on the share must not keep the process running.
      process.exit(code);
    });
}

/** Returns errors in the profile that earlier releases accepted, so they are only warnings. */
const warningsIn = (faults: readonly ProfileFault[]): LogLine[] =>
  faults
    .filter((fault) => !isRefused(fault))
    .map(({ where, code, text }) => ({ level: 'warn', code, text: `${where}: ${text}` }));

/** Returns warnings about weak settings, for the log. The server starts despite them. */
export const weakLines = async (profile: Profile, file: string): Promise<LogLine[]> =>
  (await weaknessesOf(profile, file)).map((weakness) => ({ level: 'warn', ...weakness }));

/** Refuses to run as root if the data belongs to the service's user, who could not read files written by root. */
export function refuseStrangers(): void {
  const home = homeDirectory(process.env);
  if (ownsItsData(process.env, home)) return;
  throw new CliFault('LS_CLI_OWNER', cliFaults.LS_CLI_OWNER(home), exitCode('refused'));
}

/** Checks the add-on before the server loads it, which would end the process with only a stack trace. */
function requireAddon(): void {
  try {
    createRequire(import.meta.url)('fs-ext');
  } catch {
    throw new CliFault('LS_CLI_ADDON', cliFaults.LS_CLI_ADDON(), exitCode('fault'));
  }
}
