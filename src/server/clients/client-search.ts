/**
 * Finds clients by a part of their ID, user or address, and sorts them. There may be a million: a search works for a
 * few milliseconds in each turn of the event loop, and stops early if it takes too long.
 */
import type { Clock } from '../../base/index.ts';
import type { Session } from '../../core/broker/index.ts';
import type { Connections } from '../../runtime/connections/index.ts';
import { addInOrder } from '../first-few.ts';

/**
 * Maximum work in one turn, and number of turns for one search: 100 ms together. Counting turns, not their time,
 * lets a search finish on a busy machine, where the process often has to wait within a turn.
 */
const [TURN_MS_MAX, TURNS_MAX] = [2, 50] as const;
/** Number of sessions after which the search checks the clock. */
const TIMED_EACH = 32;

/** Sessions with a lower rank come first. Those of the same rank are sorted by name. */
const RANKS = {
  longest: ({ queue }: Session) => -queue.length,
  away: ({ detachedAt }: Session) => detachedAt ?? Number.MAX_SAFE_INTEGER,
  name: () => 0,
} as const;

export type Sort = keyof typeof RANKS;
export const SORTS = Object.keys(RANKS) as readonly Sort[]; // These are the keys of RANKS.

type Place = Readonly<{ rank: number; clientId: string }>;

export type ClientSearch = Readonly<{
  sessions: Iterable<Session>;
  isWanted: (session: Session) => boolean;
  /** Empty to find all clients. */
  search: string;
  sort: Sort;
  /** The cursor of a client. Only clients after it are returned. */
  after: string | null;
  countMax: number;
}>;

export type FoundClients = Readonly<{
  /** The first `countMax`, each with its cursor. */
  found: readonly Readonly<{ session: Session; mark: string }>[];
  /** Number of clients that match, on all pages. */
  matches: number;
  /** The search stopped early. */
  isPartial: boolean;
}>;

export async function searchClients(
  { connections, clock }: Readonly<{ connections: Pick<Connections, 'connectionOf'>; clock: Clock }>,
  { sessions, isWanted, search, sort, after, countMax }: ClientSearch,
): Promise<FoundClients> {
  const word = search.toLowerCase();
  const last = after === null ? null : placeIn(after);
  const isMatch = (session: Session): boolean => {
    if (word === '') return true;
    const { clientId, user } = session;
    const connection = connections.connectionOf(clientId);
    const texts = [clientId, user ?? connection?.identity?.user, connection?.remote];
    return texts.some((text) => text?.toLowerCase().includes(word) === true);
  };
  const first: (Place & Readonly<{ session: Session }>)[] = [];
  let [looked, matches, turns, began] = [0, 0, 1, clock.now()];
  let isPartial = false;
  for (const session of sessions) {
    looked += 1;
    if (looked % TIMED_EACH === 0 && clock.now() - began >= TURN_MS_MAX) {
      isPartial = turns === TURNS_MAX;
      if (isPartial) break;
      turns += 1;
      await new Promise<void>((resolve) => clock.soon(resolve));
      began = clock.now();
    }
    if (!isWanted(session) || !isMatch(session)) continue;
    matches += 1;
    const place = { rank: RANKS[sort](session), clientId: session.clientId, session };
    if (last === null || isBefore(last, place)) addInOrder(first, place, isBefore, countMax);
  }
  const found = first.map(({ session, rank, clientId }) => ({ session, mark: `${rank}.${clientId}` }));
  return { found, matches, isPartial };
}

const isBefore = (a: Place, b: Place): boolean =>
  a.rank < b.rank || (a.rank === b.rank && a.clientId < b.clientId);

function placeIn(mark: string): Place {
  const dot = mark.indexOf('.');
  return { rank: Number(mark.slice(0, dot)), clientId: mark.slice(dot + 1) };
}
