/** Reaches a pair from another machine, without a profile: by its addresses, an operator's login, and a CA or fingerprints. */
import { InvalidArgumentError, Option, type Command } from 'commander';
import { AdminClient, AdminError } from '../../admin/index.ts';
import { errorText } from '../../base/index.ts';
import { authoritiesIn, readPasswordFile, readTokenFile } from '../../io/credentials/index.ts';
import { parseHostAndPort, profileOptions } from '../../profile/index.ts';
import type { Servers } from './active-server.ts';
import { CliError, cliErrors } from '../errors.ts';
import { exitCode } from '../exit-codes.ts';
import type { ServerClient } from '../target-options.ts';
import { promptPassword } from '../terminal/password.ts';

export type RemoteFlags = Readonly<
  Partial<Record<'servers' | 'user' | 'passwordFile' | 'tokenFile' | 'caFile', string>> & {
    fingerprint?: readonly string[];
  }
>;

export function withRemoteFlags(command: Command): Command {
  const options = [
    new Option('--servers <addresses>', 'admin ports of both servers, for example a:8301,b:8301').argParser(
      (typed, before?: string) => (before === undefined ? typed : `${before},${typed}`),
    ),
    new Option('--user <name>', 'operator to log in as; asks for the password'),
    new Option('--password-file <file>', 'with --user: file that contains the password'),
    new Option('--token-file <file>', "file with an operator's token, instead of --user").conflicts([
      'user',
      'passwordFile',
    ]),
    new Option('--ca-file <file>', "the pair's ca.crt; default: the CAs that this system trusts"),
    new Option('--fingerprint <sha256>', 'trust this certificate instead; repeatable')
      .argParser(collectFingerprints)
      .conflicts('caFile'),
  ];
  for (const option of options)
    command.addOption(option.helpGroup('From another machine, without a profile:'));
  return command;
}

/** Takes them as Lockstep, OpenSSL and browsers show them. */
function collectFingerprints(typed: string, before: readonly string[] = []): string[] {
  const added = typed.split(',').map((one) => {
    const digits = one
      .replace(/^\s*sha-?256( fingerprint)?\s*[=:]/i, '')
      .replace(/[\s:]/g, '')
      .toUpperCase();
    if (/^[\dA-F]{64}$/.test(digits)) return digits.replace(/..(?!$)/g, '$&:');
    throw new InvalidArgumentError(
      'Use the 64 hexadecimal digits that `lockstep certificates --fingerprint` shows on a server.',
    );
  });
  return [...before, ...added];
}

/** Time for a server to check a password at the directory, whose first servers may not answer. */
const DIRECTORY_MS_MAX = 8_000;

/** A command asks for the password only once. */
const reached = new Map<string, Promise<Servers>>();

/** Returns null if the command has none of these flags. `own` is the active server, if there is one. */
export function remoteServers(flags: RemoteFlags): Promise<Servers> | null {
  const given = [
    flags.servers,
    flags.user,
    flags.passwordFile,
    flags.tokenFile,
    flags.caFile,
    flags.fingerprint,
  ];
  if (given.every((one) => one === undefined)) return null;
  const key = JSON.stringify(given);
  const servers = reached.get(key) ?? reach(flags);
  reached.set(key, servers);
  return servers;
}

async function reach(flags: RemoteFlags): Promise<Servers> {
  const clients = await clientsFor(flags).catch((error: unknown) => {
    if (error instanceof CliError) throw error;
    throw new CliError('LS_CLI_REMOTE', cliErrors.LS_CLI_REMOTE(errorText(error)), exitCode('usage'));
  });
  const { own, peer } = clients(flags.user === undefined ? 0 : DIRECTORY_MS_MAX);
  // A server that hangs, or does not know the operators yet, must not hold up each request.
  let active = await findActive(clients(0));
  if (active === -1 && flags.user !== undefined) active = await findActive({ own, peer });
  return active === 1 ? { own: peer, peer: own } : { own, peer };
}

/** Returns 0 for `own`, 1 for `peer`, and -1 for neither. */
async function findActive({ own, peer }: Servers): Promise<number> {
  const answers = await Promise.allSettled(
    [...new Set([own, peer])].map((client) => client.get('/declared-queues', { only: 'yes' })),
  );
  const active = answers.findIndex((one) => one.status === 'fulfilled' && one.value.isServing);
  for (const one of active === -1 ? answers : [])
    if (
      one.status === 'rejected' &&
      one.reason instanceof AdminError &&
      one.reason.code !== 'LS_ADMIN_SILENT'
    )
      throw one.reason;
  return active;
}

async function clientsFor(flags: RemoteFlags): Promise<(loginMs: number) => Servers> {
  const { servers = '', user, caFile = '', fingerprint: fingerprints = [] } = flags;
  if (/\bhttp:\/\//i.test(servers)) throw new Error('a login is sent only over TLS, so leave out http://');
  const [first, second, ...more] = (servers.match(/[^\s,;]+/g) ?? []).map((typed) =>
    parseHostAndPort(typed.replace(/^https:\/\/|\/$/gi, ''), profileOptions.admin.port.default),
  );
  if (first === undefined || more.length > 0) throw new Error('--servers needs one or two addresses');
  const ca = fingerprints.length > 0 ? [] : await authoritiesIn(caFile);
  const login = { ca, fingerprints, user, token: await secretOf(flags) };
  return (loginMs) => {
    const clientAt = (address: typeof first): ServerClient =>
      new AdminClient({ ...address, secret: '', loginMs, login: () => Promise.resolve(login) });
    const own = clientAt(first);
    return { own, peer: second === undefined ? own : clientAt(second) };
  };
}

function secretOf({ user, passwordFile, tokenFile }: RemoteFlags): Promise<string> {
  if (tokenFile !== undefined) return readTokenFile(tokenFile);
  if (user === undefined) throw new Error('--servers needs --user or --token-file');
  return passwordFile === undefined ? promptPassword(user) : readPasswordFile(passwordFile);
}
