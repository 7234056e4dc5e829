/** Connects a command to the running servers, whose profile may have been edited since they started. */
import { hostname, userInfo } from 'node:os';
import { isDeepStrictEqual } from 'node:util';
import { AdminClient } from '../admin/index.ts';
import { errorText, otherServer } from '../base/index.ts';
import { loadProfile, serviceStopMsMax, type Profile, type ProfileRequest } from '../profile/index.ts';
import type { Endpoints, ServerClient } from '../server/index.ts';
import { cliErrors } from './errors.ts';
import { basicProfile, startedProfile } from './started-profile.ts';
import { withServerAddress } from './copied-profile.ts';

/** Lets several requests use the same connections. */
export type Servers = Readonly<{ own: ServerClient; peer: ServerClient }>;

/** For a profile with edits that are not applied, the clients that reach the running servers. */
const runningClients = new WeakMap<Profile, Servers>();
const warnedFiles = new Set<string>();

/** Loads a profile for a command. Edits that are not applied yet never keep it from the running pair. */
export async function reachingProfile(request: ProfileRequest): Promise<Profile> {
  const started = await startedProfile(request);
  try {
    const saved = await withServerAddress(await loadProfile(request), request);
    if (started !== null) runningClients.set(saved, await reachingClients(saved, started));
    return saved;
  } catch (error) {
    const last = started ?? (await basicProfile(request));
    if (last === null || !(await Promise.all(SIDES.map((side) => responds(last, side)))).includes(true))
      throw error;
    const text = cliErrors.LS_CLI_PROFILE_IGNORED(errorText(error).split('\n', 1).join(''));
    if (!warnedFiles.has(request.file)) console.error(`lockstep: ${text} [LS_CLI_PROFILE_IGNORED]`);
    warnedFiles.add(request.file);
    return last;
  }
}

const SIDES = ['own', 'peer'] as const;

/** Prefers the address and the secret from before an edit, as long as that server responds to them. */
async function reachingClients(saved: Profile, started: Profile): Promise<Servers> {
  const clientFor = async (side: keyof Servers): Promise<ServerClient> => {
    const isEdited = !isDeepStrictEqual(addressOf(saved, side), addressOf(started, side));
    return savedClientsOf(isEdited && (await responds(started, side)) ? started : saved)[side];
  };
  const [own, peer] = await Promise.all([clientFor('own'), clientFor('peer')]);
  return { own, peer };
}

async function responds(profile: Profile, side: keyof Servers): Promise<boolean> {
  const client = savedClientsOf(profile)[side];
  const status = await client.statusOrTooOld().catch(() => null);
  return status?.server === (side === 'own' ? profile.server : otherServer(profile.server));
}

const addressOf = ({ admin, pair, peer }: Profile, side: keyof Servers) => ({
  ...(side === 'own'
    ? { host: reachableHost(admin.host), port: admin.port }
    : { host: peer.host, port: peer.adminPort }),
  secret: pair.secret,
});

/** Returns clients for the admin APIs of both servers, whose addresses are in either profile. */
export const clientsOf = (profile: Profile): Servers =>
  runningClients.get(profile) ?? savedClientsOf(profile);

/** Returns the clients for servers that have started with exactly this profile. */
export function savedClientsOf(profile: Profile): Servers {
  const common = { by: currentOperator(), endMs: serviceStopMsMax(profile.services) };
  return {
    own: new AdminClient<Endpoints>({ ...addressOf(profile, 'own'), ...common }),
    peer: new AdminClient<Endpoints>({ ...addressOf(profile, 'peer'), ...common }),
  };
}

/** Returns for example `ann@srv-a`, even under sudo. */
export function currentOperator(): string {
  const { SUDO_USER } = process.env;
  if (SUDO_USER !== undefined && SUDO_USER !== '') return `${SUDO_USER}@${hostname()}`;
  try {
    return `${userInfo().username}@${hostname()}`;
  } catch {
    // A container may run as a user ID without a name.
    return `${process.getuid?.() ?? 'somebody'}@${hostname()}`;
  }
}

/** Returns the loopback address for a server that listens on all addresses. */
export const reachableHost = (host: string): string =>
  host === '0.0.0.0' ? '127.0.0.1' : host === '::' ? '::1' : host;
