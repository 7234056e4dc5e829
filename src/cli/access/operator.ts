/**
 * Manages operators, who can use the admin API. Passwords and tokens are created and hashed here; servers get only
 * the hashes.
 */
import { InvalidArgumentError, Option, type Command } from 'commander';
import {
  newToken,
  ROLE_MEANINGS,
  ROLES,
  tokenHash,
  type OperatorChange,
  type OperatorRole,
  type Permissions,
} from '../../admin/index.ts';
import { grantsText, operatorPasswordIssue, type ServerName, type QueueGrants } from '../../base/index.ts';
import { generatedPassword, passwordRecord } from '../../io/passwords/index.ts';
import { ignoredYes } from '../ignored-yes.ts';
import { jsonText } from '../terminal/json-text.ts';
import { sendToActive, readFromActive } from './active-server.ts';
import { exitCode } from '../exit-codes.ts';
import { passwordError, readNewPassword } from '../terminal/password.ts';
import { ownServerCommand, type TargetOptions } from '../target-options.ts';
import { serversOf } from './servers.ts';

type Target = TargetOptions & Readonly<{ on: ServerName }>;
type RoleOptions = Target & QueueGrants & Readonly<{ role?: OperatorRole }>;
type PersonOptions = RoleOptions & Readonly<{ passwordStdin: boolean; generate: boolean }>;
type MachineOptions = RoleOptions & Readonly<{ days: number }>;

const DAY_MS = 86_400_000;

export function addOperatorCommand(program: Command): void {
  const operator = program
    .command('operator')
    .description('manage operators, who can use the admin API over HTTPS');
  withRole(
    ownServerCommand(
      operator,
      'add <name>',
      'add an operator with a password, or replace its password, role and grants',
    ),
  )
    .option('--password-stdin', 'read the password from standard input', false)
    .option('--generate', 'create and print a random password', false)
    .action(async (name: string, { passwordStdin, generate, ...target }: PersonOptions) => {
      const permissions = permissionsIn(target);
      const generated = generate ? generatedPassword() : null;
      const typed = generated ?? (await readNewPassword(name, passwordStdin));
      const issue = operatorPasswordIssue(typed);
      // A script may have such a password already.
      if (issue !== null && passwordStdin) console.error(`warning: ${issue}. This one is easy to guess`);
      else if (issue !== null) throw passwordError(issue);
      const password = await passwordRecord(typed, generate);
      if (
        await changeOperator(
          target,
          { type: 'person', name, ...permissions, password },
          `operator ${name} now has the role ${permissionsText(permissions)}`,
        )
      )
        printSecret(generated);
    });
  withRole(
    ownServerCommand(operator, 'token <name>', 'create a token for a program; it is printed only once'),
  )
    .option('--days <n>', 'number of days until the token expires', days, 365)
    .action(async (name: string, { days: count, ...target }: MachineOptions) => {
      const permissions = permissionsIn(target);
      const token = newToken();
      const until = Date.now() + count * DAY_MS;
      const change = { type: 'machine', name, ...permissions, tokenHash: tokenHash(token), until } as const;
      if (
        await changeOperator(
          target,
          change,
          `operator ${name} now has the role ${permissionsText(permissions)}, until ${dateOf(until)}`,
        )
      )
        printSecret(token);
    });
  withRole(
    ownServerCommand(
      operator,
      'set <name>',
      "replace an operator's role and grants, and keep its password or token",
    ),
  ).action(async (name: string, target: RoleOptions) => {
    const permissions = permissionsIn(target);
    const done = `operator ${name} now has the role ${permissionsText(permissions)}`;
    await changeOperator(target, { type: 'permissions', name, ...permissions }, done);
  });
  ownServerCommand(operator, 'remove <name>', 'remove an operator and revoke its password or token').action(
    async (name: string, target: Target) => {
      await changeOperator(target, { type: 'remove', name }, `removed operator ${name}`);
    },
  );
  ownServerCommand(operator, 'list', 'list the operators with their roles')
    .option('--json', 'print JSON', false)
    .action(async ({ on, json, ...options }: Target & Readonly<{ json: boolean }>) => {
      const servers = await serversOf(on, options);
      const { operators, groups = [] } = await readFromActive(servers, (client) => client.get('/operators'));
      if (json) return console.log(jsonText({ operators, groups }));
      if (operators.length + groups.length === 0) console.log('there are no operators');
      for (const { name, until, ...its } of operators)
        console.log(
          `${name}  ${permissionsText(its)}  (${until === null ? 'password' : `token until ${dateOf(until)}`})`,
        );
      for (const { name, ...its } of groups)
        console.log(`${name}  ${permissionsText(its)}  (group in the directory)`);
    });
}

const collect = (pattern: string, before: readonly string[] = []): string[] => [...before, pattern];

const withRole = (command: Command): Command =>
  command
    .addOption(
      new Option('--role <role>', ROLES.map((role) => `${role}: ${ROLE_MEANINGS[role]}`).join('. ')).choices(
        ROLES,
      ),
    )
    .option(
      '--read <pattern>',
      "let it browse, find and export the messages of these queues, for example 'ORDERS.*'; repeatable",
      collect,
    )
    .option('--manage <pattern>', 'let it also move, copy, import and delete them; repeatable', collect)
    .addOption(ignoredYes())
    .hook('preAction', () => {
      const { role, read, manage } = command.opts<RoleOptions>();
      if ((role ?? read ?? manage) === undefined)
        command.error('error: add --role <role>, or --read or --manage with a pattern of queues');
    });

const permissionsIn = ({ role = 'none', read, manage }: RoleOptions): Permissions =>
  (read ?? manage) === undefined ? { role } : { role, grants: { read, manage } };

const permissionsText = ({ role, grants }: Permissions): string =>
  grants === undefined ? role : `${role}, and may ${grantsText(grants)}`;

/** Returns true if the change was made. Prints to stderr, so that stdout has only the password or token. */
async function changeOperator(
  { on, ...options }: Target,
  change: OperatorChange,
  done: string,
): Promise<boolean> {
  const report = await sendToActive(await serversOf(on, options), (client) =>
    client.post('/operators', change),
  );
  if (report.kind === 'done') {
    console.error(done);
    return true;
  }
  console.error(`lockstep: ${report.why} [${report.code}]`);
  process.exitCode = exitCode('refused');
  return false;
}

const printSecret = (secret: string | null): void => {
  if (secret !== null) console.log(secret);
};

function days(text: string): number {
  if (/^\d{1,4}$/.test(text) && Number(text) > 0) return Number(text);
  throw new InvalidArgumentError('Use a number of days, up to 9999.');
}

const dateOf = (at: number): string => new Date(at).toISOString().slice(0, 10);
