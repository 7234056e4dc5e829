/**
 * Keeps this server from any role: after a second site has taken over, and at a start until an archive has said that none
 * has. Source: PROTOCOL.md §2 Retire.
 */
import { errorText, LAST_RELEASE, Mutex, otherServer, type Clock, type Log } from '../../base/index.ts';
import { isNewer, serves } from '../../core/pair/index.ts';
import { retiredText } from '../../core/verdict/index.ts';
import { withTimeout } from '../../ports/index.ts';
import type { RunningProfile } from '../../profile/index.ts';
import type { ArchiveReport, ReportedStatus, RetirementOffer, RetirementOrder } from '../../reports/index.ts';
import type { ServerCore } from '../../runtime/server/index.ts';
import { retirementErrors } from '../errors.ts';
import { readMarker, writeMarker, type Marker } from './marker.ts';

/** For `atStart: wait`. */
const START_WAIT_MS = 30_000;
const ENDED_MAX = 32;

export type RetirementDeps = Pick<ServerCore, 'pair' | 'replication' | 'connections'> &
  Readonly<{
    running: RunningProfile;
    /** Passes the order on to the other server. */
    tellPeer: (order: RetirementOrder) => Promise<unknown>;
    /** As in `StatusCollector`. */
    waitUntil: (condition: () => boolean, ms: number) => Promise<boolean>;
    /** Adds an event. */
    record: (order: 'retire' | 'unretire', by: string, why: string) => void;
    clock: Clock;
    log: Log;
  }>;

/** `release` lets the server take a role again, and resolves when it may. */
type Hold = Readonly<{ release: () => Promise<void> }>;
type JournalEnd = Readonly<{ epoch: number; seq: number; chain: number }>;

export class Retirement {
  readonly #deps: RetirementDeps;
  readonly #mutex = new Mutex();
  #marker: Marker;
  /** Null until the server has given up its role, and its journal is at rest. */
  #retired: (Hold & Readonly<{ end: JournalEnd | null }>) | null = null;
  #wait: (Hold & Readonly<{ archives: Set<string> }>) | null = null;
  /** Why the marker could not be written last time. */
  #failure: string | null = null;
  /** The last process of the other server that has got the orders. */
  #toldPeer: string | null = null;
  #start: () => void = () => undefined;

  constructor(deps: RetirementDeps) {
    const { running, clock } = deps;
    this.#deps = deps;
    this.#marker = readMarker(running.current.store.path, this.#pairId(), clock.wall());
    // The pair gives up no role before it has started, so the first orders wait for that.
    const started = new Promise<void>((resolve) => (this.#start = resolve));
    void this.#mutex.run(() => started.then(() => this.#retireIfOrdered()));
    running.onChange(({ archives }) =>
      this.#stopAwaiting((name) => (archives[name]?.atStart ?? 'continue') === 'continue'),
    );
  }

  /** Must be called right after the pair's start, so that no claim is written before. */
  start(): void {
    const { running, clock, log } = this.#deps;
    const { archives } = running.current;
    const names = Object.keys(archives).filter((name) => archives[name]?.atStart !== 'continue');
    this.#start();
    if (this.isRetired || names.length === 0 || this.#pairId() === null) return;
    const why = `it waits for the archive ${names.join(' and ')}`;
    this.#wait = { ...this.#hold(why), archives: new Set(names) };
    log.write({ level: 'info', text: `This server takes no role yet, because ${why}` });
    clock.after(START_WAIT_MS, () => void this.#stopAwaiting((name) => archives[name]?.atStart === 'wait'));
  }

  get isRetired(): boolean {
    return this.#marker.orders.length > 0;
  }

  get status(): Pick<ReportedStatus, 'retired' | 'awaitedArchives'> {
    const [order] = this.#marker.orders;
    if (order !== undefined) return { retired: { at: order.at, by: order.by, why: order.why } };
    return this.#wait === null ? {} : { awaitedArchives: [...this.#wait.archives] };
  }

  /** Must be called after each step of the pair. */
  update(): void {
    const { pair } = this.#deps;
    if (this.#wait !== null && pair.peerServes) void this.endWait();
    if (this.#retired !== null) void this.#tellPeer();
  }

  /** `promotion`: from the archive's report. Undefined if the archive does not know. */
  onReport(archive: string, promotion: ArchiveReport['promotion']): void {
    if (promotion === undefined) return;
    const by = `the archive ${archive}`;
    const obey = async (): Promise<void> => {
      if (promotion?.retirement === undefined) return;
      const { state, retirement: id, at, why, pairId } = promotion;
      if (!this.#mayRetire(archive)) return;
      if (state === 'cancelled') await this.#end([id], by, 'the promotion was cancelled');
      else await this.retire({ id, pairId, at, by, why });
    };
    // The archive learns of a failure with its next report, which also repeats the order.
    obey().then(
      () => this.#stopAwaiting((name) => name === archive),
      () => undefined,
    );
  }

  /** Ignores an order for another pair, or one that was ended. Rejects if the marker can't be stored. */
  async retire(order: RetirementOrder): Promise<void> {
    const isNew = ({ orders, ended }: Marker): boolean =>
      order.pairId === this.#pairId() && ![...orders.map(({ id }) => id), ...ended].includes(order.id);
    // The other server passes an order back while this one is still working on it.
    if (!isNew(this.#marker) || this.#hasOldPeer()) return;
    await this.#mutex.run(async () => {
      if (!isNew(this.#marker)) return;
      await this.#save({ orders: [...this.#marker.orders, order] });
      this.#toldPeer = null;
      this.#deps.record('retire', order.by, order.why);
      await this.#retireIfOrdered();
      await this.endWait();
    });
  }

  /** An operator's command. Returns false if the server was neither retired nor waiting. */
  async unretire(by: string, why: string): Promise<boolean> {
    const [ids, isWaiting] = [this.#marker.orders.map(({ id }) => id), this.#wait !== null];
    await this.#end(ids, by, why);
    if (isWaiting) this.#deps.record('unretire', by, why);
    await this.endWait();
    return isWaiting || ids.length > 0;
  }

  endWait(): Promise<void> {
    return this.#stopAwaiting(() => true);
  }

  /**
   * The last entry, if this server is retired and the other one is not known to have a better journal. No entry says that
   * the last ones were committed, so an archive gets them all, as a claim would commit them all.
   */
  finalSeq(): number | null {
    const { pair, replication } = this.#deps;
    if (!this.#retired?.end || pair.peerServes || pair.health.at('share') === null) return null;
    const { isNamed, peer } = pair.status();
    const isOutdated = peer.stamp !== null && isNewer(peer.stamp, replication.replica.view().stamp);
    return isNamed && !isOutdated ? this.#retired.end.seq : null;
  }

  /** `archive`: undefined for an operator's request. */
  offerTo(
    archive: string | undefined,
    promotion: ArchiveReport['promotion'],
  ): Omit<RetirementOffer, 'warnings'> {
    const hasEnded = this.#marker.ended.includes(promotion?.retirement ?? '');
    const end = this.#retired?.end ?? null;
    return {
      state: this.#retired !== null ? 'retired' : hasEnded ? 'ended' : 'none',
      whyNot: this.#retired !== null ? null : this.#whyNot(archive ?? ''),
      end: end && { ...end, isFinal: this.finalSeq() !== null },
    };
  }

  #whyNot(archive: string): string | null {
    if (!this.#mayRetire(archive))
      return `its profile does not allow it. Set archives.${archive}.secondSite to true, and run lockstep apply`;
    if (!this.#hasOldPeer()) return this.#failure;
    return `the ${otherServer(this.#deps.running.current.server)} runs release ${LAST_RELEASE}, which can't be retired, and would take over. Upgrade it, or stop it and keep it off`;
  }

  #mayRetire(archive: string): boolean {
    return this.#deps.running.current.archives[archive]?.secondSite === true;
  }

  #hasOldPeer(): boolean {
    return this.#deps.pair.peerRelease?.program === LAST_RELEASE;
  }

  #pairId(): string | null {
    return this.#deps.replication.replica.store.identity.pairId;
  }

  async #retireIfOrdered(): Promise<void> {
    const { pair, connections, replication, running, clock, log } = this.#deps;
    const [order] = this.#marker.orders;
    if (order === undefined || this.#retired !== null) return;
    const { handoverTimeout } = running.current.timing;
    if (serves(pair.state)) {
      // The standby goes first, or it would take over. Until the record says so, no forward could finish.
      const isAlone = (): boolean => pair.state !== 'ACTIVE';
      await Promise.all([
        withTimeout(clock, handoverTimeout, this.#tellPeer()),
        this.#deps.waitUntil(isAlone, handoverTimeout),
      ]);
      const drained = connections.drain(handoverTimeout).then(() => replication.pipeline.idle());
      await withTimeout(clock, handoverTimeout, drained);
    }
    const hold = this.#hold(retiredText(order));
    const text = retirementErrors.LS_PAIR_RETIRED(retiredText(order));
    log.write({ level: 'warn', code: 'LS_PAIR_RETIRED', text });
    await replication.quiesce();
    const { journal } = replication.replica.store;
    const chain = await journal.chainAt(journal.last.seq).catch(() => null);
    this.#retired = { ...hold, end: chain === null ? null : { ...journal.last, chain } };
    void this.#tellPeer();
  }

  /** The archive may reach only this server. */
  async #tellPeer(): Promise<void> {
    const { pair, tellPeer } = this.#deps;
    const peer = pair.peerHello?.incarnation ?? null;
    if (peer === null || peer === this.#toldPeer) return;
    this.#toldPeer = peer;
    await Promise.all(this.#marker.orders.map(tellPeer)).catch(() => (this.#toldPeer = null));
  }

  #end(ids: readonly string[], by: string, why: string): Promise<void> {
    return this.#mutex.run(async () => {
      const { orders, ended } = this.#marker;
      const isInForce = orders.some(({ id }) => ids.includes(id));
      if (!isInForce && ids.every((id) => ended.includes(id))) return;
      await this.#save({ orders: isInForce ? [] : orders, ended: [...ended, ...ids].slice(-ENDED_MAX) });
      if (!isInForce) return;
      this.#deps.record('unretire', by, why);
      this.#deps.log.write({ level: 'info', text: 'This server is no longer retired, so it rejoins' });
      const hold = this.#retired;
      this.#retired = null;
      await hold?.release();
    });
  }

  async #save(change: Partial<Marker>): Promise<void> {
    const { path } = this.#deps.running.current.store;
    const next = { ...this.#marker, ...change, pairId: this.#pairId() };
    await writeMarker(path, next).catch((error: unknown) => {
      this.#failure = `it can't write to ${path}: ${errorText(error)}. Fix its disk, or stop it and keep it off`;
      throw new Error(this.#failure);
    });
    [this.#marker, this.#failure] = [next, null];
  }

  async #stopAwaiting(isDone: (archive: string) => boolean): Promise<void> {
    const wait = this.#wait;
    if (wait === null) return;
    for (const name of wait.archives) if (isDone(name)) wait.archives.delete(name);
    if (wait.archives.size > 0) return;
    this.#wait = null;
    await wait.release();
  }

  /** The server has no role when this returns. */
  #hold(why: string): Hold {
    let end = (): void => undefined;
    const ended = new Promise<void>((resolve) => (end = resolve));
    const released = this.#deps.replication.writes.withoutRole(why, () => ended);
    return { release: () => (end(), released) };
  }
}
