/** Chooses a responding server for a command about the pair, if neither the user nor the machine names one. */
import { statSync } from 'node:fs';
import { isServing } from '../admin/index.ts';
import { otherServer, SERVERS, type ServerName } from '../base/index.ts';
import { isLoopbackHost, type Profile } from '../profile/index.ts';
import type { ServerStatus } from '../reports/index.ts';
import { isCopy } from './copied-profile.ts';
import { clientsOf, profileFile, profileOf, savedProfileOf, type TargetOptions } from './target-options.ts';

/** Time that a frozen server can delay a command, if the other one is not active. */
const TIMEOUT_MS = 1_000;

/** Returns undefined if no server responds. */
export async function respondingServer(options: TargetOptions): Promise<ServerName | undefined> {
  const load = (server: ServerName): Promise<Profile | null> =>
    profileOf(server, options, 'look').catch(() => null);
  const primary = await load('primary');
  if (primary !== null && isLoopbackHost(primary.peer.host)) return activeOrAny(statusesOf(primary));
  if (primary !== null && isCopy(primary))
    return (await Promise.all(statusesOf(primary))).find(Boolean)?.server;
  // A profile may reach its own server only on that server's machine, so the one that reaches more is right here.
  const reached = await Promise.all([primary, await load('secondary')].map(serversReached));
  const most = Math.max(...reached);
  return most === 0 ? undefined : SERVERS[reached.indexOf(most)];
}

/** If both servers run on this machine, returns the one whose profile was changed last, even if it has errors. */
export async function lastEditedServer(options: TargetOptions): Promise<ServerName | undefined> {
  const changedAt = (server: ServerName): number =>
    statSync(profileFile(server, options), { throwIfNoEntry: false })?.mtimeMs ?? 0;
  const last = changedAt('secondary') > changedAt('primary') ? 'secondary' : 'primary';
  const profile = await savedProfileOf(last, options).catch(() => null);
  return profile === null || isLoopbackHost(profile.peer.host) ? last : respondingServer(options);
}

/** Asks the profile's own server, then the other one. */
const statusesOf = (profile: Profile): Promise<ServerStatus | null>[] =>
  Object.values(clientsOf(profile)).map((client) => client.status(TIMEOUT_MS).catch(() => null));

async function serversReached(profile: Profile | null): Promise<number> {
  if (profile === null) return 0;
  const [own, other] = await Promise.all(statusesOf(profile));
  return Number(own?.server === profile.server) + Number(other?.server === otherServer(profile.server));
}

async function activeOrAny(responses: Promise<ServerStatus | null>[]): Promise<ServerName | undefined> {
  const active = responses.map(async (response) => {
    const status = await response;
    if (status === null || !isServing(status)) throw new Error('not active');
    return status;
  });
  const found = await Promise.any(active).catch(async () => (await Promise.all(responses)).find(Boolean));
  return found?.server;
}
