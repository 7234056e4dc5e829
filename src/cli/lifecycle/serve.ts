/** Runs one server in the foreground. Loads the server's code only here, so that other commands start quickly. */
import type { Command } from 'commander';
import type { LogLine, ServerName } from '../../base/index.ts';
import {
  validateProfile,
  homeDirectory,
  isFatalIssue,
  profileIn,
  securityWarnings,
  type Profile,
  type ProfileIssue,
} from '../../profile/index.ts';
import { loadEnterpriseConfiguration } from './fetch-configuration.ts';
import { exitCode } from '../exit-codes.ts';
import { CliError, cliErrors } from '../errors.ts';
import { serverCommand, profileFile, requestFor, type TargetOptions } from '../target-options.ts';
import { ownsItsData } from '../server-env.ts';

type ServeOptions = TargetOptions & Readonly<{ newPair: boolean }>;

export function addServeCommand(program: Command): void {
  serverCommand(program, 'serve', 'run a server in the foreground')
    .option('--new-pair', 'start a new pair with this server alone, if it has never belonged to one', false)
    .action(async (server: ServerName, options: ServeOptions) => {
      refuseWrongUser();
      const request = requestFor(server, options, 'run');
      const configured = await loadEnterpriseConfiguration(request);
      const checked = await validateProfile(request);
      const profile = profileIn(checked, request.home);
      const startupLines = [...configured, ...warningsIn(checked.issues)];
      const { serve } = await import('./serve-process.ts');
      const securityLines = await securityWarningLines(profile, profileFile(server, options));
      const code = await serve({ profile, source: request, newPair: options.newPair }, [
        ...startupLines,
        ...securityLines,
      ]);
      // A call that hangs on the share must not keep the process running.
      process.exit(code);
    });
}

/** Returns errors in the profile that earlier releases accepted, so they are only warnings. */
const warningsIn = (issues: readonly ProfileIssue[]): LogLine[] =>
  issues
    .filter((issue) => !isFatalIssue(issue))
    .map(({ where, code, text }) => ({ level: 'warn', code, text: `${where}: ${text}` }));

/** Returns warnings about weak settings, for the log. The server starts despite them. */
export const securityWarningLines = async (profile: Profile, file: string): Promise<LogLine[]> =>
  (await securityWarnings(profile, file)).map((warning) => ({ level: 'warn', ...warning }));

/** Refuses to run as root if the data belongs to the service's user, who could not read files written by root. */
export function refuseWrongUser(): void {
  const home = homeDirectory(process.env);
  if (ownsItsData(process.env, home)) return;
  throw new CliError('LS_CLI_OWNER', cliErrors.LS_CLI_OWNER(home), exitCode('refused'));
}
