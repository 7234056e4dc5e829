/** Finds the messages for a replay: it applies the entries of their time to a base backup, and observes their queue. */
import { join } from 'node:path';
import { required, zonedText } from '../../base/index.ts';
import { checkBackup } from '../../rescue/index.ts';
import { requireSpace, type Timeline } from '../directory.ts';
import { archiveError } from '../errors.ts';
import { withRestoredState, type Progress } from '../restored-state.ts';
import { findTarget, newestReadable, type Before, type Target } from '../target.ts';
import { LineFile } from './line-file.ts';
import { RemovedMessages, type Choice, type Range } from './removed-messages.ts';

/** After each of these steps, it checks the disk, and whether it has all messages. */
const STEP_ENTRIES = 2_000;

/** `since` and `until`: null for the start and the end of the newest timeline. */
export type Period =
  | Readonly<{ of: 'arrival'; since: Before; until: Before }>
  | Readonly<{ of: 'purge'; first: number; last: number }>;

/** `scratch`: an empty directory with space for the pair's state, and for the messages. */
export type ReplayRequest = Omit<Choice, 'range'> &
  Readonly<{ period: Period; timeline?: number | undefined; scratch: string; progress?: Progress }>;

/** `unknownFrom`: some messages were still queued when the timeline ended at this time, so their end is not known. */
export type Replay = Pick<RemovedMessages, 'hasOpenWireIds' | 'arrivals'> &
  Readonly<{
    count: number;
    isKnownQueue: boolean;
    unknownFrom: number | null;
    read: () => Iterable<Buffer>;
  }>;

export async function withReplay<T>(
  timelines: readonly Timeline[],
  request: ReplayRequest,
  use: (replay: Replay) => Promise<T>,
): Promise<T> {
  const { queue, scratch, progress } = request;
  const { timeline, range } = await rangeOf(timelines, request);
  const { through: end } = await findTarget([timeline], { before: null });
  const { base } = await newestReadable(
    timeline.bases.filter(({ seq }) => seq < range.first || seq === timeline.bases[0]?.seq),
    checkBackup,
  );
  const file = new LineFile(join(scratch, 'lines'));
  try {
    const state = { timeline, base, through: base.seq, scratch, progress };
    const replay = await withRestoredState(state, async ({ broker, advance }): Promise<Replay> => {
      const found = new RemovedMessages(broker, { ...request, range }, file);
      broker.observeQueues(found);
      const exists = (): boolean =>
        [...broker.backlogs()].some(({ kind, name }) => kind !== 'session' && name === queue);
      let [seq, isKnownQueue] = [base.seq, exists()];
      const isOpen = (): boolean => seq < range.last || (range.of === 'arrival' && found.isWaiting);
      while (seq < end && isOpen()) {
        await requireSpace(scratch, 0);
        const through = Math.min(seq + STEP_ENTRIES, seq < range.last ? range.last : end);
        seq = (await advance(timeline, through)).last.seq;
        if (seq < through)
          throw archiveError('LS_ARCHIVE_DAMAGED', timeline.path, `entry ${seq + 1} is missing`);
        progress?.(
          'Looking for the messages',
          seq - base.seq,
          (seq < range.last ? range.last : end) - base.seq,
        );
        isKnownQueue ||= exists();
      }
      found.entry();
      const { lines, hasOpenWireIds, arrivals } = found;
      const unknownFrom = isOpen() && timeline !== timelines.at(-1) ? timeline.facts.complete.at : null;
      return {
        count: lines.length,
        hasOpenWireIds,
        arrivals,
        isKnownQueue,
        unknownFrom,
        read: () => file.read(lines),
      };
    });
    return await use(replay);
  } finally {
    file.close();
  }
}

async function rangeOf(
  all: readonly Timeline[],
  { period, timeline: number, progress }: ReplayRequest,
): Promise<Readonly<{ timeline: Timeline; range: Range }>> {
  const find = (before: Before): Promise<Target> => findTarget(all, { before, timeline: number }, progress);
  if (period.of === 'purge') {
    const { timeline } = await find({ entry: period.last + 1 });
    await findTarget([timeline], { before: { entry: period.first } });
    return { timeline, range: period };
  }
  const { timeline, through: last } = await find(period.until);
  if (period.since === null) return { timeline, range: { of: 'arrival', first: 0, last } };
  const start = await find(period.since);
  if (start.timeline !== timeline) {
    const next = required(
      all.find((one) => one.number > Math.min(start.timeline.number, timeline.number))?.bases[0],
      'a later base',
    );
    const ends = `Use one that ends before ${zonedText(start.timeline.facts.complete.at)}, or starts after ${zonedText(next.at)}`;
    throw archiveError('LS_ARCHIVE_NOT_COVERED', 'that period without a gap', ends);
  }
  if (start.through > last)
    throw archiveError('LS_ARCHIVE_NOT_COVERED', 'that period', 'It ends before it starts');
  return { timeline, range: { of: 'arrival', first: start.through + 1, last } };
}
