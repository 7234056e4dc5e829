/**
 * Monitors the queues of clients, and reports clients that don't read their messages, and messages that were dropped.
 * Checks the lengths of the queues every ten seconds, a few in each turn, instead of counting every message. Only a few
 * clients are reported, and both servers remember which, so that a failover does not report them again.
 */
import { minuteText, type Cancel, type Clock } from '../../base/index.ts';
import type { Broker, Session } from '../../core/broker/index.ts';
import { eventFrom, type EventFields, type PairEvent } from '../../core/events/index.ts';
import type { Triggers } from '../../core/triggers/options.ts';
import type { SharedNotes } from '../../runtime/notes/index.ts';
import { addInOrder } from '../first-few.ts';
import type { Chronicle } from './chronicle.ts';

const LOOK_MS = 10_000;
/**
 * Minimum interval for each session. With more than 100,000 sessions, the checks are therefore less frequent and
 * never use more than a thousandth of a core.
 */
const LOOK_MS_EACH = 0.1;
/** Number of sessions to check in one turn. */
const LOOKED_MAX = 2_000;
/**
 * Maximum number of reported clients. Each keeps its slot for an hour, so this is also the maximum number of new ones
 * per hour.
 */
const PLACES = 20;
const PLACE_MS = 3_600_000;
/** Maximum number of clients to remember until the next check. If there are more, the others get their turn later. */
const CANDIDATES_MAX = 1_000;
const WAITING_USUAL = 10_000;
const DROPPED_MS = 600_000;
/** Shortens client IDs, which can have 64 KiB. */
const CLIENT_MAX = 100;
/** Number of queues in `longest`. */
const LONGEST_MAX = 10;
const NOTE = 'queues';
const KEPT_MS = 7 * 86_400_000;

type Size = Readonly<{ waiting: number; bytes: number }>;
type Sight = Size & Readonly<{ client: string; session: Session | null }>;

/** A client that was reported. */
type Told = Readonly<{
  event: PairEvent;
  /**
   * `rank`: number of levels that were passed at the last report; 0 if the client reads again. `peak`: highest rank
   * since `at`.
   */
  rank: number;
  peak: number;
  at: number;
}>;

export type QueueWatchParts = Readonly<{
  triggers: Triggers;
  /** Maximum queue of one client. */
  limits: Readonly<{ messages: number; bytes: number }>;
  broker: Pick<Broker, 'droppedMessages' | 'sessionOf'>;
  sessions: () => Iterable<Session>;
  notes: Pick<SharedNotes, 'read' | 'write'>;
  chronicle: Pick<Chronicle, 'tell' | 'inherit'>;
  clock: Clock;
}>;

export class QueueWatch {
  readonly #parts: QueueWatchParts;
  /** The levels are not sorted, because only the number of passed ones counts. */
  readonly #levels: Readonly<Record<keyof Size, readonly number[]>>;
  readonly #least: Size;
  readonly #told = new Map<string, Told>();
  /** Queue lengths of clients that were not reported, at the last check. */
  #former: ReadonlyMap<string, number> = new Map();
  #dropped = { before: 0, at: -Infinity };
  #longest: readonly Session[] | null = null;
  /** Null if this server is not active. */
  #next: Cancel | null = null;

  constructor(parts: QueueWatchParts) {
    const { triggers, limits } = parts;
    this.#parts = parts;
    this.#levels = {
      waiting: [Math.min(WAITING_USUAL, limits.messages / 2), ...askedFor(triggers, 'waiting')],
      bytes: [limits.bytes / 2, ...askedFor(triggers, 'bytes')],
    };
    this.#least = { waiting: Math.min(...this.#levels.waiting), bytes: Math.min(...this.#levels.bytes) };
  }

  /** Returns the sessions with the longest queues at the last check; null if there was none yet. */
  get longest(): readonly Session[] | null {
    return this.#longest;
  }

  /** Must be called after every step of the pair. */
  see(isServing: boolean): void {
    if (isServing === (this.#next !== null)) return;
    this.#next?.();
    this.#next = null;
    this.#longest = null;
    const { broker, notes, chronicle, clock } = this.#parts;
    // Only the active server knows the state of its clients.
    chronicle.inherit('queue', []);
    if (!isServing) return;
    this.#told.clear();
    this.#former = new Map();
    for (const told of toldIn(notes.read(NOTE))) this.#told.set(clientOf(told), told);
    chronicle.inherit(
      'queue',
      [...this.#told.values()].filter(({ rank }) => rank > 0).map(({ event }) => event),
    );
    this.#dropped = { before: broker.droppedMessages, at: -Infinity };
    this.#next = clock.after(LOOK_MS, () => void this.#look());
  }

  async #look(): Promise<void> {
    const { sessions, clock } = this.#parts;
    const mine = this.#next;
    const least = this.#least;
    const found = new Map<string, Sight>();
    let [looked, many] = [0, 0];
    let fullest: Sight | null = null;
    const longest: Session[] = [];
    for (const session of sessions()) {
      looked += 1;
      if (looked % LOOKED_MAX === 0) {
        await new Promise<void>((resolve) => clock.after(0, resolve));
        if (this.#next !== mine) return;
      }
      const { length: waiting, bytes } = session.queue;
      if (waiting > 0) addInOrder(longest, session, isLonger, LONGEST_MAX);
      // Skips short queues. If a reported client has at most half of the lowest level left, it is reading again.
      if (waiting * 2 <= least.waiting && bytes * 2 <= least.bytes) continue;
      if (waiting > least.waiting || bytes > least.bytes) many += 1;
      // Durable sessions that were reported can be found by name later.
      const isKnown = !session.isDurable && this.#told.has(nameOf(session.clientId));
      if (found.size >= CANDIDATES_MAX && !isKnown) continue;
      const sight = { client: nameOf(session.clientId), waiting, bytes, session };
      found.set(sight.client, sight);
      if (isFull(session) && waiting > (fullest?.waiting ?? 0)) fullest = sight;
    }
    this.#longest = longest;
    this.#judge(found, many);
    this.#tellDropped(fullest);
    this.#next = clock.after(Math.max(LOOK_MS, looked * LOOK_MS_EACH), () => void this.#look());
  }

  #judge(found: ReadonlyMap<string, Sight>, many: number): void {
    const now = this.#parts.clock.wall();
    const news: PairEvent[] = [];
    const tell = (sight: Sight, present: string, told: Omit<Told, 'event'>): void => {
      const event = this.#tell(sight, present, many);
      this.#told.set(sight.client, { ...told, event });
      news.push(event);
    };
    for (const [client, told] of this.#told) {
      const { peak, at } = told;
      const sight = found.get(client) ?? this.#sightOf(client);
      const [rank, left] = [this.#rankOf(sight, 1), this.#rankOf(sight, 2)];
      const isOld = now - at >= PLACE_MS;
      if (rank > told.rank && (isOld || rank > peak))
        tell(sight, 'grows', { rank, peak: rank, at: isOld ? now : at });
      else if (left < told.rank) tell(sight, left === 0 ? 'read again' : 'shrinks', { rank: left, peak, at });
      else if (told.rank === 0 && isOld) this.#told.delete(client);
    }
    const others = [...found.values()].filter(
      (sight) => !this.#told.has(sight.client) && this.#rankOf(sight, 1) > 0,
    );
    const grown = others.filter(({ client, waiting }) => waiting >= (this.#former.get(client) ?? Infinity));
    grown.sort((a, b) => b.waiting - a.waiting);
    for (const sight of grown.slice(0, Math.max(0, PLACES - this.#told.size))) {
      const rank = this.#rankOf(sight, 1);
      tell(sight, 'grows', { rank, peak: rank, at: now });
    }
    this.#former = new Map(others.map(({ client, waiting }) => [client, waiting]));
    if (news.length > 0)
      this.#parts.notes.write(NOTE, JSON.stringify([...this.#told.values()]), KEPT_MS, () => undefined);
  }

  #tell({ client, waiting, bytes, session }: Sight, present: string, clients: number): PairEvent {
    const awaySince = session?.detachedAt ?? null;
    const since = awaySince === null ? '' : minuteText(awaySince);
    return this.#parts.chronicle.tell({
      type: 'queue',
      fields: { client, present, waiting, bytes, since, clients },
    });
  }

  #tellDropped(fullest: Sight | null): void {
    const { broker, chronicle, clock } = this.#parts;
    const messages = broker.droppedMessages - this.#dropped.before;
    if (messages <= 0 || clock.now() - this.#dropped.at < DROPPED_MS) return;
    this.#dropped = { before: broker.droppedMessages, at: clock.now() };
    chronicle.tell({
      type: 'dropped',
      fields: { messages, client: fullest?.client ?? '', queue: '', why: '' },
    });
  }

  /**
   * Returns the current queue of a reported client that the check has skipped: it reads again, has disconnected, or
   * its session has ended.
   */
  #sightOf(client: string): Sight {
    const session = this.#parts.broker.sessionOf(client);
    return { client, session, waiting: session?.queue.length ?? 0, bytes: session?.queue.bytes ?? 0 };
  }

  /** Returns how many levels the queue would pass if it were `times` as large. */
  #rankOf(size: Size, times: number): number {
    const passed = (of: keyof Size): number =>
      this.#levels[of].filter((level) => size[of] * times > level).length;
    return passed('waiting') + passed('bytes');
  }
}

/** Returns the limits in the triggers. Each is a level, because a trigger needs an event when its limit is passed. */
const askedFor = (triggers: Triggers, field: keyof Size): number[] =>
  Object.values(triggers).flatMap(({ on, when }) => {
    const condition = on === 'queue' ? when[field] : undefined;
    return condition !== undefined && 'above' in condition ? [condition.above] : [];
  });

/** Returns a short name without control characters, which could affect a terminal. */
const nameOf = (clientId: string): string =>
  clientId.slice(0, CLIENT_MAX).replaceAll(/[\p{C}\p{Zl}\p{Zp}]/gu, ' ');

const isLonger = (a: Session, b: Session): boolean => a.queue.length > b.queue.length;

/** Returns true if another message of average length would not fit. */
function isFull({ queue: { length, bytes }, bounds }: Session): boolean {
  return length >= bounds.messages || bytes + bytes / Math.max(length, 1) > bounds.bytes;
}

const clientOf = ({ event }: Told): string => (event.fields as EventFields<'queue'>).client;

/**
 * Returns the clients that were reported, from the metadata that both servers have. Empty if another release wrote it
 * in a different form.
 */
function toldIn(text: string | null): readonly Told[] {
  try {
    const kept = JSON.parse(text ?? '[]') as readonly Told[]; // Written by `#evaluate`, perhaps of another release.
    return kept.flatMap((told) => {
      const event = eventFrom(told.event);
      return event?.type === 'queue' ? [{ ...told, event }] : [];
    });
  } catch {
    return [];
  }
}
