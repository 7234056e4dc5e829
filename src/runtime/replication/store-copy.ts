/**
 * Takes a consistent copy of a store while its server is running: the state at one entry, and the position of that
 * entry in the journal. A full synchronisation consists of the same data. Source: PROTOCOL.md §5.
 */
import type { Clock } from '../../base/index.ts';
import { seq, type PairId, type Seq, type StoreFormats } from '../../core/pair/index.ts';
import { epochAt, epochsThrough } from '../../core/replication/index.ts';
import type { Bytes, Journal, JournalOrigin } from '../../ports/index.ts';
import type { Replica } from './replica.ts';

const CHUNK_BYTES = 1024 * 1024;
/**
 * The passive learns of commits slightly later. The copy waits for that, so that it includes everything stored so
 * far.
 */
const [POLL_MS, APPLIED_MS_MAX] = [10, 2_000] as const;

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
  checkpoint: () => Promise<void>,
  clock: Clock,
): Promise<StoreCopy> {
  const wanted = replica.lastSeq;
  for (let waited = 0; replica.appliedSeq < wanted && waited < APPLIED_MS_MAX; waited += POLL_MS)
    await new Promise<void>((resolve) => clock.after(POLL_MS, resolve));
  await checkpoint();
  const { store } = replica;
  const { pairId, isComplete } = replica.view();
  const { isDamaged, isReadOnly } = replica.integrity;
  if (isReadOnly || (!isComplete && isDamaged)) throw new Error('its store is damaged');
  if (!isComplete) throw new Error('its store is not complete until the full synchronisation has finished');
  if (pairId === null) throw new Error('its store has never been in use');
  const snapshot = store.state.snapshot(CHUNK_BYTES);
  const holder = {};
  const close = (): void => {
    replica.unpin(holder);
    snapshot.close();
  };
  try {
    replica.pin(holder, snapshot.appliedSeq);
    const origin = await originAt(store.journal, snapshot.appliedSeq);
    const chunks = async function* (): Bytes {
      try {
        for (let chunk = snapshot.next(); chunk !== null; chunk = snapshot.next()) {
          yield chunk;
          // Let clients be served between chunks.
          await new Promise<void>((resolve) => clock.after(0, resolve));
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

/** Returns the start of the journal for a store that is created from the state at entry `at`. */
export async function originAt(journal: Journal, at: Seq): Promise<JournalOrigin> {
  const chain = await journal.chainAt(at);
  if (chain === null)
    throw new Error(`the journal does not hold entry ${at}, at which the snapshot was taken`);
  const epochs = epochsThrough(journal.epochs, at);
  const last = epochs.length === 0 ? journal.last : { epoch: epochAt(epochs, at), seq: seq(at) };
  return { last, chain, epochs };
}
