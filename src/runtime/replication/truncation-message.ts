/**
 * Creates the message for operators when a journal is truncated. Normally none of these entries was ever
 * acknowledged (rule Tail). After a force, however, a server that was active alone may have acknowledged entries
 * that the forced server never had. Source: PROTOCOL.md §2 Tail, Force.
 */
import { pluralText } from '../../base/index.ts';
import { decodeOps } from '../../core/broker/index.ts';
import { seq, type ArbitrationRecord, type Forced, type Seq } from '../../core/pair/index.ts';
import { epochAt, readEntries, type Entry } from '../../core/replication/index.ts';
import type { CutTail, Journal } from '../../ports/index.ts';
import type { Replica } from './replica.ts';

/** Bytes scanned in one turn. */
const READ_BYTES = 256 * 1024;

type Truncation = Readonly<{
  /** The force that caused the cut. */
  forced: Forced;
  epoch: number;
  /** False if the entries may have been acknowledged, but nothing here proves it. */
  isAcknowledged: boolean;
  /** The earliest and latest time in the entries (ms since 1970); null if they contain none. */
  times: Readonly<{ first: number; last: number }> | null;
}>;

/**
 * Call this before the cut. `record`: the active server's record. Returns null if nothing in the tail was ever
 * acknowledged.
 */
export async function analyseTruncation(
  replica: Replica,
  common: Seq,
  record: ArbitrationRecord,
): Promise<Truncation | null> {
  const { foundRecord } = replica;
  const { journal, identity } = replica.store;
  const epoch = epochAt(journal.epochs, seq(common + 1));
  const forced = forcedSince(record, epoch);
  if (forced === undefined || journal.last.seq <= common) return null;
  // If only this store was required, an entry was committed as soon as it was durable here.
  const wasAlone =
    foundRecord?.epoch === epoch &&
    Object.values(foundRecord.inSync).every((named) => named === identity.storeId);
  let isAcknowledged = wasAlone;
  const times = { first: Infinity, last: -Infinity };
  for await (const entry of entriesAfter(journal, common)) {
    // An entry that the peer does not have was committed. So the peer was no longer required, and later entries
    // were committed too.
    if (entry.committed > common) isAcknowledged = true;
    for (const at of timesIn(entry)) {
      times.first = Math.min(times.first, at);
      times.last = Math.max(times.last, at);
    }
  }
  return { forced, epoch, isAcknowledged, times: times.last < times.first ? null : times };
}

const forcedSince = ({ forced }: ArbitrationRecord, epoch: number): Forced | undefined =>
  forced.find((each) => each.epoch > epoch);

/**
 * Returns a sentence about a store that is set aside; empty if the pair has not been forced since the store was
 * written.
 */
export function setAsideMessage(record: ArbitrationRecord, epoch: number): string {
  const forced = forcedSince(record, epoch);
  return forced === undefined
    ? ''
    : `. The pair was forced by ${forced.by}, at ${forced.at}. Messages that this server acknowledged alone before then are only in the store that is set aside`;
}

export function truncationMessage({ entries, file }: CutTail, truncation: Truncation | null): string {
  if (truncation === null)
    return `${pluralText(entries, 'entry that was never acknowledged was', 'entries that were never acknowledged were')} cut from the journal and kept in ${file}`;
  const { forced, epoch, isAcknowledged, times } = truncation;
  const did = isAcknowledged ? 'had acknowledged alone' : 'may have acknowledged alone';
  const when =
    times === null
      ? `before ${forced.at}`
      : `at about ${new Date(times.first).toISOString()} to ${new Date(times.last).toISOString()}`;
  return `${pluralText(entries, 'entry', 'entries')} that this server ${did}, in epoch ${epoch}, ${when}, ${entries === 1 ? 'is' : 'are'} no longer in the pair. It was forced to continue without them by ${forced.by}, at ${forced.at} (see docs/EMERGENCY.md). They were cut from the journal and kept in ${file}`;
}

async function* entriesAfter(journal: Journal, common: Seq): AsyncGenerator<Entry> {
  for (let from = seq(common + 1); from <= journal.last.seq;) {
    const bytes = await journal.read(from, READ_BYTES);
    const entries = bytes === null ? null : readEntries(bytes);
    const last = entries?.at(-1);
    if (entries === null || last === undefined) return;
    yield* entries;
    from = seq(last.seq + 1);
  }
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
