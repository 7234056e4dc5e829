/** Runs one server in the foreground. Loads the server's code only here, so that other commands start quickly. */
import type { Command } from 'commander';
import type { LogLine, ServerName } from '../../base/index.ts';
import { openFiles } from '../../io/system/index.ts';
import {
  validateProfile,
  isFatalIssue,
  profileIn,
  readTextFile,
  securityWarnings,
  version,
  type Profile,
  type ProfileIssue,
  InvalidProfileError,
  snapshotOf,
  writeLeaves,
} from '../../profile/index.ts';
import { CliError, cliErrors } from '../errors.ts';
import { exitCode } from '../exit-codes.ts';
import { loadEnterpriseConfiguration } from './fetch-configuration.ts';
import { serverCommand, profileFile, requestFor, type TargetOptions } from '../target-options.ts';
import { keepStartedProfile } from '../started-profile.ts';
import { platform } from '../../io/platform/index.ts';
import { rememberResources, serverStart, waitToStart } from '../late-start/index.ts';
import { loadProgram } from './load-program.ts';
import { refuseUnsafeUpgrade } from './upgrade-check.ts';
import { refuseForeignStore } from './data-owner.ts';
import { otherShippedProfile, prepareFreshTrial } from './trial.ts';

const OPEN_FILES_MIN = 64;

type ServeOptions = TargetOptions & Readonly<{ newPair: boolean; checkProgram: boolean }>;

export function addServeCommand(program: Command): void {
  serverCommand(program, 'serve', 'run a server in the foreground')
    .option('--new-pair', 'start a new pair with this server alone, if it has never belonged to one', false)
    .option('--check-program', 'only check that this Node can load the server and its add-ons', false)
    .action(async (server: ServerName, options: ServeOptions) => {
      await requireOpenFiles();
      if (options.checkProgram)
        return loadProgram().then(() => refuseUnsafeUpgrade(requestFor(server, options, 'check')));
      const start = serverStart(requestFor(server, options, 'run'));
      // An enterprise server may change the addresses, and its configuration is kept in the store.
      await waitToStart(
        { ...start, resources: async () => ({ ...(await start.resources()), hosts: [] }) },
        reportStart,
      );
      await prepareFreshTrial(server, options);
      const request = requestFor(server, options, 'run');
      await refuseForeignStore(requestFor(server, options, 'look'));
      const configured = await loadEnterpriseConfiguration(request);
      await waitToStart(start, reportStart);
      // The check reports a file that can't be read.
      const text = await readTextFile(request.file).catch(() => null);
      const checked = await validateProfile(text === null ? request : { ...request, text });
      const profile = profileIn(checked, request.home);
      const { newSecretIssues, secretLeaves } = await import('../../server/index.ts');
      const unsafe = await newSecretIssues(profile, request, checked.source);
      if (unsafe.length > 0) throw new InvalidProfileError(unsafe);
      const startupLines = [
        ...openingLines(profile, request.file),
        ...caveatLines(),
        ...configured,
        ...warningsIn(checked.issues),
      ];
      const { serve } = await import('./serve-process.ts');
      const securityLines = await securityWarningLines(profile, profileFile(server, options));
      const onStarted = (): void =>
        void Promise.all([keepStartedProfile(request, text ?? ''), rememberResources(start)]).then(
          reportStart,
        );
      // The next start may be that of the machine, and a new address or mount may be late then.
      const onPending = (): void => void rememberResources(start);
      const onSecrets = ({ pair }: Profile): Promise<void> =>
        keepStartedProfile(request, writeLeaves(text ?? '', snapshotOf(profile), secretLeaves(pair)).text);
      const otherProfile = otherShippedProfile(options.profile);
      const code = await serve(
        {
          profile,
          source: request,
          newPair: options.newPair,
          otherProfile,
          retired: checked.source.retired,
          onStarted,
          onPending,
          onSecrets,
        },
        [...startupLines, ...securityLines],
      );
      // A call that hangs on the share must not keep the process running.
      process.exit(code);
    });
}

/** The supervisor of `--daemon` waits for this message. The callback ignores a parent that has ended. */
const reportStart = (): void => void process.send?.('started', () => undefined);

/** With so few, the server would start and accept no client. */
async function requireOpenFiles(): Promise<void> {
  if (((await openFiles())?.max ?? Infinity) < OPEN_FILES_MIN)
    throw new CliError('LS_CLI_OPEN_FILES', cliErrors.LS_CLI_OPEN_FILES(), exitCode('fault'));
}

const openingLines = ({ server, pair, store }: Profile, file: string): LogLine[] =>
  [
    `Lockstep ${version} is starting as the ${server} of the pair ${pair.name} (process ${process.pid})`,
    `Profile: ${file}`,
    `Store: ${store.path}`,
  ].map((text) => ({ level: 'info', text }));

const caveatLines = (): LogLine[] =>
  platform.caveat === null ? [] : [{ level: 'warn', code: 'LS_PLATFORM_TRIAL', text: platform.caveat }];

/** Returns errors in the profile that earlier releases accepted, so they are only warnings. */
const warningsIn = (issues: readonly ProfileIssue[]): LogLine[] =>
  issues
    .filter((issue) => !isFatalIssue(issue))
    .map(({ where, code, text }) => ({ level: 'warn', code, text: `${where}: ${text}` }));

/** Returns warnings about weak settings, for the log. The server starts despite them. */
export const securityWarningLines = async (profile: Profile, file: string): Promise<LogLine[]> =>
  (await securityWarnings(profile, file)).map((warning) => ({ level: 'warn', ...warning }));
