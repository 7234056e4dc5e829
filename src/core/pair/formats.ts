/**
 * Rule Formats: what two servers must agree on. A server announces the numbers that it *knows*. A store announces the
 * numbers that it *uses*, before anything of that format is written to it.
 *
 *     backchannel  the frames
 *     journal      segment files, entries, and the operations in them
 *     store        the store's directory, and the keys and values of the state
 *
 * The record, its blocks and the mark have no number here, because their form never changes. Source:
 * PROTOCOL.md §1, §2 Formats; docs/internals/formats.md.
 */
import { isOlderRelease, LAST_RELEASE, type ServerName } from '../../base/index.ts';

/** The formats of a store's contents, and of the journal entries sent from one server to the other. */
export type StoreFormats = Readonly<{ journal: number; store: number }>;
export type Formats = StoreFormats & Readonly<{ backchannel: number }>;

/** What a pair uses while it is upgrading. A new store starts with them, and an older one moves to them. */
export const LAST_RELEASE_FORMATS: StoreFormats = { journal: 7, store: 7 };
export const CURRENT_FORMATS: StoreFormats = { journal: 8, store: 8 };

/** What this program knows. CONTRIBUTING.md explains how to extend it. */
export const FORMATS: Formats = { backchannel: 2, ...CURRENT_FORMATS };

/** What a server says about its program and its store in its hello. */
export type Release = Readonly<{ program: string; knows: Formats; uses: StoreFormats }>;

type Announcement = Readonly<{ server: ServerName; release: Release }>;

/** Returns true if a server with these `knows` can read everything in `uses`. */
export const covers = (knows: StoreFormats, uses: StoreFormats): boolean =>
  uses.journal <= knows.journal && uses.store <= knows.store;

/** The formats used by a store that takes over the contents of another. */
export const higherOf = (a: StoreFormats, b: StoreFormats): StoreFormats => ({
  journal: Math.max(a.journal, b.journal),
  store: Math.max(a.store, b.store),
});

/** Two releases can have the same formats, so the numbers don't show this. */
const isTooOld = ({ release }: Announcement): boolean => isOlderRelease(release.program, LAST_RELEASE);

/** Returns true if a claim would move this store to a format that the peer's release can't go back to. */
export const mustKeepStore = (mine: Announcement, theirs: Announcement): boolean =>
  isTooOld(theirs) && !covers(mine.release.uses, LAST_RELEASE_FORMATS);

/** Returns null if the two servers may have a session. Otherwise returns the reason and the remedy. */
export function whyIncompatible(mine: Announcement, theirs: Announcement): string | null {
  const unknownTo = (reader: Announcement, holder: Announcement): string | null =>
    covers(reader.release.knows, holder.release.uses)
      ? null
      : `the ${reader.server} runs release ${reader.release.program}, which can't read the ${holder.server}'s store; upgrade the ${reader.server} to release ${holder.release.program}`;
  const { program, uses } = mine.release;
  if (!isTooOld(theirs) || covers(uses, CURRENT_FORMATS))
    return unknownTo(mine, theirs) ?? unknownTo(theirs, mine);
  return `the ${theirs.server} runs release ${theirs.release.program}, which is too old for a pair with ${program}. Either install ${LAST_RELEASE} on both servers first, one at a time, or stop both and start both with ${program}`;
}
