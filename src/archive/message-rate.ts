/** Measures how fast the pair took messages before a target, for the estimate of what is missing. */
import { nullIfMissing } from '../base/index.ts';
import { timeOfEntry } from '../core/broker/index.ts';
import { viewEntries } from '../core/replication/index.ts';
import { readSegmentStart } from '../io/journal/index.ts';
import { JournalMessageReader } from '../rescue/index.ts';
import type { Target } from './target.ts';

const WINDOW_MS = 60_000;
/** The window is shorter if it has more. */
const READ_BYTES_MAX = 128 * 1024 * 1024;

/** The messages of the busiest second in the last minute. An average would hide a load that has just begun. */
export async function messageRate({ timeline, through }: Target, until: number): Promise<number> {
  const bySecond = new Map<number, number>();
  const seen = { bytes: 0, oldestAt: until, before: through + 1 };
  for (const { path, firstSeq, bytes } of timeline.segments.toReversed()) {
    if (firstSeq >= seen.before) continue;
    if (until - seen.oldestAt >= WINDOW_MS || seen.bytes >= READ_BYTES_MAX) break;
    const reader = new JournalMessageReader();
    await readSegmentStart(path, (read) => {
      for (const entry of viewEntries(read) ?? []) {
        const at = entry.kind === 'batch' && entry.seq < seen.before ? timeOfEntry(entry.body) : null;
        seen.oldestAt = Math.min(seen.oldestAt, at ?? until);
        if (at === null || until - at >= WINDOW_MS) continue;
        const second = Math.floor((until - at) / 1_000);
        bySecond.set(second, (bySecond.get(second) ?? 0) + reader.read(entry).length);
      }
      return Promise.resolve();
    }).catch(nullIfMissing);
    [seen.before, seen.bytes] = [firstSeq, seen.bytes + bytes];
  }
  return Math.max(0, ...bySecond.values());
}
