/** Checks, compares and prints the two profiles of a pair. Starts and writes nothing. */
import { hostname } from 'node:os';
import type { Command } from 'commander';
import { parse } from 'yaml';
import { SERVERS, type Log, type ServerName } from '../../base/index.ts';
import {
  fullProfileText,
  homeDirectory,
  hostsToChange,
  isFatalIssue,
  loadProfile,
  pairDifferences,
  pairIssues,
  InvalidProfileError,
  profileIn,
  securityWarnings,
  validateProfile,
  withoutSecrets,
  type Profile,
  type ProfileIssue,
  type Validator,
} from '../../profile/index.ts';
import { refuseCopy } from '../copied-profile.ts';
import { exitCode } from '../exit-codes.ts';
import { dropPrivileges } from '../drop-privileges.ts';
import { isTrial } from '../lifecycle/trial.ts';
import { startedProfile } from '../started-profile.ts';
import { jsonText } from '../terminal/json-text.ts';
import { addProfilesSetCommand } from './profiles-set.ts';
import {
  clientsOf,
  parseServerName,
  profileFile,
  requestFor,
  withProfiles,
  type TargetOptions,
} from '../target-options.ts';

export function addProfilesCommand(program: Command): void {
  const profiles = program
    .command('profiles')
    .description('check, compare, print or change the two profiles of a pair');
  withProfiles(
    profiles.command('check').description('find errors in both profiles, and values that do not match'),
  ).action(async (options: TargetOptions) => {
    const isValid = await check((server) => profileFile(server, options), homeDirectory(process.env));
    // A call that hangs on the share must not keep the process running.
    process.exit(exitCode(isValid ? 'done' : 'profile'));
  });
  withProfiles(
    profiles
      .command('diff')
      .description('show the differences between the two profiles, and which values must match')
      .option('--json', 'print JSON', false),
  ).action(async (options: TargetOptions & Readonly<{ json: boolean }>) => {
    const found = await pairDifferences((server) => profileFile(server, options), homeDirectory(process.env));
    if (options.json) return console.log(jsonText({ differences: found }));
    for (const { key, relation, sides } of found) {
      const must =
        relation === 'own'
          ? ''
          : relation === 'same'
            ? '   (must be the same)'
            : `   (must be ${relation} of the other server)`;
      console.log(`${key}${must}`);
      for (const { server, value, where } of sides) console.log(`  ${server.padEnd(9)}  ${value}   ${where}`);
    }
    if (found.length === 0) console.log('The two profiles are identical.');
  });
  withProfiles(
    profiles
      .command('show')
      .description('print a profile in full: every key with its value and an explanation')
      .argument('[server]', 'primary or secondary; default: the server on this machine', parseServerName)
      .option('--on <server>', 'the same as the argument', parseServerName)
      .option('--secrets', 'print the secrets too, so that a server can use the output as its profile')
      .option('--json', 'print JSON', false),
  ).action(show);
  addProfilesSetCommand(profiles);
}

async function show(
  named: ServerName | undefined,
  options: TargetOptions & Readonly<{ on?: ServerName; secrets?: true; json: boolean }>,
): Promise<void> {
  const here = process.env['LOCKSTEP_SERVER'] === 'secondary' ? 'secondary' : 'primary';
  const request = requestFor(named ?? options.on ?? here, { ...options, set: [] }, 'look');
  const validated = await validateProfile(request);
  const { kind, server, pair } = profileIn(validated, request.home);
  const { values } = validated.source;
  const title = `The ${kind} server "${server}" of the pair ${pair.name}, with all keys.`;
  const text = fullProfileText(title, options.secrets === true ? values : withoutSecrets(values));
  process.stdout.write(options.json ? `${jsonText(parse(text))}\n` : text);
  if (text !== fullProfileText(title, values))
    console.error('Secrets are hidden. To print them, add --secrets.');
  printIssues(WARNINGS_HEAD, validated.issues);
}

const WARNINGS_HEAD =
  'The servers start with these settings and log warnings, because the settings do not have their usual effect:';

function printIssues(head: string, issues: readonly ProfileIssue[]): void {
  if (issues.length > 0) console.error(`${head}\n${new InvalidProfileError(issues).message}`);
}

/** Names each host that is left to edit for two machines. */
async function printHostsToChange(fileOf: (server: ServerName) => string, home: string): Promise<void> {
  const { isForTwoMachines, hosts } = await hostsToChange(fileOf, home);
  if (hosts.length === 0) return;
  const keys = [...new Set(hosts.map(({ key }) => key))].join(', ');
  const lines = isForTwoMachines
    ? [
        'Worth checking: the servers are on two machines, but these settings are still for one:',
        ...hosts.map(({ where, text }) => `${where}: ${text}.`),
      ]
    : [`Both servers are on one machine. For two, change ${keys} (docs/setup/share.md).`];
  console.log(lines.join('\n'));
}

async function check(fileOf: (server: ServerName) => string, home: string): Promise<boolean> {
  const { LOCKSTEP_SERVER: here } = process.env;
  const profileOf = (server: ServerName): Promise<Profile> =>
    loadProfile({ file: fileOf(server), server, home, sets: [], purpose: 'look' });
  const own = await profileOf(here === 'secondary' ? here : 'primary').catch(() => null);
  if (own !== null) refuseCopy(own, 'profiles check');
  const clients = own === null ? [] : [clientsOf(own).own, clientsOf(own).peer];
  const statuses = await Promise.all(clients.map((client) => client.status().catch(() => null)));
  const user = dropPrivileges(home, statuses[0] ?? null);
  if (user !== null) console.log(`Checked with the permissions of ${user}, the user that runs the server:`);

  // scripts/server.sh and `lockstep pair` create the directory of such a lock file.
  const both = (await Promise.all(SERVERS.map((server) => profileOf(server).catch(() => [])))).flat();
  const hasTrialLock = both.length > 0 && both.every(isTrial);
  const stores = both.map(({ store }) => store.path);
  const { validateStart } = await import('../../server/index.ts');
  const certificateLines: string[] = [];
  const validate: Validator = async (request) => {
    const { server } = request;
    // Without the copy from its start, a running server is taken to have the ports in its profile.
    const running = statuses.some((status) => status?.server === server && status.host === hostname())
      ? ((await startedProfile(request)) ?? (await profileOf(server).catch(() => undefined)))
      : undefined;
    const log: Log = { write: ({ text }) => void certificateLines.push(`${server}: ${text}`) };
    return validateStart(request, { checker: { kind: 'command', running }, log, hasTrialLock, stores });
  };
  const found = await pairIssues(fileOf, { home, purpose: 'run' }, validate);
  // These depend on the moment or on the machine, and say nothing about the profiles.
  const doubts = found.filter((issue) => issue.code === 'LS_PROFILE_LISTEN' && !isFatalIssue(issue));
  const issues = found.filter((issue) => !doubts.includes(issue));
  printIssues(
    'With these errors, the servers would not start or not form a pair:',
    issues.filter(isFatalIssue),
  );
  printIssues(
    WARNINGS_HEAD,
    issues.filter((issue) => !isFatalIssue(issue)),
  );
  await printHostsToChange(fileOf, home);
  if (issues.some(({ code }) => code !== 'LS_PROFILE_MEANING')) return false;
  const profiles = [await profileOf('primary'), await profileOf('secondary')] as const;
  for (const line of certificateLines) console.log(line);
  const open = await Promise.all(
    profiles.map((profile) => securityWarnings(profile, fileOf(profile.server))),
  );
  const warnings = new Set([...doubts, ...open.flat()].map(({ text }) => text));
  for (const warning of warnings) console.log(`Worth checking: ${warning}.`);
  console.log(`${fileOf('primary')} and ${fileOf('secondary')} are valid and match.`);
  return true;
}
