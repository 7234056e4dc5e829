/**
 * A position between two entries of a journal, and the check of the next entry. All entries from elsewhere (disk,
 * peer) go through `positionAfter`: seq must be dense, the running checksum must match, and only the entry of a claim may
 * raise the epoch. Source: PROTOCOL.md §1 (journal), §2 Tail.
 */
import { noStamp, type EpochStart, type Stamp } from '../pair/index.ts';
import { claimIdIn, type Entry } from './entry.ts';

export type JournalPosition = Readonly<{
  /** The entry before this position. */
  last: Stamp;
  /** The running checksum after it. */
  chain: number;
  epochs: readonly EpochStart[];
}>;

/** Before the very first entry. */
export const journalStart: JournalPosition = { last: noStamp, chain: 0, epochs: [] };

/** Returns the position after `entry`, or the reason why it can't follow `position`. */
export function positionAfter(position: JournalPosition, entry: Entry): JournalPosition | string {
  const { last, chain, epochs } = position;
  if (entry.seq !== last.seq + 1) return `entry ${entry.seq} after entry ${last.seq}`;
  if (entry.before !== chain) return `entry ${entry.seq} follows another entry ${last.seq}`;
  const next: Stamp = { epoch: entry.epoch, seq: entry.seq };
  if (entry.kind === 'batch')
    return entry.epoch === last.epoch
      ? { last: next, chain: entry.chain, epochs }
      : `entry ${entry.seq} of epoch ${entry.epoch} in epoch ${last.epoch}, without a claim`;
  if (entry.epoch <= last.epoch) return `a claim of epoch ${entry.epoch} after epoch ${last.epoch}`;
  const start: EpochStart = { epoch: entry.epoch, claimId: claimIdIn(entry), firstSeq: entry.seq };
  return { last: next, chain: entry.chain, epochs: [...epochs, start] };
}
