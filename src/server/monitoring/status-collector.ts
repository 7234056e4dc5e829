/** Collects the status of this server and the pair, for verdicts, and reacts to each step of the pair. */
import { type Clock, type Log } from '../../base/index.ts';
import { serves } from '../../core/pair/index.ts';
import { dependsOn, verdict } from '../../core/verdict/index.ts';
import { lockLocation, type Profile } from '../../profile/index.ts';
import type { ServerCore } from '../../runtime/server/index.ts';
import type { SysPairView } from '../../runtime/sys/index.ts';
import type { ReportedStatus } from '../../reports/index.ts';
import type { NameMonitor } from './name-monitor.ts';
import type { PendingRestore } from './pending-restore.ts';
import { RiskLogger } from './risk-logger.ts';
import { isPeerActive } from './partition-detector.ts';

export type StatusCollectorDeps = Pick<ServerCore, 'pair'> &
  Readonly<{
    profile: Profile;
    clock: Clock;
    log: Log;
    machines?: Readonly<{ isReplaced: boolean }>;
    retirement?: Readonly<{ status: Pick<ReportedStatus, 'retired' | 'awaitedArchives'> }>;
    names?: Pick<NameMonitor, 'unresolved'>;
    quarantine?: Pick<ServerCore['quarantine'], 'current'>;
    restore?: Pick<PendingRestore, 'backupAt' | 'formerPairId' | 'update'>;
    /** Called after each step of the pair. */
    onStatus: (status: ReportedStatus) => void;
  }>;

export class StatusCollector {
  readonly #deps: StatusCollectorDeps;
  readonly #waiters = new Set<() => void>();
  readonly #riskLogger: RiskLogger;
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
    const { profile, pair, clock, restore, machines, names, retirement } = this.#deps;
    const status = pair.status();
    const unresolvedNames = names?.unresolved(status) ?? [];
    const restoredBackupAt = restore?.backupAt ?? null;
    const quarantine = this.#deps.quarantine?.current ?? null;
    const share = pair.arbitration.shareView;
    const isRecordOfFormerPair = share.kind === 'record' && share.record.pairId === restore?.formerPairId;
    const isPeers = isPeerActive(status, pair.arbitration, profile.timing);
    const activeSince = serves(status.state) ? (this.#activeSince ?? pair.since) : null;
    return {
      ...status,
      ...(activeSince === null ? {} : { activeSince }),
      ...(activeSince === null || pair.takesClients
        ? {}
        : { openingMs: Math.max(0, clock.wall() - activeSince) }),
      peer: { ...status.peer, since: this.#peer.since },
      lock: { ...status.lock, ...lockLocation(profile.lock), isPeers },
      ...(restoredBackupAt === null ? {} : { restoredBackupAt }),
      ...(quarantine === null ? {} : { quarantine }),
      ...(isRecordOfFormerPair ? { isRecordOfFormerPair } : {}),
      ...retirement?.status,
      ...(unresolvedNames.length === 0 ? {} : { unresolvedNames }),
      ...(machines?.isReplaced === true ? { isReplaced: true } : {}),
    };
  }

  /** Returns what clients can read about the pair below `$SYS/`. */
  sysPairView(): SysPairView {
    const status = this.current();
    const { server, state, epoch, peer, inSync, lag, lock, looks } = status;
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
