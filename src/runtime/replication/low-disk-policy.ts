/**
 * The policy for low disk space, here or on the peer. Publishers wait while a server that must store their messages
 * has no space. If only the peer is short of space for a long time, it is treated as lost, and the record names it
 * again only when it has space. Until then it keeps catching up, because subscribers' progress frees space there
 * too. Source: PROTOCOL.md §2 Shrink, Grow; core/pair/health.ts.
 */
import type { Clock, Log } from '../../base/index.ts';
import { seq, type CheckResult } from '../../core/pair/index.ts';
import { withTimeout, type DiskSpace } from '../../ports/index.ts';
import { DiskSpaceMonitor, type DiskReserve } from './disk-space-monitor.ts';
import type { Replica } from './replica.ts';

/** How long publishers wait if only the peer is short of space. */
const PEER_LOW_DISK_TIMEOUT_MS = 60_000;

/** Connects the monitoring of disk space to the rest of the server. */
export type LowDiskHooks = Readonly<{
  bounds: DiskReserve;
  /** Receives the result of each check of this server's disk. */
  onResult: (result: CheckResult) => void;
  /** True if the peer reports that it is short of space; false also if it reports nothing. */
  isPeerShort: () => boolean;
  /** Interval at which this server reports its unmet needs to the peer. */
  beatMs: number;
}>;

export type LowDiskPolicyDeps = Readonly<{
  replica: Replica;
  clock: Clock;
  log: Log;
  hooks: LowDiskHooks;
  /** True if acknowledgements also wait for the peer's disk. */
  needsPeer: () => boolean;
  /** Size of the entries that are accepted but not yet committed. */
  pendingBytes: () => number;
  /** Bytes that are only in memory, or are being written to the state files. */
  unsaved: () => number;
  /** Makes the store keep only what it needs, until `onSpaceAvailable` is called. Resolves when it has freed the rest. */
  saveSpace: () => Promise<void>;
  onSpaceAvailable: () => void;
  dropPeer: (why: string) => void;
  /** Called after every check, because waiting work may be able to resume. */
  onChecked: () => void;
}>;

export class LowDiskPolicy {
  /** The space that the state and a copy of it could take; null if the system does not report it. */
  capacity: number | null = null;
  readonly #deps: LowDiskPolicyDeps;
  readonly #monitor: DiskSpaceMonitor;
  /**
   * Since when only the peer has been short of space. This also counts while the peer is active, so that this
   * server need not wait again after a takeover.
   */
  #peerShortSince: number | null = null;
  /** Since when this server has been short of space, as logged; null if it is not. */
  #shortSince: number | null = null;

  constructor(deps: LowDiskPolicyDeps) {
    const { replica, clock, hooks, unsaved, saveSpace } = deps;
    this.#deps = deps;
    this.#monitor = new DiskSpaceMonitor({
      clock,
      bounds: hooks.bounds,
      diskSpace: () => replica.store.diskSpace(),
      unsaved,
      freeSpace: saveSpace,
      onChecked: (result) => this.#onChecked(result),
    });
  }

  begin(): void {
    this.#monitor.begin();
  }

  end(): void {
    this.#monitor.end();
  }

  taken(bytes: number): void {
    this.#monitor.taken(bytes);
  }

  get disk(): DiskSpace | null {
    return this.#monitor.disk;
  }

  /** True if messages that would have to be stored are not accepted. */
  get isDiskFull(): boolean {
    return this.#monitor.isShort || this.#isHeldByPeer();
  }

  /** True if space may be short, and the next check will show whether it is. */
  get mayBeFull(): boolean {
    return this.#monitor.mayBeFull(this.#deps.pendingBytes());
  }

  /** True if only the peer is short of space. Naming it in the record would only delay this server's publishers. */
  get isPeerAloneShort(): boolean {
    return !this.#monitor.isShort && this.#deps.hooks.isPeerShort();
  }

  /** The journal gives up its older entries when space is short, so they count as free. */
  #measureCapacity(): void {
    const { disk, reserve } = this.#monitor;
    const { state, journal } = this.#deps.replica.store;
    const own = state.usedBytes + journal.bytesAfter(seq(journal.firstSeq - 1));
    this.capacity = disk && Math.max(0, Math.floor(disk.free + disk.reusable + own - reserve));
  }

  #isHeldByPeer(): boolean {
    return this.#deps.needsPeer() && this.#deps.hooks.isPeerShort();
  }

  #onChecked(result: CheckResult): void {
    this.#measureCapacity();
    const { hooks, onSpaceAvailable, onChecked } = this.#deps;
    hooks.onResult(result);
    if (!this.#monitor.isShort) onSpaceAvailable();
    this.#logShortage(result);
    this.#evaluatePeer();
    onChecked();
  }

  /** If this is false, `waitForPeerNotice` resolves immediately. */
  get mayDelay(): boolean {
    return this.mayBeFull || this.#shortSince !== null;
  }

  /**
   * For the follower. Resolves when the peer has had time to learn of a shortage here, and so sends no more than
   * fits.
   */
  async waitForPeerNotice(): Promise<void> {
    const { clock, hooks } = this.#deps;
    // The peer would mistake a longer silence for a hanging disk.
    if (this.mayBeFull) await withTimeout(clock, hooks.beatMs, this.#monitor.settled());
    if (this.#shortSince === null) return;
    const left = this.#shortSince + 2 * hooks.beatMs - clock.now();
    if (left > 0) await new Promise<void>((resolve) => clock.after(left, resolve));
  }

  /**
   * For the follower. The active server does not hold back publishers for a server that is catching up, so that can get more
   * than fits. Returns null if there is plenty of space.
   */
  checkFit(bytes: number): Promise<boolean> | null {
    const monitor = this.#monitor;
    return monitor.isShort || monitor.mayBeFull(bytes) || monitor.isOutdatedFor(bytes)
      ? monitor.fits(bytes)
      : null;
  }

  #evaluatePeer(): void {
    const { clock, dropPeer } = this.#deps;
    if (!this.isPeerAloneShort) {
      this.#peerShortSince = null;
      return;
    }
    this.#peerShortSince ??= clock.now();
    if (!this.#isHeldByPeer() || clock.now() - this.#peerShortSince < PEER_LOW_DISK_TIMEOUT_MS) return;
    this.#peerShortSince = null;
    dropPeer(`the disk of its store has been short of space for ${PEER_LOW_DISK_TIMEOUT_MS / 1_000} s`);
  }

  /** Logs one line when a shortage starts and one when it ends. */
  #logShortage({ why, remedy }: CheckResult): void {
    const { log, clock } = this.#deps;
    const isShort = this.#monitor.isShort;
    if (isShort === (this.#shortSince !== null)) return;
    this.#shortSince = isShort ? clock.now() : null;
    if (isShort)
      log.write({
        level: 'warn',
        code: 'LS_ROOM_SHORT',
        text: `No space left for further messages: ${why}. Publishers must wait, but subscribers are still served. To do: ${remedy}`,
      });
    else
      log.write({ level: 'info', text: 'The disk of the store has space again, so publishers can continue' });
  }
}
