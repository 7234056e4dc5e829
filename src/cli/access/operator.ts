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
} from '../../admin/index.ts';
import type { ServerName } from '../../base/index.ts';
import { generatedPassword, passwordRecord } from '../../io/passwords/index.ts';
import { sendToActive, readFromActive } from './active-server.ts';
import { exitCode } from '../exit-codes.ts';
import { readNewPassword } from '../terminal/password.ts';
import { ownServerCommand, profileOf, type TargetOptions } from '../target-options.ts';

type Target = TargetOptions & Readonly<{ on: ServerName }>;
type PersonOptions = Target & Readonly<{ role: OperatorRole; passwordStdin: boolean; generate: boolean }>;
type MachineOptions = Target & Readonly<{ role: OperatorRole; days: number }>;

const DAY_MS = 86_400_000;

export function addOperatorCommand(program: Command): void {
  const operator = program
    .command('operator')
    .description('manage operators, who can use the admin API over HTTPS');
  withRole(
    ownServerCommand(
      operator,
      'add <name>',
      'add an operator with a password, or change the password and role',
    ),
  )
    .option('--password-stdin', 'read the password from standard input', false)
    .option('--generate', 'create and print a random password', false)
    .action(async (name: string, { role, passwordStdin, generate, ...target }: PersonOptions) => {
      const generated = generate ? generatedPassword() : null;
      const password = await passwordRecord(
        generated ?? (await readNewPassword(name, passwordStdin)),
        generate,
      );
      if (
        await changeOperator(
          target,
          { type: 'person', name, role, password },
          `operator ${name} now has the role ${role}`,
        )
      )
        printSecret(generated);
    });
  withRole(
    ownServerCommand(operator, 'token <name>', 'create a token for a program; it is printed only once'),
  )
    .option('--days <n>', 'number of days until the token expires', days, 365)
    .action(async (name: string, { role, days: count, ...target }: MachineOptions) => {
      const token = newToken();
      const until = Date.now() + count * DAY_MS;
      const change = { type: 'machine', name, role, tokenHash: tokenHash(token), until } as const;
      if (
        await changeOperator(
          target,
          change,
          `operator ${name} now has the role ${role}, until ${dateOf(until)}`,
        )
      )
        printSecret(token);
    });
  ownServerCommand(operator, 'remove <name>', 'remove an operator and revoke its password or token').action(
    async (name: string, target: Target) => {
      await changeOperator(target, { type: 'remove', name }, `removed operator ${name}`);
    },
  );
  ownServerCommand(operator, 'list', 'list the operators with their roles').action(
    async ({ on, ...options }: Target) => {
      const profile = await profileOf(on, options, 'look');
      const { operators, groups = [] } = await readFromActive(profile, (client) => client.get('/operators'));
      if (operators.length + groups.length === 0) console.log('there are no operators');
      for (const { name, role, until } of operators)
        console.log(`${name}  ${role}  (${until === null ? 'password' : `token until ${dateOf(until)}`})`);
      for (const { name, role } of groups) console.log(`${name}  ${role}  (group in the directory)`);
    },
  );
}

const withRole = (command: Command): Command =>
  command.addOption(
    new Option('--role <role>', ROLES.map((role) => `${role}: ${ROLE_MEANINGS[role]}`).join('. '))
      .choices(ROLES)
      .makeOptionMandatory(),
  );

/** Returns true if the change was made. Prints to stderr, so that stdout has only the password or token. */
async function changeOperator(
  { on, ...options }: Target,
  change: OperatorChange,
  done: string,
): Promise<boolean> {
  const profile = await profileOf(on, options, 'look');
  const report = await sendToActive(profile, (client) => client.changeOperators(change));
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
