/** Applies entries to a base backup in order to index them: those that are missing, or all new ones as they arrive. */
import { setTimeout as sleep } from 'node:timers/promises';
import { errorCode, required } from '../../base/index.ts';
import { checkBackup } from '../../rescue/index.ts';
import { readTimeline, type Timeline } from '../directory.ts';
import { archiveError } from '../errors.ts';
import { withRestoredState, type Progress, type RestoredState } from '../restored-state.ts';
import { newestReadable } from '../target.ts';
import { lastIndexed, readProperties, type Missing } from './coverage.ts';
import { IndexWriter } from './index-writer.ts';

const POLL_MS = 500;
/** Early files take at most a tenth of the time. */
const FLUSH_PAUSE_FACTOR = 10;

/** `directory`: that of the archive. `scratch`: one with space for the state. */
export type IndexRequest = Readonly<{
  directory: string;
  scratch: string;
  timeline: Timeline;
  progress?: Progress | undefined;
}>;

async function withWriter(
  { directory, scratch, timeline, progress }: IndexRequest,
  through: number,
  use: (state: RestoredState, writer: IndexWriter) => Promise<void>,
): Promise<void> {
  const properties = await readProperties(directory);
  const { base } = await newestReadable(
    timeline.bases.filter(({ seq }) => seq <= through),
    checkBackup,
  );
  await withRestoredState({ timeline, base, through, scratch, progress }, (state) =>
    use(state, new IndexWriter(timeline.path, state.broker, properties)),
  );
}

export function indexMissing(request: IndexRequest, { kind, after, through }: Missing): Promise<void> {
  const { timeline, progress } = request;
  return withWriter(request, after, async ({ advance, broker, position }, writer) => {
    if (kind === 'base') {
      const total = broker.stats().queuedMessages;
      let done = 0;
      const base = required(timeline.bases[0], 'the first base backup');
      return writer.writeState(base, position.epochs, () =>
        progress?.('Indexing the base backup', (done += 1), total),
      );
    }
    const { last } = await advance(timeline, through, (entry, ...rest) => {
      progress?.('Indexing entries', entry.seq - after, through - after);
      return writer.before(entry, ...rest);
    }).catch((error: unknown) => closeAfter(error, writer));
    await writer.close();
    if (last.seq < through)
      throw archiveError('LS_ARCHIVE_DAMAGED', timeline.path, `entry ${last.seq + 1} is missing`);
  });
}

/** Indexes the entries after this one. Fulfils after the last one that has arrived when `hasEnded` returns true. */
export function indexNew(request: IndexRequest, after: number, hasEnded: () => boolean): Promise<void> {
  const {
    directory,
    timeline: { number },
  } = request;
  return withWriter(request, after, async ({ advance }, writer) => {
    for (let flushAt = 0, isLast = false; !isLast; await sleep(isLast ? 0 : POLL_MS)) {
      isLast = hasEnded();
      const timeline = await readTimeline(directory, number);
      // Its newest file was deleted, so the next reader must start earlier.
      if (lastIndexed(timeline) < writer.written) return;
      await advance(timeline, Infinity, writer.before).catch((error: unknown) => closeAfter(error, writer));
      const start = performance.now();
      if (start < flushAt && !isLast) continue;
      await writer.flush();
      flushAt = start + FLUSH_PAUSE_FACTOR * (performance.now() - start);
    }
  });
}

/** The entries before a damaged one keep their index. After any other error, the last one may be half applied. */
async function closeAfter(error: unknown, writer: IndexWriter): Promise<never> {
  if (errorCode(error) === 'LS_ARCHIVE_DAMAGED') await writer.close();
  throw error;
}
