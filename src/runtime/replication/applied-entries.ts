/**
 * Hands the applied entries of a store to an archive. They are committed, so every later active server has them too.
 * Nothing is pinned for the reader, and nothing waits for it. Source: PROTOCOL.md §5.
 */
import type { Clock } from '../../base/index.ts';
import { seq, type Seq } from '../../core/pair/index.ts';
import { epochsThrough, lastSeqOf, viewEntries } from '../../core/replication/index.ts';
import type { Bytes } from '../../ports/index.ts';
import type { JournalOffer } from '../../reports/index.ts';
import type { Replica } from './replica.ts';

const READ_BYTES = 512 * 1024;
/** New entries are collected for this long, so that a reader costs little for each. */
const POLL_MS = 100;

/** A store that has diverged may have applied an entry in another way than the pair. */
const isSound = (replica: Replica): boolean => replica.view().isComplete && replica.integrity.canFollow;

/** `finalSeq`: the last entry of a retired server, which hands out its whole journal. */
export function offeredJournal(replica: Replica, finalSeq: number | null = null): JournalOffer['journal'] {
  const { store } = replica;
  const appliedSeq = seq(finalSeq ?? replica.appliedSeq);
  const { pairId } = store.identity;
  if (pairId === null || !isSound(replica)) return null;
  const { firstSeq, epochs } = store.journal;
  return { pairId, firstSeq, appliedSeq, epochs: epochsThrough(epochs, appliedSeq) };
}

/** Yields whole entries. Ends if the next one is gone or damaged, if the store is replaced, or if it is no longer wanted. */
export async function* appliedEntries(
  replica: Replica,
  after: Seq,
  {
    clock,
    isWanted,
    finalSeq,
  }: Readonly<{ clock: Clock; isWanted: () => boolean; finalSeq?: () => number | null }>,
): Bytes {
  const { store } = replica;
  const isOpen = (): boolean => isWanted() && replica.store === store && isSound(replica);
  for (let sent = after; isOpen(); await new Promise<void>((resolve) => clock.after(POLL_MS, resolve)))
    for (const through = seq(finalSeq?.() ?? replica.appliedSeq); sent < through && isOpen();) {
      const read = await store.journal.read(seq(sent + 1), READ_BYTES).catch(replica.integrity.nullIfDamaged);
      if (read === null) return;
      const bytes = read.subarray(0, lastSeqOf(read) <= through ? read.length : sizeThrough(read, through));
      sent = lastSeqOf(bytes);
      yield bytes;
    }
}

const sizeThrough = (bytes: Buffer, through: Seq): number =>
  (viewEntries(bytes) ?? []).reduce((sum, entry) => sum + (entry.seq <= through ? entry.bytes.length : 0), 0);
