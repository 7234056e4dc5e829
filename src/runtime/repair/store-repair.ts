/**
 * Reports damage in this server's store as a need that is not met. The follower then asks for a full synchronisation,
 * and the active server yields first. If neither store is whole, this fetches the damaged messages from the other one,
 * and gives up the rest.
 * Source: PROTOCOL.md §2 Repair.
 */
import { errorText, turnsOf, type Cancel, type Clock, type Log, type ServerName } from '../../base/index.ts';
import { isMessageKey, type DamagedNumbers, type DamagedQueuesFound } from '../../core/broker/index.ts';
import {
  checkPassed,
  mayHaveMessages,
  reportsDamage,
  serves,
  type CheckResult,
} from '../../core/pair/index.ts';
import { lossesText } from '../../core/verdict/index.ts';
import { withTimeout } from '../../ports/index.ts';
import type { ReplicatedMetadata } from '../metadata/index.ts';
import type { PairDriver } from '../pair/index.ts';
import { StoreCheck, type Replication } from '../replication/index.ts';
import type { StoreCheckOptions } from '../replication/options.ts';
import type { DamageLoss } from '../../reports/index.ts';
import { DamageLosses } from './damage-losses.ts';
import { InPlaceRepair } from './in-place-repair.ts';
import { JournalCut } from './journal-cut.ts';
import { PeerCopies, type CopiesRpc } from './peer-copies.ts';
import {
  blockedCopy,
  damagedStore,
  damageText,
  storeWithBug,
  wholeStore,
  type BugOutlook,
  type RepairOutlook,
} from './store-health.ts';

const TICK_MS = 1_000;
const RETRY_MS = 30_000;
const COMMAND_MS_MAX = 30_000;

const REPAIRS_ITSELF = 'the pair is repairing this store without a loss. Wait for that';

export type StoreEvent = Readonly<{ what: 'damaged' | 'repaired' | 'given up'; why: string }>;

export type StoreRepairDeps = Readonly<{
  me: ServerName;
  pair: PairDriver;
  replication: Replication;
  metadata: ReplicatedMetadata;
  /** Absent if there is no other server to ask. */
  rpc: CopiesRpc | undefined;
  options: StoreCheckOptions;
  clock: Clock;
  log: Log;
}>;

export class StoreRepair {
  onEvent: ((event: StoreEvent) => void) | null = null;
  readonly check: StoreCheck;
  readonly losses: DamageLosses;
  readonly cut: JournalCut;
  readonly #deps: StoreRepairDeps;
  readonly #inPlace: InPlaceRepair;
  readonly #copies: PeerCopies | null;
  /** The store of the last tick. A new one is checked at once. */
  #storeId: string;
  /** The store whose damage was reported last, until that is resolved. `isChecked`: a check has run since. */
  #reported: { storeId: string; isChecked: boolean } | null = null;
  /** The result of the last search for damaged messages, and `#searchTerms` at that time. */
  #found: Readonly<{ terms: string; queues: readonly DamageLoss[] }> | null = null;
  /** A search, or the giving up of what it has found, is in progress. */
  #isBusy = false;
  /** The keys that were last given up automatically. If they stay, another attempt would not help. */
  #givenUp = '';
  /** When a check last began because the active server reports damage. Null while it reports none. */
  #askedAt: number | null = null;
  #cancelTick: Cancel | null = () => undefined;

  constructor(deps: StoreRepairDeps) {
    const { replica } = deps.replication;
    this.#deps = deps;
    this.losses = new DamageLosses(deps.metadata);
    this.cut = new JournalCut({ ...deps, onCut: () => this.#tick() });
    this.check = new StoreCheck({
      ...deps,
      replica,
      isUrgent: () => this.#askedAt !== null,
      onEnded: () => {
        if (this.check.isComplete && !replica.integrity.isDamaged) deps.replication.attempts.foundWhole();
        this.#tickAfter(0);
      },
    });
    this.#inPlace = new InPlaceRepair({ ...deps, check: this.check, onProgress: () => this.#tickAfter(0) });
    this.#copies = deps.rpc === undefined ? null : new PeerCopies(replica, deps.rpc);
    this.#storeId = replica.store.identity.storeId;
    replica.integrity.onFound = () => this.#tickAfter(0);
    this.#tickAfter(0);
  }

  /** The messages that `giveUp` would lose; null while they are being looked for. */
  get damaged(): readonly DamageLoss[] | null {
    if (!this.#integrity.isDamaged || !this.#deps.pair.takesClients) return [];
    return this.#isBusy || this.#found?.terms !== this.#searchTerms ? null : this.#found.queues;
  }

  /** Returns null if an operator may give up the damaged messages now. */
  whyNotGiveUp(): string | null {
    if (!this.#integrity.isDamaged && this.#integrity.hasDamageOutsideState) return REPAIRS_ITSELF;
    if (!this.#integrity.isDamaged) return "the active server's store has no known damage";
    if (this.damaged === null) return 'the store is still being checked. Try again when that is done';
    if (!this.#hasOnlyLostMessages)
      return 'the damage is not only in queued messages, and nothing else is ever skipped. See "A damaged store" in docs/EMERGENCY.md';
    return this.#outlook() === 'automatic' ? REPAIRS_ITSELF : null;
  }

  /** Removes the damaged messages, and makes the other server copy this store. Returns null if that was not committed in time. */
  giveUp(): Promise<readonly DamageLoss[] | null> {
    const { replication, clock, log } = this.#deps;
    const { leader, replica } = replication;
    return this.#withDamaged(async ({ queues, ops, finish }) => {
      if (leader === null || leader !== replication.leader) return null;
      replica.broker.damage.lowerAccuracy('diverged');
      leader.diverged();
      const lost = queues.filter(({ messages }) => messages > 0);
      const committed = new Promise<true>((resolve) =>
        replication.pipeline.proposeTogether([...ops, this.losses.operationAdding(lost)], () => {
          finish();
          resolve(true);
          if (lost.length === 0) return;
          log.write({
            level: 'error',
            code: 'LS_STORE_GIVEN_UP',
            text: `The pair has given up ${lossesText(lost)}. Have them sent again if you can, and then run lockstep store confirm-loss`,
          });
          this.onEvent?.({ what: 'given up', why: lossesText(lost) });
        }),
      );
      if ((await withTimeout(clock, COMMAND_MS_MAX, committed)) === undefined) return null;
      await replication.checkpoint();
      this.#integrity.readAgain();
      if (!this.#integrity.isDamaged && lost.length > 0) this.#reported = null;
      this.check.start();
      return lost;
    });
  }

  /** Returns null if an operator may remove this store now. */
  whyNotRemove(): string | null {
    const {
      pair,
      replication: { attempts },
    } = this.#deps;
    // The follower makes sure of this, because the record that this server has read may be old.
    if (serves(pair.state) || (pair.state === 'PASSIVE' && !this.#integrity.isDamaged))
      return 'the record names this store, so it is not outdated';
    if (!pair.peerServes) return 'the other server is not connected and active. Start it first';
    if (this.#isPeerDamaged) return "the other server's store is damaged, so this one may still be needed";
    if (attempts.obstacle?.isStoreInTheWay !== true)
      return 'it is not what keeps this server from catching up. Run lockstep to see what to do';
    return null;
  }

  /** Removes this store to make space for a full synchronisation. Returns null, or why it stays. */
  async removeOutdated(): Promise<string | null> {
    const {
      replication: { attempts },
      clock,
    } = this.#deps;
    const kept = await withTimeout(
      clock,
      COMMAND_MS_MAX,
      new Promise<string | null>((resolve) => attempts.requestRemoval(resolve)),
    );
    attempts.requestRemoval(null);
    if (kept === undefined)
      return 'the other server has not started a full synchronisation in time. Run lockstep to see why';
    return kept === null
      ? null
      : 'its state has messages that the pair may be missing. Free space, or move the store to another disk';
  }

  stop(): void {
    this.check.stop();
    this.#cancelTick?.();
    this.#cancelTick = null;
  }

  #tickAfter(ms: number): void {
    if (this.#cancelTick === null) return;
    this.#cancelTick();
    this.#cancelTick = this.#deps.clock.after(ms, () => {
      this.#tickAfter(TICK_MS);
      this.#tick();
    });
  }

  #tick(): void {
    const { me, pair, replication } = this.#deps;
    const integrity = this.#integrity;
    const { obstacle } = replication.attempts;
    this.#reportChange();
    if (integrity.isDamaged && !this.#isBusy) integrity.readAgain();
    if (integrity.isDamaged && pair.takesClients) this.#examine();
    const { isDamaged, record } = integrity;
    pair.health.isFoundWhole = this.#verifyForPeer();
    this.#inPlace.advance();
    const isKept = this.#isPeerDamaged
      ? record.isKept ||
        isDamaged ||
        (pair.state === 'PASSIVE_SYNC' && mayHaveMessages(replication.replica.view()))
      : record.isKept && (isDamaged || (pair.state !== 'PASSIVE' && pair.state !== 'ACTIVE'));
    if (isKept !== record.isKept) integrity.change({ isKept });
    pair.health.record('integrity', this.#health());
    if (obstacle !== null && pair.peerServes) pair.health.record('copy', blockedCopy(me, obstacle));
    else if (pair.health.at('copy') !== null) pair.health.record('copy', checkPassed('no obstacle'));
    replication.reviewRepair();
  }

  #health(): CheckResult {
    const { me, pair, replication } = this.#deps;
    const { isDamaged, isOnlyBug, isLoaded, record } = this.#integrity;
    const { failedEntry } = record;
    if (failedEntry !== undefined && isLoaded)
      return storeWithBug(
        me,
        failedEntry.why,
        replication.halt.isReplaying ? 'replaying' : this.#bugOutlook(pair.peerServes),
      );
    if (!isDamaged) return wholeStore(record);
    return isOnlyBug
      ? storeWithBug(me, damageText(record), this.#bugOutlook(this.#outlook() === 'automatic'))
      : damagedStore(me, record, this.#outlook(), this.damaged ?? []);
  }

  #bugOutlook(isAutomatic: boolean): BugOutlook {
    if (isAutomatic) return 'automatic';
    return this.#deps.pair.peerHello === null ? 'peerAway' : 'operator';
  }

  /** Checks this store before a damaged active server hands over to it. Returns true once it is found whole. */
  #verifyForPeer(): boolean {
    if (!this.#isPeerDamaged || !this.#deps.pair.peerServes || this.#integrity.isDamaged) {
      this.#askedAt = null;
      return false;
    }
    const now = this.#deps.clock.now();
    if (
      this.#askedAt === null ||
      (this.check.report?.result !== null && !this.check.isComplete && now - this.#askedAt >= RETRY_MS)
    ) {
      this.#askedAt = now;
      this.check.start();
    }
    // A repair in place starts further checks.
    return this.check.isComplete || this.#deps.pair.health.isFoundWhole;
  }

  #reportChange(): void {
    const { replication, log } = this.#deps;
    const { record } = this.#integrity;
    const isDamaged = this.#integrity.isDamaged || this.#integrity.hasDamageOutsideState;
    const { storeId } = replication.replica.store.identity;
    if (storeId !== this.#storeId) this.check.start();
    this.#storeId = storeId;
    const reported = this.#reported;
    if (reported !== null && (!isDamaged || reported.storeId !== storeId)) {
      const why =
        reported.storeId === storeId
          ? 'the damaged data was written again, or is no longer needed'
          : "it was replaced by a copy of the other server's";
      this.#reported = this.#found = null;
      log.write({ level: 'warn', code: 'LS_STORE_REPAIRED', text: `The store is repaired: ${why}` });
      this.onEvent?.({ what: 'repaired', why });
      if (reported.storeId === storeId && this.check.report?.result !== 'whole') this.check.start();
    } else if (reported === null && isDamaged) {
      this.#reported = { storeId, isChecked: false };
      if (!this.#integrity.isOnlyBug)
        log.write({
          level: 'error',
          code: 'LS_STORE_DAMAGED',
          text: `The store ${storeId} is damaged: ${damageText(record)}. Run lockstep to see whether the pair can repair it, and check the disk`,
        });
      this.onEvent?.({ what: 'damaged', why: damageText(record) });
    }
  }

  /** Takes the next step towards knowing all that is damaged. Gives it up if that loses nothing that another store has. */
  #examine(): void {
    const { replication, pair } = this.#deps;
    const isChecking = this.check.report?.result === null;
    if (this.#reported === null || this.#isBusy) return;
    if (!this.#reported.isChecked) {
      this.#reported.isChecked = true;
      if (!isChecking) this.check.start();
      return;
    }
    if (isChecking) return;
    const { damaged } = this;
    // The checkpoint writes damaged messages again that are still in memory.
    if (damaged === null) return void this.#withDamaged(() => replication.checkpoint());
    if (this.#integrity.unreadable.length === 0 || !this.#hasOnlyLostMessages) return;
    const waiting = replication.leader?.sender?.blockedFor ?? null;
    const losesNothing = damaged.length === 0 && (this.#mayAskPeer || pair.state === 'STANDALONE');
    if (
      (losesNothing || (waiting !== null && !mayHaveMessages(waiting))) &&
      this.#givenUp !== this.#unreadableKeys
    ) {
      const keys = this.#unreadableKeys;
      void this.giveUp().then((lost) => (this.#givenUp = lost === null ? '' : keys));
    }
  }

  async #withDamaged<T>(use: (found: DamagedQueuesFound) => Promise<T>): Promise<T | null> {
    const { replication, clock } = this.#deps;
    const find = () => turnsOf(clock).run(replication.replica.broker.damagedQueues.find());
    this.#isBusy = true;
    try {
      const mayAsk = this.#mayAskPeer;
      let found = await find();
      if (mayAsk && found.wanted.length > 0) {
        if (!(await this.#fetchCopies(found.wanted))) return (this.#found = null);
        found = await find();
      }
      this.#found = {
        terms: this.#termsOf(mayAsk),
        queues: found.queues.filter(({ messages }) => messages > 0),
      };
      return await use(found);
    } catch (failure) {
      // The structure is damaged too, or the store was closed.
      this.#integrity.reportError(failure);
      this.#found = { terms: this.#searchTerms, queues: [] };
      return null;
    } finally {
      this.#isBusy = false;
      this.#tickAfter(0);
    }
  }

  /** Returns false, after a pause, if the other server has not answered. */
  async #fetchCopies(wanted: readonly DamagedNumbers[]): Promise<boolean> {
    const { clock, log } = this.#deps;
    try {
      for (const some of wanted) await this.#copies?.fetch(some);
      return true;
    } catch (failure) {
      log.write({
        level: 'debug',
        text: `The other server has not sent the damaged messages: ${errorText(failure)}`,
      });
      await new Promise<void>((resolve) => clock.after(TICK_MS, resolve));
      return false;
    }
  }

  /** True if the other server is connected, but can't simply take over and repair this store. */
  get #mayAskPeer(): boolean {
    return this.#isPeerDamaged || (this.#deps.replication.leader?.sender?.blockedFor ?? null) !== null;
  }

  /** What the result of a search depends on. */
  get #searchTerms(): string {
    return this.#termsOf(this.#mayAskPeer);
  }

  #termsOf(isPeerAsked: boolean): string {
    return `${isPeerAsked} ${this.#unreadableKeys}`;
  }

  #outlook(): RepairOutlook {
    const { pair, replication } = this.#deps;
    if (this.#isPeerDamaged) return 'bothDamaged';
    const isAway = pair.peerState === 'DEAD' || pair.peerState === 'STOPPED';
    if (isAway) return this.#hasOnlyLostMessages && this.damaged?.length ? 'peerAwayOrGiveUp' : 'peerAway';
    if (pair.peerServes && replication.attempts.obstacle !== null) return 'awaitsCopy';
    if (!serves(pair.state))
      return pair.peerServes || replication.replica.view().isComplete ? 'automatic' : 'operator';
    const waiting = replication.leader?.sender?.blockedFor ?? null;
    if (waiting === null) return 'automatic';
    if (this.damaged === null) return 'checking';
    return this.#hasOnlyLostMessages && mayHaveMessages(waiting) ? 'peerOutdated' : 'operator';
  }

  /** Deleting a key is not safe if the structure around it may be damaged. */
  get #hasOnlyLostMessages(): boolean {
    const { unreadable, record } = this.#integrity;
    const isStructureWhole = record.damage.every(({ key, isOutsideState }) => key !== null || isOutsideState);
    return unreadable.every(
      ({ key }) => isStructureWhole && key !== null && isMessageKey(Buffer.from(key, 'hex')),
    );
  }

  get #unreadableKeys(): string {
    return this.#integrity.unreadable.map(({ key }) => key).join();
  }

  get #isPeerDamaged(): boolean {
    return reportsDamage(this.#deps.pair.peerLacks ?? []);
  }

  get #integrity(): Replication['replica']['integrity'] {
    return this.#deps.replication.replica.integrity;
  }
}
