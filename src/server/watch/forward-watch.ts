/**
 * Monitors forwards, and reports those that can't send, run out of space or drop messages, and those that have
 * recovered. Both servers remember what was reported, so that a failover does not report it again.
 */
import { minuteText, type Cancel, type Clock } from '../../base/index.ts';
import { totalOf, type Drops } from '../../core/broker/index.ts';
import { eventFrom, FORWARD_HOURS_MAX, type EventFields, type PairEvent } from '../../core/events/index.ts';
import type { Triggers } from '../../core/triggers/options.ts';
import { collectsNothing, dropReasonsText, notCollectedText } from '../../core/verdict/index.ts';
import type { ForwardDesk, ForwardSight } from '../../runtime/forwards/index.ts';
import type { SharedNotes } from '../../runtime/notes/index.ts';
import type { Chronicle } from './chronicle.ts';
import type { DropWatch } from './drop-watch.ts';

const LOOK_MS = 10_000;
/** Shorter interruptions are not reported. */
const AWAY_MS = 60_000;
const HOUR_MS = 3_600_000;
/** A forward is too slow if its queue is longer than this and has only grown for an hour. */
const WAITING_USUAL = 10_000;
/** Forwards that are no longer in any profile are reported once a day. */
const LEFT_OVER_MS = 24 * HOUR_MS;
/** Each of these is reported once. */
const HOURS = [24, 8, 2];
const NOTE = 'forwards';
const KEPT_MS = 30 * 86_400_000;

type Fields = EventFields<'forward'>;

/** `rank`: number of levels that were passed at the last report. */
type Told = Readonly<{ event: PairEvent & { type: 'forward' }; rank: number }>;

/** What this server has seen of a forward since it became active. */
type Seen = {
  /** Time since which it has not been running; null if it is. */
  awayAt: number | null;
  /** Time since which it has been connected while the standby could not connect; otherwise null. */
  blockedAt: number | null;
  /** When the queue was last this short, and its length then. */
  shortest: Readonly<{ at: number; waiting: number }>;
};

export type ForwardWatchParts = Readonly<{
  triggers: Triggers;
  forwards: Pick<ForwardDesk, 'list'>;
  dropWatch: Pick<DropWatch, 'takeOf'>;
  notes: Pick<SharedNotes, 'read' | 'write'>;
  chronicle: Pick<Chronicle, 'tell' | 'inherit'>;
  clock: Clock;
}>;

export class ForwardWatch {
  readonly #parts: ForwardWatchParts;
  readonly #levels: Readonly<Record<'hours' | 'waiting' | 'aside', readonly number[]>>;
  readonly #told = new Map<string, Told>();
  readonly #seen = new Map<string, Seen>();
  /** Null if this server is not active. */
  #next: Cancel | null = null;

  constructor(parts: ForwardWatchParts) {
    const { triggers } = parts;
    this.#parts = parts;
    this.#levels = {
      hours: [...HOURS, ...askedFor(triggers, 'hours', 'below')],
      waiting: askedFor(triggers, 'waiting', 'above'),
      aside: askedFor(triggers, 'aside', 'above'),
    };
  }

  /** Must be called after every step of the pair. */
  see(isServing: boolean): void {
    if (isServing === (this.#next !== null)) return;
    this.#next?.();
    this.#next = null;
    this.#told.clear();
    this.#seen.clear();
    const { notes, chronicle } = this.#parts;
    if (isServing) {
      for (const told of toldIn(notes.read(NOTE))) this.#told.set(told.event.fields.forward, told);
      this.#lookLater();
    }
    // Only the active server knows the state of the forwards.
    chronicle.inherit(
      'forward',
      Array.from(this.#told.values(), ({ event }) => event),
    );
  }

  #lookLater(): void {
    this.#next = this.#parts.clock.after(LOOK_MS, () => {
      this.#look();
      this.#lookLater();
    });
  }

  #look(): void {
    const { forwards, notes } = this.#parts;
    const sights = forwards.list();
    const news = sights.filter((sight) => this.#judge(sight)).length;
    const ended = [...this.#told].filter(([name]) => !sights.some((sight) => sight.name === name));
    for (const [name, { event }] of ended) {
      this.#tell({ ...event.fields, present: 'runs', waiting: 0, aside: 0, dropped: 0, why: '', todo: '' });
      this.#told.delete(name);
    }
    if (news + ended.length > 0)
      notes.write(NOTE, JSON.stringify([...this.#told.values()]), KEPT_MS, () => undefined);
  }

  /** Returns true if it has reported something. */
  #judge(sight: ForwardSight): boolean {
    const { name, waiting, aside, roomMs } = sight;
    const now = this.#parts.clock.now();
    const told = this.#told.get(name);
    const former = told?.event.fields ?? null;
    const seen = this.#seenOf(sight, now);
    const isSlow = waiting > WAITING_USUAL && now - seen.shortest.at >= HOUR_MS;
    const drops = this.#parts.dropWatch.takeOf(name);
    const dropped = totalOf(drops);
    const present = withDrops(presentOf(sight, former, now - (seen.awayAt ?? now)), drops);
    // A server that has just taken over doesn't know yet how fast the queue grows.
    const hours =
      roomMs === null
        ? (former?.hours ?? FORWARD_HOURS_MAX)
        : Math.min(Math.floor(roomMs / HOUR_MS), FORWARD_HOURS_MAX);
    const isBlocked = now - (seen.blockedAt ?? now) >= AWAY_MS;
    const notices = [
      ...(isBlocked ? [`the standby could not take it over: ${sight.blocked ?? ''}`] : []),
      ...(sight.missing === undefined ? [] : [sight.missing]),
    ];
    const isFilling = isSlow || present !== 'runs';
    const size = { waiting, aside, hours: isFilling ? hours : FORWARD_HOURS_MAX };
    const [rank, left] = [1, 2].map(
      (times) => Number(isSlow) + notices.length + this.#rankOf(size, times),
    ) as [number, number];
    const isNew =
      present !== (former?.present ?? 'runs') || dropped > 0 || isDue(told, this.#parts.clock.wall());
    if (!isNew && rank <= (told?.rank ?? 0) && left >= (told?.rank ?? 0)) return false;
    const event = this.#tell({
      forward: name,
      present,
      ...size,
      since: minuteText(sight.since > 0 ? sight.since : this.#parts.clock.wall()),
      dropped,
      why: [
        dropped > 0 ? dropReasonsText(drops) : '',
        whyOf(sight, { isSlow, isPassed: rank > notices.length }),
        ...notices,
      ]
        .filter((why) => why !== '')
        .join('; '),
      todo: sight.todo,
    });
    if (present === 'runs' && rank === 0) this.#told.delete(name);
    else this.#told.set(name, { event, rank });
    return true;
  }

  #seenOf({ name, state, waiting, blocked }: ForwardSight, now: number): Seen {
    const shortest = { at: now, waiting };
    const seen = this.#seen.get(name) ?? { awayAt: null, blockedAt: null, shortest };
    this.#seen.set(name, seen);
    if (state !== 'runs' || waiting <= seen.shortest.waiting) seen.shortest = shortest;
    seen.awayAt = state === 'runs' ? null : (seen.awayAt ?? now);
    seen.blockedAt = state === 'runs' && blocked !== undefined ? (seen.blockedAt ?? now) : null;
    return seen;
  }

  #tell(fields: Fields): Told['event'] {
    // `tell` returns the event with these fields.
    return this.#parts.chronicle.tell({ type: 'forward', fields }) as Told['event'];
  }

  /** Returns how many levels are passed if everything is `times` as bad. */
  #rankOf({ hours, waiting, aside }: Pick<Fields, 'hours' | 'waiting' | 'aside'>, times: number): number {
    const above = (levels: readonly number[], value: number): number =>
      levels.filter((level) => value * times > level).length;
    return (
      this.#levels.hours.filter((level) => hours / times < level).length +
      above(this.#levels.waiting, waiting) +
      above(this.#levels.aside, aside)
    );
  }
}

/** `awayMs`: how long it has not been running. */
function presentOf({ state }: ForwardSight, former: Fields | null, awayMs: number): string {
  if (state === 'runs') return 'runs';
  // The reported state stays until the forward is running again.
  if (former?.present === 'full') return 'full';
  if (state === 'waits') return awayMs >= AWAY_MS ? 'waits' : (former?.present ?? 'runs');
  return state === 'leftOver' ? 'left over' : state;
}

/** Messages that were only too old don't hide why the forward is not sending. */
function withDrops(present: string, drops: Drops): string {
  const old = drops.expired + drops.age;
  if (totalOf(drops) > old) return 'full';
  return old > 0 && present === 'runs' ? 'expired' : present;
}

/** True if a leftover forward must be reported again. */
const isDue = (told: Told | undefined, now: number): boolean =>
  told?.event.fields.present === 'left over' && now - told.event.at >= LEFT_OVER_MS;

/** Empty if nothing needs attention. */
function whyOf(
  sight: ForwardSight,
  { isSlow, isPassed }: Readonly<Record<'isSlow' | 'isPassed', boolean>>,
): string {
  const { state, why, aside } = sight;
  if (collectsNothing(sight)) return notCollectedText(why);
  if (state !== 'runs') return why;
  if (isSlow) return 'messages arrive faster than it can send them';
  if (!isPassed) return '';
  return aside > 0
    ? `${aside} ${aside === 1 ? 'message was' : 'messages were'} refused`
    : 'many messages are queued';
}

/** Returns the limits in the triggers. Each is a level, because a trigger needs an event when its limit is passed. */
const askedFor = (triggers: Triggers, field: keyof Fields, side: 'above' | 'below'): number[] =>
  Object.values(triggers).flatMap(({ on, when }) => {
    const condition: Readonly<Record<string, unknown>> | undefined =
      on === 'forward' ? when[field] : undefined;
    const level = condition?.[side];
    return typeof level === 'number' ? [level] : [];
  });

/** Empty if another release wrote the metadata in a different form. */
function toldIn(text: string | null): readonly Told[] {
  try {
    const kept = JSON.parse(text ?? '[]') as readonly Told[]; // Written by `#poll`, perhaps of another release.
    return kept.flatMap(({ event: written, rank }) => {
      const event = eventFrom(written);
      return event?.type === 'forward' ? [{ event, rank }] : [];
    });
  } catch {
    return [];
  }
}
