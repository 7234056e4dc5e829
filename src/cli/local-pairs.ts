/**
 * Reads the name, the server and the ports of each pair of this machine. Source: docs/setup/several-pairs.md.
 */
import { existsSync } from 'node:fs';
import type { ServerName } from '../base/index.ts';
import {
  homeDirectory,
  readProfileSummary,
  type ProfileSummary,
  type ProfileRequest,
} from '../profile/index.ts';
import { memberFile, profileFile } from './target-options.ts';
import { loadServerEnv, listInstances, type InstancePaths } from './server-env.ts';
import { startedProfile } from './started-profile.ts';

export type LocalPair = InstancePaths &
  Readonly<{
    /** Empty for a member, and for a first pair whose profile can't be read. */
    name: string;
    server: ServerName | 'member';
    /** Returns the request for the profile of either server. */
    requestFor: (server: ServerName) => ProfileRequest;
    /** Null if the profile can't be read. */
    summary: ProfileSummary | null;
  }>;

/** Ignores case, because the name is also that of a lock file, and SMB ignores case. */
export const isNamed = (name: string | null, typed: string): boolean =>
  name !== '' && name?.toLowerCase() === typed.trim().toLowerCase();

export const localPairs = (directories: readonly string[]): Promise<LocalPair[]> =>
  Promise.all(listInstances(directories).map(pairAt));

async function pairAt(paths: InstancePaths): Promise<LocalPair> {
  const variables: NodeJS.ProcessEnv = {};
  loadServerEnv(variables, [paths.file]);
  const { LOCKSTEP_SERVER: serverVariable, LOCKSTEP_PROFILE: profile = paths.directory } = variables;
  const server = serverVariable === 'secondary' || serverVariable === 'member' ? serverVariable : 'primary';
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
  const found = await Promise.all(files.map((file) => readProfileSummary(request(own, file))));
  const [first = null] = found;
  const requestFor = (one: ServerName): ProfileRequest => request(one, fileOf(one, kinds[0] ?? 'peer'));
  const nameOfFirst = async (): Promise<string> =>
    first?.name || ((await startedProfile(requestFor(own)))?.pair.name ?? '');
  const name = paths.instance ?? (server === 'member' ? '' : await nameOfFirst());
  return {
    ...paths,
    name,
    server,
    requestFor,
    summary:
      first === null
        ? null
        : { name, ports: found.flatMap((one) => one?.ports ?? []), floating: first.floating ?? [] },
  };
}
