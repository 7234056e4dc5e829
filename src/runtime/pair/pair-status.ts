/** Builds the status from which core/verdict derives a verdict. The server's status collector adds its history. */
import { SERVERS } from '../../base/index.ts';
import { isForeignRecord, withLockLabels, type ArbitrationRecord } from '../../core/pair/index.ts';
import type { ReportedStatus } from '../../reports/index.ts';
import type { PairView } from './pair-view.ts';
import type { DriverDeps } from './wiring.ts';

/** A single heartbeat is often a little late. */
const MISSED_MIN = 2;

export function pairStatus(pair: PairView, deps: DriverDeps): ReportedStatus {
  const { me: server, site = { path: '' }, replication, timing, clock } = deps;
  const store = replication.replica.view();
  const share = pair.arbitration.shareView;
  const record = newest(share.kind === 'record' ? share.record : null, store.recordSeen);
  const { report } = replication;
  const { state } = pair;
  const heardAt = pair.peerHeardAt;
  const silentMs = pair.peerState === 'DEAD' || heardAt === null ? 0 : clock.wall() - heardAt;
  const missedHeartbeats = Math.floor(silentMs / timing.pingInterval);
  const peer = {
    state: pair.peerState,
    since: pair.since,
    stamp: pair.context.lastReport?.stamp ?? null,
    heardAt,
    ...(missedHeartbeats < MISSED_MIN ? {} : { missedHeartbeats }),
    ...(pair.context.lastReport?.present === 'STOPPED' ? { isStopped: true } : {}),
  };
  const isNamed = record?.inSync[server] === store.storeId || pair.arbitration.isLetIn;
  const { mark } = pair.arbitration;
  const inSync = record === null ? [] : SERVERS.filter((name) => record.inSync[name] !== undefined);
  const isForced = inSync.length === 1 && record?.forced.length !== 0;
  const isLossPossible = isForced || replication.replica.store.journal.badTailAfter !== null;
  const { slowMs } = replication.writes;
  const { rivalPeers } = pair;
  const theirs = pair.context.met?.theirs.store ?? null;
  const isRecordForeign = share.kind === 'record' && isForeignRecord(share.record, store, theirs);
  return {
    server,
    state,
    since: pair.since,
    why: withLockLabels(site, pair.context.why),
    peer,
    lock: {
      isHeld: pair.context.hold !== null,
      ...site,
      reliefFile: pair.arbitration.reliefFileOf(pair.context.hold),
      isKeeperAlive: share.kind !== 'unreachable',
    },
    isHoldingBack: pair.isHoldingBack,
    epoch: pair.context.claim?.epoch ?? record?.epoch ?? 0,
    inSync,
    isNamed,
    ...(isRecordForeign ? { isRecordForeign } : {}),
    ...(slowMs === null ? {} : { slowWriteMs: slowMs }),
    ...(rivalPeers === null ? {} : { rivalPeers }),
    ...(pair.context.handsOver ? { hasHandedOver: true } : {}),
    ...(isLossPossible ? { isLossPossible } : {}),
    ...(record !== null && store.clearedOf === record.pairId ? { isCleared: true } : {}),
    ...(store.failedSeq === undefined ? {} : { failedEntry: store.failedSeq }),
    stamp: store.stamp,
    floor: record?.floor[store.storeId] ?? null,
    lag: replication.lag,
    ...(report === null ? {} : { replication: report }),
    sync: pair.sync,
    share: {
      isReachable: share.kind !== 'unreachable',
      recordVersion: record?.version ?? null,
      mark,
    },
    gateway: {
      hasEverAnswered: pair.arbitration.gatewayView.hasAnswered,
      lastAnswered:
        pair.arbitration.gatewayView.last === 'neverAsked'
          ? null
          : pair.arbitration.gatewayView.last === 'answered',
    },
    looks: pair.health.all(),
    peerLacks: pair.peerLacks,
  };
}

/** Returns the newer record: the one that this server has just read, or the one in its store. */
const newest = (a: ArbitrationRecord | null, b: ArbitrationRecord | null): ArbitrationRecord | null =>
  a === null ? b : b === null || a.version >= b.version ? a : b;
