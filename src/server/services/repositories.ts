/** Runs the repositories in the profile. */
import { join } from 'node:path';
import { present, type Clock, type Log, type Random } from '../../base/index.ts';
import { otherServer } from '../../core/pair/index.ts';
import {
  generationFrom,
  generationText,
  ignoring,
  isSwappedIn,
  noteOf,
  swapping,
} from '../../core/repositories/index.ts';
import { DiskFolder, ReadingThread, type DiskFolderParts } from '../../io/folders/index.ts';
import type { PeerQuestions } from '../../ports/index.ts';
import type { Profile } from '../../profile/index.ts';
import type { SharedNotes } from '../../runtime/notes/index.ts';
import { Repositories, Repository, type Role } from '../../runtime/repositories/index.ts';
import type { PairDriver } from '../../runtime/pair/index.ts';
import type { Chronicle } from '../watch/chronicle.ts';
import { roleOf } from '../watch/triggers.ts';

export type RepositoriesParts = Readonly<{
  profile: Profile;
  notes: SharedNotes;
  questions: PeerQuestions;
  chronicle: Chronicle;
  clock: Clock;
  random: Random;
  log: Log;
  /** Bytes that are waiting to be sent to the other server. Messages are sent before files. */
  backlog: () => number;
}>;

/** Must be called before the pair starts, because it answers requests of the other server. */
export function openRepositories(parts: RepositoriesParts): Repositories {
  const { profile, notes, questions, backlog, clock } = parts;
  const all = new Map(Object.keys(profile.repositories).map((name) => [name, opened(name, parts)]));
  for (const [name, repository] of all) notes.watch(noteOf(name), () => repository.wake());
  return new Repositories(all, questions, { backlog, clock });
}

function opened(
  name: string,
  { profile, notes, questions, chronicle, clock, random, log }: RepositoriesParts,
): Repository {
  const settings = present(profile.repositories[name], 'a repository that the profile names');
  const times = profile.synchronisation;
  const folder = new DiskFolder({
    path: settings.path,
    isIgnored: ignoring(settings.ignore),
    swap: swapOf(settings, profile),
    memory: join(profile.store.path, 'repositories', name),
    scanIntervalMs: times.scanInterval,
    asideTimeMs: times.asideTime,
    asideSizeMax: times.asideSizeMax,
    clock,
    reader: new ReadingThread(),
    blind: (code) =>
      log.say({
        level: 'warn',
        text: `Repository ${name}: the system does not report every change in ${settings.path} (${code}), so this server checks the directory every 30 s, or less often if it is large. To copy changes immediately, raise ${code === 'EMFILE' ? 'fs.inotify.max_user_instances' : 'fs.inotify.max_user_watches'} by sysctl`,
      }),
  });
  return new Repository({
    name,
    me: profile.server,
    other: otherServer(profile.server),
    settings,
    times,
    folder,
    questions,
    note: {
      read: () => generationFrom(notes.read(noteOf(name))),
      write: (generation, done) => notes.write(noteOf(name), generationText(generation), null, done),
    },
    clock,
    log,
    newId: () => random.id(),
    tell: (happening) => chronicle.tell(happening),
  });
}

/** Returns null on the primary, because the servers exchange files in the primary's form. */
function swapOf(
  { swap, swapIn }: Profile['repositories'][string],
  { server, swaps }: Profile,
): DiskFolderParts['swap'] {
  if (server === 'primary' || swap.length === 0) return null;
  return {
    isIn: isSwappedIn(swapIn),
    swap: swapping(swap.flatMap((name) => swaps[name] ?? [])),
  };
}

/** Tells the repositories which role this server has after a step of the pair. */
export function seeRole(repositories: Repositories, pair: PairDriver): void {
  const roles = {
    serving: 'serving',
    following: 'following',
    leaderless: 'waiting',
  } as const satisfies Record<string, Role>;
  const role = roles[roleOf(pair)];
  // A server that is not in sync yet may have older metadata.
  repositories.see(
    role === 'following' && pair.state !== 'PASSIVE' ? 'waiting' : role,
    pair.peerHello?.incarnation ?? null,
  );
}
