/**
 * Builds the timeline of a period, for charts: segments in which the verdict and the active server stayed the same.
 * Uses the events of both servers, like the history.
 */
import type { PairEvent } from './event.ts';
import { activePeriodsIn } from './history.ts';
import type { RecordedEvents } from './missing-events.ts';
import { rangesWithin, type TimeRange } from './ranges.ts';
import type { PAIR_CONDITIONS } from './event-types.ts';

type Condition = (typeof PAIR_CONDITIONS)[number] | 'NO ANSWER';

export type TimelineSegment = TimeRange &
  Readonly<{
    /** NO ANSWER: the events don't show it. */
    word: Condition;
    /** Null: none. */
    active: PairEvent['server'] | null;
  }>;

/** A verdict can follow the state that it is about by this much. */
const LATE_MS = 1_000;

/** If possible, the events start before the period. */
export function timelineOf(recorded: RecordedEvents, period: TimeRange): TimelineSegment[] {
  const { events, periods, unknown } = activePeriodsIn(recorded, period.to);
  const verdicts = events.flatMap(({ type, at, server, fields }) =>
    // The table of events lists the same words.
    type === 'verdict' && 'word' in fields ? [{ at, server, word: fields.word as Condition }] : [],
  );
  const segments: TimelineSegment[] = [];
  const add = (segment: TimelineSegment): void => {
    const [from, to] = [Math.max(segment.from, period.from), Math.min(segment.to, period.to)];
    const last = segments.at(-1);
    if (from >= to) return;
    if (last?.word === segment.word && last.active === segment.active)
      segments[segments.length - 1] = { ...last, to };
    else segments.push({ ...segment, from, to });
  };
  /** No server was active. */
  const addGap = (from: number, to: number): void => {
    let known = from;
    for (const hole of rangesWithin(unknown, { from, to })) {
      add({ from: known, to: hole.from, word: 'DOWN', active: null });
      add({ ...hole, word: 'NO ANSWER', active: null });
      known = hole.to;
    }
    add({ from: known, to, word: 'DOWN', active: null });
  };
  let end: number | null = null;
  for (const { server: active, from, to } of periods) {
    if (end !== null) addGap(end, from);
    // The other server reports DOWN while it can't find the active one, and does not report that it has found it.
    const isOutdated = ({ server, word }: (typeof verdicts)[number]): boolean =>
      server !== active && word === 'DOWN';
    const known = verdicts.filter((one) => one.at < from || !isOutdated(one));
    const first = known.findLast(({ at }) => at <= from + LATE_MS);
    let now = {
      at: from,
      word: first === undefined || isOutdated(first) ? ('NO ANSWER' as const) : first.word,
    };
    for (const next of known.filter(({ at }) => at > from + LATE_MS && at < to)) {
      add({ from: now.at, to: next.at, word: now.word, active });
      now = next;
    }
    add({ from: now.at, to, word: now.word, active });
    end = to;
  }
  if (end !== null) addGap(end, period.to);
  return segments;
}
