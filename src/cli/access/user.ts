/** Manages users. Passwords are hashed here and never sent to a server. */
import type { Command } from 'commander';
import { InvalidArgumentError } from 'commander';
import { pluralText, type ServerName } from '../../base/index.ts';
import { isRuleOfUser } from '../../core/access/index.ts';
import { credentialFrom, generatedPassword } from '../../io/passwords/index.ts';
import { jsonText } from '../terminal/json-text.ts';
import { changeAccess, confirmAccessChanges, listAccess } from './active-server.ts';
import { YES_TO_EFFECTS } from '../terminal/confirm.ts';
import { readNewPassword } from '../terminal/password.ts';
import { serverCommand, type TargetOptions } from '../target-options.ts';
import { platform } from '../../io/platform/index.ts';

type PasswordOptions = TargetOptions &
  Readonly<{ password?: boolean; passwordStdin: boolean; generate: boolean; scramIterations?: number }>;

export function addUserCommand(program: Command): void {
  const user = program.command('user').description('manage users, who can connect to the broker');
  withPassword(
    serverCommand(user, 'add', 'add a user and ask for the password').argument('<name>', "the user's name"),
  )
    .option('--no-password', 'add a user who has a client certificate and no password')
    .action(async (server: ServerName, name: string, options: PasswordOptions) => {
      await confirmAccessChanges(server, options, [{ type: 'addUser', name }]);
      const { credential, generated } = await newCredential(name, options);
      const done = await changeAccess(
        server,
        options,
        { type: 'addUser', name, credential },
        `added user ${name}`,
      );
      if (!done) return;
      printPassword(generated);
      const access = await listAccess(server, options);
      if (access.anonymous !== 'deny' && access.users.length === 1)
        console.error(
          'warning: this is the first user, so clients that send any other name are now refused. Add them too',
        );
      const rules = access.rules.filter((rule) => isRuleOfUser(rule, name));
      if (rules.length > 0)
        console.error(`${name} already has ${pluralText(rules.length, 'rule')}; see \`lockstep rule list\``);
    });
  withPassword(
    serverCommand(
      user,
      'passwd',
      "change a user's password and disconnect clients that used the old one",
    ).argument('<name>', "the user's name"),
  ).action(async (server: ServerName, name: string, options: PasswordOptions) => {
    await confirmAccessChanges(server, options, [{ type: 'setPassword', name }]);
    const { credential, generated } = await newCredential(name, options);
    const change = { type: 'setPassword', name, credential } as const;
    if (await changeAccess(server, options, change, `changed the password of user ${name}`))
      printPassword(generated);
  });
  serverCommand(user, 'remove', 'remove a user and disconnect its clients')
    .argument('<name>', "the user's name")
    .option('--yes', YES_TO_EFFECTS, false)
    .action(async (server: ServerName, name: string, options: TargetOptions) => {
      await confirmAccessChanges(server, options, [{ type: 'removeUser', name }]);
      await changeAccess(server, options, { type: 'removeUser', name }, `removed user ${name}`);
    });
  serverCommand(user, 'list', 'list the users and how they authenticate')
    .option('--json', 'print JSON', false)
    .action(async (server: ServerName, options: TargetOptions & Readonly<{ json: boolean }>) => {
      const { users } = await listAccess(server, options);
      if (options.json) return console.log(jsonText({ users }));
      if (users.length === 0) console.log('there are no users');
      for (const { name, hasPassword, hasScram, groups } of users)
        console.log(
          `${name}  (${hasPassword ? `password${hasScram ? ', SCRAM' : ''}` : 'certificate only'})${groups === undefined ? '' : `  groups: ${groups.map(platform.quote).join(' ')}`}`,
        );
    });
}

const withPassword = (command: Command): Command =>
  command
    .option('--yes', YES_TO_EFFECTS, false)
    .option('--password-stdin', 'read the password from standard input', false)
    .option('--generate', 'create and print a random password; servers check these fastest', false)
    .option(
      '--scram-iterations <n>',
      'number of SCRAM iterations, at least 4096; use fewer for slow clients',
      parseIterations,
    );

function parseIterations(text: string): number {
  if (/^\d+$/.test(text)) return Number(text);
  throw new InvalidArgumentError('Use a whole number.');
}

/** `generated`: the password if it was generated, because it must be printed; otherwise null. */
async function newCredential(
  name: string,
  { password: hasPassword = true, passwordStdin, generate, scramIterations }: PasswordOptions,
): Promise<{ credential: Awaited<ReturnType<typeof credentialFrom>>; generated: string | null }> {
  if (!hasPassword) return { credential: { password: null, scram: null }, generated: null };
  const generated = generate ? generatedPassword() : null;
  const password = generated ?? (await readNewPassword(name, passwordStdin));
  const request = { password, isGenerated: generate, scramIterations: scramIterations ?? null };
  return { credential: await credentialFrom(request), generated };
}

/** Prints only the password to standard output, so that scripts can use it. */
const printPassword = (generated: string | null): void => {
  if (generated !== null) console.log(generated);
};
