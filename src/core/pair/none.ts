/**
 * Rule None: what a claim may be based on if R is missing or older than a record seen before, and how a pair
 * is founded. Source: PROTOCOL.md §2 None; REASONS.md A8, A10.
 */
import type { ServerName } from '../../base/index.ts';
import { mayClaim, conflictWithRecordSeen } from './claim.ts';
import { areBothCleared } from './clear.ts';
import { namesOneTwice } from './clone.ts';
import type { Hello, ShareView } from './frames.ts';
import {
  isNewer,
  version,
  type ArbitrationRecord,
  type ShareReading,
  type StoreView,
  type Version,
} from './model.ts';

/** The basis of a claim: the record itself, a substitute for it, or the founding of a pair. */
export type ClaimBasis = Readonly<
  | { kind: 'record'; record: ArbitrationRecord; replaces: Version; keepsLockId: boolean }
  | { kind: 'found'; replaces: Version }
  | { kind: 'nothing'; why: string }
>;

export const isVirgin = (store: StoreView): boolean =>
  store.pairId === null && store.recordSeen === null && store.stamp.seq === 0;

/**
 * Returns true if the two stores were founded in different pairs. Then what one has seen says nothing about
 * the other's record.
 */
export const isOfAnotherPair = (store: StoreView, peer: StoreView): boolean =>
  store.pairId !== null && peer.pairId !== null && store.pairId !== peer.pairId;

/**
 * Returns true if the record is that of another pair. A new store that is alone can't tell, because it may replace a
 * store of that pair.
 */
export function isForeignRecord(
  record: ArbitrationRecord,
  store: StoreView,
  peer: StoreView | null,
): boolean {
  if (areBothCleared(record, store, peer)) return false;
  const named = Object.values(record.inSync);
  const own = store.pairId ?? peer?.pairId ?? null;
  if (own !== null) return own !== record.pairId;
  return peer !== null && !named.includes(store.storeId) && !named.includes(peer.storeId);
}

/** The reason of every first start, until the other server has started too. */
export const NEW_PAIR_WAITS = 'a new pair needs both servers, or one that is started with --new-pair';

/**
 * `peer`: the other store; null if there is no channel. `mayFoundAlone`: the operator has used `--new-pair`.
 * `me`: if both stores are virgin, the primary founds the pair.
 */
export function claimBasis(
  store: StoreView,
  reading: ShareReading,
  peer: StoreView | null,
  { me, mayFoundAlone }: Readonly<{ me: ServerName; mayFoundAlone: boolean }>,
): ClaimBasis {
  if (reading.kind === 'damaged') return { kind: 'nothing', why: damageText(reading.blocks) };
  const replaces = reading.kind === 'record' ? reading.record.version : version(0);
  if (reading.kind === 'record' && areBothCleared(reading.record, store, peer)) return founding(me, replaces);
  if (reading.kind === 'record' && conflictWithRecordSeen(store.recordSeen, reading.record) === null) {
    const newerAtPeer =
      peer !== null &&
      !isOfAnotherPair(store, peer) &&
      // A hello may have been sent before a substitute got a new lockId. This store has saved a later record since.
      (peer.recordSeen?.version ?? 0) >= (store.recordSeen?.version ?? 0) &&
      conflictWithRecordSeen(peer.recordSeen, reading.record) !== null;
    if (!newerAtPeer) return recordBasis(reading.record, peer, me);
  }
  if (reading.kind === 'record' && isVirgin(store))
    return {
      kind: 'nothing',
      why: 'the share belongs to a pair that does not include this new store',
    };
  if (isVirgin(store) && (peer === null || isVirgin(peer))) {
    if (peer === null && !mayFoundAlone)
      return {
        kind: 'nothing',
        why: NEW_PAIR_WAITS,
      };
    return peer === null ? { kind: 'found', replaces } : founding(me, replaces);
  }
  if (peer === null)
    return {
      kind: 'nothing',
      why:
        reading.kind === 'none'
          ? 'there is no record on the share; either both servers must be connected, or an operator must decide'
          : (conflictWithRecordSeen(store.recordSeen, reading.record) ??
            "the record on the share can't be trusted"),
    };
  return substituteBasis(store, peer, reading, replaces);
}

const founding = (me: ServerName, replaces: Version): ClaimBasis =>
  me === 'primary' ? { kind: 'found', replaces } : { kind: 'nothing', why: 'the primary founds the pair' };

/**
 * Decides if the record names one id for both stores. Without the peer, only the holder may claim, because
 * its store has everything acknowledged. If both are connected, the newer one may (rule Turn).
 */
function recordBasis(record: ArbitrationRecord, peer: StoreView | null, me: ServerName): ClaimBasis {
  if (peer === null && namesOneTwice(record) && record.holder !== me)
    return {
      kind: 'nothing',
      why: `both stores have the same id, perhaps because a machine was cloned; start the ${record.holder}, which was active last`,
    };
  return { kind: 'record', record, replaces: record.version, keepsLockId: true };
}

/** If both servers are connected, the newest record that either has seen is the substitute for R. */
function substituteBasis(
  store: StoreView,
  peer: StoreView,
  reading: ShareReading,
  replaces: Version,
): ClaimBasis {
  const newest = newestOf(store.recordSeen, peer.recordSeen);
  if (newest === null)
    return { kind: 'nothing', why: 'neither server has seen a record; an operator must decide' };
  for (const one of [store, peer])
    if (one.pairId !== newest.pairId)
      return { kind: 'nothing', why: 'the two servers belong to different pairs' };
  if (reading.kind === 'record' && reading.record.pairId !== newest.pairId)
    return { kind: 'nothing', why: 'the share belongs to another pair' };
  const here = new Set([store.storeId, peer.storeId]);
  for (const named of [newest.inSync.primary, newest.inSync.secondary])
    if (named !== undefined && !here.has(named))
      return {
        kind: 'nothing',
        why: 'the newest known record names a store that neither server has; an operator must decide',
      };
  if (haveTwoHistories(store, peer))
    return {
      kind: 'nothing',
      why: 'the two journals have different claims for the same epoch; an operator must decide',
    };
  const keepsLockId = reading.kind === 'record' && reading.record.lockId === newest.lockId;
  return { kind: 'record', record: newest, replaces, keepsLockId };
}

/**
 * Returns the store as it would be after reading a substitute for R. A store saves every newer record of its
 * pair that it reads, so a new lockId in the substitute must not count against it (REASONS.md N13).
 */
export const withRecordSeen = (store: StoreView, substitute: ArbitrationRecord): StoreView => ({
  ...store,
  recordSeen: newestOf(store.recordSeen, substitute),
});

/** Returns true if a server has found the record of this version; 0: that there is none. */
export const findsVersion = (view: ShareView, found: Version): boolean =>
  view.kind === 'record' ? view.version === found : view.kind === 'none' && found === 0;

/**
 * Returns the reason why this store may not claim by a substitute for R; null if it may. `replaces`: the
 * version that it has read in place of R.
 */
export function whyNoSubstitute(
  store: StoreView,
  { record, replaces }: Readonly<{ record: ArbitrationRecord; replaces: Version }>,
  peer: Hello | null,
): string | null {
  if (peer === null) return 'the other server is not connected';
  // The peer could claim by a record that it still finds (REASONS.md N5). Its hello says nothing about that
  // if it has served or followed since.
  if (!findsVersion(peer.share, replaces) || isNewer(peer.report.stamp, peer.store.stamp))
    return 'the record is missing or old here, and the other server does not confirm this';
  // The peer may have acknowledged alone before it had saved the record that allowed it (REASONS.md N6).
  return whyPeerFirst(store, record, peer);
}

/** Returns the reason why this store may not claim although the mark can't be read; null if it may (REASONS.md R4). */
export const whyNotWithoutMark = (
  store: StoreView,
  record: ArbitrationRecord,
  peer: Hello | null,
): string | null => (peer === null ? MARK_UNREADABLE : whyPeerFirst(store, record, peer));

export const MARK_UNREADABLE = "the disk of the share can't read the mark in the lock file";

function whyPeerFirst(store: StoreView, record: ArbitrationRecord, peer: Hello): string | null {
  const mayPeer = mayClaim(peer.server, withRecordSeen(peer.store, record), record, null) === null;
  return mayPeer && isNewer(peer.store.stamp, store.stamp) ? 'the other server has the newer store' : null;
}

/** `blocks`: empty if it is not known which blocks are damaged. */
const damageText = (blocks: readonly ServerName[]): string => {
  const what = blocks.length === 0 ? 'a block' : `the block of ${blocks.join(' and ')}`;
  return `${what} on the share is damaged; an operator must check it and choose the active server with force-active`;
};

export const newestOf = (
  a: ArbitrationRecord | null,
  b: ArbitrationRecord | null,
): ArbitrationRecord | null => (a === null ? b : b === null || a.version >= b.version ? a : b);

/** Returns true if the two journals have different claims for the same epoch. */
const haveTwoHistories = (a: StoreView, b: StoreView): boolean =>
  a.epochs.some((mine) => b.epochs.some((its) => its.epoch === mine.epoch && its.claimId !== mine.claimId));
