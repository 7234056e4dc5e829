/** Measures how many messages the pair took in the last minute before a target, for the estimate of what is missing. */
import { nullIfMissing } from '../base/index.ts';
import { timeOfEntry } from '../core/broker/index.ts';
import { viewEntries } from '../core/replication/index.ts';
import { readSegmentStart } from '../io/journal/index.ts';
import { JournalMessageReader } from '../rescue/index.ts';
import type { Target } from './target.ts';

const WINDOW_MS = 60_000;
/** The window is shorter if it has more. */
const READ_BYTES_MAX = 32 * 1024 * 1024;

/** Per second. */
export async function messageRate({ timeline, through }: Target, until: number): Promise<number> {
  const from = Math.max(until - WINDOW_MS, timeline.bases[0]?.at ?? 0);
  const seen = { messages: 0, bytes: 0, oldestAt: until, before: through + 1 };
  for (const { path, firstSeq, bytes } of timeline.segments.toReversed()) {
    if (firstSeq >= seen.before) continue;
    if (seen.oldestAt <= from) break;
    if (seen.bytes >= READ_BYTES_MAX) return perSecond(seen.messages, until - seen.oldestAt);
    const reader = new JournalMessageReader();
    await readSegmentStart(path, (read) => {
      for (const entry of viewEntries(read) ?? []) {
        const at = entry.kind === 'batch' && entry.seq < seen.before ? timeOfEntry(entry.body) : null;
        seen.oldestAt = Math.min(seen.oldestAt, at ?? until);
        if (at !== null && at >= from) seen.messages += reader.read(entry).length;
      }
      return Promise.resolve();
    }).catch(nullIfMissing);
    [seen.before, seen.bytes] = [firstSeq, seen.bytes + bytes];
  }
  return perSecond(seen.messages, until - from);
}

const perSecond = (messages: number, ms: number): number => (1_000 * messages) / Math.max(ms, 1_000);
