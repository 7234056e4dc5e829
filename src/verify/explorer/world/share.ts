/** Reads the share with the same functions as the real program. Source: PROTOCOL.md §1, §2 Write. */
import {
  combineCopies,
  emptyContent,
  stopNoteOf,
  stopNoteAuthor,
  readShare,
  spentReliefs,
  versionOf,
  type ArbitrationRecord,
  type BlockReading,
  type CopyReading,
  type Epoch,
  type JournalEnd,
  type ShareReading,
  type ShareView,
  type Version,
} from '../../../core/pair/index.ts';
import { otherServer, unreachable, type ServerName } from '../../../base/index.ts';
import { parseJournal, stampOf } from './journal.ts';
import type { Block, Copy, LatePut, Share, StopNote } from './world.ts';

const readings = new WeakMap<Block, BlockReading>();

export function readBlock(block: Block): BlockReading {
  const known = readings.get(block);
  if (known !== undefined) return known;
  const reading = combineCopies(readCopy(block[0]), readCopy(block[1]));
  readings.set(block, reading);
  return reading;
}

function readCopy(copy: Copy): CopyReading {
  if (copy === null) return { kind: 'blank' };
  return copy === 'torn' ? { kind: 'bad' } : { kind: 'good', content: copy };
}

/**
 * Returns the share without the mark, which contains only committed stamps. A store that may claim has
 * everything that is committed (this is an invariant here), so the mark never prevents a claim that
 * everything else allows.
 */
export const readBoth = (blocks: Pick<Share, ServerName>): ShareReading =>
  readShare(readBlock(blocks.primary), readBlock(blocks.secondary), null);

/** Returns the last record that was written, even if a witness has lost it since. */
export function lastRecord(share: Share): ArbitrationRecord | null {
  const reading = readBoth(share);
  return reading.kind === 'record' ? reading.record : share.forgotten;
}

/** Returns true if a witness does a `set`. Its record is kept here as the block of the server that wrote it. */
export const takesSet = (share: Share, { server, replaces, repairs }: WitnessSet): boolean =>
  share.holders.includes(server) &&
  (repairs || readBoth(share).kind !== 'damaged') &&
  replaces === (share.forgotten === null ? versionOf(lastRecord(share)) : 0);

/**
 * Returns the reading, including what the other server left when it stopped, if this one may need it (rule
 * Stop).
 */
export function readingFor(me: ServerName, share: Share): ShareReading {
  const left = leftFor(me, share);
  const reading = readBoth(share);
  return left === null || reading.kind !== 'record' ? reading : { ...reading, left: endOfJournal(left) };
}

/** Returns the journal that was left, if it counts. */
export function leftFor(me: ServerName, share: Share): string | null {
  const reading = readBoth(share);
  const writer = stopNoteAuthor(me, reading);
  const note = writer === null ? null : share.notes[writer];
  if (note === null || reading.kind !== 'record') return null;
  return note.version === null || note.version === reading.record.version ? note.journal : null;
}

/**
 * The checksum stands for the earlier journal. Here journals are compared as text, and the entries come from
 * there (see `takenOver`).
 */
function endOfJournal(journal: string): JournalEnd {
  const { entries } = parseJournal(journal);
  const own = entries.findLastIndex((entry) => entry.includes('#')) + 1;
  return { last: stampOf(journal, entries.length), chain: 0, entries: '', after: stampOf(journal, own) };
}

/**
 * Returns the journal of a server that has taken over what the other one has left. Returns null if the server
 * is missing more than that, or if the two journals differ.
 */
export function takenOver(own: string, left: string): string | null {
  return left.startsWith(own) && !left.slice(own.length).includes('#') ? left : null;
}

export function shareViewOf(reading: ShareReading): ShareView {
  if (reading.kind !== 'record') return { kind: reading.kind };
  const { record, isSettled } = reading;
  return { kind: 'record', lockId: record.lockId, version: record.version, record, isSettled };
}

/** Changes that a server or its keeper makes to the share. */
export type ShareChange = Readonly<
  | { type: 'put'; server: ServerName; copy: 1 | 2; content: Copy }
  /** The copy was reported as failed, but is still on its way. */
  | { type: 'putLater'; server: ServerName; late: LatePut }
  /** A witness gets this write now, or later if its keeper has gone. */
  | {
      type: 'set';
      server: ServerName;
      replaces: Version;
      repairs: boolean;
      record: ArbitrationRecord;
      isLate: boolean;
    }
  | { type: 'emptied' | 'damaged'; server: ServerName }
  | { type: 'lateLanded'; server: ServerName }
  /**
   * A keeper starts with a new block file. Data that is still on its way to the old one ends up in a file
   * that nobody reads (REASONS.md W5).
   */
  | { type: 'fileRenewed'; server: ServerName }
  /**
   * The server stops permanently, with this journal. `isForAny`: the note counts for every record (if that
   * clause is left out).
   */
  | { type: 'endLeft'; server: ServerName; journal: string; isForAny: boolean }
  | { type: 'lockTaken'; server: ServerName; relief: Epoch | null }
  /** The server's machine fails. If it has a lock, `lock.lck` can never be taken again. */
  | { type: 'lockKept'; server: ServerName }
  | { type: 'lockFreed'; server: ServerName }
  /** Its lock is free, and its block file belongs to an earlier keeper. */
  | { type: 'keeperGone'; server: ServerName }
>;

export type WitnessSet = Extract<ShareChange, { type: 'set' }>;

const EMPTY_BLOCK: Block = [emptyContent, emptyContent];
const NEITHER = { primary: null, secondary: null };

export function changedShare(share: Share, change: ShareChange): Share {
  const { server } = change;
  switch (change.type) {
    case 'put':
      return withoutOldNotes({ ...share, [server]: putCopy(share[server], change.copy, change.content) });
    case 'putLater':
      return { ...share, late: { ...share.late, [server]: change.late } };
    case 'set': {
      const { record, isLate } = change;
      if (!takesSet(share, change)) return share;
      const late: LatePut = { copy: 'both', content: { announced: record.version, record } };
      const sent = changedShare(share, { type: 'putLater', server, late });
      return isLate ? sent : changedShare(sent, { type: 'lateLanded', server });
    }
    case 'emptied':
    case 'damaged': {
      const block: Block = change.type === 'emptied' ? EMPTY_BLOCK : ['torn', 'torn'];
      const empty = { primary: block, secondary: block, notes: NEITHER, late: NEITHER, holders: [] };
      return { ...share, ...empty, forgotten: lastRecord(share) };
    }
    case 'lateLanded': {
      const late = share.late[server];
      if (late === null) return share;
      const blocks = share.forgotten === null ? {} : { primary: EMPTY_BLOCK, secondary: EMPTY_BLOCK };
      const landed = {
        ...share,
        ...blocks,
        forgotten: null,
        [server]: putCopy(share[server], late.copy, late.content),
      };
      return withoutOldNotes(asNew({ ...landed, late: { ...share.late, [server]: null } }, server));
    }
    case 'endLeft': {
      const { journal, isForAny } = change;
      const note = stopNoteOf(server, readBoth(share), endOfJournal(journal));
      if (note === null) return share;
      const version = isForAny ? null : note.version;
      return { ...share, notes: { ...share.notes, [server]: { version, journal } } };
    }
    case 'fileRenewed':
      return share.isPrevious[server] ? renewed(share, server) : share;
    case 'lockTaken': {
      const holders = [...withoutLock(share, server).holders, server].sort();
      const isFenced = share.late.primary?.copy === 'both' || share.late.secondary?.copy === 'both';
      return {
        ...share,
        late: isFenced ? NEITHER : share.late,
        holders,
        reliefs: { ...share.reliefs, [server]: change.relief },
      };
    }
    case 'lockKept':
      return share.holders.includes(server) ? { ...share, isKept: true } : share;
    case 'lockFreed':
      return withoutLock(share, server);
    case 'keeperGone': {
      // A witness has no block files.
      if (share.late[server]?.copy === 'both') return withoutLock(share, server);
      const isPrevious = { ...share.isPrevious, [server]: true };
      return asNew({ ...withoutLock(share, server), isPrevious }, server);
    }
    default:
      return unreachable(change);
  }
}

const withoutLock = (share: Share, server: ServerName): Share => ({
  ...share,
  holders: share.holders.filter((holder) => holder !== server),
  reliefs: { ...share.reliefs, [server]: null },
});

/** Returns true if this server would be refused `lock.lck` or an earlier relief file (rule Relief). */
export function isLockTaken(me: ServerName, share: Share): boolean {
  if (share.isKept) return true;
  if (!share.holders.includes(otherServer(me))) return false;
  const relief = share.reliefs[otherServer(me)];
  return relief === null || spentReliefs([relief], readBoth(share)).length > 0;
}

/** The record never goes back, so a note for an older one never counts again. */
function withoutOldNotes(share: Share): Share {
  const { primary, secondary } = share.notes;
  if (primary === null && secondary === null) return share;
  const reading = readBoth(share);
  const present = reading.kind === 'record' ? reading.record.version : 0;
  const kept = (note: StopNote | null): StopNote | null =>
    note === null || note.version === null || note.version === present ? note : null;
  return { ...share, notes: { primary: kept(primary), secondary: kept(secondary) } };
}

const putCopy = (block: Block, copy: LatePut['copy'], content: Copy): Block => [
  copy === 2 ? block[0] : content,
  copy === 1 ? block[1] : content,
];

/** Both copies are the same when a keeper starts. */
function renewed(share: Share, server: ServerName): Share {
  const reading = readBlock(share[server]);
  const content = reading.kind === 'good' ? { announced: reading.announced, record: reading.record } : null;
  return {
    ...share,
    ...(content === null ? {} : { [server]: [content, content] }),
    late: { ...share.late, [server]: null },
    isPrevious: { ...share.isPrevious, [server]: false },
  };
}

/** A file with two equal copies and no late data is equivalent to that of a new keeper. */
function asNew(share: Share, server: ServerName): Share {
  const [first, second] = share[server];
  const isIntact = first !== 'torn' && JSON.stringify(first) === JSON.stringify(second);
  if (!isIntact || share.late[server] !== null) return share;
  return { ...share, isPrevious: { ...share.isPrevious, [server]: false } };
}
