/**
 * Finds clients by a part of their ID, user or address, and sorts them. There may be a million: a search works for a
 * few milliseconds in each turn of the event loop, and stops early if it takes too long.
 */
import type { Clock } from '../../base/index.ts';
import type { Connections } from '../../runtime/connections/index.ts';
import { addToTopN } from '../top-n.ts';
import { connectionOf, type ListedClient } from './listed-clients.ts';

/**
 * Maximum work in one turn, and number of turns for one search: 100 ms together. Counting turns, not their time,
 * lets a search finish on a busy machine, where the process often has to wait within a turn.
 */
const [SLICE_MS_MAX, SLICES_MAX] = [2, 50] as const;
/** Number of sessions after which the search checks the clock. */
const TIMED_EACH = 32;

/** Sessions with a lower rank come first. Those of the same rank are sorted by name. */
const RANKS = {
  longest: ({ queue }: ListedClient) => -queue.length,
  away: ({ detachedAt }: ListedClient) => detachedAt ?? Number.MAX_SAFE_INTEGER,
  name: () => 0,
} as const;

export type ClientSort = keyof typeof RANKS;
export const CLIENT_SORTS = Object.keys(RANKS) as readonly ClientSort[]; // These are the keys of RANKS.

type SortKey = Readonly<{ rank: number; clientId: string }>;

export type ClientSearch = Readonly<{
  sessions: Iterable<ListedClient>;
  isWanted: (session: ListedClient) => boolean;
  /** Empty to find all clients. */
  search: string;
  sort: ClientSort;
  /** The cursor of a client. Only clients after it are returned. */
  after: string | null;
  countMax: number;
}>;

export type FoundClients = Readonly<{
  /** The first `countMax`, each with its cursor. */
  found: readonly Readonly<{ session: ListedClient; cursor: string }>[];
  /** Number of clients that match, on all pages. */
  matches: number;
  /** The search stopped early. */
  isPartial: boolean;
}>;

export async function searchClients(
  { connections, clock }: Readonly<{ connections: Connections; clock: Clock }>,
  { sessions, isWanted, search, sort, after, countMax }: ClientSearch,
): Promise<FoundClients> {
  const needle = search.toLowerCase();
  const last = after === null ? null : parseCursor(after);
  const isMatch = (session: ListedClient): boolean => {
    if (needle === '') return true;
    const { clientId, user } = session;
    const connection = connectionOf({ connections }, session);
    const texts = [clientId, user ?? connection?.identity?.user, connection?.remote];
    return texts.some((text) => text?.toLowerCase().includes(needle) === true);
  };
  const first: (SortKey & Readonly<{ session: ListedClient }>)[] = [];
  let [scanned, matches, slices, startedAt] = [0, 0, 1, clock.now()];
  let isPartial = false;
  for (const session of sessions) {
    scanned += 1;
    if (scanned % TIMED_EACH === 0 && clock.now() - startedAt >= SLICE_MS_MAX) {
      isPartial = slices === SLICES_MAX;
      if (isPartial) break;
      slices += 1;
      await new Promise<void>((resolve) => clock.soon(resolve));
      startedAt = clock.now();
    }
    if (!isWanted(session) || !isMatch(session)) continue;
    matches += 1;
    // An MQTT client may have the same ID.
    const clientId = session.amqp === undefined ? session.clientId : `${session.clientId} (AMQP)`;
    const sortKey = { rank: RANKS[sort](session), clientId, session };
    if (last === null || isBefore(last, sortKey)) addToTopN(first, sortKey, isBefore, countMax);
  }
  const found = first.map(({ session, rank, clientId }) => ({ session, cursor: `${rank}.${clientId}` }));
  return { found, matches, isPartial };
}

const isBefore = (a: SortKey, b: SortKey): boolean =>
  a.rank < b.rank || (a.rank === b.rank && a.clientId < b.clientId);

function parseCursor(cursor: string): SortKey {
  const dot = cursor.indexOf('.');
  return { rank: Number(cursor.slice(0, dot)), clientId: cursor.slice(dot + 1) };
}
