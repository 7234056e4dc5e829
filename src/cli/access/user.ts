/** Manages users. Passwords are hashed here and never sent to a server. */
import type { Command } from 'commander';
import { InvalidArgumentError } from 'commander';
import { credentialFrom, generatedPassword } from '../../io/passwords/index.ts';
import { changed, listed } from './access.ts';
import { typedPassword } from '../terminal/password.ts';
import { onServer, type ServerName, type TargetOptions } from '../target.ts';

type PasswordOptions = TargetOptions &
  Readonly<{ password?: boolean; passwordStdin: boolean; generate: boolean; scramIterations?: number }>;

export function addUser(program: Command): void {
  const user = program.command('user').description('manage users, who can connect to the broker');
  withPassword(
    onServer(user, 'add', 'add a user and ask for the password').argument('<name>', "the user's name"),
  )
    .option('--no-password', 'add a user who has a client certificate and no password')
    .action(async (server: ServerName, name: string, options: PasswordOptions) => {
      const { credential, made } = await newCredential(name, options);
      const done = await changed(
        server,
        options,
        { type: 'addUser', name, credential },
        `added user ${name}`,
      );
      if (!done) return;
      tell(made);
      const rules = (await listed(server, options)).rules.filter(({ who }) => who === name);
      if (rules.length > 0)
        console.error(`${rules.length} rules for ${name} already exist; \`lockstep rule list\` shows them`);
    });
  withPassword(
    onServer(
      user,
      'passwd',
      "change a user's password and disconnect clients that used the old one",
    ).argument('<name>', "the user's name"),
  ).action(async (server: ServerName, name: string, options: PasswordOptions) => {
    const { credential, made } = await newCredential(name, options);
    const change = { type: 'setPassword', name, credential } as const;
    if (await changed(server, options, change, `changed the password of user ${name}`)) tell(made);
  });
  onServer(user, 'remove', 'remove a user and disconnect its clients')
    .argument('<name>', "the user's name")
    .action(async (server: ServerName, name: string, options: TargetOptions) => {
      await changed(server, options, { type: 'removeUser', name }, `removed user ${name}`);
    });
  onServer(user, 'list', 'list the users and how they authenticate').action(
    async (server: ServerName, options: TargetOptions) => {
      const { users } = await listed(server, options);
      if (users.length === 0) console.log('there are no users');
      for (const { name, hasPassword, hasScram } of users)
        console.log(
          `${name}  (${hasPassword ? `password${hasScram ? ', SCRAM' : ''}` : 'certificate only'})`,
        );
    },
  );
}

const withPassword = (command: Command): Command =>
  command
    .option('--password-stdin', 'read the password from standard input', false)
    .option('--generate', 'create and print a random password; servers check these fastest', false)
    .option(
      '--scram-iterations <n>',
      'number of SCRAM iterations, at least 4096; use fewer for slow clients',
      iterations,
    );

function iterations(word: string): number {
  if (/^\d+$/.test(word)) return Number(word);
  throw new InvalidArgumentError('Use a whole number.');
}

/** `made`: the password if it was generated, because it must be printed; otherwise null. */
async function newCredential(
  name: string,
  { password: hasPassword = true, passwordStdin, generate, scramIterations }: PasswordOptions,
): Promise<{ credential: Awaited<ReturnType<typeof credentialFrom>>; made: string | null }> {
  if (!hasPassword) return { credential: { password: null, scram: null }, made: null };
  const made = generate ? generatedPassword() : null;
  const password = made ?? (await typedPassword(name, passwordStdin));
  const request = { password, isGenerated: generate, scramIterations: scramIterations ?? null };
  return { credential: await credentialFrom(request), made };
}

/** Prints only the password to standard output, so that scripts can use it. */
const tell = (made: string | null): void => {
  if (made !== null) console.log(made);
};
