/**
 * Finds clients by a part of their ID, user or address, and sorts them. There may be a million: a search works for a
 * few milliseconds in each turn of the event loop, and stops early if it takes too long.
 */
import {
  addToTopN,
  isTrafficSort,
  trafficValue,
  turnsOf,
  type Clock,
  type SlicedWork,
  type TrafficSort,
} from '../../base/index.ts';
import type { Connections } from '../../runtime/connections/index.ts';
import { connectionOf, trafficOf, type ListedClient } from './listed-clients.ts';

/**
 * Maximum number of turns for one search: 100 ms of work together. Counting turns, not their time,
 * lets a search finish on a busy machine, where the process often has to wait within a turn.
 */
const SLICES_MAX = 50;
/** Number of sessions after which the search can pause, and their steps. */
const [PAUSE_EACH, PAUSE_STEPS] = [32, 2] as const;

/** Sessions with a lower rank come first. Those of the same rank are sorted by name. */
const RANKS = {
  longest: ({ queue }: ListedClient) => -queue.length,
  away: ({ detachedAt }: ListedClient) => detachedAt ?? Number.MAX_SAFE_INTEGER,
  name: () => 0,
} as const;

export type ClientSort = keyof typeof RANKS | TrafficSort;
export const isClientSort = (name: string | null): name is ClientSort =>
  isTrafficSort(name) || (name !== null && Object.hasOwn(RANKS, name));

type SortKey = Readonly<{ rank: number; clientId: string }>;

export type ClientSearch = Readonly<{
  sessions: Iterable<ListedClient>;
  isWanted: (session: ListedClient) => boolean;
  /** Empty to find all clients. */
  search: string;
  sort: ClientSort;
  /** See `trafficOf`. */
  filters: readonly string[] | null;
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

type SearchDeps = Readonly<{ connections: Connections; clock: Clock }>;

export const searchClients = (deps: SearchDeps, search: ClientSearch): Promise<FoundClients> =>
  turnsOf(deps.clock).run(searching(deps, search));

function* searching(
  { connections, clock }: SearchDeps,
  { sessions, isWanted, search, sort, filters, after, countMax }: ClientSearch,
): SlicedWork<FoundClients> {
  const needle = search.toLowerCase();
  const last = after === null ? null : parseCursor(after);
  const isMatch = (session: ListedClient): boolean => {
    if (needle === '') return true;
    const { clientId, user } = session;
    const connection = connectionOf({ connections }, session);
    const texts = [clientId, user ?? connection?.identity?.user, connection?.remote];
    return texts.some((text) => text?.toLowerCase().includes(needle) === true);
  };
  // A cursor has a whole number.
  const rankOf = isTrafficSort(sort)
    ? (session: ListedClient) =>
        -Math.round(100 * trafficValue(trafficOf({ connections }, session, filters), sort))
    : RANKS[sort];
  // The busiest client may be the last one. Only connected clients and 10,000 others have traffic.
  const slicesMax = isTrafficSort(sort) ? Infinity : SLICES_MAX;
  const first: (SortKey & Readonly<{ session: ListedClient }>)[] = [];
  const turns = turnsOf(clock);
  let [scanned, matches, slices] = [0, 0, 1];
  let isPartial = false;
  for (const session of sessions) {
    scanned += 1;
    if (scanned % PAUSE_EACH === 0) {
      const { renewals } = turns;
      yield PAUSE_STEPS;
      isPartial = turns.renewals !== renewals && (slices += 1) > slicesMax;
      if (isPartial) break;
    }
    if (!isWanted(session) || !isMatch(session)) continue;
    matches += 1;
    // An MQTT client may have the same ID.
    const clientId = session.amqp === undefined ? session.clientId : `${session.clientId} (AMQP)`;
    const sortKey = { rank: rankOf(session), clientId, session };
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
