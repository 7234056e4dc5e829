/**
 * Salvages messages that a server has set aside and that the pair does not have: from a cut journal tail, or from
 * a whole store. For a store, it reads only messages from after its history diverged from the current store's,
 * because the pair has the earlier ones. Source: PROTOCOL.md §2 Tail, Force.
 */
import { basename, dirname, join } from 'node:path';
import { DamageError } from '../base/index.ts';
import { isInternalAddress, topicMatches, storedMessages, type OpId } from '../core/broker/index.ts';
import { claimId, seq, type ClaimId, type EpochStart } from '../core/pair/index.ts';
import { claimIdIn, endOf, sharedEpochs, type TailEvidence } from '../core/replication/index.ts';
import { JournalCorruptError, archivedSegmentStart, readArchivedSegment } from '../io/journal/index.ts';
import { readdir, readFile } from '../io/side-process/index.ts';
import { openLmdbState, StoreError } from '../io/store/index.ts';
import { JournalMessageReader, type JournalMessage } from './journal-message-reader.ts';
import type { SalvageSource } from './salvage-items.ts';

/** `claimId` and `place` identify a message permanently, whichever file contains it. */
export type SalvagedMessage = JournalMessage & Readonly<{ claimId: ClaimId }>;

export type SalvageSummary = Readonly<{
  evidence: TailEvidence;
  times: Readonly<{ first: number; last: number }> | null;
  /** Number of files that can't be read to the end, plus entries from a newer release. */
  unreadable: number;
}>;

type History = Readonly<{ epochs: readonly EpochStart[]; last: number }>;
type BatchHandler = (messages: readonly SalvagedMessage[]) => Promise<void>;

/**
 * Passes the messages to `take` in batches, in the order of publication. `root`: the directory of the server's
 * stores. `running`: the current journal, if the caller is its server. A server can't wait for a whole state to be read,
 * so that counts as unreadable then.
 */
export async function salvageMessages(
  source: SalvageSource,
  root: string,
  take: BatchHandler,
  running?: History,
): Promise<SalvageSummary> {
  const { kind, path, note } = source;
  const files = kind === 'tail' ? [path] : await segmentsIn(kind === 'store' ? join(path, 'journal') : path);
  const divergedAt =
    kind === 'tail'
      ? 0
      : Math.min(note?.after ?? Infinity, await divergenceOf(files, root, kind === 'journal', running));
  const found = new JournalMessageReader();
  const summary = { isAcknowledged: (note?.committed ?? 0) > divergedAt && kind === 'store', damaged: 0 };
  const first =
    files[0] === undefined
      ? Infinity
      : kind === 'store'
        ? (await archivedSegmentStart(files[0])).last.seq
        : 0;
  const store = kind === 'store' ? path : dirname(path);
  const takeFromState = async (after: number, through: number): Promise<void> => {
    if (kind === 'journal' && running !== undefined) return;
    // A store that is not set aside may be open in its server.
    const waiting =
      running !== undefined || (kind === 'journal' && !/\.aside-\d+$/.test(store))
        ? null
        : await onlyInState(store, files, Math.max(after, divergedAt), through).catch((failure: unknown) => {
            // The journal may still be intact.
            if (![StoreError, DamageError, JournalCorruptError].some((type) => failure instanceof type))
              throw failure;
            return null;
          });
    if (waiting === null) summary.damaged += 1;
    else await take(waiting);
  };
  if (kind === 'store' && first > divergedAt) await takeFromState(divergedAt, first);
  let lastRead = 0;
  for (const file of files) {
    const before = Number.parseInt(basename(file), 10) - 1;
    if (kind === 'journal' && before > Math.max(lastRead, divergedAt)) await takeFromState(lastRead, before);
    lastRead = before;
    // The claim that wrote the current entry.
    let claim: ClaimId | null = null;
    try {
      await readArchivedSegment(file, async (entries, start) => {
        const messages: SalvagedMessage[] = [];
        for (const entry of entries) {
          claim = entry.kind === 'claim' ? claimIdIn(entry) : (claim ?? claimAt(start.epochs, entry.seq));
          lastRead = entry.seq;
          if (entry.seq <= divergedAt) continue;
          if (entry.committed > (kind === 'tail' ? start.last.seq : divergedAt))
            summary.isAcknowledged = true;
          for (const one of found.read(entry)) messages.push({ ...one, claimId: claim });
        }
        await take(messages);
      });
    } catch (failure) {
      if (!(failure instanceof JournalCorruptError)) throw failure;
      summary.damaged += 1;
    }
  }
  // A segment is read only up to its damage.
  if (kind === 'journal') await takeFromState(lastRead, Infinity);
  return {
    evidence: summary.isAcknowledged ? 'acknowledged' : (note?.evidence ?? 'possible'),
    times: found.times,
    unreadable: summary.damaged + found.unreadable,
  };
}

export const matchesTopicFilter = ({ content }: SalvagedMessage, filter: string): boolean =>
  topicMatches(filter, content.address);

export const isLaterOp = (a: OpId, b: OpId): boolean =>
  a.seq > b.seq || (a.seq === b.seq && a.index > b.index);

/** Returns queued messages that are still in the state but no longer in the journal. */
async function onlyInState(
  path: string,
  files: readonly string[],
  divergedAt: number,
  first: number,
): Promise<SalvagedMessage[]> {
  const epochs = (await historyOf(files)).epochs;
  const state = await openLmdbState(join(path, 'state'));
  try {
    const found = new Map<string, SalvagedMessage>();
    for (const message of storedMessages(state)) {
      const { opId, address } = message;
      if (opId.seq <= divergedAt || opId.seq > first || isInternalAddress(address)) continue;
      message.compact();
      const { qos, isRetained, expiresAt, payload, properties, header } = message;
      found.set(`${opId.seq}.${opId.index}`, {
        place: opId,
        content: { address, qos, isRetained, expiresAt, payload, properties, header },
        after: null,
        claimId: claimAt(epochs, opId.seq),
      });
    }
    return [...found.values()].sort((a, b) => (isLaterOp(a.place, b.place) ? 1 : -1));
  } finally {
    await state.close();
  }
}

/** Returns the last entry that these segments and the current store have in common. `isDamaged`: their end is unknown. */
async function divergenceOf(
  files: readonly string[],
  root: string,
  isDamaged: boolean,
  running?: History,
): Promise<number> {
  const current = (await readFile(join(root, 'current'), 'utf8').catch(() => '')).trim();
  if (current === '') return 0;
  const [kept, live] = [
    await historyOf(files),
    running ?? (await historyOf(await segmentsIn(join(root, current, 'journal')))),
  ];
  const shared = sharedEpochs(kept.epochs, live.epochs);
  return Math.min(
    endOf(kept.epochs, shared - 1, seq(isDamaged ? live.last : kept.last)),
    endOf(live.epochs, shared - 1, seq(live.last)),
  );
}

/** The epoch table through the last entry of a journal's segments. */
async function historyOf(files: readonly string[]): Promise<History> {
  const newest = files.at(-1);
  if (newest === undefined) return { epochs: [], last: 0 };
  const { epochs, last } = await readArchivedSegment(newest, () => Promise.resolve());
  return { epochs, last: last.seq };
}

const claimAt = (epochs: readonly EpochStart[], at: number): ClaimId =>
  epochs.findLast((start) => start.firstSeq <= at)?.claimId ?? claimId('none');

/** Returns the segment files, oldest first. */
const segmentsIn = async (journal: string): Promise<string[]> =>
  (await readdir(journal).catch(() => []))
    .filter((name) => /^\d{20}\.seg$/.test(name))
    .sort()
    .map((name) => join(journal, name));
