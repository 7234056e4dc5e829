/** Defines the options that name the target of nearly every command: the server and the profile. */
import { join, resolve, basename } from 'node:path';
import { Argument, Command, InvalidArgumentError } from 'commander';
import type { ApiResponseBody, ApiRequestBody } from '../admin/index.ts';
import type { ServerName } from '../base/index.ts';
import {
  homeDirectory,
  loadProfile,
  projectDirectory,
  type Profile,
  type ProfileRequest,
} from '../profile/index.ts';
import type { Endpoints, ServerClient } from '../server/index.ts';
import type { RemoteFlags } from './access/remote-flags.ts';
import { cliErrors } from './errors.ts';
import { unreadableServerEnv, listInstances } from './server-env.ts';
import { reachingProfile } from './running-pair.ts';

export { clientsOf, currentOperator, reachableHost, savedClientsOf } from './running-pair.ts';
export type { ServerClient };
export type ResponseOf<K extends keyof Endpoints> = ApiResponseBody<Endpoints[K]['responseSchema']>;
export type BodyOf<K extends keyof Endpoints> = ApiRequestBody<Endpoints[K]['requestSchema']>;

export type TargetOptions = Readonly<{ profile: string; kind: string; set: readonly string[] }> & RemoteFlags;

/**
 * Adds a command for one server: `<command> [primary|secondary] [--profile …] [--kind …] [--set …]`.
 * default-server.ts adds a server that was left out.
 */
export const serverCommand = (program: Command, name: string, description: string): Command =>
  withProfile(program.command(name).description(description))
    .addArgument(
      new Argument('[server]', 'primary or secondary; default: the server on this machine').argParser(
        parseServerName,
      ),
    )
    .option('--on <server>', 'same as the server argument', parseServerName)
    .hook('preAction', (_, command) => {
      const [server] = command.processedArgs as (ServerName | undefined)[]; // by its parser
      const { on = server } = command.opts<{ on?: string }>();
      if (server === undefined || on !== server) command.error(missingServerText(command));
    });

/** Adds a command for this machine's server, or for the one given with `--on`. */
export const ownServerCommand = (program: Command, name: string, description: string): Command =>
  withProfile(program.command(name).description(description))
    .option(
      '--on <server>',
      'primary or secondary; default: the server on this machine',
      parseServerName,
      own(),
    )
    .hook('preAction', (_, command) => {
      if (command.opts<{ on?: ServerName }>().on === undefined) command.error(missingServerText(command));
    });

/** Adds a command that only needs the addresses of both servers, which either profile has. */
export const eitherServerCommand = (program: Command, name: string, description: string): Command =>
  withProfile(program.command(name).description(description))
    .option(
      '--on <server>',
      'whose profile to read: primary or secondary',
      parseServerName,
      own() ?? 'primary',
    )
    .hook('preAction', (_, command) => {
      const { servers } = command.opts<{ servers?: string }>();
      const isNamed = servers !== undefined || command.getOptionValueSource('profile') === 'cli';
      // Without this check, the command would use the shipped profile instead of this machine's pair.
      const hasPair = unreadableServerEnv(process.env) !== null || listInstances().length > 0;
      if (!isNamed && own() === undefined && hasPair) command.error(missingServerText(command));
    });

function missingServerText(command: Command): string {
  const name = command.parent?.parent ? `${command.parent.name()} ${command.name()}` : command.name();
  if (command.opts<TargetOptions>().servers !== undefined)
    return `error: name primary or secondary once, for example lockstep ${name} primary --servers …`;
  const isFirstMissing = own() === undefined && typeof listInstances()[0]?.instance === 'string';
  return cliErrors.LS_CLI_WHICH(name, unreadableServerEnv(process.env), isFirstMissing);
}

export function own(): ServerName | undefined {
  const name = process.env['LOCKSTEP_SERVER'];
  return name === 'primary' || name === 'secondary' ? name : undefined;
}

export const withProfile = (command: Command): Command =>
  withProfiles(command).option(
    '--set <key=value>',
    'override an option of the profile for this run; repeatable',
    collect,
    [],
  );

/** For commands that use the profiles of both servers. */
export const withProfiles = (command: Command): Command =>
  command
    // select-pair.ts has already applied it.
    .option('--pair <name>', 'pair of this machine, as `lockstep pairs` lists it; default: the first')
    .option(
      '--profile <name>',
      'directory in profiles/, or a path that contains a slash',
      process.env['LOCKSTEP_PROFILE'] ?? 'haprofile1',
    )
    .option('--kind <kind>', 'kind of server: peer or enterprise', 'peer');

export function parseServerName(arg: string): ServerName {
  const name = arg.toLowerCase();
  if (name === 'primary' || name === 'secondary') return name;
  throw new InvalidArgumentError(cliErrors.LS_CLI_SERVER(arg));
}

export const collect = (value: string, before: readonly string[] = []): readonly string[] => [
  ...before,
  value,
];

/** Returns `profiles/<name>/<server>/<kind>.yaml`. A name with a slash is a path. */
export function profileFile(
  server: ServerName,
  { profile, kind }: Pick<TargetOptions, 'profile' | 'kind'>,
): string {
  return join(profileDirectory(profile), server, `${kind}.yaml`);
}

export const memberFile = (profile: string): string => join(profileDirectory(profile), 'member.yaml');

const profileDirectory = (profile: string): string =>
  basename(profile) !== profile ? resolve(profile) : join(projectDirectory, 'profiles', profile);

export const requestFor = (
  server: ServerName,
  options: TargetOptions,
  purpose: ProfileRequest['purpose'],
): ProfileRequest => ({
  file: profileFile(server, options),
  server,
  home: homeDirectory(process.env),
  sets: options.set,
  purpose,
});

/** Returns the profile as it is saved, for commands that work with the file. Rejects if it has errors. */
export const savedProfileOf = (server: ServerName, options: TargetOptions): Promise<Profile> =>
  loadProfile(requestFor(server, options, 'look'));

export const profileOf = (
  server: ServerName,
  options: TargetOptions,
  purpose: ProfileRequest['purpose'],
): Promise<Profile> =>
  (purpose === 'look' ? reachingProfile : loadProfile)(requestFor(server, options, purpose));
