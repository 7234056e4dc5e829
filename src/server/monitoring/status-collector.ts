/** Collects the status of this server and the pair, for verdicts, and reacts to each step of the pair. */
import { SERVERS, type Clock, type Log } from '../../base/index.ts';
import { withLockLabels, serves, type ArbitrationRecord } from '../../core/pair/index.ts';
import { dependsOn, verdict, type ReportedStatus } from '../../core/verdict/index.ts';
import { lockLocation, type Profile } from '../../profile/index.ts';
import type { ServerCore } from '../../runtime/server/index.ts';
import type { SysPairView } from '../../runtime/sys/index.ts';
import type { PendingRestore } from './pending-restore.ts';
import { RiskLogger } from './risk-logger.ts';
import { PartitionDetector } from './partition-detector.ts';

export type StatusCollectorDeps = Pick<ServerCore, 'pair' | 'replication'> &
  Readonly<{
    profile: Profile;
    clock: Clock;
    log: Log;
    machines?: Readonly<{ isReplaced: boolean }>;
    restore?: Pick<PendingRestore, 'backupAt' | 'update'>;
    /** Called after each step of the pair. */
    onStatus: (status: ReportedStatus) => void;
  }>;

/** A single heartbeat is often a little late. */
const MISSED_MIN = 2;

export class StatusCollector {
  readonly #deps: StatusCollectorDeps;
  readonly #waiters = new Set<() => void>();
  readonly #riskLogger: RiskLogger;
  readonly #partitionDetector = new PartitionDetector();
  #peer: { state: string; since: number };
  #activeSince: number | null = null;

  constructor(deps: StatusCollectorDeps) {
    this.#deps = deps;
    this.#riskLogger = new RiskLogger(deps);
    this.#peer = { state: 'DEAD', since: deps.clock.wall() };
  }

  /** Must be called after each step of the pair. */
  onTransition(): void {
    const { pair, clock, onStatus } = this.#deps;
    if (pair.peerState !== this.#peer.state) this.#peer = { state: pair.peerState, since: clock.wall() };
    this.#activeSince = serves(pair.state) ? (this.#activeSince ?? pair.since) : null;
    this.#deps.restore?.update(pair.state);
    const status = this.current();
    this.#riskLogger.update(verdict(status, null));
    onStatus(status);
    for (const waiter of this.#waiters) waiter();
  }

  /** Waits until a step of the pair makes the condition true, but at most `ms`. Returns whether it is true then. */
  waitUntil(condition: () => boolean, ms: number): Promise<boolean> {
    return new Promise((resolve) => {
      const end = (): void => {
        this.#waiters.delete(check);
        cancel();
        resolve(condition());
      };
      const check = (): void => {
        if (condition()) end();
      };
      const cancel = this.#deps.clock.after(ms, end);
      this.#waiters.add(check);
      check();
    });
  }

  current(): ReportedStatus {
    const { profile, pair, replication, clock } = this.#deps;
    const { server } = profile;
    const site = lockLocation(profile.lock);
    const store = replication.replica.view();
    const share = pair.arbitration.shareView;
    const record = newest(share.kind === 'record' ? share.record : null, store.recordSeen);
    const { sync } = replication;
    const { state } = pair;
    const heardAt = pair.peerHeardAt;
    const silentMs = pair.peerState === 'DEAD' || heardAt === null ? 0 : clock.wall() - heardAt;
    const missedHeartbeats = Math.floor(silentMs / profile.timing.pingInterval);
    const peer = {
      state: pair.peerState,
      since: this.#peer.since,
      stamp: pair.context.lastReport?.stamp ?? null,
      heardAt,
      ...(missedHeartbeats < MISSED_MIN ? {} : { missedHeartbeats }),
      ...(pair.context.lastReport?.present === 'STOPPED' ? { isStopped: true } : {}),
    };
    const isNamed = record?.inSync[server] === store.storeId || pair.arbitration.isLetIn;
    const { mark } = pair.arbitration;
    const restoredBackupAt = this.#deps.restore?.backupAt ?? null;
    return {
      server,
      state,
      since: pair.since,
      ...(serves(state) ? { activeSince: this.#activeSince ?? pair.since } : {}),
      why: withLockLabels(site, pair.context.why),
      peer,
      lock: {
        isHeld: pair.context.hold !== null,
        ...site,
        reliefFile: pair.arbitration.reliefFileOf(pair.context.hold),
        isKeeperAlive: share.kind !== 'unreachable',
        isPeers: this.#partitionDetector.isPeerActive({ server, state, isNamed, peer }, mark, clock.now()),
      },
      isHoldingBack: pair.isHoldingBack,
      ...(restoredBackupAt === null ? {} : { restoredBackupAt }),
      ...(this.#deps.machines?.isReplaced === true ? { isReplaced: true } : {}),
      epoch: pair.context.claim?.epoch ?? record?.epoch ?? 0,
      inSync: record === null ? [] : SERVERS.filter((name) => record.inSync[name] !== undefined),
      isNamed,
      stamp: store.stamp,
      floor: record?.floor[store.storeId] ?? null,
      lag: replication.lag,
      sync:
        sync === null
          ? null
          : {
              percent: sync.percent ?? 0,
              megabytesPerSecond: sync.megabytesPerSecond,
              entriesToGo: sync.entriesLeft,
            },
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

  /** Returns what clients can read about the pair below `$SYS/`. */
  sysPairView(): SysPairView {
    const status = this.current();
    const { server, state, epoch, peer, inSync, lag, lock, looks = [] } = status;
    const found = verdict(status, null);
    return {
      server,
      state,
      epoch,
      peerState: peer.state,
      inSync,
      isAlone: dependsOn(status, found),
      isAtRisk: found.word === 'atRisk',
      needs: Object.fromEntries(
        looks.flatMap(({ need, isMet }) => (isMet === null ? [] : [[need, isMet] as const])),
      ),
      isLockHeld: lock.isHeld,
      lag,
    };
  }
}

/** Returns the newer record: the one that this server has just read, or the one in its store. */
const newest = (a: ArbitrationRecord | null, b: ArbitrationRecord | null): ArbitrationRecord | null =>
  a === null ? b : b === null || a.version >= b.version ? a : b;
