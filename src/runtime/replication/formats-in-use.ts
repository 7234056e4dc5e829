/**
 * Knows if the pair is current or upgrading, and takes the step from one to the other. A store first records that it
 * uses a format, and only then is anything of this format written there. Source: PROTOCOL.md §2 Formats.
 */
import { assert, LAST_RELEASE, type Log } from '../../base/index.ts';
import {
  covers,
  CURRENT_FORMATS,
  higherOf,
  LAST_RELEASE_FORMATS,
  type Release,
  type StoreFormats,
} from '../../core/pair/index.ts';
import type { UpgradeReport } from '../../reports/index.ts';
import type { Replica } from './replica.ts';

/** What the connected peer has announced, including its last heartbeat. `role`: null unless the two servers are in sync. */
export type UpgradePeer = Release & Readonly<{ holdsUpgrade: boolean; role: 'active' | 'standby' | null }>;

type UpgradeObstacle = UpgradeReport['waitsFor'];

export type FormatsInUseDeps = Readonly<{
  knows: StoreFormats;
  replica: Replica;
  log: Log;
  /** True if this server's profile holds the step. */
  holdsUpgrade: () => boolean;
  peer: () => UpgradePeer | null;
  /** Tells the peer at once what this store uses. */
  announce: () => void;
}>;

export class FormatsInUse {
  readonly #deps: FormatsInUseDeps;
  /** `recording`: in this store. `confirming`: the standby has not said yet that its store has recorded it too. */
  #step: 'none' | 'recording' | 'confirming' = 'none';
  /** False if the peer that was connected last has the last release, or holds the step. Null before the first one. */
  #peerAllows: boolean | null = null;
  #hasLateHold = false;
  readonly #waiting: (() => void)[] = [];

  constructor(deps: FormatsInUseDeps) {
    this.#deps = deps;
  }

  /** True if what this release adds may be proposed. Applying an operation never depends on it. */
  get isCurrent(): boolean {
    return this.#step === 'none' && covers(this.#deps.replica.store.uses, CURRENT_FORMATS);
  }

  whenCurrent(callback: () => void): void {
    if (this.isCurrent) callback();
    else this.#waiting.push(callback);
  }

  /** What the step waits for. Null if the pair is current, or if nothing is in the way. */
  get obstacle(): UpgradeObstacle | null {
    const { knows, peer: peerOf, holdsUpgrade } = this.#deps;
    const peer = peerOf();
    if (this.isCurrent || this.#step !== 'none') return null;
    if (![knows, peer?.knows ?? knows].every((one) => covers(one, CURRENT_FORMATS))) return 'release';
    if (peer === null || peer.role === null) return 'sync';
    // After an interrupted step, the way back has ended already.
    return (holdsUpgrade() || peer.holdsUpgrade) && !covers(peer.uses, CURRENT_FORMATS) ? 'hold' : null;
  }

  /** Call this when anything in `peer` or `holdsUpgrade` may have changed. Takes the step as soon as nothing is in its way. */
  review(): void {
    const peer = this.#deps.peer();
    if (peer !== null) this.#peerAllows = covers(peer.knows, CURRENT_FORMATS) && !peer.holdsUpgrade;
    // A peer that comes back records the formats of this store before it joins.
    if (this.#step === 'confirming' && (peer === null || covers(peer.uses, CURRENT_FORMATS))) {
      this.#step = 'none';
      this.#becameCurrent(true);
    } else if (peer?.role === 'standby' && this.obstacle === null) void this.takeStep();
    this.#warnOfLateHold();
  }

  /** Takes the step even if a profile holds it. Resolves with null when the pair is current, or else with the obstacle. */
  async takeStep(): Promise<Exclude<UpgradeObstacle, 'hold'> | null> {
    const { obstacle } = this;
    if (obstacle !== null && obstacle !== 'hold') return obstacle;
    if (this.#step === 'none' && !this.isCurrent) {
      assert(this.#deps.peer()?.role === 'standby', 'the active server takes the step');
      this.#step = 'recording';
      await this.#record(CURRENT_FORMATS);
      this.#step = 'confirming';
      this.review();
    }
    return new Promise((resolve) => this.whenCurrent(() => resolve(null)));
  }

  /**
   * Call this when a claim is written, before its first entry. A new pair is current, unless either server rules that out.
   * A server that was restarted in the middle of the founding no longer knows its peer, and so leaves the step for later.
   */
  beforeClaim(isFounding: boolean, mayFoundAlone: boolean): Promise<void> {
    const { knows, holdsUpgrade } = this.#deps;
    const peerAllows = this.#peerAllows ?? mayFoundAlone;
    const startsCurrent = isFounding && peerAllows && !holdsUpgrade() && covers(knows, CURRENT_FORMATS);
    return this.#record(startsCurrent ? CURRENT_FORMATS : LAST_RELEASE_FORMATS);
  }

  /** The active server's store uses these formats, so this store uses them from now on. */
  async follow(uses: StoreFormats): Promise<void> {
    if (covers(this.#deps.knows, uses)) await this.#record(higherOf(uses, LAST_RELEASE_FORMATS));
  }

  async #record(formats: StoreFormats): Promise<void> {
    const { replica, announce } = this.#deps;
    if (covers(replica.store.uses, formats)) return;
    const [wasCurrent, isNew] = [this.isCurrent, replica.lastSeq === 0];
    await replica.uses(formats);
    announce();
    if (this.isCurrent && !wasCurrent) this.#becameCurrent(!isNew);
  }

  #warnOfLateHold(): void {
    const isLate = this.isCurrent && this.#deps.holdsUpgrade();
    if (isLate && !this.#hasLateHold)
      this.#deps.log.write({
        level: 'warn',
        code: 'LS_STORE_UPGRADED',
        text: `store.keepCompatibleWith has no effect, because the stores have the new format. Only a backup leads back to release ${LAST_RELEASE}. Remove the key`,
      });
    this.#hasLateHold = isLate;
  }

  #becameCurrent(isUpgrade: boolean): void {
    if (isUpgrade)
      this.#deps.log.write({
        level: 'info',
        text: `The upgrade is complete: the store has format ${CURRENT_FORMATS.store}, which release ${LAST_RELEASE} does not open`,
      });
    for (const callback of this.#waiting.splice(0)) callback();
  }
}
