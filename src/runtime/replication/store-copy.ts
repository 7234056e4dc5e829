/**
 * Takes a consistent copy of a store while its server is running: the state at one entry, and the position of that
 * entry in the journal. A full synchronisation consists of the same data. Source: PROTOCOL.md §5.
 */
import { required, type Clock, type Log } from '../../base/index.ts';
import { noStamp, seq, type PairId, type Seq, type StoreFormats } from '../../core/pair/index.ts';
import { epochAt, epochsThrough, readEntries, type Entry } from '../../core/replication/index.ts';
import type { Bytes, Journal, JournalOrigin, Store } from '../../ports/index.ts';
import type { Replica } from './replica.ts';

const CHUNK_BYTES = 1024 * 1024;
/** Bytes of the journal that are read in one turn. */
const READ_BYTES = 256 * 1024;
/**
 * The passive learns of commits slightly later. The copy waits for that, so that it includes everything stored so
 * far.
 */
const [POLL_MS, APPLIED_MS_MAX] = [10, 2_000] as const;

/** An open copy keeps the journal and the state's file from reusing space. So it ends if its reader takes nothing for this long. */
const [IDLE_MS_MAX, CHECK_MS] = [60_000, 500] as const;

type CopyDeps = Readonly<{
  checkpoint: () => Promise<void>;
  isDiskFull: () => boolean;
  clock: Clock;
  log: Log;
}>;

export type StoreCopy = Readonly<{
  pairId: PairId;
  uses: StoreFormats;
  origin: JournalOrigin;
  /** An estimate. */
  bytes: number;
  /** The chunks of the state's `snapshot`. */
  chunks: Bytes;
  /** Releases the copy. Until then, the store's file can't reuse freed space. Safe to call again. */
  close: () => void;
}>;

/** Rejects with a reason for operators if this store has no complete state. */
export async function copyOf(
  replica: Replica,
  { checkpoint, isDiskFull, clock, log }: CopyDeps,
): Promise<StoreCopy> {
  const wanted = replica.lastSeq;
  for (let waited = 0; replica.appliedSeq < wanted && waited < APPLIED_MS_MAX; waited += POLL_MS)
    await new Promise<void>((resolve) => clock.after(POLL_MS, resolve));
  await checkpoint();
  const { store } = replica;
  const { pairId, isComplete } = replica.view();
  const { isDamaged, isReadOnly, isOnlyBug, record } = replica.integrity;
  const bug = record.failedEntry ?? (isOnlyBug ? record.damage[0] : undefined);
  if (bug !== undefined) throw new Error(bug.why);
  if (isReadOnly || (!isComplete && isDamaged)) throw new Error('its store is damaged');
  if (!isComplete) throw new Error('its store is not complete until the full synchronisation has finished');
  if (pairId === null) throw new Error('its store has never been in use');
  const snapshot = store.state.snapshot(CHUNK_BYTES);
  const holder = {};
  let [readAt, wasDiskFull] = [clock.now(), isDiskFull()];
  let whyEnded: string | null = null;
  const close = (): void => {
    cancelCheck();
    replica.unpin(holder);
    snapshot.close();
  };
  const check = (): void => {
    if (clock.now() - readAt >= IDLE_MS_MAX) whyEnded = 'its reader has taken nothing for a minute';
    else if (isDiskFull() && !wasDiskFull) whyEnded = 'the disk has run short of space meanwhile';
    wasDiskFull = isDiskFull();
    if (whyEnded === null) return void (cancelCheck = clock.after(CHECK_MS, check));
    close();
    const text = `This server has ended a backup, because ${whyEnded}. Check the disk or the line to which it goes, and run it again`;
    log.write({ level: 'warn', code: 'LS_BACKUP_ENDED', text });
  };
  let cancelCheck = clock.after(CHECK_MS, check);
  try {
    replica.pin(holder, snapshot.appliedSeq);
    const origin = await originAt(store.journal, snapshot.appliedSeq);
    const chunks = async function* (): Bytes {
      try {
        for (let chunk = snapshot.next(); chunk !== null; chunk = snapshot.next()) {
          yield chunk;
          // Let clients be served between chunks.
          await new Promise<void>((resolve) => clock.after(0, resolve));
          if (whyEnded !== null) throw new Error(`the backup was ended, because ${whyEnded}`);
          readAt = clock.now();
        }
      } catch (failure) {
        replica.integrity.reportError(failure);
        throw failure;
      }
    };
    return { pairId, uses: store.uses, origin, bytes: snapshot.bytes, chunks: chunks(), close };
  } catch (failure) {
    replica.integrity.reportError(failure);
    close();
    throw failure;
  }
}

/** Installs a new store beside the replica's, with the same checkpoint and its journal before entry `end` (rule Cut). */
export async function copyBefore(replica: Replica, end: Seq): Promise<Store> {
  const { identity, journal, state } = replica.store;
  const snapshot = state.snapshot(CHUNK_BYTES);
  let next: Store | null = null;
  try {
    const at = snapshot.appliedSeq;
    next = await replica.beginInstall(await originAt(journal, at), required(identity.pairId, 'the pair'));
    for (let chunk = snapshot.next(); chunk !== null; chunk = snapshot.next())
      await next.state.install(chunk);
    await next.state.finishInstall(at);
    for await (const entries of entriesAfter(replica, at)) {
      const kept = entries.filter((entry) => entry.seq < end);
      if (kept.length > 0) await next.journal.append(Buffer.concat(kept.map(({ bytes }) => bytes)));
      if (kept.length < entries.length) return next;
    }
    throw new Error(`its journal can't be read up to entry ${end}`);
  } catch (failure) {
    replica.integrity.reportError(failure);
    if (next !== null) await replica.abandonInstall(next);
    throw failure;
  } finally {
    snapshot.close();
  }
}

/** Reads the journal in parts. Ends early at a damaged entry. */
export async function* entriesAfter(
  { store: { journal }, integrity }: Replica,
  after: Seq,
): AsyncGenerator<readonly Entry[]> {
  for (let from = seq(after + 1); from <= journal.last.seq;) {
    const bytes = await journal.read(from, READ_BYTES).catch(integrity.nullIfDamaged);
    const entries = bytes === null ? null : readEntries(bytes);
    const last = entries?.at(-1);
    if (entries === null || last === undefined) return;
    yield entries;
    from = seq(last.seq + 1);
  }
}

/** Returns the start of the journal for a store that is created from the state at entry `at`. */
export async function originAt(journal: Journal, at: Seq): Promise<JournalOrigin> {
  const chain = await journal.chainAt(at);
  if (chain === null)
    throw new Error(`the journal does not hold entry ${at}, at which the snapshot was taken`);
  const epochs = epochsThrough(journal.epochs, at);
  const last = epochs.length === 0 ? noStamp : { epoch: epochAt(epochs, at), seq: seq(at) };
  return { last, chain, epochs };
}
