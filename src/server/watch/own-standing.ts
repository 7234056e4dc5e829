/** Collects the status of this server and the pair, for verdicts, and reacts to each step of the pair. */
import type { Clock, Log } from '../../base/index.ts';
import { inOwnWords, serves, type ArbitrationRecord } from '../../core/pair/index.ts';
import { dependsOn, verdict, type Standing } from '../../core/verdict/index.ts';
import { lockSite, type Profile } from '../../profile/index.ts';
import type { Server } from '../../runtime/server/index.ts';
import type { PairSight } from '../../runtime/sys/index.ts';
import { RiskLines } from './risk-lines.ts';
import { UnheardPeer } from './unheard-peer.ts';

export type OwnStandingParts = Pick<Server, 'pair' | 'replication'> &
  Readonly<{
    profile: Profile;
    clock: Clock;
    log: Log;
    /** Called after each step of the pair. */
    seen: (standing: Standing) => void;
  }>;

/** A single heartbeat is often a little late. */
const MISSED_MIN = 2;

export class OwnStanding {
  readonly #parts: OwnStandingParts;
  readonly #watchers = new Set<() => void>();
  readonly #riskLines: RiskLines;
  readonly #unheard = new UnheardPeer();
  #peer: { state: string; since: number };
  #activeSince: number | null = null;

  constructor(parts: OwnStandingParts) {
    this.#parts = parts;
    this.#riskLines = new RiskLines(parts);
    this.#peer = { state: 'DEAD', since: parts.clock.wall() };
  }

  /** Must be called after each step of the pair. */
  stepped(): void {
    const { pair, clock, seen } = this.#parts;
    if (pair.peerState !== this.#peer.state) this.#peer = { state: pair.peerState, since: clock.wall() };
    this.#activeSince = serves(pair.state) ? (this.#activeSince ?? pair.since) : null;
    const standing = this.now();
    this.#riskLines.see(verdict(standing, null));
    seen(standing);
    for (const watcher of this.#watchers) watcher();
  }

  /** Waits until a step of the pair makes the condition true, but at most `ms`. Returns whether it is true then. */
  until(isSo: () => boolean, ms: number): Promise<boolean> {
    return new Promise((resolve) => {
      const end = (): void => {
        this.#watchers.delete(look);
        cancel();
        resolve(isSo());
      };
      const look = (): void => {
        if (isSo()) end();
      };
      const cancel = this.#parts.clock.after(ms, end);
      this.#watchers.add(look);
      look();
    });
  }

  now(): Standing {
    const { profile, pair, replication, clock } = this.#parts;
    const { server } = profile;
    const site = lockSite(profile.lock);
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
      stamp: pair.memory.lastReport?.stamp ?? null,
      heardAt,
      ...(missedHeartbeats < MISSED_MIN ? {} : { missedHeartbeats }),
      ...(pair.memory.lastReport?.present === 'STOPPED' ? { isStopped: true } : {}),
    };
    const isNamed = record?.inSync[server] === store.storeId || pair.arbitration.isLetIn;
    const { mark } = pair.arbitration;
    return {
      server,
      state,
      since: pair.since,
      ...(serves(state) ? { activeSince: this.#activeSince ?? pair.since } : {}),
      why: inOwnWords(site, pair.memory.why),
      peer,
      lock: {
        isHeld: pair.memory.hold !== null,
        ...site,
        reliefFile: pair.arbitration.reliefFileOf(pair.memory.hold),
        isKeeperAlive: share.kind !== 'unreachable',
        isPeers: this.#unheard.isServing({ server, state, isNamed, peer }, mark, clock.now()),
      },
      isHoldingBack: pair.isHoldingBack,
      epoch: pair.memory.claim?.epoch ?? record?.epoch ?? 0,
      inSync: record === null ? [] : NAMES.filter((name) => record.inSync[name] !== undefined),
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
      looks: pair.looks.all(),
      peerLacks: pair.peerLacks,
    };
  }

  /** Returns what clients can read about the pair below `$SYS/`. */
  pairSight(): PairSight {
    const standing = this.now();
    const { server, state, epoch, peer, inSync, lag, lock, looks = [] } = standing;
    const found = verdict(standing, null);
    return {
      server,
      state,
      epoch,
      peerState: peer.state,
      inSync,
      isAlone: dependsOn(standing, found),
      isAtRisk: found.word === 'atRisk',
      needs: Object.fromEntries(
        looks.flatMap(({ need, isMet }) => (isMet === null ? [] : [[need, isMet] as const])),
      ),
      isLockHeld: lock.isHeld,
      lag,
    };
  }
}

const NAMES = ['primary', 'secondary'] as const;

/** Returns the newer record: the one that this server has just read, or the one in its store. */
const newest = (a: ArbitrationRecord | null, b: ArbitrationRecord | null): ArbitrationRecord | null =>
  a === null ? b : b === null || a.version >= b.version ? a : b;
