/** Restores a base backup into a temporary store, and applies entries to it with the servers' own broker. */
import { mkdtemp } from 'node:fs/promises';
import { join } from 'node:path';
import { Broker, timeOfEntry, type QueueObserver } from '../core/broker/index.ts';
import { covers, FORMATS, higherOf, type StoreFormats } from '../core/pair/index.ts';
import { positionAfter, type Entry, type JournalPosition } from '../core/replication/index.ts';
import { platform } from '../io/platform/index.ts';
import { openLmdbState } from '../io/store/index.ts';
import type { StateStore } from '../ports/index.ts';
import { readBackup, readBackupHead, type BackupHead } from '../rescue/index.ts';
import { requireSpace, UNFINISHED, type Base, type Timeline } from './directory.ts';
import { archiveError } from './errors.ts';
import { readEntriesAfter, type Place } from './read-entries.ts';

/** The broker keeps the entries since the last checkpoint in memory. */
const CHECKPOINT_BYTES = 32 * 1024 * 1024;

/** Is told how many of the steps of a long piece of work are done. It may throw to end that work. */
export type Progress = (what: string, done: number, total: number) => void;

/** The state after entry `through`, from this base backup. `scratch`: a directory with space for the state. */
export type StateRequest = Readonly<{
  timeline: Timeline;
  base: Base;
  through: number;
  scratch: string;
  progress?: Progress | undefined;
  /** Is told what the entries after the base backup do. */
  observer?: QueueObserver | undefined;
}>;

export type RestoredState = Readonly<{
  broker: Broker;
  /** Has everything that the broker has. */
  store: StateStore;
  head: BackupHead;
  formats: StoreFormats;
  position: JournalPosition;
  /** The time of the last entry; null if none with a time was applied. */
  at: number | null;
  /**
   * Applies further entries, as far as the timeline has them, and returns the position then. The fields above don't follow.
   * `before` is called before each.
   */
  advance: (timeline: Timeline, through: number, before?: BeforeEntry) => Promise<JournalPosition>;
}>;

/** `position`: the one after this entry. */
type BeforeEntry = (entry: Entry, place: Place, position: JournalPosition) => Promise<void> | undefined;

export async function withRestoredState<T>(
  request: StateRequest,
  use: (state: RestoredState) => T | Promise<T>,
): Promise<T> {
  // LMDB maps its lock file, and on a full disk its first access ends the process.
  await requireSpace(request.scratch, 0);
  const directory = await mkdtemp(join(request.scratch, `state${UNFINISHED}-`));
  try {
    const store = await openLmdbState(join(directory, 'state'));
    try {
      return await use(await restore(request, store));
    } finally {
      await store.close();
    }
  } finally {
    await platform.remove(directory, { recursive: true, force: true });
  }
}

async function restore(
  { timeline, base, through, scratch, progress, observer }: StateRequest,
  store: StateStore,
): Promise<RestoredState> {
  const head = await readBackupHead(base.path);
  const formats = higherOf(head.uses, timeline.facts.formats);
  if (!covers(FORMATS, formats)) throw archiveError('LS_ARCHIVE_NEWER', timeline.path);
  let installed = 0;
  await readBackup(base.path, async (chunk) => {
    await requireSpace(scratch, 2 * chunk.length);
    await store.install(chunk);
    progress?.('Reading the base backup', (installed += chunk.length), base.bytes);
  });
  await store.finishInstall(head.origin.last.seq);
  const state = {
    position: head.origin as JournalPosition,
    unsaved: 0,
    lastBatch: null as Entry | null,
    next: null as Place | null,
  };
  const broker = new Broker();
  broker.load(store);
  broker.observeQueues(observer ?? null);
  broker.headers.epochs = () => state.position.epochs;
  broker.damage.onFound = ({ why }) => {
    throw archiveError('LS_ARCHIVE_DAMAGED', base.path, why);
  };
  const checkpoint = async (): Promise<true> => {
    await requireSpace(scratch, broker.freshBytes);
    await store.checkpoint(broker.changes(), state.position.last.seq);
    broker.markStored();
    state.unsaved = 0;
    return true;
  };
  const advance: RestoredState['advance'] = async (source, last, before) => {
    const apply = (
      entry: Entry,
      { file, offset }: Place,
      position: JournalPosition,
    ): true | Promise<true> => {
      state.position = position;
      state.next = { file, offset: offset + entry.bytes.length };
      if (entry.kind === 'batch') broker.apply((state.lastBatch = entry).body, entry.seq);
      state.unsaved += entry.bytes.length;
      return Math.max(state.unsaved, broker.freshBytes) < CHECKPOINT_BYTES || checkpoint();
    };
    const onEntry = (entry: Entry, place: Place): boolean | Promise<boolean> => {
      if (entry.seq > last) return false;
      const position = positionAfter(state.position, entry) as JournalPosition; // The reader has checked it.
      return (
        before?.(entry, place, position)?.then(() => apply(entry, place, position)) ??
        apply(entry, place, position)
      );
    };
    if (state.position.last.seq < last)
      await readEntriesAfter(source, state.position, onEntry, state.next).catch((error: unknown) => {
        // What follows the target does not matter.
        if (state.position.last.seq < last) throw error;
      });
    return state.position;
  };
  await advance(timeline, through, ({ seq }): undefined => {
    progress?.('Applying entries', seq - base.seq, through - base.seq);
  });
  const { position, lastBatch } = state;
  if (position.last.seq < through)
    throw archiveError('LS_ARCHIVE_DAMAGED', timeline.path, `entry ${position.last.seq + 1} is missing`);
  do await checkpoint();
  while (broker.hasOrphanedPages);
  return { broker, store, head, formats, position, advance, at: lastBatch && timeOfEntry(lastBatch.body) };
}
