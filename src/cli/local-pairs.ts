/** Reads the name, the server and the ports of each pair of this machine. Source: docs/PAIRS.md. */
import { existsSync } from 'node:fs';
import { homeDirectory, outlineOf, type Outline, type ProfileRequest } from '../profile/index.ts';
import { memberFile, profileFile, type ServerName } from './target.ts';
import { learnMachine, pairPlaces, type PairPlace } from './this-machine.ts';

export type LocalPair = PairPlace &
  Readonly<{
    /** Empty for a member, and for a first pair whose profile can't be read. */
    name: string;
    server: ServerName | 'member';
    /** Returns the request for the profile of either server. */
    requestFor: (server: ServerName) => ProfileRequest;
    /** Null if the profile can't be read. */
    outline: Outline | null;
  }>;

/** Ignores case, because the name is also that of a lock file, and SMB ignores case. */
export const isNamed = (name: string | null, typed: string): boolean =>
  name !== '' && name?.toLowerCase() === typed.trim().toLowerCase();

export const localPairs = (directories: readonly string[]): Promise<LocalPair[]> =>
  Promise.all(pairPlaces(directories).map(pairAt));

async function pairAt(place: PairPlace): Promise<LocalPair> {
  const variables: NodeJS.ProcessEnv = {};
  learnMachine(variables, [place.file]);
  const { LOCKSTEP_SERVER: said, LOCKSTEP_PROFILE: profile = place.directory } = variables;
  const server = said === 'secondary' || said === 'member' ? said : 'primary';
  const home = homeDirectory(variables);
  const request = (name: ServerName, file: string): ProfileRequest => ({
    file,
    server: name,
    home,
    sets: [],
    purpose: 'look',
  });
  const fileOf = (name: ServerName, kind: string): string => profileFile(name, { profile, kind });
  const own = server === 'secondary' ? server : 'primary';
  // A directory may have the profiles of both kinds, and either may be running.
  const kinds = ['peer', 'enterprise'].filter((kind) => existsSync(fileOf(own, kind)));
  const files = server === 'member' ? [memberFile(profile)] : kinds.map((kind) => fileOf(own, kind));
  const found = await Promise.all(files.map((file) => outlineOf(request(own, file))));
  const [first = null] = found;
  const name = place.instance ?? (server === 'member' ? '' : (first?.name ?? ''));
  return {
    ...place,
    name,
    server,
    requestFor: (one) => request(one, fileOf(one, kinds[0] ?? 'peer')),
    outline:
      first === null
        ? null
        : { name, ports: found.flatMap((one) => one?.ports ?? []), floating: first.floating ?? [] },
  };
}
