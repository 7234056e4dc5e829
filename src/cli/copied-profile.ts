/** Where a pair of two machines can't run, its profiles are a copy, with which commands only reach the servers. */
import { basename, dirname, join } from 'node:path';
import { otherServer } from '../base/index.ts';
import { platform, requireFeature } from '../io/platform/index.ts';
import { isLoopbackHost, loadProfile, type Profile, type ProfileRequest } from '../profile/index.ts';

export const isCopy = ({ peer }: Profile): boolean =>
  platform.unsupported.includes('remotePeer') && !isLoopbackHost(peer.host);

/** Returns the profile for a command that needs the files of the server's machine. Throws if it is a copy. */
export function refuseCopy(profile: Profile, command: string): Profile {
  if (isCopy(profile)) requireFeature('serverFiles', command);
  return profile;
}

/** If the server of a copy listens on all addresses, only the other server's profile says where it is. */
export async function withServerAddress(profile: Profile, request: ProfileRequest): Promise<Profile> {
  if (!isCopy(profile) || !['0.0.0.0', '::'].includes(profile.admin.host)) return profile;
  const server = otherServer(request.server);
  const file = join(dirname(dirname(request.file)), server, basename(request.file));
  const { peer } = await loadProfile({ ...request, server, file, sets: [] });
  return loadProfile({ ...request, sets: [...request.sets, `admin.host=${peer.host}`] });
}
