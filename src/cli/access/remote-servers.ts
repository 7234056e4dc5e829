/** Reaches a pair from another machine, without a profile: by its addresses, an operator's login, and a CA or fingerprints. */
import { AdminClient, AdminError } from '../../admin/index.ts';
import { errorText, type ServerName } from '../../base/index.ts';
import { authoritiesIn, readPasswordFile, readTokenFile } from '../../io/credentials/index.ts';
import { parseHostAndPort, profileOptions } from '../../profile/index.ts';
import { CliError, cliErrors } from '../errors.ts';
import { exitCode } from '../exit-codes.ts';
import { currentOperator, type Servers } from '../running-pair.ts';
import type { ServerClient } from '../target-options.ts';
import { promptPassword } from '../terminal/password.ts';
import type { RemoteFlags } from './remote-flags.ts';
import { identityOf } from './takeover-watch.ts';

/** `server`: the name of `own`. */
export type NamedServers = Servers & Readonly<{ server: ServerName; pairName: string }>;

/** Time for a server to check a password at the directory, whose first servers may not answer. */
const DIRECTORY_MS_MAX = 8_000;

/** A command asks for the password only once. */
const reached = new Map<string, Promise<NamedServers>>();

const valuesOf = ({
  servers,
  user,
  passwordFile,
  tokenFile,
  caFile,
  fingerprint,
}: RemoteFlags): unknown[] => [servers, user, passwordFile, tokenFile, caFile, fingerprint];

export const isRemote = (flags: RemoteFlags): boolean => valuesOf(flags).some((one) => one !== undefined);

/** `own` is the active server, or else one that responds. Rejects if none does. */
export function remoteServers(flags: RemoteFlags): Promise<NamedServers> {
  const key = JSON.stringify(valuesOf(flags));
  const servers = reached.get(key) ?? reach(flags);
  reached.set(key, servers);
  return servers;
}

/** For commands that only read the status, and also work if no server responds. The order is as typed. */
export async function monitoredServers(flags: RemoteFlags): Promise<Servers> {
  const clients = await clientsFor(flags, true).catch(throwUsageError);
  return clients(flags.user === undefined ? 0 : DIRECTORY_MS_MAX);
}

function throwUsageError(error: unknown): never {
  if (error instanceof CliError) throw error;
  throw new CliError('LS_CLI_REMOTE', cliErrors.LS_CLI_REMOTE(errorText(error)), exitCode('usage'));
}

async function reach(flags: RemoteFlags): Promise<NamedServers> {
  const clients = await clientsFor(flags, false).catch(throwUsageError);
  const { own, peer } = clients(flags.user === undefined ? 0 : DIRECTORY_MS_MAX);
  // A server that hangs, or does not know the operators yet, must not hold up each request.
  let { found, silence } = await identify(clients(0));
  if (found[0]?.isActive !== true && flags.user !== undefined)
    ({ found, silence } = await identify({ own, peer }));
  const [best, other] = found;
  if (best === undefined) throw new AdminError('LS_ADMIN_SILENT', silence);
  const { server, pairName, isFirst } = best;
  if ((other?.pairName ?? pairName) !== pairName)
    throwUsageError(`--servers names two pairs, ${pairName} and ${other?.pairName}`);
  // A floating address leads to the same server as its own.
  return {
    server,
    pairName,
    own: isFirst ? own : peer,
    peer: other?.server === server ? absentServer() : isFirst ? peer : own,
  };
}

/** Returns the servers that respond, the active one first. */
async function identify({ own, peer }: Servers) {
  const answers = await Promise.allSettled(
    [own, peer].map(async (client) => ({ ...(await identityOf(client)), isFirst: client === own })),
  );
  const found = answers
    .flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []))
    .sort((a, b) => Number(b.isActive) - Number(a.isActive));
  const errors = answers.flatMap((one): unknown[] => (one.status === 'rejected' ? [one.reason] : []));
  for (const error of found[0]?.isActive === true ? [] : errors)
    if (error instanceof AdminError && error.code !== 'LS_ADMIN_SILENT') throw error;
  return { found, silence: errors.map((error) => errorText(error)).join('. ') };
}

/** A monitor reads the files again for each request. */
async function clientsFor(flags: RemoteFlags, isMonitor: boolean): Promise<(loginMs: number) => Servers> {
  const { servers = '', user, caFile = '', fingerprint: fingerprints = [] } = flags;
  if (/\bhttp:\/\//i.test(servers))
    throw new Error(
      'passwords and tokens are sent only over TLS, so leave out http://. For a pair without certificates, use --fingerprint',
    );
  const [first, second, ...more] = (servers.match(/[^\s,;]+/g) ?? []).map((typed) =>
    parseHostAndPort(typed.replace(/^https:\/\/|\/$/gi, ''), profileOptions.admin.port.default),
  );
  if (first === undefined || more.length > 0) throw new Error('--servers needs one or two addresses');
  const readSecret = await secretReader(flags);
  const readLogin = async () => ({
    fingerprints,
    user,
    token: await readSecret(),
    ca: fingerprints.length > 0 ? [] : await authoritiesIn(caFile),
  });
  const login = isMonitor ? null : await readLogin();
  return (loginMs) => {
    const clientAt = (address: typeof first): ServerClient =>
      new AdminClient({
        ...address,
        secret: '',
        by: currentOperator(),
        loginMs,
        login: async () => login ?? readLogin(),
      });
    return { own: clientAt(first), peer: second === undefined ? absentServer() : clientAt(second) };
  };
}

/** Fails like a server that is not responding, before it connects. */
const absentServer = (): ServerClient =>
  new AdminClient({
    host: 'unknown',
    port: 0,
    secret: '',
    login: () =>
      Promise.reject(new AdminError('LS_ADMIN_SILENT', '--servers names only one of the two servers')),
  });

async function secretReader({ user, passwordFile, tokenFile }: RemoteFlags): Promise<() => Promise<string>> {
  if (tokenFile !== undefined) return () => readTokenFile(tokenFile);
  if (user === undefined) throw new Error('--servers needs --user or --token-file');
  const password = await (passwordFile === undefined ? promptPassword(user) : readPasswordFile(passwordFile));
  return () => Promise.resolve(password);
}
