/** Traces messages in an archive, whether or not it runs. */
import { setTimeout as sleep } from 'node:timers/promises';
import { errorCode, errorText } from '../../base/index.ts';
import { platform } from '../../io/platform/index.ts';
import { readTimelines, type Timeline } from '../directory.ts';
import { endOf } from '../read-entries.ts';
import type { Progress } from '../restored-state.ts';
import { readLocalStatus } from '../status.ts';
import { indexMissing } from './build-index.ts';
import { lastIndexed, missingIn, readProperties, type Missing } from './coverage.ts';
import { damagedIndexIn } from './index-file.ts';
import { search, type Found, type TraceQuery } from './search.ts';

/** How long a trace waits for the index of a running archive, and how often it looks. */
const [WAIT_MS, POLL_MS] = [5_000, 100] as const;
/** An index file may be replaced or deleted between listing and opening it. */
const ATTEMPTS_MAX = 10;

export type TraceReport = Found &
  Readonly<{
    isRunning: boolean;
    /** The time of the oldest base backup; null if there is none. */
    from: number | null;
    properties: readonly string[];
    gaps: readonly Readonly<{ from: number; to: number; why: string }>[];
    /** `why`: null if the archive is still writing that index. */
    notIndexed: readonly (Missing & Readonly<{ timeline: number; why: string | null }>)[];
  }>;

/** Writes what is missing of the index itself, unless the archive runs. */
export async function trace(directory: string, query: TraceQuery, progress?: Progress): Promise<TraceReport> {
  const status = await readLocalStatus(directory);
  const { isRunning } = status;
  const ends = new Map<number, number>();
  for (const timeline of status.timelines) {
    const read = isRunning || timeline !== status.timelines.at(-1) ? null : await endOf(timeline);
    ends.set(timeline.number, Math.max(timeline.facts.complete.seq, read?.last.seq ?? 0));
  }
  const missingOf = (timeline: Timeline): Missing[] =>
    missingIn(timeline, Math.max(ends.get(timeline.number) ?? 0, lastIndexed(timeline)));
  const [failures, deleted] = [new Map<string, string>(), new Set<string>()];
  let [timelines, waitsUntil] = [status.timelines, performance.now() + WAIT_MS];
  for (let attempt = 1; ; timelines = await readTimelines(directory)) {
    timelines = timelines.filter(({ bases }) => bases.length > 0);
    const missing = timelines.flatMap((timeline) =>
      missingOf(timeline).map((part) => ({
        timeline,
        part,
        key: `${timeline.number} ${part.kind} ${part.through}`,
      })),
    );
    const next = isRunning ? undefined : missing.find(({ key }) => !failures.has(key));
    if (next !== undefined) {
      await indexMissing(
        { directory, scratch: directory, timeline: next.timeline, progress },
        next.part,
      ).catch((error: unknown) => {
        if (error instanceof Error && error.name === 'AbortError') throw error;
        failures.set(next.key, errorText(error));
      });
      continue;
    }
    const found = await search(timelines, query, progress).catch(async (error: unknown) => {
      const damaged = damagedIndexIn(error);
      if (damaged === null && errorCode(error) === 'ENOENT' && (attempt += 1) <= ATTEMPTS_MAX) return null;
      // A file that is damaged again, or can't be deleted, is the operator's task.
      if (damaged === null || deleted.has(damaged)) throw error;
      deleted.add(damaged);
      await platform.remove(damaged, { force: true }).catch(() => undefined);
      return null;
    });
    if (found === null) continue;
    if (isRunning && missing.length > 0 && mayChange(found) && performance.now() < waitsUntil) {
      const isMissing = async (): Promise<boolean> =>
        (await readTimelines(directory)).some((one) => missingOf(one).length > 0);
      while (performance.now() < waitsUntil && (await isMissing())) await sleep(POLL_MS);
      waitsUntil = 0;
      continue;
    }
    const newest = timelines.at(-1);
    const isWhole = missing.every(({ timeline }) => timeline !== newest);
    return {
      ...found,
      // A quiet pair writes no entries.
      until: newest && isWhole ? Math.max(found.until ?? 0, newest.facts.complete.at) : found.until,
      isRunning,
      from: timelines[0]?.bases[0]?.at ?? null,
      properties: await readProperties(directory),
      gaps: timelines.slice(1).flatMap(({ facts }) => facts.gap ?? []),
      notIndexed: missing.map(({ timeline, part, key }) => ({
        ...part,
        timeline: timeline.number,
        why: failures.get(key) ?? null,
      })),
    };
  }
}

/** Under load, the index always lags a little. Only a trace that is not finished waits for it. */
const mayChange = ({ messages }: Found): boolean =>
  messages.length === 0 ||
  messages.some(
    ({ events }) =>
      ['waiting', 'prepared'].includes(events.at(-1)?.type ?? '') ||
      events.some(({ type }) => type === 'notIndexed'),
  );
