/** Connects a command to both servers, through the profile on this machine or through `--servers`. */
import type { ServerName } from '../../base/index.ts';
import type { Profile } from '../../profile/index.ts';
import { clientsOf, profileOf, type TargetOptions } from '../target-options.ts';
import { isRemote, monitoredServers, remoteServers, type NamedServers } from './remote-servers.ts';

/** `profile`: null with `--servers`. */
export type ReachedPair = NamedServers & Readonly<{ profile: Profile | null }>;

export const pairOf = (profile: Profile): ReachedPair => ({
  ...clientsOf(profile),
  server: profile.server,
  pairName: profile.pair.name,
  profile,
});

/** `own` is `server`. */
export async function serversOf(server: ServerName, options: TargetOptions): Promise<ReachedPair> {
  if (!isRemote(options)) return pairOf(await profileOf(server, options, 'look'));
  return seenFrom(server, { ...(await remoteServers(options)), profile: null });
}

export const seenFrom = (server: ServerName, pair: ReachedPair): ReachedPair =>
  server === pair.server ? pair : { ...pair, server, own: pair.peer, peer: pair.own };

/** For `pairStatus`, which finds out which server is which. With `--servers`, the pair's name is empty. */
export const statusServersOf = async (server: ServerName, options: TargetOptions): Promise<ReachedPair> =>
  isRemote(options)
    ? { ...(await monitoredServers(options)), server, pairName: '', profile: null }
    : serversOf(server, options);
