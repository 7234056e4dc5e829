/**
 * Sets aside the entries of a follower that the active server does not have, and records and logs what is known
 * about their acknowledgement. Source: PROTOCOL.md §2 Tail, Force.
 */
import { pluralText, type Log } from '../../base/index.ts';
import { decodeOps } from '../../core/broker/index.ts';
import { seq, type ArbitrationRecord, type Seq } from '../../core/pair/index.ts';
import {
  endOf,
  epochAt,
  mayBeLoss,
  sharedEpochs,
  tailNoteLine,
  parseTailNote,
  type Entry,
  type TailNote,
} from '../../core/replication/index.ts';
import type { JournalOrigin } from '../../ports/index.ts';
import type { Replica } from './replica.ts';
import { entriesAfter } from './store-copy.ts';

type Deps = Readonly<{ replica: Replica; log: Log; peerBadTail?: number | undefined }>;

type Tail = TailNote &
  Readonly<{
    last: number;
    /** Why the active server may be missing entries although they were acknowledged; null if nothing is known. */
    cause: string | null;
    /** The earliest and latest time in the entries (ms since 1970); null if they contain none. */
    times: Readonly<{ first: number; last: number }> | null;
  }>;

/** Cuts the journal after `common`. `record`: that of the active server. */
export async function cutTail(deps: Deps, common: Seq, record: ArbitrationRecord): Promise<void> {
  const { replica, log } = deps;
  const tail = await analyse(deps, common, record);
  const cut = await replica.cut(common, tailNoteLine(tail));
  if (cut === null) return;
  const text =
    tail.evidence === 'never'
      ? `${pluralText(cut.entries, 'entry that was never acknowledged was', 'entries that were never acknowledged were')} cut from the journal and kept in ${cut.file}`
      : `${pluralText(cut.entries, 'entry was', 'entries were')} cut from the journal. ${mayBeLoss(tail) ? lossText(tail) : UNRECORDED}. A copy is kept in ${cut.file}`;
  log.write({ level: mayBeLoss(tail) ? 'error' : 'warn', code: 'LS_TAIL_CUT', text });
}

/**
 * Call this before a full synchronisation from `origin`. Returns the reason to set the store aside, with its note,
 * or null if it can be deleted. `diverged`: why the stores differ, if either server has found that already.
 */
export async function reasonToKeep(
  deps: Deps,
  origin: JournalOrigin,
  record: ArbitrationRecord,
  diverged: string | null,
): Promise<string | null> {
  const { replica, log } = deps;
  const { epochs, last } = replica.store.journal;
  const isSameClaim = epochs.at(-1)?.claimId === record.claimId;
  // The journal was set aside. Salvage finds out whether a Force has left a part of it out.
  if (last.seq === 0 && replica.integrity.isDamaged && record.forced.length > 0)
    return `its journal was corrupt\n${tailNoteLine({ evidence: 'possible', after: origin.last.seq, committed: replica.store.state.appliedSeq })}`;
  // The active server has more entries of its own epoch than the snapshot.
  if (diverged === null && (last.seq === 0 || isSameClaim)) return null;
  const shared = sharedEpochs(epochs, origin.epochs);
  const common = seq(
    Math.min(endOf(epochs, shared - 1, last.seq), endOf(origin.epochs, shared - 1, origin.last.seq)),
  );
  await replica.applied();
  let tail = await analyse(deps, common, record);
  // One claim has written two histories, as after a snapshot with memory. They may differ anywhere in its epoch.
  if (diverged === CHECKSUMS_DIFFER || isSameClaim)
    tail = {
      ...tail,
      evidence: 'possible',
      committed: 0,
      after: Math.min(common, epochs[shared - 1]?.firstSeq ?? 0),
    };
  if (diverged === null && !mayBeLoss(tail)) {
    if (!canCut(replica) && common < last.seq) return `its journal was corrupt\n${tailNoteLine(tail)}`;
    // The new store inherits the file, which is much smaller than this store.
    await cutTail(deps, common, record);
    return null;
  }
  const why = diverged ?? `the journals differ after entry ${common}`;
  log.write({
    level: 'error',
    code: 'LS_STORE_DIVERGED',
    text: `this store has diverged from the active server's: ${why}. It will be set aside and replaced by a full synchronisation${mayBeLoss(tail) ? `. ${lossText(tail)}` : ''}`,
  });
  return `${why}\n${tailNoteLine(tail)}`;
}

/**
 * Cuts the tail of a store that would otherwise be set aside whole. `reason`: from `reasonToKeep`. Returns false if the
 * tail would not have all that the pair is missing.
 */
export async function keepOnlyTail({ replica }: Deps, reason: string): Promise<boolean> {
  const note = parseTailNote(reason);
  if (note === null || !canCut(replica) || note.after < replica.appliedSeq) return false;
  await replica.cut(seq(note.after), tailNoteLine(note));
  return true;
}

/** A cut reads the journal, and must not fail. */
const canCut = ({ integrity }: Replica): boolean => !integrity.hasDamageOutsideState;

export const CHECKSUMS_DIFFER = 'the checksums at the common point differ';

async function analyse(
  { replica, peerBadTail = Infinity }: Deps,
  after: Seq,
  record: ArbitrationRecord,
): Promise<Tail> {
  const { journal } = replica.store;
  const epoch = epochAt(journal.epochs, seq(after + 1));
  const forced = record.forced.find((each) => each.epoch > epoch);
  const cause =
    forced !== undefined
      ? `The pair was forced to continue by ${forced.by}, at ${forced.at}`
      : after >= peerBadTail
        ? 'The other server has cut a bad end off its journal'
        : null;
  const { failedEntry } = replica.integrity.record;
  let committed = Math.max(replica.committedSeq, failedEntry?.committed.seq ?? 0);
  // Only the process that wrote an entry can know that it did not commit it. A claim's entry has no client.
  const isCommitKnown = journal.epochs.every(
    (start, n) =>
      replica.ownEpochs.has(start.epoch) ||
      endOf(journal.epochs, n, journal.last.seq) <= Math.max(after, start.firstSeq),
  );
  const times = { first: Infinity, last: -Infinity };
  for await (const entries of entriesAfter(replica, seq(Math.max(after, replica.appliedSeq))))
    for (const entry of entries) {
      committed = Math.max(committed, entry.committed);
      for (const at of timesIn(entry)) {
        times.first = Math.min(times.first, at);
        times.last = Math.max(times.last, at);
      }
    }
  const unproved = cause === null ? 'unrecorded' : 'possible';
  return {
    evidence: committed > after ? 'acknowledged' : isCommitKnown ? 'never' : unproved,
    ...{ after, committed, cause },
    failed: (failedEntry?.seq ?? 0) > after ? failedEntry : undefined,
    last: journal.last.seq,
    times: times.last < times.first || after < replica.appliedSeq ? null : times,
  };
}

const UNRECORDED =
  'No acknowledgement is recorded, as is normal for entries that were in flight when a server failed';

function lossText({ after, committed, last, cause, times }: Tail): string {
  const proved = Math.max(after, committed);
  const parts = [
    ...(proved > after ? [`${pluralText(proved - after, 'entry was', 'entries were')} acknowledged`] : []),
    ...(last > proved ? [`${pluralText(last - proved, 'entry', 'entries')} may have been acknowledged`] : []),
  ];
  const when =
    times === null
      ? ''
      : `, at about ${new Date(times.first).toISOString()} to ${new Date(times.last).toISOString()}`;
  const why =
    cause ?? 'The other server has lost data, for example because its machine was reverted to a snapshot';
  return `${parts.join(' and ')}${when}. ${why}. Run lockstep salvage list on this machine (see docs/EMERGENCY.md)`;
}

function timesIn({ kind, body }: Entry): readonly number[] {
  if (kind !== 'batch') return [];
  try {
    return [...decodeOps(body)].flatMap((op) => ('at' in op ? [op.at] : []));
  } catch {
    // This release does not know an operation. That is harmless, because the times are only for display.
    return [];
  }
}
