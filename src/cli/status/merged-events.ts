/**
 * Merges the events of both servers in the order in which they happened. If a server is stopped, reads its file if it
 * is on this machine.
 */
import { otherServer, type ServerName } from '../../base/index.ts';
import { clientsOf, profileOf, type TargetOptions, type ServerClient } from '../target-options.ts';
import { AdminError } from '../../admin/index.ts';
import { parseEvents, type PairEvent } from '../../core/events/index.ts';
import { readEventFile } from '../../io/events/index.ts';
import type { Profile } from '../../profile/index.ts';

export type MergedEvents = Readonly<{
  events: readonly PairEvent[];
  /** A sentence for each server whose events can't be read. */
  missing: readonly string[];
}>;

/** Limits for each server: the latest bytes to read, and the timeout. */
type Bounds = Readonly<{ bytesMax?: number; timeoutMs?: number }>;

export async function readMergedEvents(
  profile: Profile,
  options: TargetOptions,
  bounds: Bounds = {},
): Promise<MergedEvents> {
  const { own, peer } = clientsOf(profile);
  const other = otherServer(profile.server);
  const found = await Promise.all([
    eventsOf(profile.server, own, () => Promise.resolve(profile), bounds),
    // Its profile is found if both servers run on this machine, or both profiles are on it.
    eventsOf(other, peer, () => profileOf(other, { ...options, set: [] }, 'look'), bounds),
  ]);
  return {
    events: found.flatMap(({ events }) => events).sort((a, b) => a.at - b.at),
    missing: found.flatMap(({ missing }) => missing),
  };
}

async function eventsOf(
  server: ServerName,
  client: ServerClient,
  profile: () => Promise<Profile>,
  { bytesMax, timeoutMs }: Bounds,
): Promise<MergedEvents> {
  try {
    const events = await client.events(bytesMax, timeoutMs);
    if (events !== null) return { events, missing: [] };
  } catch (error) {
    if (!(error instanceof AdminError)) throw error;
    return { events: [], missing: [`can't get the events of the ${server}: ${error.message}`] };
  }
  try {
    const text = (await readEventFile((await profile()).store.path, bytesMax)).toString('utf8');
    const events = parseEvents(text).filter((event) => event.server === server);
    if (events.length > 0) return { events, missing: [] };
  } catch {
    // The events are not on this machine, or this user has no permission to read them.
  }
  return {
    events: [],
    missing: [
      `the ${server} is not responding, and its events can't be read here, so events that only it has recorded are missing`,
    ],
  };
}
