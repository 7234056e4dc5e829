/** `lockstep directory test`: tries a login at the directory from both servers. */
import type { Command } from 'commander';
import { AdminError } from '../../admin/index.ts';
import { errorText, SERVERS, grantsText, type ServerName } from '../../base/index.ts';
import { shortGroupName } from '../../core/access/index.ts';
import { readPasswordFile } from '../../io/credentials/index.ts';
import { ruleLine } from './rule.ts';
import { cliErrors } from '../errors.ts';
import { exitCode } from '../exit-codes.ts';
import {
  ownServerCommand,
  type BodyOf,
  type ResponseOf,
  type ServerClient,
  type TargetOptions,
} from '../target-options.ts';
import { jsonText } from '../terminal/json-text.ts';
import { passwordError, promptPassword, readPipedPassword } from '../terminal/password.ts';
import { serversOf } from './servers.ts';

type Options = TargetOptions & Readonly<{ on: ServerName; passwordStdin: boolean; json: boolean }>;
type Result = ResponseOf<'POST /directory-test'> | Readonly<{ kind: 'untried'; code: string; why: string }>;

export function addDirectoryCommand(program: Command): void {
  const directory = program.command('directory').description('try a login from LDAP or Active Directory');
  ownServerCommand(
    directory,
    'test <name>',
    'try a login from both servers, and show its groups, role and rules, or the step that failed',
  )
    .option('--password-stdin', 'read the password from standard input', false)
    .option('--password-file <file>', 'read the password from this file; with --servers, that of --user')
    .option('--json', 'print the results as one JSON object', false)
    .action(testLogin);
}

async function testLogin(name: string, options: Options): Promise<void> {
  const [isLocal, withoutFile] = [options.servers === undefined, { ...options, passwordFile: undefined }];
  if (isLocal && options.passwordStdin && options.passwordFile !== undefined)
    throw passwordError('use either --password-stdin or --password-file');
  const { own, peer } = await serversOf(options.on, isLocal ? withoutFile : options);
  const login = { name, password: await passwordOf(name, isLocal ? options : withoutFile) };
  const tryOn = (server: ServerName): Promise<Result> =>
    resultFrom(server === options.on ? own : peer, login);
  const [primary, secondary] = await Promise.all([tryOn('primary'), tryOn('secondary')]);
  const results = { primary, secondary };
  if (options.json) console.log(jsonText(results));
  else for (const server of SERVERS) console.log(linesOf(server, results[server]).join('\n'));
  if ('step' in primary || 'step' in secondary) process.exitCode = exitCode('refused');
  else if (primary.kind === 'untried' || secondary.kind === 'untried') process.exitCode = exitCode('silent');
}

function passwordOf(name: string, { passwordStdin, passwordFile }: Options): Promise<string> {
  if (passwordFile === undefined) return passwordStdin ? readPipedPassword() : promptPassword(name);
  return readPasswordFile(passwordFile).catch((error: unknown) => {
    throw passwordError(errorText(error));
  });
}

async function resultFrom(client: ServerClient, login: BodyOf<'POST /directory-test'>): Promise<Result> {
  try {
    // The login has a long timeout, for which a frozen server would hold up the other one's result.
    await client.get('/operators');
    return await client.post('/directory-test', login);
  } catch (error) {
    if (!(error instanceof AdminError)) throw error;
    return { kind: 'untried', code: error.code, why: error.message };
  }
}

function linesOf(server: ServerName, result: Result): string[] {
  if (result.kind === 'untried') return [`${server}: not tried: ${result.why} [${result.code}]`];
  if (result.kind !== 'accepted')
    return [`${server}: ${cliErrors.LS_CLI_DIRECTORY(result.step, result.why)} [LS_CLI_DIRECTORY]`];
  const { directory, user, dn, groups, denyOnlyGroups = [], role, grants, rules } = result;
  return [
    `${server}: logged in at ${directory}`,
    ...rows('account', [`${user}  (${dn})`]),
    ...rows(
      'groups',
      [...groups, ...denyOnlyGroups].map(
        (group, n) =>
          `${shortGroupName(group)}  (${group})${n < groups.length ? '' : ', only for rules that deny, unless ldap.groups is all'}`,
      ),
    ),
    ...rows('role', [role ?? 'none, because ldap.roles names none of its groups']),
    ...(grants === undefined ? [] : rows('may', [grantsText(grants)])),
    ...rows(
      'rules',
      rules?.map(ruleLine).sort() ?? ['the pair has none, so its clients may use all topics and queues'],
      'none applies, so its clients may use no topic or queue',
    ),
  ];
}

const rows = (label: string, values: readonly string[], ifNone = 'none'): string[] =>
  (values.length === 0 ? [ifNone] : values).map(
    (value, at) => `  ${(at === 0 ? label : '').padEnd(9)}${value}`,
  );
