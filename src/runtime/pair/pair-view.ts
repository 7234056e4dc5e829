/**
 * The read-only view of the pair for the rest of the server: this server's state, and what it knows of the peer.
 * `PairDriver` extends it and keeps it up to date. Source: PROTOCOL.md §3.
 */
import type { Clock, StateCapacity, StateName } from '../../base/index.ts';
import {
  isClaiming,
  contextOf,
  peerStateOf,
  stateOf,
  stepOf,
  type Hello,
  type UnmetNeed,
  type PairContext,
  type PairSnapshot,
  type Release,
  type ShrinkOutlook,
} from '../../core/pair/index.ts';
import type { Replication, UpgradePeer } from '../replication/index.ts';
import type { SyncReport } from '../../reports/index.ts';
import type { Arbitration } from './arbitration.ts';
import type { ClientActivation } from './client-activation.ts';
import type { PeerLink } from './peer-link.ts';
import type { HealthResults } from './health-results.ts';
import type { HelloBuilder } from './hello-builder.ts';

/** The components that the view reads. */
export type PairViewSources = Readonly<{
  arbitration: Arbitration;
  clientActivation: ClientActivation;
  healthResults: HealthResults;
  helloBuilder: HelloBuilder;
  link: PeerLink;
  replication: Replication;
}>;

/** Within this time, a lost peer is normally removed from the record, or its connection is back. */
const HELD_MS_MIN = 1_000;

export abstract class PairView {
  protected abstract readonly components: PairViewSources;
  protected snapshot: PairSnapshot;
  /** Since when acknowledgements have been held back for a shrink; null if they are not. */
  protected heldSince: number | null = null;
  readonly #clock: Clock;

  constructor(snapshot: PairSnapshot, clock: Clock) {
    this.snapshot = snapshot;
    this.#clock = clock;
  }

  get state(): StateName {
    return stateOf(this.snapshot);
  }

  get context(): PairContext {
    return contextOf(this.snapshot);
  }

  /** Time of the last change of state (wall clock), for display. */
  get since(): number {
    return this.components.helloBuilder.since;
  }

  get peerState(): StateName | 'DEAD' {
    return peerStateOf(this.snapshot);
  }

  /** Time at which the peer was last heard (wall clock); null if it was not since this server started. */
  get peerHeardAt(): number | null {
    return this.components.link.lastReceivedAt;
  }

  /** The addresses of the machines that connect as the peer; null unless there are several. */
  get rivalPeers(): readonly string[] | null {
    return this.components.link.rivals.addresses;
  }

  /** The state with its step, for example `WAITING.yielding`, for status and debugging. */
  get step(): string {
    return stepOf(this.snapshot);
  }

  /** True while this server drains its clients for a switchover. */
  get isHandingOver(): boolean {
    return this.step === 'ACTIVE.draining';
  }

  /**
   * True if this server is active but has acknowledged nothing for a second or longer, because it has lost
   * the peer and the record still names it (rule Shrink).
   */
  get isHoldingBack(): boolean {
    return this.heldSince !== null && this.#clock.now() - this.heldSince >= HELD_MS_MIN;
  }

  /** Whether this server could continue alone now, by its lock, its disk and its last health checks. */
  get shrinkOutlook(): ShrinkOutlook {
    if (this.context.hold === null || this.components.replication.writes.isLate) return 'impossible';
    return this.health.lacks.some(({ need }) => need === 'gateway' || need === 'share')
      ? 'doubtful'
      : 'possible';
  }

  /** The synchronisation in progress. The active server knows more about it than the standby. */
  get sync(): SyncReport | null {
    const { link, replication } = this.components;
    return (this.state === 'PASSIVE_SYNC' ? link.theirSync : null) ?? replication.sync;
  }

  /** The results of this server's own health checks. */
  get health(): HealthResults {
    return this.components.healthResults;
  }

  get arbitration(): Arbitration {
    return this.components.arbitration;
  }

  /** What the peer is missing to be active; null if it is not connected. */
  get peerLacks(): readonly UnmetNeed[] | null {
    return this.components.link.theirUnmetNeeds;
  }

  /** The most state that the standby can hold; null unless it is in sync with this active server. */
  get standbyCapacity(): StateCapacity | null {
    return this.state === 'ACTIVE' ? this.components.link.theirCapacity : null;
  }

  /** What the connected peer reports about its disk; null if it reports nothing. */
  get peerDisk(): Readonly<{ capacity: number; isInSync: boolean; isShort: boolean }> | null {
    const capacity = this.components.link.theirDiskBytes;
    if (capacity === null) return null;
    const isShort = this.peerLacks?.some(({ need }) => need === 'room') ?? false;
    return { capacity, isShort, isInSync: this.state === 'ACTIVE' || this.state === 'PASSIVE' };
  }

  /** The release of the connected peer, with the formats of its store; null if there is none. */
  get peerRelease(): Release | null {
    return this.components.link.theirRelease;
  }

  /** The same, with what else decides the step to the current format. */
  get upgradePeer(): UpgradePeer | null {
    const { theirRelease, theyHoldUpgrade } = this.components.link;
    const hasStandby = this.step === 'ACTIVE.together' && this.peerState === 'PASSIVE';
    const role = hasStandby ? 'standby' : this.state === 'PASSIVE' ? 'active' : null;
    return theirRelease && { holdsUpgrade: theyHoldUpgrade, role, ...theirRelease };
  }

  /** The peer's hello; null if it is not connected. */
  get peerHello(): Hello | null {
    return this.components.link.hasHellos ? (this.context.met?.theirs ?? null) : null;
  }

  /** True if every port accepts clients. */
  get takesClients(): boolean {
    return this.components.clientActivation.takesClients;
  }

  /** The same for the peer; null if it is not connected. */
  get peerTakesClients(): boolean | null {
    return this.components.link.theyTakeClients;
  }

  /** How many clients the peer had when it last accepted them; null if not known. */
  get peerClients(): number | null {
    return this.components.link.theirClients;
  }

  /** True if the peer is connected and active. */
  get peerServes(): boolean {
    return (this.context.met?.theirs.report.serving ?? null) !== null;
  }

  /** True if this server is making a claim. */
  get isClaiming(): boolean {
    return isClaiming(this.snapshot);
  }
}
