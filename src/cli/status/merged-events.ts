/**
 * Merges the events of both servers in the order in which they happened. If a server is stopped, reads its file if it
 * is on this machine. Each server also has copies of the other's events, and of those of replaced machines.
 */
import { otherServer, type ServerName } from '../../base/index.ts';
import type { ReachedPair } from '../access/servers.ts';
import { profileOf, type TargetOptions, type ServerClient } from '../target-options.ts';
import { AdminError } from '../../admin/index.ts';
import { mergeEvents, parseEvents, type RecordedEvents } from '../../core/events/index.ts';
import { readEventFile, readPairLog, textOfLines } from '../../io/events/index.ts';
import type { Profile } from '../../profile/index.ts';

export type MergedEvents = Required<RecordedEvents> &
  Readonly<{
    /** A sentence for each server whose events can't be read. */
    missing: readonly string[];
  }>;

/** Limits for each server: the latest bytes to read, and the timeout. */
type Bounds = Readonly<{ bytesMax?: number; timeoutMs?: number }>;

export async function readMergedEvents(
  { own, peer, server, profile }: ReachedPair,
  options: TargetOptions,
  bounds: Bounds = {},
): Promise<MergedEvents> {
  const other = otherServer(server);
  const found = await Promise.all([
    eventsOf(server, own, () => Promise.resolve(profile), bounds),
    // Its profile is found if both servers run on this machine, or both profiles are on it.
    eventsOf(other, peer, async () => profile && profileOf(other, { ...options, set: [] }, 'look'), bounds),
  ]);
  return {
    events: mergeEvents(...found.map(({ events }) => events)),
    unreachable: found.flatMap(({ unreachable }) => unreachable),
    missing: found.flatMap(({ missing }) => missing),
  };
}

async function eventsOf(
  server: ServerName,
  client: ServerClient,
  profile: () => Promise<Profile | null>,
  { bytesMax, timeoutMs }: Bounds,
): Promise<MergedEvents> {
  try {
    const events = await client.events(bytesMax, timeoutMs, true);
    if (events !== null) return { events, unreachable: [], missing: [] };
  } catch (error) {
    if (!(error instanceof AdminError)) throw error;
    return {
      events: [],
      unreachable: [server],
      missing: [`can't get the events of the ${server}: ${error.message}`],
    };
  }
  try {
    const path = (await profile())?.store.path;
    // Both profiles may name the same directory, each on its own machine.
    if (
      path !== undefined &&
      parseEvents((await readEventFile(path, bytesMax)).toString('utf8')).some(
        (event) => event.server === server,
      )
    )
      return {
        events: parseEvents(textOfLines((await readPairLog(path)).lines(bytesMax))),
        unreachable: [],
        missing: [],
      };
  } catch {
    // The events are not on this machine, or this user has no permission to read them.
  }
  return {
    events: [],
    unreachable: [server],
    missing: [
      `the ${server} is not responding, and its events can't be read here, so events that only it has recorded are missing`,
    ],
  };
}
