/**
 * Provides the commands of a member, which has no broker: start, stop, and show and move its services. Refuses all
 * others.
 */
import { Command } from 'commander';
import { AdminClient, QUICK_MS_MAX } from '../../../admin/index.ts';
import { errorText, timeOfDay } from '../../../base/index.ts';
import {
  homeDirectory,
  loadProfile,
  memberKey,
  type Profile,
  type ProfileRequest,
} from '../../../profile/index.ts';
import { parseDuration } from '../../../cli/terminal/duration.ts';
import { exitCode } from '../../../cli/exit-codes.ts';
import { CliError, cliErrors } from '../../../cli/errors.ts';
import { isHeld, WAIT_TEXT, waitUntilHeld } from './service-holds.ts';
import { FOR, movedFrom, requireOutcome, type Rows } from './service-outcome.ts';

const HERE = 'this member';
import { jsonText } from '../../../cli/terminal/json-text.ts';
import { refuseWrongUser } from '../../../cli/lifecycle/data-owner.ts';
import { securityWarningLines } from '../../../cli/lifecycle/serve.ts';
import {
  memberFile,
  reachableHost,
  type ResponseOf,
  type ServerClient,
} from '../../../cli/target-options.ts';

type Options = Readonly<{ profile: string; set: readonly string[] }>;
type ServiceRow = ResponseOf<'GET /services'>['services'][number];

const COMMANDS = ['serve', 'status', 'stop', 'service', 'service list', 'service holds', 'service move'];

export async function runForMember(args: readonly string[]): Promise<void> {
  const [command = 'status', ...rest] = args;
  const [below = ''] = rest;
  const requested = command === 'service' && /^\w/.test(below) ? `service ${below}` : command;
  if (!COMMANDS.includes(requested) && !command.startsWith('-'))
    throw new CliError('LS_CLI_MEMBER', cliErrors.LS_CLI_MEMBER(requested), exitCode('usage'));
  const plain = rest[0] === 'member' ? rest.slice(1) : rest;
  await program().parseAsync([command, ...plain], { from: 'user' });
}

function program(): Command {
  const made = new Command('lockstep')
    .description('Run and manage a member, which runs services without a broker.')
    .exitOverride();
  const add = (to: Command, name: string, meaning: string): Command =>
    to
      .command(name)
      .description(meaning)
      .option('--on <server>', 'member')
      .option(
        '--profile <name>',
        'directory that contains member.yaml',
        process.env['LOCKSTEP_PROFILE'] ?? '/etc/lockstep',
      )
      .option(
        '--set <key=value>',
        'override an option of the profile for this run; repeatable',
        (value: string, before: readonly string[]) => [...before, value],
        [],
      );
  add(made, 'serve', 'run the member in the foreground').action(async (options: Options) => {
    refuseWrongUser();
    const source = requestOf(options, 'run');
    const profile = await loadProfile(source);
    const { serve } = await import('../../../cli/lifecycle/serve-process.ts');
    process.exit(
      await serve(
        { profile, source, newPair: false },
        await securityWarningLines(profile, memberFile(options.profile)),
      ),
    );
  });
  add(made, 'status', 'show the registry and the services')
    .option('--json', 'print JSON', false)
    .action((options: Options & { json: boolean }) => showStatus(options));
  add(made, 'stop', 'stop the services, then the member')
    .option('--why <text>', 'reason to log', 'requested by an operator')
    .action(async ({ why, ...options }: Options & { why: string }) => {
      const { pid } = await (await clientOf(options)).post('/stop', { why }, { timeoutMs: QUICK_MS_MAX });
      console.log(`the member is stopping (process ${pid})`);
    });
  const service = made.command('service').description('manage the services of this member');
  add(service, 'list', 'list the services; same as status')
    .option('--json', 'print JSON', false)
    .action((options: Options & { json: boolean }) => showStatus(options));
  add(service, 'holds <name>', 'check whether this member has a service (exit code 0, otherwise 5)')
    .option('--wait <time>', WAIT_TEXT, parseDuration, 0)
    .action(async (name: string, { wait, ...options }: Options & { wait: number }) => {
      const row = await waitUntilHeld(name, wait, await clientOf(options));
      if (isHeld(row)) return console.log(`this member has ${name}, with token ${row.token}`);
      console.log(
        `this member does not have ${name}: ${row === undefined ? 'no such service' : describeState(row)}`,
      );
      process.exitCode = exitCode('refused');
    });
  add(service, 'move <name>', 'move a service to another server')
    .option(...FOR)
    .action(async (name: string, options: Options & { for: number }) => {
      const client = await clientOf(options);
      const read = async (): Promise<Rows> =>
        new Map(
          (await client.get('/services')).services
            .filter((row) => row.name === name)
            .map((row) => [HERE, row]),
        );
      const before = await read();
      const report = await client.post('/services', { type: 'move', name, why: 'moved' });
      if (report.kind !== 'done') {
        console.error(`${name} was not moved: ${report.why} [${report.code}]`);
        process.exitCode = exitCode('refused');
        return;
      }
      await requireOutcome(movedFrom(HERE), { name, read, before, timeoutMs: options.for });
      console.log(`${HERE} has released ${name}, and another server has taken it`);
    });
  return made;
}

async function showStatus({ json, ...options }: Options & { json: boolean }): Promise<void> {
  const listing = await (await clientOf(options)).get('/services');
  if (json) return console.log(jsonText(listing));
  const { name = '', registry = '', silence = null } = listing.member ?? {};
  const availability = silence === null ? 'is responding' : `is not responding: ${silence}`;
  console.log(`member ${name}; the registry (${registry}) ${availability}`);
  const width = Math.max(...listing.services.map((row) => row.name.length));
  for (const row of listing.services) console.log(`  ${row.name.padEnd(width)}  ${describeState(row)}`);
}

const describeState = ({ state, since, token, why }: ServiceRow): string => {
  const more = why === '' ? '' : ` (${why})`;
  return state === 'runs' ? `running since ${timeOfDay(since)}, token ${token}${more}` : `${state}${more}`;
};

const requestOf = ({ profile, set }: Options, purpose: 'run' | 'look'): ProfileRequest => ({
  file: memberFile(profile),
  server: 'primary',
  home: homeDirectory(process.env),
  sets: set,
  purpose,
});

async function clientOf(options: Options): Promise<ServerClient> {
  const profile = await loadProfile(requestOf(options, 'look'));
  const { host, port } = profile.admin;
  return new AdminClient({ host: reachableHost(host), port, secret: keyOf(profile) });
}

function keyOf(profile: Profile): string {
  try {
    return memberKey(profile);
  } catch (failure) {
    const why = errorText(failure);
    throw new CliError('LS_CLI_MEMBER_SILENT', cliErrors.LS_CLI_MEMBER_SILENT(why), exitCode('silent'));
  }
}
