/** Runs the repositories in the profile. */
import { join } from 'node:path';
import { otherServer, required, type Clock, type Log, type Random } from '../../../base/index.ts';
import {
  generationFrom,
  generationText,
  ignoreMatcher,
  swapMatcher,
  generationKey,
  addressSwapper,
} from '../core/index.ts';
import { DiskDirectory, ReadingThread, type DiskDirectoryDeps } from '../io/index.ts';
import type { PeerRpc } from '../../../ports/index.ts';
import type { Profile } from '../../../profile/index.ts';
import type { ReplicatedMetadata } from '../../../runtime/metadata/index.ts';
import { Repositories, RepositoryFileSync, type RepositoryRole } from '../runtime/index.ts';
import type { PairDriver } from '../../../runtime/pair/index.ts';
import type { EventRecorder } from '../../../server/monitoring/event-recorder.ts';
import { alertRoleOf } from '../../alerts/server/index.ts';

export type RepositoriesDeps = Readonly<{
  profile: Profile;
  metadata: ReplicatedMetadata;
  rpc: PeerRpc;
  recorder: EventRecorder;
  clock: Clock;
  random: Random;
  log: Log;
  /** Bytes that are waiting to be sent to the other server. Messages are sent before files. */
  backlog: () => number;
}>;

/** Must be called before the pair starts, because it answers requests of the other server. */
export function openRepositories(deps: RepositoriesDeps): Repositories {
  const { profile, metadata, rpc, backlog, clock } = deps;
  const all = new Map(Object.keys(profile.repositories).map((name) => [name, openRepository(name, deps)]));
  for (const [name, repository] of all) metadata.watch(generationKey(name), () => repository.wake());
  return new Repositories(all, rpc, { backlog, clock });
}

function openRepository(
  name: string,
  { profile, metadata, rpc, recorder, clock, random, log }: RepositoriesDeps,
): RepositoryFileSync {
  const settings = required(profile.repositories[name], 'a repository that the profile names');
  const times = profile.synchronisation;
  const directory = new DiskDirectory({
    path: settings.path,
    isIgnored: ignoreMatcher(settings.ignore),
    swap: swapOf(settings, profile),
    knownMarkerFile: join(profile.store.path, 'repositories', name),
    scanIntervalMs: times.scanInterval,
    asideTimeMs: times.asideTime,
    asideSizeMax: times.asideSizeMax,
    clock,
    reader: new ReadingThread(),
    onWatchFailure: (code) =>
      log.write({
        level: 'warn',
        text: `Repository ${name}: the system does not report every change in ${settings.path} (${code}), so this server checks the directory every 30 s, or less often if it is large. To copy changes immediately, raise ${code === 'EMFILE' ? 'fs.inotify.max_user_instances' : 'fs.inotify.max_user_watches'} by sysctl`,
      }),
  });
  return new RepositoryFileSync({
    name,
    me: profile.server,
    other: otherServer(profile.server),
    settings,
    times,
    directory,
    rpc,
    generationStore: {
      read: () => generationFrom(metadata.read(generationKey(name))),
      write: (generation, done) =>
        metadata.write(generationKey(name), generationText(generation), null, done),
    },
    clock,
    log,
    newId: () => random.id(),
    emit: (event) => recorder.emit(event),
  });
}

/** Returns null on the primary, because the servers exchange files in the primary's form. */
function swapOf(
  { swap, swapIn }: Profile['repositories'][string],
  { server, swaps }: Profile,
): DiskDirectoryDeps['swap'] {
  if (server === 'primary' || swap.length === 0) return null;
  return {
    isIn: swapMatcher(swapIn),
    swap: addressSwapper(swap.flatMap((name) => swaps[name] ?? [])),
  };
}

/** Tells the repositories which role this server has after a step of the pair. */
export function updateRepositoryRole(repositories: Repositories, pair: PairDriver): void {
  const roles = {
    serving: 'serving',
    following: 'following',
    leaderless: 'waiting',
  } as const satisfies Record<string, RepositoryRole>;
  const role = roles[alertRoleOf(pair)];
  // A server that is not in sync yet may have older metadata.
  repositories.update(
    role === 'following' && pair.state !== 'PASSIVE' ? 'waiting' : role,
    pair.peerHello?.incarnation ?? null,
  );
}
