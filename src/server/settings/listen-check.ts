/**
 * Checks whether this machine could listen where changed settings tell the server to. Otherwise the server would not
 * start again, and its web console could not undo the change.
 */
import { readFile } from 'node:fs/promises';
import { isIP } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { errorCode, errorText } from '../../base/index.ts';
import { plainAddress, probePort } from '../../io/net/index.ts';
import { listenHostIssue, profileErrors, type Profile, type ProfileIssue } from '../../profile/index.ts';

/** The other server waits ten seconds for all checks. */
const PROBE_MS_MAX = 3_000;
const GROUP_ADDRESS = /^(2(2[4-9]|3\d)\.|255\.255\.255\.255$|ff[\da-f]{2}:)/i;
const LISTEN_KEY = /^(listeners\..+|backchannel|admin|web)\.(?:host|port|enabled)$/;

type Socket = Readonly<{ host: string; port: number; enabled?: boolean }>;
type Problem = Readonly<{ name: 'host' | 'port'; wanted: string; isWarning?: true }>;
type Machine = Readonly<{
  /** Fulfils with the system's error, or with null if the port could be opened. */
  failureOf: (host: string, port: number) => Promise<unknown>;
  /** True if this is not the server's machine. */
  isElsewhere: () => Promise<boolean>;
}>;

export const concernsListening = (key: string): boolean => LISTEN_KEY.test(key);

/** Returns the sockets by their sections. */
function socketsOf({ listeners, backchannel, admin, web }: Profile): ReadonlyMap<string, Socket> {
  const { more, ...usual } = listeners;
  return new Map<string, Socket>([
    ...Object.entries(usual).map(([name, one]) => [`listeners.${name}`, one] as const),
    ...Object.entries(more).map(([name, one]) => [`listeners.more.${name}`, one] as const),
    ...Object.entries({ backchannel, admin, web }),
  ]);
}

/**
 * `keys`: those that have changed. `running`: the profile in use, if the server is running. `probe`: tests pass one that
 * asks no name service.
 */
export async function listenIssues(
  profile: Profile,
  keys: readonly string[],
  running?: Profile,
  probe = probePort,
): Promise<ProfileIssue[]> {
  const { backchannel, server } = profile;
  const failureOf = (host: string, port: number): Promise<unknown> =>
    Promise.race([
      probe(host, port).then(
        () => null,
        (error: unknown) => error,
      ),
      sleep(PROBE_MS_MAX, new Error('the name service is not responding'), { ref: false }),
    ]);
  // While no server runs, `profiles set` changes the profiles of both on one machine.
  const isElsewhere = async (): Promise<boolean> =>
    !keys.includes('backchannel.host') && (await failureOf(backchannel.host, 0)) !== null;
  const found = [...socketsOf(profile)].map(async ([section, socket]): Promise<ProfileIssue[]> => {
    const isChanged = (name: string): boolean => keys.includes(`${section}.${name}`);
    const isUsed = socket.enabled !== false && socket.port !== 0;
    const isOpened = isUsed && (isChanged('port') || isChanged('enabled'));
    if (!isChanged('host') && !isOpened) return [];
    const present = running === undefined ? undefined : socketsOf(running).get(section);
    const isOwn = present?.port === socket.port && present.enabled !== false;
    const problem = await problemOf(profile, socket, isOpened && !isOwn, { failureOf, isElsewhere });
    if (problem === null) return [];
    const { name, wanted, isWarning = false } = problem;
    const key = `${section}.${name}`;
    const text = profileErrors.LS_PROFILE_LISTEN(key, JSON.stringify(socket[name]), wanted);
    return [{ where: `the profile of the ${server}`, code: 'LS_PROFILE_LISTEN', text, key, isWarning }];
  });
  return (await Promise.all(found)).flat();
}

async function problemOf(
  { server, addresses }: Profile,
  { host, port }: Socket,
  isOpened: boolean,
  { failureOf, isElsewhere }: Machine,
): Promise<Problem | null> {
  const form = host === '*' ? '0.0.0.0 for all addresses' : listenHostIssue(host);
  if (form !== null) return { name: 'host', wanted: form };
  const own = `an address of the ${server}'s machine`;
  if (isIP(host) !== 0 && GROUP_ADDRESS.test(host))
    return { name: 'host', wanted: `${own}, not a multicast or broadcast address` };
  const failure = await failureOf(host, 0);
  // For a name, the error has the address that it stands for.
  const address = String(Reflect.get(Object(failure), 'address') ?? host);
  if (Object.values(addresses).some((floating) => plainAddress(floating.address) === plainAddress(address)))
    return floatingProblem(address);
  if (failure === null) return isOpened ? portProblem(await failureOf(host, port), server) : null;
  if (await isElsewhere())
    return { name: 'host', wanted: `${own}. That can't be checked on this machine`, isWarning: true };
  return { name: 'host', wanted: `${own}, or 0.0.0.0 for all of them: ${whyUnusable(failure)}` };
}

function whyUnusable(failure: unknown): string {
  const code = errorCode(failure);
  if (code === 'ENOTFOUND' || code === 'EAI_AGAIN') return "it can't resolve this name";
  if (code === 'EADDRNOTAVAIL') return 'it does not have this address';
  return code === 'EAFNOSUPPORT' ? 'it has no IPv6' : `it can't listen there (${errorText(failure)})`;
}

/** A standby does not have the floating address, but checks its listeners when it starts. */
async function floatingProblem(address: string): Promise<Problem | null> {
  const [family, all] = isIP(address) === 6 ? ['ipv6', '"::"'] : ['ipv4', '0.0.0.0'];
  const setting = await readFile(`/proc/sys/net/${family}/ip_nonlocal_bind`, 'utf8').catch(() => '');
  if (setting.trim() === '1') return null;
  const wanted = `${all}, which includes this floating address. With only this one, the server starts again only after sysctl net.${family}.ip_nonlocal_bind=1`;
  return { name: 'host', wanted, isWarning: true };
}

/** Only a warning, because the port may be free by the server's next start. */
function portProblem(failure: unknown, server: string): Problem | null {
  if (failure === null) return null;
  const wanted =
    errorCode(failure) === 'EADDRINUSE'
      ? `a free port, but this one is in use on the ${server}'s machine. The server can't start while another program has it`
      : `a port that the ${server} may open, usually above 1023`;
  return { name: 'port', wanted, isWarning: true };
}
