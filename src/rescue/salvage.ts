/**
 * Salvages messages that a server has set aside and that the pair does not have: from a cut journal tail, or from
 * a whole store. For a store, it reads only messages from after its history diverged from the current store's,
 * because the pair has the earlier ones. Source: PROTOCOL.md §2 Tail, Force.
 */
import { dirname, join } from 'node:path';
import { shownAddress, DamageError } from '../base/index.ts';
import { isInternalAddress, topicMatches, storedMessages, type OpId } from '../core/broker/index.ts';
import { claimId, seq, type ClaimId, type EpochStart, type Epoch, type Seq } from '../core/pair/index.ts';
import { claimIdIn, endOf, sharedEpochs, type TailEvidence } from '../core/replication/index.ts';
import { JournalCorruptError, readArchivedSegment } from '../io/journal/index.ts';
import { readdir, readFile } from '../io/side-process/index.ts';
import { openArchivedState, StoreError } from '../io/store/index.ts';
import { JournalMessageReader, type JournalMessage } from './journal-message-reader.ts';
import { isSetAside, type SalvageSource } from './salvage-items.ts';

/** `claimId` and `place` identify a message permanently, whichever file contains it. */
export type SalvagedMessage = JournalMessage & Readonly<{ claimId: ClaimId }>;

export type SalvageSummary = Readonly<{
  evidence: TailEvidence;
  times: Readonly<{ first: number; last: number }> | null;
  /** Number of gaps in the journal that the state does not fill, plus entries from a newer release. */
  unreadable: number;
  /** The XA branches that these entries commit, but that earlier ones have prepared. The pair may still have them. */
  xaCommits?: readonly string[];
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
  const { epochs, common, isSameClaim } =
    kind === 'tail'
      ? { epochs: [], common: 0, isSameClaim: false }
      : await compareHistory(files, root, running);
  const divergedAt = Math.min(note?.after ?? Infinity, common);
  const found = new JournalMessageReader();
  const summary = { isAcknowledged: (note?.committed ?? 0) > divergedAt && kind !== 'tail', damaged: 0 };
  const store = kind === 'store' ? path : dirname(path);
  // A store that is not set aside may be open in its server.
  const hasState = running === undefined && (kind === 'store' || isSetAside(store));
  let lastRead = kind === 'tail' ? null : divergedAt;
  /** Takes what the journal is missing from the state. Returns false if that ends too early. */
  const fill = async (through: number): Promise<boolean> => {
    const stored = hasState
      ? await onlyInState(store, epochs, lastRead ?? 0, through).catch(nullIfCorrupt)
      : null;
    await take(stored?.messages ?? []);
    return stored !== null && stored.appliedSeq >= through;
  };
  const skipTo = async (last: number): Promise<void> => {
    if (last <= (lastRead ??= last)) return;
    if (!(await fill(last))) summary.damaged += 1;
    lastRead = last;
  };
  let isEnd = false;
  const claims: { firstSeq: number; claimId: ClaimId }[] = [];
  for (const file of files) {
    // The claim that wrote the current entry.
    let claim: ClaimId | null = null;
    const end = await readArchivedSegment(file, async (entries, start) => {
      lastRead ??= start.last.seq;
      await skipTo((entries[0]?.seq ?? 0) - 1);
      const messages: SalvagedMessage[] = [];
      for (const entry of entries) {
        claim =
          entry.kind === 'claim'
            ? claimIdIn(entry)
            : (claim ?? claimAt(kind === 'tail' ? start.epochs : epochs, entry.seq));
        if (entry.seq <= divergedAt) continue;
        lastRead = entry.seq;
        if (claims.at(-1)?.claimId !== claim) claims.push({ firstSeq: entry.seq, claimId: claim });
        if (entry.committed > (kind === 'tail' ? start.last.seq : divergedAt)) summary.isAcknowledged = true;
        // The pair remembers its progress for each claim, and a message that has failed is sent later than the others.
        for (const one of found.read(entry, note?.failed))
          messages.push({ ...one, claimId: one.hasFailed ? claimId(`${claim}/failed`) : claim });
      }
      await take(messages);
    }).catch(nullIfCorrupt);
    if (end !== null) await skipTo(end.last.seq);
    isEnd = end?.isEnd === true;
  }
  // A damaged journal may also have lost its last segments.
  if (kind === 'journal') await skipTo(note?.committed ?? 0);
  if (!isEnd || kind === 'journal') await fill(Infinity);
  if (!isEnd && !(kind === 'journal' && isSameClaim)) summary.damaged += 1;
  const unfinished = found.unfinished().map((one) => ({
    ...one,
    claimId: claimId(`${claimAt(claims, one.place.seq)}/${one.isInDoubt ? 'in-doubt' : 'committing'}`),
  }));
  if (unfinished.length > 0) await take(unfinished);
  return {
    evidence: summary.isAcknowledged ? 'acknowledged' : (note?.evidence ?? 'possible'),
    times: found.times,
    unreadable: summary.damaged + found.unreadable,
    ...(found.earlierCommits.length > 0 && { xaCommits: found.earlierCommits }),
  };
}

export const matchesTopicFilter = ({ content }: SalvagedMessage, filter: string): boolean =>
  topicMatches(filter, shownAddress(content.address));

export const isLaterOp = (a: OpId, b: OpId): boolean =>
  a.seq > b.seq || (a.seq === b.seq && a.index > b.index);

function nullIfCorrupt(failure: unknown): null {
  if ([StoreError, DamageError, JournalCorruptError].some((type) => failure instanceof type)) return null;
  throw failure;
}

/** Returns queued messages that are still in the state but no longer in the journal. */
async function onlyInState(
  path: string,
  epochs: readonly EpochStart[],
  after: number,
  through: number,
): Promise<Readonly<{ messages: SalvagedMessage[]; appliedSeq: number }>> {
  const state = await openArchivedState(join(path, 'state'));
  try {
    const found = new Map<string, SalvagedMessage>();
    for (const message of storedMessages(state)) {
      const { opId, address } = message;
      if (opId.seq <= after || opId.seq > through || isInternalAddress(address)) continue;
      message.compact();
      const { qos, isRetained, expiresAt, payload, properties, header } = message;
      found.set(`${opId.seq}.${opId.index}`, {
        place: opId,
        content: { address, qos, isRetained, expiresAt, payload, properties, header },
        after: null,
        claimId: claimAt(epochs, opId.seq),
      });
    }
    const messages = [...found.values()].sort((a, b) => (isLaterOp(a.place, b.place) ? 1 : -1));
    return { messages, appliedSeq: state.appliedSeq };
  } finally {
    await state.close();
  }
}

/** Returns the epoch table of these segments, and the last entry that they can have in common with the current store. */
async function compareHistory(
  files: readonly string[],
  root: string,
  running?: History,
): Promise<Readonly<{ epochs: readonly EpochStart[]; common: number; isSameClaim: boolean }>> {
  const current = (await readFile(join(root, 'current'), 'utf8').catch(() => '')).trim();
  const live =
    running ?? (await historyOf(current === '' ? [] : await segmentsIn(join(root, current, 'journal'))));
  const { epochs } = await historyOf(files, live.epochs);
  const shared = sharedEpochs(epochs, live.epochs);
  return {
    epochs,
    isSameClaim: shared > 0 && shared === live.epochs.length,
    common: Math.min(...[epochs, live.epochs].map((one) => endOf(one, shared - 1, seq(live.last)))),
  };
}

/** The epoch table through the last entry of a journal's segments. `known`: supplies the claims that damage has destroyed. */
async function historyOf(files: readonly string[], known: readonly EpochStart[] = []): Promise<History> {
  const newest = files.at(-1);
  if (newest === undefined) return { epochs: [], last: 0 };
  const firsts = new Map<Epoch, Seq>();
  const end = await readArchivedSegment(newest, async (entries) => {
    for (const entry of entries) if (!firsts.has(entry.epoch)) firsts.set(entry.epoch, entry.seq);
  }).catch(nullIfCorrupt);
  const read = end?.epochs ?? [];
  const lost = [...firsts]
    .filter(([epoch]) => !read.some((one) => one.epoch === epoch))
    .map(
      ([epoch, firstSeq]) =>
        known.find((one) => one.epoch === epoch && one.firstSeq < firstSeq) ?? {
          epoch,
          firstSeq,
          claimId: claimId(`epoch ${epoch}`),
        },
    );
  const epochs = [...read, ...lost].sort((a, b) => a.epoch - b.epoch);
  // A damaged header takes the earlier claims with it.
  const earlier = known.slice(
    0,
    Math.max(
      0,
      known.findIndex((one) => one.claimId === epochs[0]?.claimId),
    ),
  );
  return { epochs: [...earlier, ...epochs], last: end?.last.seq ?? 0 };
}

const claimAt = (epochs: readonly Readonly<{ firstSeq: number; claimId: ClaimId }>[], at: number): ClaimId =>
  epochs.findLast((start) => start.firstSeq <= at)?.claimId ?? claimId('none');

/** Returns the segment files, oldest first. */
const segmentsIn = async (journal: string): Promise<string[]> =>
  (await readdir(journal).catch(() => []))
    .filter((name) => /^\d{20}\.seg$/.test(name))
    .sort()
    .map((name) => join(journal, name));
